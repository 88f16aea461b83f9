//! The rule `cannot-start`.

use squall_application::Outcome;
use squall_workload::signs;

use crate::check::Check;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "cannot-start",
    problem: "Pods wait forever, lack something that they need, or fail their probes.",
    remedy: "Provide what the pods need, or revert the lines that the finding names.",
    page: include_str!("page.md"),
    checks: &[Check::Application, Check::ColdStart],
    proof: Proof::Run,
    properties: &[Property::Harms(Harm::LastingOutage), Property::Reports(Outcome::PodsStart)],
    example_of: &[Check::ColdStart],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Sign(Outcome::PodsStart, signs::refused_by_kubelet)];
