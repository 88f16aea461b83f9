//! The rule `spread`.

use serde_json::json;
use squall_lab::scenario::WorkloadKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::{Case, POD};
use crate::rules::detector::Detector;
use squall_manifest_model::{HOSTNAME_LABEL, ZONE_LABEL};

pub const RULE: Rule = Rule(&Declaration {
    id: "spread",
    problem: "All pods run on one node or in one zone, and go down with it.",
    remedy: "Add a topology spread constraint.",
    page: include_str!("page.md"),
    checks: &[Check::NodeDies, Check::Zone],
    proof: Proof::PatternAndRun,
    properties: &[Property::FollowsFrom("replicas"), Property::NeedsUsers, Property::DependsOnPlacement],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(spread)];

/// The minor version of Kubernetes from which `nodeTaintsPolicy` and `matchLabelKeys` are on by default.
const SPREAD_POLICIES_SINCE: u32 = 27;

/// Reports pods that all run on one node or in one zone, and go down together.
fn spread(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let pod = workload.pod();
    if !case.is_server()
        || workload.kind == WorkloadKind::DaemonSet
        || workload.replicas < 2
        || workload.pin().is_some()
    {
        return None;
    }
    let terms = pod.affinity.iter().filter_map(|affinity| affinity.pod_anti_affinity.as_ref()).flat_map(|anti| {
        let preferred = anti.preferred_during_scheduling_ignored_during_execution.iter();
        let preferred = preferred.map(|weighted| &weighted.pod_affinity_term);
        anti.required_during_scheduling_ignored_during_execution.iter().chain(preferred)
    });
    let anti_affinity: Vec<&str> = terms.map(|term| term.topology_key.as_str()).collect();
    let key_of = |check: Check| if check == Check::Zone { ZONE_LABEL } else { HOSTNAME_LABEL };
    let mut checks = case.checks_showing(Symptom::Concentrated, &[Check::NodeDies, Check::Zone])?;
    checks.retain(|check| {
        let mut constraints = pod.topology_spread_constraints.iter();
        !anti_affinity.contains(&key_of(*check))
            && constraints.all(|constraint| constraint.topology_key != key_of(*check))
    });
    let domain = if *checks.first()? == Check::Zone { "in one zone" } else { "on one node" };
    // The scheduler spreads pods by default. Without an affinity that draws them together, the pods were co-located by
    // chance. The finding is then only advice.
    let is_attracted = pod.affinity.as_ref().is_some_and(|affinity| {
        let prefers_nodes = affinity
            .node_affinity
            .iter()
            .any(|nodes| !nodes.preferred_during_scheduling_ignored_during_execution.is_empty());
        prefers_nodes || affinity.pod_affinity.is_some()
    });
    let pointer = format!("{POD}/topologySpreadConstraints");
    let finding = case.finding(RULE, &pointer, format!("all pods ran {domain}, and went down with it"), checks.clone());
    let finding = finding.advice_if(!is_attracted);
    let requires_pod_affinity =
        case.declares(&format!("{POD}/affinity/podAffinity/requiredDuringSchedulingIgnoredDuringExecution"));
    if requires_pod_affinity || case.has_exclusive_volume() || !case.has_kubernetes(SPREAD_POLICIES_SINCE) {
        let text = "A topology spread constraint separates them, unless a required pod affinity or a shared volume \
                    ties them together.";
        return Some(finding.with_decision(text, Vec::new()));
    }
    let is_strict = |check: Check| is_attracted && check == Check::NodeDies;
    let selector = case.selector()?;
    let changes = checks.iter().map(|check| {
        let mut constraint = json!({
            "maxSkew": 1,
            "topologyKey": key_of(*check),
            "whenUnsatisfiable": if is_strict(*check) { "DoNotSchedule" } else { "ScheduleAnyway" },
            // Without `Honor`, a tainted control-plane node counts as an empty node, although no pod can use it.
            "nodeTaintsPolicy": "Honor",
            "labelSelector": selector,
        });
        if let Some(label) = workload.template_hash_label() {
            constraint["matchLabelKeys"] = json!([label]);
        }
        case.set(&format!("{pointer}/-"), constraint)
    });
    let trade_off = checks.iter().any(|check| is_strict(*check));
    let trade_off = trade_off
        .then_some("this overrides the affinity, and a pod stays Pending if the node that is next in turn is full");
    Some(finding.with_fix(changes.collect(), Symptom::Concentrated, trade_off))
}
