//! The rule `shadowed-route`.

use squall_application::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "shadowed-route",
    problem: "Two rules match the same requests, but have different backends.",
    remedy: "Give each rule its own host or path.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::routing::shadowed_rules)];
