//! Groups the pods of a DaemonSet by node and determines their health.

use std::collections::BTreeMap;

use jiff::Timestamp;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_terminal;
use squall_api::meta;
use squall_process::Timing;
use squall_process::faults::mutants::Mutant;

use super::Observed;
use super::fit::{Fit, fit};
use super::place::{Daemon, Health, Place};
use super::pod::{Latest, node_of};
use crate::controllers::availability::until_available;

/// Returns the observed nodes in order, followed by deleted nodes that still have pods.
pub fn survey(observed: &Observed, latest: &Latest<'_>, timing: &Timing, now: Timestamp) -> Vec<Place> {
    let mut pods: BTreeMap<&str, Vec<Daemon>> = BTreeMap::new();
    for (number, pod) in in_order(observed) {
        if let Some(node) = node_of(pod) {
            let daemon = Daemon {
                number,
                is_new: latest.made(pod),
                is_going: pod.metadata.deletion_timestamp.is_some(),
                is_bound: !pod.spec.node_name.is_empty(),
                health: health(observed, pod, timing, now),
            };
            pods.entry(node).or_default().push(daemon);
        }
    }
    let mut places: Vec<Place> = Vec::new();
    for (number, node) in observed.nodes.iter().enumerate() {
        let pods = pods.remove(node.metadata.name.as_str()).unwrap_or_default();
        places.push(Place { number, fit: fit(&latest.spec, node), pods });
    }
    places.extend(pods.into_values().map(|pods| Place { number: observed.nodes.len(), fit: Fit::Gone, pods }));
    places
}

/// Returns the DaemonSet's pods with their indexes, bound pods first and then oldest first. Excludes terminal pods that
/// are being deleted, because they no longer use node resources (Kubernetes issue 118587).
fn in_order(observed: &Observed) -> Vec<(usize, &Pod)> {
    let uid = &observed.set.metadata.uid;
    let counts = |pod: &Pod| {
        meta::controller_of(&pod.metadata).is_some_and(|owner| owner.uid == *uid)
            && !((is_pod_terminal(pod) || Mutant::TwoDaemons.is_on()) && pod.metadata.deletion_timestamp.is_some())
    };
    let all = observed.pods.iter().enumerate().filter(|(_, pod)| counts(pod));
    let mut pods: Vec<(usize, &Pod)> = all.map(|(number, pod)| (number, pod.as_ref())).collect();
    pods.sort_by_key(|(_, pod)| {
        let created = pod.metadata.creation_timestamp;
        (pod.spec.node_name.is_empty(), created.seconds, created.nanos, &pod.metadata.name)
    });
    pods
}

fn health(observed: &Observed, pod: &Pod, timing: &Timing, now: Timestamp) -> Health {
    let uid = &pod.metadata.uid;
    match pod.status.phase.as_str() {
        "Failed" => return Health::Failed(observed.patience.get(uid).copied().unwrap_or_default()),
        "Succeeded" => return Health::Succeeded,
        _ => {}
    }
    let needed = timing.seconds(observed.set.spec.min_ready_seconds.into());
    match until_available(pod, observed.ready_for.get(uid).copied(), needed, now) {
        None => Health::Unready,
        Some(wait) if wait.is_zero() => Health::Available,
        Some(wait) => Health::Ready(wait),
    }
}
