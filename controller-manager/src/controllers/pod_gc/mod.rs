//! The pod garbage collector, which deletes pods that no kubelet will delete: pods on deleted or out-of-service nodes,
//! terminating pods that were never scheduled, and the oldest terminated pods beyond a threshold.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use squall_api::core::v1::{Node, Pod, PodCondition};
use squall_api::kinds::{is_pod_terminal, set_pod_condition};
use squall_collections::Order;
use squall_platform::time::Instant;
use squall_server::Timing;

use crate::runtime::{Action, Caches, Controller, Key, ObjectChange, Plan};

/// Maximum number of terminated pods (Kubernetes: `--terminated-pod-gc-threshold`).
const TERMINATED_POD_THRESHOLD: usize = 12_500;
const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service";

/// Deletes orphaned, unscheduled and surplus terminated pods.
pub struct PodGarbageCollector {
    timing: Timing,
    /// When each missing node was first noticed. A node is missing if a pod is bound to it but it does not exist.
    missing: Mutex<HashMap<String, Instant>>,
}

/// Pods that may have to be deleted.
pub struct Observed {
    /// Pods that no kubelet will delete.
    orphaned: Vec<(Arc<Pod>, OrphanReason)>,
    terminated: Vec<Arc<Pod>>,
}

/// The reason why no kubelet will delete a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum OrphanReason {
    /// The pod's node no longer exists.
    NodeDeleted,
    /// The pod is terminating, and its node is not ready and has the out-of-service taint.
    OutOfService,
    /// The pod was deleted before it was scheduled.
    Unscheduled,
}

impl PodGarbageCollector {
    /// Creates a collector that has not noticed any missing node.
    pub fn new(timing: Timing) -> Self {
        Self { timing, missing: Mutex::default() }
    }

    /// Returns whether a node has been missing for long enough to count as deleted. The wait is needed because the node
    /// cache may lag behind the pod cache.
    fn is_node_deleted(&self, node: &str) -> bool {
        let mut missing = self.missing.lock();
        missing.entry(node.to_owned()).or_insert_with(Instant::now).elapsed() >= self.timing.seconds(40)
    }
}

impl Controller for PodGarbageCollector {
    type Observed = Observed;
    const NAME: &'static str = "pod-garbage-collector";

    fn keys(&self, _: &ObjectChange, _: &Caches) -> Vec<Key> {
        Vec::new()
    }

    fn all_keys(&self, _: &Caches) -> Vec<Key> {
        vec![Key::new("", "pods")]
    }

    fn observe(&self, caches: &Caches, _: &Key, _: Option<&str>) -> Option<Observed> {
        let pods = caches.pods.all();
        let nodes: HashMap<String, Arc<Node>> =
            caches.nodes.all().into_iter().map(|node| (node.metadata.name.clone(), node)).collect();
        self.missing.lock().retain(|node, _| !nodes.contains_key(node));
        let mut orphaned = Vec::new();
        let mut terminated = Vec::new();
        for pod in pods {
            let node = &pod.spec.node_name;
            let reason = orphan_reason(&pod, nodes.get(node).map(AsRef::as_ref));
            match reason.filter(|reason| *reason != OrphanReason::NodeDeleted || self.is_node_deleted(node)) {
                Some(reason) => orphaned.push((pod, reason)),
                None if is_pod_terminal(&pod) => terminated.push(pod),
                None => {}
            }
        }
        Some(Observed { orphaned, terminated })
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        // Kubernetes also runs every 20 seconds.
        Plan {
            requeue_after: Some(self.timing.seconds(20).max(Duration::from_secs(1))),
            ..Plan::of(plan(observed, now))
        }
    }
}

/// Returns why no kubelet will delete the pod, or `None` if a kubelet will. `node` is the pod's node, if it exists.
fn orphan_reason(pod: &Pod, node: Option<&Node>) -> Option<OrphanReason> {
    let is_terminating = pod.metadata.deletion_timestamp.is_some();
    match node {
        None if pod.spec.node_name.is_empty() => is_terminating.then_some(OrphanReason::Unscheduled),
        None => Some(OrphanReason::NodeDeleted),
        Some(node) => (is_terminating && is_out_of_service(node)).then_some(OrphanReason::OutOfService),
    }
}

fn is_out_of_service(node: &Node) -> bool {
    let is_ready =
        node.status.conditions.iter().any(|condition| condition.r#type == "Ready" && condition.status == "True");
    !is_ready && node.spec.taints.iter().any(|taint| taint.key == OUT_OF_SERVICE)
}

fn plan(observed: Observed, now: Timestamp) -> Vec<Action> {
    let Observed { orphaned, mut terminated } = observed;
    // As in Kubernetes, delete evicted pods first, because controllers may still need to count the other terminated
    // pods.
    let is_evicted = |pod: &Pod| pod.status.phase == "Failed" && pod.status.reason == "Evicted";
    terminated
        .order_by_key(|pod| (!is_evicted(pod), pod.metadata.creation_timestamp.seconds, pod.metadata.name.clone()));
    let surplus = terminated.len().saturating_sub(TERMINATED_POD_THRESHOLD);
    let orphaned = orphaned.iter().map(|(pod, reason)| delete(pod, Some(*reason), now));
    let actions: Vec<Action> =
        orphaned.chain(terminated.iter().take(surplus).map(|pod| delete(pod, None, now))).collect();
    if actions.is_empty() { Vec::new() } else { vec![Action::Concurrent(actions)] }
}

/// Force-deletes a pod. A non-terminal pod is first marked `Failed`. Controllers may be waiting for the pod's result,
/// and no kubelet will report one.
fn delete(pod: &Pod, reason: Option<OrphanReason>, now: Timestamp) -> Action {
    let deletion = Action::ForceDelete {
        namespace: pod.metadata.namespace.clone(),
        name: pod.metadata.name.clone(),
        uid: pod.metadata.uid.clone(),
    };
    if is_pod_terminal(pod) {
        return deletion;
    }
    let mut failed = pod.clone();
    "Failed".clone_into(&mut failed.status.phase);
    if reason == Some(OrphanReason::NodeDeleted) {
        let condition = PodCondition {
            r#type: "DisruptionTarget".to_owned(),
            status: "True".to_owned(),
            reason: "DeletionByPodGC".to_owned(),
            message: "PodGC: node no longer exists".to_owned(),
            ..PodCondition::default()
        };
        set_pod_condition(&mut failed, condition, now);
    }
    Action::Sequential(vec![Action::UpdateStatus(Box::new(failed.into())), deletion])
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const NOW: Timestamp = Timestamp::UNIX_EPOCH;

    #[test]
    fn surplus_terminated_pods_are_deleted_evicted_then_oldest_first() {
        let pod = |number: usize| {
            let mut pod = Pod::default();
            pod.metadata.name = number.to_string();
            pod.metadata.creation_timestamp.seconds = i64::try_from(number).unwrap();
            pod.status.phase = "Failed".to_owned();
            pod.status.reason = if number == 7 { "Evicted".to_owned() } else { String::new() };
            Arc::new(pod)
        };
        let of = |count: usize| Observed { orphaned: vec![], terminated: (0..count).map(pod).collect() };
        assert!(plan(of(TERMINATED_POD_THRESHOLD), NOW).is_empty());
        let [Action::Concurrent(deletions)] = &plan(of(TERMINATED_POD_THRESHOLD + 2), NOW)[..] else { unreachable!() };
        let names = deletions.iter().map(|action| match action {
            Action::ForceDelete { name, .. } => name.as_str(),
            other => unreachable!("{other:?}"),
        });
        assert_eq!(names.collect::<Vec<_>>(), ["7", "0"]);
    }

    #[test]
    fn pod_without_responsible_kubelet_is_orphaned() {
        let out_of_service = json!([{"key": OUT_OF_SERVICE, "value": "nodeshutdown", "effect": "NoExecute"}]);
        let node = |ready: &str, taints: &serde_json::Value| -> Option<Node> {
            let conditions = json!([{"type": "Ready", "status": ready}]);
            serde_json::from_value(json!({"spec": {"taints": taints}, "status": {"conditions": conditions}})).unwrap()
        };
        let terminating = Some("2026-01-01T00:00:00Z");
        for (bound_to, deletion, node, expected) in [
            ("", None, None, None),
            ("", terminating, None, Some(OrphanReason::Unscheduled)),
            ("a", None, None, Some(OrphanReason::NodeDeleted)),
            ("a", terminating, None, Some(OrphanReason::NodeDeleted)),
            ("a", terminating, node("Unknown", &json!([])), None),
            ("a", terminating, node("Unknown", &out_of_service), Some(OrphanReason::OutOfService)),
            ("a", terminating, node("False", &out_of_service), Some(OrphanReason::OutOfService)),
            ("a", terminating, node("True", &out_of_service), None),
            ("a", None, node("Unknown", &out_of_service), None),
        ] {
            let json = json!({"metadata": {"deletionTimestamp": deletion}, "spec": {"nodeName": bound_to}});
            let pod: Pod = serde_json::from_value(json).unwrap();
            assert_eq!(orphan_reason(&pod, node.as_ref()), expected, "{bound_to:?} {deletion:?} {node:?}");
        }
    }

    #[test]
    fn orphaned_pod_is_marked_failed_before_deletion() {
        for (reason, reasons) in
            [(OrphanReason::NodeDeleted, &["DeletionByPodGC"][..]), (OrphanReason::OutOfService, &[])]
        {
            let mut pod = Pod::default();
            pod.status.phase = "Running".to_owned();
            let orphaned = Observed { orphaned: vec![(Arc::new(pod.clone()), reason)], terminated: vec![] };
            let [Action::Concurrent(all)] = &plan(orphaned, NOW)[..] else { unreachable!() };
            let [Action::Sequential(steps)] = &all[..] else { unreachable!("{all:?}") };
            let [Action::UpdateStatus(failed), Action::ForceDelete { .. }] = &steps[..] else {
                unreachable!("{steps:?}")
            };
            let failed = Pod::try_from(failed.as_ref().clone()).unwrap();
            assert_eq!(failed.status.phase, "Failed");
            let found: Vec<&str> = failed.status.conditions.iter().map(|condition| condition.reason.as_str()).collect();
            assert_eq!(found, reasons, "{reason:?}");
        }
    }
}
