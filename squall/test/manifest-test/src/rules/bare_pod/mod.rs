//! The rule `bare-pod`.

use squall_application::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "bare-pod",
    problem: "A Pod that must keep running has no controller.",
    remedy: "Run it as a Deployment or a StatefulSet.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::replacement::bare_pods)];
