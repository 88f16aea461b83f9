//! Taint-based eviction: decides which pods must leave a tainted node, and when.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::Kind;
use squall_api::core::v1::{Node, Pod, PodCondition, Taint, Toleration};
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::kinds::{covers, pod_condition, set_pod_condition};
use squall_api::timing;
use squall_server::Timing;

use crate::runtime::{Action, Plan};

/// Deletes the pods whose tolerations have expired, after setting their `DisruptionTarget` condition.
pub fn evict(node: &Node, pods: &[Arc<Pod>], cluster_timing: &Timing, now: Timestamp, plan: &mut Plan) {
    for pod in pods.iter().filter(|pod| pod.metadata.deletion_timestamp.is_none()) {
        match time_left(node, pod, cluster_timing, now) {
            None => {}
            Some(Duration::ZERO) => plan.actions.extend(delete(pod, now)),
            Some(left) => plan.requeue(left),
        }
    }
}

/// Records an event for each pod whose pending eviction is cancelled because the node's taints are removed.
pub fn cancellation_events(before: &Node, after: &Node, pods: &[Arc<Pod>]) -> Vec<Action> {
    let has_pending_eviction = |node: &Node, pod: &Pod| {
        let mut used = no_execute(node).filter_map(|taint| toleration(pod, taint));
        used.any(|toleration| toleration.toleration_seconds.is_some())
    };
    let spared = pods.iter().filter(|pod| pod.metadata.deletion_timestamp.is_none());
    let spared = spared.filter(|pod| has_pending_eviction(before, pod) && !has_pending_eviction(after, pod));
    spared.map(|pod| record(pod, "Cancelling deletion of Pod")).collect()
}

fn no_execute(node: &Node) -> impl Iterator<Item = &Taint> {
    node.spec.taints.iter().filter(|taint| taint.effect == "NoExecute")
}

/// Returns how long the pod may stay on the node, or `None` if there is no limit.
fn time_left(node: &Node, pod: &Pod, cluster_timing: &Timing, now: Timestamp) -> Option<Duration> {
    let left = |taint: &Taint| {
        let Some(toleration) = toleration(pod, taint) else { return Some(Duration::ZERO) };
        let since = taint.time_added.map_or(now, |time| time.timestamp()).max(scheduled_at(pod));
        Some(timing::left(cluster_timing.seconds(toleration.toleration_seconds?), since, now))
    };
    no_execute(node).filter_map(left).min()
}

/// Returns the pod's toleration for a taint. As in Kubernetes, the first matching toleration applies, even if a later
/// one has a different duration.
fn toleration<'a>(pod: &'a Pod, taint: &Taint) -> Option<&'a Toleration> {
    pod.spec.tolerations.iter().find(|toleration| covers(toleration, taint))
}

/// Returns when the pod was scheduled. As in Kubernetes, a pod that arrives after the taint gets its full toleration
/// time.
fn scheduled_at(pod: &Pod) -> Timestamp {
    let scheduled = pod_condition(pod, "PodScheduled").map(|condition| condition.last_transition_time);
    scheduled.unwrap_or(pod.metadata.creation_timestamp).timestamp()
}

fn record(pod: &Pod, prefix: &str) -> Action {
    Action::Record(EventRecord {
        object: ObjectId::of(pod),
        event_type: EventType::Normal,
        reason: "TaintManagerEviction",
        message: format!("{prefix} {}/{}", pod.metadata.namespace, pod.metadata.name),
    })
}

fn delete(pod: &Pod, now: Timestamp) -> Vec<Action> {
    let meta = &pod.metadata;
    let mut actions = vec![record(pod, "Marking for deletion Pod")];
    let mut changed = pod.clone();
    let condition = PodCondition {
        r#type: "DisruptionTarget".to_owned(),
        status: "True".to_owned(),
        reason: "DeletionByTaintManager".to_owned(),
        message: "Taint manager: deleting due to NoExecute taint".to_owned(),
        ..PodCondition::default()
    };
    if set_pod_condition(&mut changed, condition, now) {
        actions.push(Action::UpdateStatus(Box::new(changed.into())));
    }
    actions.push(Action::Delete {
        kind: Kind::Pod,
        namespace: meta.namespace.clone(),
        name: meta.name.clone(),
        uid: meta.uid.clone(),
        propagation: "",
    });
    actions
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    /// Returns the seconds that a pod may stay on a node whose taints were added at second 100.
    fn left(taints: &[&str], tolerations: Value, second: i64) -> Option<u64> {
        let taint = |key: &&str| json!({"key": key, "effect": "NoExecute", "timeAdded": "1970-01-01T00:01:40Z"});
        let taints: Vec<Value> = taints.iter().map(taint).collect();
        let node: Node = serde_json::from_value(json!({"spec": {"taints": taints}})).unwrap();
        let pod: Pod = serde_json::from_value(json!({"spec": {"tolerations": tolerations}})).unwrap();
        time_left(&node, &pod, &Timing::KUBERNETES, Timestamp::from_second(second).unwrap()).map(|left| left.as_secs())
    }

    #[test]
    fn first_matching_toleration_and_shortest_time_apply() {
        let all = json!({"operator": "Exists"});
        let of = |key: &str, seconds: i64| json!({"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": seconds});
        for (taints, tolerations, expected) in [
            (&["a"][..], json!([]), Some(0)),
            (&["a"], json!([all]), None),
            (&["a"], json!([all, of("a", 5)]), None),
            (&["a"], json!([of("a", 5), all]), Some(5)),
            (&["a"], json!([of("a", 30), of("a", 5)]), Some(30)),
            (&["a"], json!([of("a", 0), all]), Some(0)),
            (&["a"], json!([of("a", -1), all]), Some(0)),
            (&["a", "b"], json!([of("a", 30), of("b", 5)]), Some(5)),
            (&["a", "b"], json!([of("a", 30), all]), Some(30)),
            (&["a", "b"], json!([of("a", 30)]), Some(0)),
            (&[], json!([of("a", 5)]), None),
        ] {
            assert_eq!(left(taints, tolerations.clone(), 100), expected, "{taints:?} {tolerations}");
        }
        assert_eq!(left(&["a"], json!([of("a", 30)]), 120), Some(10));
    }
}
