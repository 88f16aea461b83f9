//! Replaces outdated pods, a few nodes at a time.
//!
//! For example, with 3 nodes and `maxUnavailable: 1`, one old pod is deleted and `manage` creates its replacement. The
//! next old pod is deleted when that replacement is available. With `maxSurge: 1` instead, one node gets a new pod next
//! to its old pod, and the old pod is deleted when the new pod is available.

use squall_api::apps::v1::DaemonSet;
use squall_api::intstr::IntOrString;
use squall_api::limits::rounded_up;

use super::fit::Fit;
use super::node_pods::{Changes, DaemonPod, Health, NodePods};

/// The limits of an update, resolved to numbers of nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// How many nodes may be without an available pod.
    pub max_unavailable: usize,
    /// How many nodes may run a new pod next to an available old pod. If 0, old pods are deleted first.
    pub max_surge: usize,
}

impl Limits {
    /// Returns the limits of a DaemonSet with `desired` pods, or `None` if its strategy is `OnDelete`.
    pub fn of(set: &DaemonSet, desired: usize) -> Option<Self> {
        let strategy = &set.spec.update_strategy;
        if strategy.r#type == "OnDelete" {
            return None;
        }
        let resolved = |amount: Option<&IntOrString>| {
            let desired = i32::try_from(desired).unwrap_or(i32::MAX);
            usize::try_from(amount.map_or(0, |amount| rounded_up(amount, desired))).unwrap_or(0)
        };
        let rolling = strategy.rolling_update.as_ref();
        let max_surge = resolved(rolling.and_then(|rolling| rolling.max_surge.as_ref()));
        let max_unavailable = match resolved(rolling.and_then(|rolling| rolling.max_unavailable.as_ref())) {
            0 if max_surge == 0 => 1,
            number => number,
        };
        Some(Self { max_unavailable, max_surge })
    }
}

/// Plans the next step of the update. Call this only when `manage` has nothing to do.
pub fn roll(nodes: &[NodePods], limits: Limits) -> Changes {
    match limits.max_surge {
        0 => delete_then_create(nodes, limits.max_unavailable),
        surge => create_then_delete(nodes, surge),
    }
}

/// The new pod and the old pod of a node, excluding terminating pods.
type NewAndOldPod = (Option<DaemonPod>, Option<DaemonPod>);

/// Returns the new and old pod of a node, or `None` if it has several new or several old pods. `manage` deletes such
/// duplicates.
fn new_and_old_pod(node: &NodePods) -> Option<NewAndOldPod> {
    let (new, old): (Vec<DaemonPod>, Vec<DaemonPod>) = node.active_pods().partition(|pod| pod.is_new);
    (new.len() <= 1 && old.len() <= 1).then(|| (new.first().copied(), old.first().copied()))
}

fn is_available(pod: Option<DaemonPod>) -> bool {
    pod.is_some_and(|pod| pod.health == Health::Available)
}

fn delete_then_create(nodes: &[NodePods], max_unavailable: usize) -> Changes {
    let mut changes = Changes::default();
    let mut unavailable = 0_usize;
    let mut candidates = Vec::new();
    // A terminating pod on a dead or deleted node uses up `maxUnavailable` until the pod is gone.
    for node in nodes.iter().filter(|node| node.fit == Fit::Eligible || !node.pods.is_empty()) {
        match new_and_old_pod(node) {
            Some((new, None)) if is_available(new) => {}
            Some((None, Some(old))) if old.health == Health::Available => candidates.push(old.index),
            other => {
                unavailable = unavailable.saturating_add(1);
                // An unavailable old pod is replaced immediately, but counts against the limit (Kubernetes issue
                // 123232).
                if let Some((None, Some(old))) = other {
                    changes.delete.push(old.index);
                }
            }
        }
    }
    changes.delete.extend(candidates.into_iter().take(max_unavailable.saturating_sub(unavailable)));
    changes
}

fn create_then_delete(nodes: &[NodePods], max_surge: usize) -> Changes {
    let mut changes = Changes::default();
    let mut surging = 0_usize;
    let mut available = 0_usize;
    let mut candidates = Vec::new();
    let mut removable = Vec::new();
    for node in nodes.iter().filter(|node| node.fit != Fit::NodeDeleted) {
        let Some((new, old)) = new_and_old_pod(node) else {
            surging = surging.saturating_add(1);
            continue;
        };
        available = available.saturating_add(usize::from(is_available(old.or(new))));
        let Some(pod) = old.map(|old| old.index) else { continue };
        match (new.is_some(), node.fit == Fit::Eligible, is_available(old)) {
            (true, _, _) if is_available(new) => changes.delete.push(pod),
            (true, _, _) => surging = surging.saturating_add(1),
            (false, true, true) => candidates.push(node.index),
            (false, true, false) => changes.create.push(node.index),
            // This node cannot get a new pod, so its old pod is removed without a replacement. In Kubernetes issue
            // 118823, such a node blocked the update forever.
            (false, false, true) => removable.push(pod),
            (false, false, false) => changes.delete.push(pod),
        }
    }
    changes.create.extend(candidates.into_iter().take(max_surge.saturating_sub(surging)));
    // With surge, the number of available pods must not drop below the number of eligible nodes.
    let desired = nodes.iter().filter(|node| node.fit == Fit::Eligible).count();
    changes.delete.extend(removable.into_iter().take(available.saturating_sub(desired)));
    changes
}
