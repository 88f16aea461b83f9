//! Finds what a DaemonSet's controller waits for.

use std::collections::BTreeSet;

use serde_json::json;
use squall_api::apps::v1::DaemonSet;
use squall_api::core::v1::{Node, Pod, Taint};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::labels::Selector;
use squall_api::{Kind, node_affinity};
use squall_scheduling::taints::untolerated;

use super::change::Budget;
use super::workload::{Workload, count};
use super::{controller, node, pod, scheduling_edits};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::status::{self, is_node_ready, urgency};
use crate::text::{counted, format_taint};

/// Diagnoses a DaemonSet.
pub fn diagnose(workload: &Workload<'_>, set: &DaemonSet) -> Finding {
    let (status, desired) = (&set.status, workload.desired);
    let (current, available) = (status.current_number_scheduled, status.number_available);
    let is_observed = set.metadata.generation <= status.observed_generation;
    if is_observed
        && desired == 0
        && let Some(nodes) = workload.snapshot.nodes().filter(|nodes| !nodes.is_empty())
    {
        let finding = no_eligible_node(workload, &nodes).unwrap_or_else(|| unfinished(workload, set));
        return finding.citing(set, format!("desired on 0 of {} nodes", nodes.len()));
    }
    let is_rolled_out = is_observed
        && current == desired
        && available.min(status.updated_number_scheduled) >= desired
        && workload.active_pods().all(is_pod_ready);
    let finding = match is_rolled_out {
        true => Finding::complete(workload.object, format!("has its {desired} pods, all available")),
        false => unfinished(workload, set),
    };
    finding.citing(set, format!("{current} of {desired} pods, {available} available"))
}

/// Finds why no node is eligible: a missing label, or a taint that the pods do not tolerate.
fn no_eligible_node(workload: &Workload<'_>, nodes: &[&Node]) -> Option<Finding> {
    let spec = &workload.template.spec;
    // The controller adds these tolerations to each pod.
    let is_tolerated = |taint: &Taint| match taint.key.strip_prefix("node.kubernetes.io/") {
        Some("not-ready" | "unreachable") => taint.effect == "NoExecute",
        Some("disk-pressure" | "memory-pressure" | "pid-pressure" | "unschedulable") => taint.effect == "NoSchedule",
        Some("network-unavailable") => spec.host_network,
        _ => false,
    };
    let unfit = |reason, cause: &str| {
        Finding::stuck(reason, workload.object, format!("fits none of the {} nodes: {cause}", nodes.len()))
    };
    let finding = if let Some(node) = nodes.iter().find(|node| node_affinity::allows(spec, node)) {
        let taint = format_taint(untolerated(spec, node).find(|taint| !is_tolerated(taint))?);
        unfit(Reason::Taints, &format!("its pods do not tolerate the taint {taint} of {}", node.metadata.name))
            .advise("add a toleration if the tainted nodes are meant for these pods")
    } else {
        let cause = match spec.node_selector.is_empty() {
            true => "none matches its node affinity".to_owned(),
            false => format!("none has the labels {}", Selector::from_map(&spec.node_selector)),
        };
        unfit(Reason::NodeLabels, &cause).advise("add the required labels to a node, or change the pods' node selector")
    };
    let correct = workload.edit("correct the node selector", |spec| scheduling_edits::correct_node_labels(spec, nodes));
    Some(finding.remedies(correct).remedies(workload.rollback()))
}

fn unfinished(workload: &Workload<'_>, set: &DaemonSet) -> Finding {
    let lacks_pods = count(workload.pods()) < workload.desired.max(1) || Budget::of(set).is_surge();
    let rejection = || lacks_pods.then(|| controller::failed_create(workload)).flatten();
    if set.metadata.generation > set.status.observed_generation {
        return rejection().unwrap_or_else(|| controller::idle(workload));
    }
    let nodes = workload.snapshot.nodes().unwrap_or_default();

    let dead_nodes: BTreeSet<&str> =
        nodes.iter().filter(|node| !is_node_ready(node)).map(|node| &*node.metadata.name).collect();
    // If the nodes cannot be read, the only sign of a dead node is a pod whose deletion is overdue.
    let is_silent = |pod: &Pod| {
        nodes.is_empty() && pod.metadata.finalizers.is_empty() && status::is_overdue(workload.snapshot, pod)
    };
    let blocked = workload.pods().filter(|pod| !is_pod_ready(pod) || !is_pod_active(pod));
    let (on_dead, on_live): (Vec<&Pod>, Vec<&Pod>) = blocked
        .partition(|pod| (dead_nodes.contains(node_of(pod)) && !pod::reports_failure(workload, pod)) || is_silent(pod));
    // Check the pods on live nodes first, in case the new revision is broken. The remedies for dead nodes let the
    // rollout continue, and so would spread that revision.
    if let Some(pod) = on_live.into_iter().max_by_key(|pod| (!workload.is_old(pod), urgency(pod))) {
        let Budget { field, nodes } = Budget::of(set);
        let effect = match workload.old_pods().count() {
            0 => format!("has {} of {} pods available", set.status.number_available, workload.desired),
            old => format!(
                "has {} left, and updates only {} at a time ({field})",
                counted(old, "old pod"),
                counted(nodes, "node")
            ),
        };
        let outdated = controller::on_delete(workload).filter(|_| workload.is_old(pod) && is_pod_active(pod));
        return outdated.unwrap_or_else(|| pod::diagnose(workload, pod).so(workload.object, effect));
    }
    rejection()
        .or_else(|| controller::on_delete(workload))
        .or_else(|| held_by_dead_nodes(workload, set, &on_dead))
        .unwrap_or_else(|| controller::without_blocked_pod(workload))
}

fn node_of(pod: &Pod) -> &str {
    node_affinity::pinned_to(&pod.spec).unwrap_or(&pod.spec.node_name)
}

fn held_by_dead_nodes(workload: &Workload<'_>, set: &DaemonSet, pods: &[&Pod]) -> Option<Finding> {
    let pod = *pods.first()?;
    let names: BTreeSet<&str> = pods.iter().map(|pod| node_of(pod)).collect();
    let dead = count(names.iter());
    let waiting = count(workload.old_pods().filter(|pod| !names.contains(node_of(pod))));
    let Budget { field, nodes } = Budget::of(set);
    if waiting > 0 && dead < nodes {
        return None;
    }
    let cause = node::dead_node(workload.snapshot, node_of(pod)).so(Target::of(pod), "stays unavailable on this node");
    let cause = if is_pod_active(pod) && !pod.spec.node_name.is_empty() {
        pod::with_gate(workload.snapshot, pod, cause)
    } else {
        cause
    };
    let deletions = names.iter().map(|name| Action::Delete { target: Target::new(Kind::Node, "", name) });
    let delete = Remedy::new(format!("delete {} from the cluster", counted(dead, "dead node")), deletions)
        .but("do this only if the machine is off: its pods are replaced without confirmation that they stopped");
    let delete = names.iter().all(|name| node::is_lost(workload.snapshot, name)).then_some(delete);
    if waiting == 0 {
        return Some(
            cause
                .so(workload.object, format!("is rolled out, except on {}", counted(dead, "dead node")))
                .remedies(delete),
        );
    }
    let raised = nodes.saturating_add(dead);
    let restore = Action::merge(workload.object, json!({"spec": {"updateStrategy": set.spec.update_strategy}}));
    let raise = workload
        .set_spec(format!("raise {field} to {raised}"), json!({"updateStrategy": {"rollingUpdate": {field: raised}}}))
        .but(format!("once all nodes work again, {raised} are updated at a time"))
        .until("the dead nodes are repaired or removed", restore);
    let effect = format!(
        "cannot update {}, because {field} ({nodes}) is used up by {}",
        counted(waiting, "healthy node"),
        counted(dead, "dead node")
    );
    Some(cause.so(workload.object, effect).remedies([raise]).remedies(delete))
}
