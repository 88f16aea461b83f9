//! The rule `node-failure`.

use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "node-failure",
    problem: "A dead node's pods receive requests until the node is marked as not ready.",
    remedy: "Let the ingress or the clients retry.",
    page: include_str!("page.md"),
    checks: &[Check::NodeDies, Check::NodeLost, Check::Zone],
    proof: Proof::Run,
    properties: &[Property::HiddenByRetries],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(node_failure)];

/// Notes that requests go to the pods of a dead node.
fn node_failure(case: &Case<'_>) -> Option<Finding> {
    case.checks_showing(Symptom::Lost(CauseKind::Fault), Check::ALL).filter(|_| case.is_replicated())?;
    Some(case.note(RULE, "a dead node's pods receive requests until it is marked as not ready; let the ingress retry"))
}
