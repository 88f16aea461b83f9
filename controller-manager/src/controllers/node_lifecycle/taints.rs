//! Computes the taints that reflect a node's state. Other taints are preserved.

use jiff::Timestamp;
use squall_api::core::v1::{Node, Taint};
use squall_api::metav1::v1::Time;

use super::health::Disruption;
use super::ready_status;

pub const UNREACHABLE: &str = "node.kubernetes.io/unreachable";
const NOT_READY: &str = "node.kubernetes.io/not-ready";
const UNSCHEDULABLE: &str = "node.kubernetes.io/unschedulable";

/// Returns the key of the taint that the node's state requires, if any.
fn required_key(node: &Node) -> Option<&'static str> {
    match ready_status(node) {
        "True" => None,
        "Unknown" => Some(UNREACHABLE),
        _ => Some(NOT_READY),
    }
}

/// Returns whether the node needs a `NoExecute` taint that it does not have yet.
pub fn needs_eviction_taint(node: &Node) -> bool {
    required_key(node).is_some_and(|key| !has_taint(&node.spec.taints, key, "NoExecute"))
}

fn has_taint(taints: &[Taint], key: &str, effect: &str) -> bool {
    taints.iter().any(|taint| taint.key == key && taint.effect == effect)
}

/// Returns the taints that the node should have. A node that is not ready always gets a `NoSchedule` taint. It gets a
/// `NoExecute` taint only if `may_evict` is set and some node in the cluster is healthy.
pub fn desired(node: &Node, may_evict: bool, disruption: Disruption, now: Timestamp) -> Vec<Taint> {
    let key = required_key(node);
    let is_retained = |taint: &&Taint| match taint.key.as_str() {
        UNREACHABLE | NOT_READY => {
            Some(taint.key.as_str()) == key && (disruption != Disruption::Full || taint.effect != "NoExecute")
        }
        UNSCHEDULABLE => node.spec.unschedulable,
        _ => true,
    };
    let mut taints: Vec<Taint> = node.spec.taints.iter().filter(is_retained).cloned().collect();
    // A taint set by a user has no `timeAdded`. Store the time when it is first observed, so that toleration timers
    // survive controller restarts.
    for taint in taints.iter_mut().filter(|taint| taint.effect == "NoExecute" && taint.time_added.is_none()) {
        taint.time_added = Some(Time::from_timestamp(now));
    }
    let mut add = |key: &str, effect: &str| {
        if !has_taint(&taints, key, effect) {
            let time_added = Some(Time::from_timestamp(now));
            taints.push(Taint { key: key.to_owned(), effect: effect.to_owned(), time_added, ..Taint::default() });
        }
    };
    if node.spec.unschedulable {
        add(UNSCHEDULABLE, "NoSchedule");
    }
    if let Some(key) = key {
        add(key, "NoSchedule");
        if may_evict && disruption != Disruption::Full {
            add(key, "NoExecute");
        }
    }
    taints
}
