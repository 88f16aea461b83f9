//! The rule `on-delete`.

use squall_application::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "on-delete",
    problem: "A change takes effect only when a pod is next deleted.",
    remedy: "Delete the pods as a part of the deploy, or use `RollingUpdate`.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::replacement::postponed_changes)];
