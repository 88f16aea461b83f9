//! Keeps one pod on each eligible node, whether or not that pod uses the latest template. Creates missing pods, and
//! deletes terminal and surplus pods.

use std::cmp::Reverse;

use squall_collections::Order;

use super::fit::Fit;
use super::node_pods::{Changes, DaemonPod, Health, NodePods};

/// Plans the changes for all nodes (Kubernetes: `podsShouldBeOnNode`). With `allow_surge`, a node can temporarily run
/// two pods during an update.
pub fn manage(nodes: &[NodePods], allow_surge: bool) -> Changes {
    let mut changes = Changes::default();
    for node in nodes {
        match node.fit {
            Fit::Eligible if node.pods.is_empty() => changes.create.push(node.index),
            Fit::Eligible | Fit::KeepExisting => keep_one(node, allow_surge, &mut changes),
            Fit::Ineligible => changes.delete.extend(node.active_pods().map(|pod| pod.index)),
            // Delete only the unbound pods. The pod garbage collector deletes pods that are bound to a deleted node.
            Fit::NodeDeleted => {
                changes.delete.extend(node.active_pods().filter(|pod| !pod.is_bound).map(|pod| pod.index));
            }
        }
    }
    changes
}

fn keep_one(node: &NodePods, allow_surge: bool, changes: &mut Changes) {
    let (terminal, mut running): (Vec<DaemonPod>, Vec<DaemonPod>) =
        node.active_pods().partition(|pod| pod.health <= Health::Succeeded);
    let (in_backoff, terminal): (Vec<DaemonPod>, Vec<DaemonPod>) =
        terminal.into_iter().partition(|pod| matches!(pod.health, Health::Failed(wait) if !wait.is_zero()));
    changes.delete.extend(terminal.iter().map(|pod| pod.index));
    // Do not create a replacement while a failed pod is in backoff. In Kubernetes issue 124388, surge kept creating
    // pods while failed pods waited for deletion.
    if allow_surge && node.fit == Fit::Eligible && running.is_empty() && in_backoff.is_empty() {
        changes.create.push(node.index);
    }
    // Prefer an available pod. Kubernetes keeps the oldest pod, even if only a newer pod is available.
    running.order_by_key(|pod| Reverse(pod.health == Health::Available));
    if allow_surge {
        changes.delete.extend(surge_surplus(&running));
    } else {
        changes.delete.extend(running.iter().skip(1).map(|pod| pod.index));
    }
}

/// Returns the pods to delete during a surge. A node keeps at most one new pod and one old pod. The old pod is deleted
/// too if it is unready or the new pod is available.
fn surge_surplus(running: &[DaemonPod]) -> Vec<usize> {
    let (new, old): (Vec<DaemonPod>, Vec<DaemonPod>) = running.iter().copied().partition(|pod| pod.is_new);
    let mut surplus: Vec<usize> = new.iter().skip(1).chain(old.iter().skip(1)).map(|pod| pod.index).collect();
    if let (Some(new), Some(old)) = (new.first(), old.first())
        && (old.health <= Health::Unready || new.health == Health::Available)
    {
        surplus.push(old.index);
    }
    surplus
}
