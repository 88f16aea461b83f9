//! The rule `immutable-job`.

use squall_application::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "immutable-job",
    problem: "The next deploy cannot update a Job.",
    remedy: "Make the Job a hook of your deploy tool.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::jobs::immutable)];
