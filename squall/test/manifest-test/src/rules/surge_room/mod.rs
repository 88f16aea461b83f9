//! The rule `surge-room`.

use squall_lab::scenario::WorkloadKind;

use crate::check::Check;
use crate::finding::{Finding, Severity};
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::surge::{remove_old_pod_first, stuck_checks};
use squall_manifest_model::Hang;

pub const RULE: Rule = Rule(&Declaration {
    id: "surge-room",
    problem: "A rollout cannot start while the cluster has no room for an additional pod.",
    remedy: "Keep room for the surge pods, or let the rollout remove an old pod first.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::NoRoom],
    proof: Proof::PatternAndRun,
    supersedes: &["stuck"],
    properties: &[Property::Harms(Harm::StuckRelease), Property::DependsOnCluster, Property::DependsOnStrategy],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(surge_room)];

/// Reports a rollout that cannot start because the nodes have no room for a surge pod.
fn surge_room(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let placement = &workload.placement;
    let amounts: Vec<String> =
        placement.requests.formatted().map(|(name, amount)| format!("{amount} {name}")).collect();
    let requests = amounts.join(" and ");
    let pointer = case.in_container("/resources");
    // The checks may have run with fewer pods than the manifest declares. Make sure that the nodes can hold all
    // declared replicas too.
    let is_oversized = |capacity: &i32| *capacity < workload.replicas && !case.behavior.observations.is_empty();
    if let Some(capacity) = placement.capacity.filter(is_oversized) {
        let message = format!("the nodes hold only {capacity} of its {} pods, at {requests} each", workload.replicas);
        let text = "Add nodes, or lower the requests or the replicas. If an autoscaler adds nodes, set \
                    `cluster.autoscaled` in squall.yaml.";
        let finding = case.finding(RULE, &pointer, message, Vec::new()).caused_by("replicas");
        return Some(finding.with_decision(text, Vec::new()));
    }
    if !case.model.cluster.is_stated() {
        let checks = stuck_checks(case, &[Check::NoRoom]).filter(|_| workload.surge_conflict().is_none())?;
        let message = "a rollout stalls while no node has room for one more pod; keep that much free";
        return Some(Finding { severity: Severity::Note, ..case.finding(RULE, "", message, checks) });
    }
    let is_cause =
        placement.is_full && workload.needs_surge() && matches!(workload.hang(), None | Some(Hang::NoCapacity));
    let checks = stuck_checks(case, &[Check::Rollout, Check::NoRoom]).filter(|_| is_cause)?;
    let nodes =
        if workload.kind == WorkloadKind::DaemonSet { "some nodes do not have" } else { "no eligible node has" };
    let message = format!("the rollout is stuck: it needs an additional pod, and {nodes} {requests} free");
    let may_preempt = !workload.pod().priority_class_name.is_empty();
    let assumption = may_preempt.then_some("its priority does not let it evict other pods");
    let (text, changes) = remove_old_pod_first(case);
    let text =
        format!("{text} Or free that much room. If an autoscaler adds nodes, set `cluster.autoscaled` in squall.yaml.");
    let finding = Finding { assumption, ..case.finding(RULE, &pointer, message, checks) };
    Some(finding.advice_if(may_preempt).with_decision(text, changes))
}
