//! Groups the pods of a DaemonSet by node and determines their health.

use std::collections::BTreeMap;

use jiff::Timestamp;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_terminal;
use squall_api::meta;
use squall_collections::Order;
use squall_server::Timing;
use squall_server::faults::mutants::Mutant;

use super::Observed;
use super::fit::{Fit, fit};
use super::node_pods::{DaemonPod, Health, NodePods};
use super::pod::{LatestTemplate, node_of};
use crate::controllers::availability::until_available;

/// Returns the observed nodes in order, followed by deleted nodes that still have pods.
pub fn group_by_node(
    observed: &Observed,
    latest: &LatestTemplate<'_>,
    timing: &Timing,
    now: Timestamp,
) -> Vec<NodePods> {
    let mut pods: BTreeMap<&str, Vec<DaemonPod>> = BTreeMap::new();
    for (index, pod) in sorted_pods(observed) {
        if let Some(node) = node_of(pod) {
            let daemon = DaemonPod {
                index,
                is_new: latest.matches(pod),
                is_terminating: pod.metadata.deletion_timestamp.is_some(),
                is_bound: !pod.spec.node_name.is_empty(),
                health: health(observed, pod, timing, now),
            };
            pods.entry(node).or_default().push(daemon);
        }
    }
    let mut nodes: Vec<NodePods> = Vec::new();
    for (index, node) in observed.nodes.iter().enumerate() {
        let pods = pods.remove(node.metadata.name.as_str()).unwrap_or_default();
        nodes.push(NodePods { index, fit: fit(&latest.spec, node), pods });
    }
    nodes.extend(pods.into_values().map(|pods| NodePods { index: observed.nodes.len(), fit: Fit::NodeDeleted, pods }));
    nodes
}

/// Returns the DaemonSet's pods with their indexes, bound pods first and then oldest first. Excludes terminal pods that
/// are being deleted, because they no longer use node resources (Kubernetes issue 118587).
fn sorted_pods(observed: &Observed) -> Vec<(usize, &Pod)> {
    let uid = &observed.set.metadata.uid;
    let is_counted = |pod: &Pod| {
        meta::controller_of(&pod.metadata).is_some_and(|owner| owner.uid == *uid)
            && !((is_pod_terminal(pod) || Mutant::TwoDaemons.is_on()) && pod.metadata.deletion_timestamp.is_some())
    };
    let all = observed.pods.iter().enumerate().filter(|(_, pod)| is_counted(pod));
    let mut pods: Vec<(usize, &Pod)> = all.map(|(index, pod)| (index, pod.as_ref())).collect();
    pods.order_by_key(|(_, pod)| {
        let created = pod.metadata.creation_timestamp;
        (pod.spec.node_name.is_empty(), created.seconds, created.nanos, &pod.metadata.name)
    });
    pods
}

fn health(observed: &Observed, pod: &Pod, timing: &Timing, now: Timestamp) -> Health {
    let uid = &pod.metadata.uid;
    match pod.status.phase.as_str() {
        "Failed" => return Health::Failed(observed.failure_backoff.get(uid).copied().unwrap_or_default()),
        "Succeeded" => return Health::Succeeded,
        _ => {}
    }
    let min_ready = timing.seconds(observed.set.spec.min_ready_seconds.into());
    match until_available(pod, observed.ready_for.get(uid).copied(), min_ready, now) {
        None => Health::Unready,
        Some(wait) if wait.is_zero() => Health::Available,
        Some(wait) => Health::Ready(wait),
    }
}
