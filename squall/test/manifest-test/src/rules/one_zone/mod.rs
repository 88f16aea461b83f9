//! The rule `one-zone`.

use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::{Case, POD};
use crate::rules::detector::Detector;
use squall_manifest_model::Pin;

pub const RULE: Rule = Rule(&Declaration {
    id: "one-zone",
    problem: "All pods must run in one zone, and go down with it.",
    remedy: "Allow a second zone, unless volumes or costs tie the pods to this one.",
    page: include_str!("page.md"),
    checks: &[Check::Zone],
    proof: Proof::PatternAndRun,
    properties: &[Property::NeedsUsers],
    example_of: &[Check::Zone],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(one_zone)];

const GAP: Symptom = Symptom::Lost(CauseKind::Gap);

/// Reports pods that are restricted to one zone, and go down with that zone.
fn one_zone(case: &Case<'_>) -> Option<Finding> {
    let checks = case
        .checks_showing(GAP, &[Check::Zone])
        .filter(|_| case.is_server() && case.workload.pin() == Some(Pin::Zone))?;
    let field = if case.workload.pod().node_selector.is_empty() { "affinity" } else { "nodeSelector" };
    let text = "Allowing other zones avoids the outage. Traffic between zones may cost money, and a zonal volume \
                cannot follow its pod.";
    let finding =
        case.finding(RULE, &format!("{POD}/{field}"), "all pods must run in one zone, and go down with it", checks);
    Some(finding.with_decision(text, Vec::new()))
}
