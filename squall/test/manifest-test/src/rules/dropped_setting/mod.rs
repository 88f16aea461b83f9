//! The rule `dropped-setting`.

use squall_application::{Outcome, signs};

use crate::check::Check;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "dropped-setting",
    problem: "A change removes access or a setting, or lowers a timeout or a memory limit.",
    remedy: "Restore the access or the value, unless the app no longer needs it.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    proof: Proof::Manifests,
    properties: &[Property::Reports(Outcome::LosesNothing)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[
    Detector::Application(signs::losses::find),
    Detector::Application(signs::isolation::lost_connections),
    Detector::Application(signs::routing::diverted_requests),
];
