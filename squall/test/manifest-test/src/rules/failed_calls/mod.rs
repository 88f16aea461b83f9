//! The rule `failed-calls`.

use squall_application::{Outcome, signs};

use crate::check::Check;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "failed-calls",
    problem: "A workload or a route cannot reach what it calls.",
    remedy: "Make the address match a Service that has ready pods, and let the NetworkPolicies allow the call.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    proof: Proof::Run,
    properties: &[Property::Harms(Harm::LastingOutage), Property::Reports(Outcome::RequestsSucceed)],
    example_of: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::isolation::isolated_apps)];
