//! The rule `volatile-data`.

use squall_application::Outcome;

use crate::check::Check;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "volatile-data",
    problem: "A new pod does not find the data of the pod that it replaces.",
    remedy: "Mount the data volume at the directory where the app keeps its data.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    proof: Proof::Run,
    properties: &[Property::Harms(Harm::LostData), Property::Reports(Outcome::DataSurvives)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[];
