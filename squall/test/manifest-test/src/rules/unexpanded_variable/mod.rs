//! The rule `unexpanded-variable`.

use squall_application::Outcome;
use squall_workload::signs;

use crate::check::Check;
use crate::rule::{Declaration, Harm, Property, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "unexpanded-variable",
    problem: "A container gets the text `$(NAME)` in place of a value.",
    remedy: "Define the variable before its use.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    properties: &[Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Sign(Outcome::PodsStart, signs::unexpanded_variable)];
