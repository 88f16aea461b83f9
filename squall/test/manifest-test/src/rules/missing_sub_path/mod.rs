//! The rule `missing-sub-path`.

use squall_application::Outcome;
use squall_workload::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "missing-sub-path",
    problem: "A `subPath` names a file that its volume lacks.",
    remedy: "Let `subPath` name a key of the ConfigMap or Secret.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Sign(Outcome::PodsStart, signs::missing_sub_path)];
