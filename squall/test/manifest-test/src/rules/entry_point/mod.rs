//! The rule `entry-point`.

use squall_application::Outcome;
use squall_workload::signs;

use crate::check::Check;
use crate::rule::{Declaration, Harm, Property, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "entry-point",
    problem: "The entry point of a well-known database refuses its variables or mounts.",
    remedy: "Configure the image as its documentation says.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    properties: &[Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Sign(Outcome::PodsStart, signs::refused_by_entry_point)];
