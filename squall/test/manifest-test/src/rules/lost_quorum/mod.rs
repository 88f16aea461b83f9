//! The rule `lost-quorum`.

use squall_application::Outcome;

use crate::check::{Check, Occasion};
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "lost-quorum",
    problem: "Too few members of a clustered store run during a rollout or a drain.",
    remedy: "Replace one member at a time, and wait until it has joined.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    proof: Proof::Run,
    properties: &[Property::Harms(Harm::Downtime(Occasion::Rollout)), Property::Reports(Outcome::QuorumHolds)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[];
