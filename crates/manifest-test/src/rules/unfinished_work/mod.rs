//! The rule `unfinished-work`.

use squall_application::Outcome;

use crate::check::Check;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "unfinished-work",
    problem: "A Job never completes, or a rollout kills running tasks.",
    remedy: "Let each container of a Job exit, and give workers the time to finish.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    proof: Proof::Run,
    properties: &[
        Property::Reports(Outcome::WorkFinishes),
        Property::ExplainedBy(&["blocked-upgrade", "removed-config"]),
    ],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[];
