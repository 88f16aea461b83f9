//! The rule `label-restart`.

use squall_application::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "label-restart",
    problem: "The only pod of a workload goes down just because a label changes.",
    remedy: "Keep labels that change with each release out of the pod template.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::replacement::needless_restarts)];
