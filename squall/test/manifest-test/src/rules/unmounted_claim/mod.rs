//! The rule `unmounted-claim`.

use squall_application::Outcome;
use squall_workload::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "unmounted-claim",
    problem: "A pod has a claim that no container mounts.",
    remedy: "Mount the claim, or remove it.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Sign(Outcome::DataSurvives, signs::unmounted_claim)];
