//! Finds what a DaemonSet's controller waits for.

use std::collections::BTreeSet;

use serde_json::json;
use squall_api::apps::v1::DaemonSet;
use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::limits::rounded_up;
use squall_api::{Kind, node_affinity};

use super::finding::Finding;
use super::workload::{Workload, count};
use super::{controller, dispatch, pod, scheduling_edits, termination};
use crate::explanation::Explanation;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::symptom::{is_node_ready, urgency};
use crate::text::counted;

/// How many nodes a DaemonSet updates at once, and the field that says so.
pub struct Budget {
    field: &'static str,
    nodes: i32,
}

impl Budget {
    pub fn of(set: &DaemonSet) -> Self {
        let rolling = set.spec.update_strategy.rolling_update.clone().unwrap_or_default();
        let resolve = |amount| rounded_up(&amount, set.status.desired_number_scheduled);
        match rolling.max_surge.map_or(0, resolve) {
            0 => Self { field: "maxUnavailable", nodes: rolling.max_unavailable.map_or(1, resolve).max(1) },
            nodes => Self { field: "maxSurge", nodes },
        }
    }

    pub fn is_surge(&self) -> bool {
        self.field == "maxSurge"
    }
}

/// Diagnoses a DaemonSet that is not rolled out.
pub fn diagnose(workload: &Workload<'_>, set: &DaemonSet, explanation: &Explanation) -> Finding {
    let lacks_pods = count(workload.pods()) < workload.desired.max(1) || Budget::of(set).is_surge();
    let rejection = || lacks_pods.then(|| controller::failed_create(workload)).flatten();
    if set.metadata.generation > set.status.observed_generation {
        return rejection().unwrap_or_else(|| controller::idle(workload));
    }
    let nodes = workload.snapshot.nodes().unwrap_or_default();
    if matches!(explanation.gate, Some(Reason::NodeLabels | Reason::Taints)) {
        let correct =
            workload.edit("correct the node selector", |spec| scheduling_edits::correct_node_labels(spec, &nodes));
        let finding = Finding { is_reproducible: true, ..dispatch::from_symptom(workload.object, explanation) };
        return finding.remedies(correct).remedies(workload.rollback());
    }
    let dead_nodes: BTreeSet<&str> =
        nodes.iter().filter(|node| !is_node_ready(node)).map(|node| &*node.metadata.name).collect();
    // If the nodes cannot be read, the only sign of a dead node is a pod whose deletion is overdue.
    let is_silent = |pod: &Pod| {
        nodes.is_empty() && pod.metadata.finalizers.is_empty() && termination::is_overdue(workload.snapshot, pod)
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
    let cause =
        termination::dead_node(workload.snapshot, node_of(pod)).so(Target::of(pod), "stays unavailable on this node");
    let deletions = names.iter().map(|name| Action::Delete { target: Target::new(Kind::Node, "", name) });
    let delete = Remedy::new(format!("delete {} from the cluster", counted(dead, "dead node")), deletions)
        .but("do this only if the machine is off: its pods are replaced without confirmation that they stopped");
    let delete = names.iter().all(|name| termination::is_lost(workload.snapshot, name)).then_some(delete);
    if waiting == 0 {
        return Some(
            cause
                .so(workload.object, format!("is rolled out, except on {}", counted(dead, "dead node")))
                .remedies(delete),
        );
    }
    let raised = nodes.saturating_add(dead);
    let raise = workload
        .set_spec(format!("raise {field} to {raised}"), json!({"updateStrategy": {"rollingUpdate": {field: raised}}}))
        .but(format!("once all nodes work again, {raised} are updated at a time"));
    let effect = format!(
        "cannot update {}, because {field} ({nodes}) is used up by {}",
        counted(waiting, "healthy node"),
        counted(dead, "dead node")
    );
    Some(cause.so(workload.object, effect).remedies([raise]).remedies(delete))
}
