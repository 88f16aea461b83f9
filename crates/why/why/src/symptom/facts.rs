//! Collects the objects that an explanation is based on.

use std::sync::Arc;

use squall_api::apps::v1::{DaemonSet, ReplicaSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{Event, Node, PersistentVolumeClaim, Pod};
use squall_api::kinds::OneKind;
use squall_api::labels::Selector;
use squall_api::{Kind, Object, meta};

use super::storage::{self, Storage};
use crate::explanation::Explanation;
use crate::snapshot::{Snapshot, as_pod, event_time, typed};

/// The namespace of the node Leases.
const NODE_LEASE_NAMESPACE: &str = "kube-node-lease";

/// The objects that help to explain the state of one object.
#[derive(Debug, Default)]
pub struct Facts {
    /// The ReplicaSets of a Deployment.
    pub sets: Vec<ReplicaSet>,
    /// The pods that the object controls. For a node, these are the pods on the node. For a claim, they are the pods
    /// that use the claim.
    pub pods: Vec<Pod>,
    /// The events of the pod that blocks the object, and of unbound claims. If there is no blocking pod and the object
    /// is held as JSON, such as a Job, its own events are included.
    pub events: Vec<Event>,
    /// One node of the cluster. It is used to scale time limits, because a Squall node's clock may run faster than real
    /// time.
    pub node: Option<Node>,
    /// All nodes, if the object is a DaemonSet.
    pub nodes: Vec<Node>,
    /// The Lease of a node.
    pub lease: Option<Lease>,
    /// The Jobs of a CronJob.
    pub jobs: Vec<Job>,
    /// The claims of the blocking pod, with the storage classes and volumes.
    pub storage: Arc<Storage>,
}

/// The ReplicaSets and pods of a workload.
#[derive(Debug, Default)]
pub struct Children<'a> {
    /// The workload's label selector.
    pub selector: String,
    pub sets: Vec<&'a ReplicaSet>,
    pub pods: Vec<&'a Pod>,
}

impl<'a> Children<'a> {
    /// Looks up the children of a workload. Returns `None` if they could not be read.
    pub fn of(snapshot: &'a Snapshot, workload: &Object) -> Option<Self> {
        let selector = match workload {
            Object::ReplicationController(controller) => Some(Selector::from_map(&controller.spec.selector)),
            other => {
                let selector = serde_json::from_value(other.to_json()["spec"]["selector"].clone()).ok();
                Selector::from_label_selector(selector.as_ref())
            }
        };
        let selector = selector.map(|selector| selector.to_string()).unwrap_or_default();
        let direct_pods = snapshot.owned(Kind::Pod, workload.meta(), &selector);
        let has_sets = workload.kind() == Kind::Deployment || workload.kind().is_custom();
        let owned_sets =
            if has_sets { snapshot.owned(Kind::ReplicaSet, workload.meta(), &selector)? } else { Vec::new() };
        let mut pods = direct_pods?;
        let mut sets = Vec::new();
        for set in owned_sets {
            if let Object::ReplicaSet(set) = set {
                pods.extend(snapshot.owned(Kind::Pod, &set.metadata, &selector)?);
                sets.push(set.as_ref());
            }
        }
        Some(Self { selector, sets, pods: pods.into_iter().filter_map(as_pod).collect() })
    }
}

impl Facts {
    /// Collects enough facts to tell whether an object is blocked, and by which pod. Returns `None` if the children of
    /// a workload could not be read.
    pub fn gather(snapshot: &Snapshot, object: &Object) -> Option<Self> {
        let meta = object.meta();
        let mut facts = Self::default();
        match object {
            Object::Node(_) => {
                facts.lease = snapshot.get(Kind::Lease, NODE_LEASE_NAMESPACE, &meta.name).and_then(typed);
                facts.pods = snapshot.pods_on(&meta.name)?.into_iter().cloned().collect();
            }
            // The object's status is enough to explain it.
            Object::Namespace(_) | Object::PodDisruptionBudget(_) => {}
            Object::Pod(pod) => facts.pods = vec![pod.as_ref().clone()],
            other if other.kind() == CronJob::kind() => {
                facts.jobs = snapshot.owned(Job::kind(), meta, "")?.into_iter().filter_map(typed).collect();
            }
            other if other.kind() == PersistentVolumeClaim::kind() => {
                let pods = snapshot.list(Kind::Pod, &meta.namespace)?.into_iter().filter_map(as_pod);
                facts.pods = pods.filter(|pod| storage::uses(pod, &meta.name)).cloned().collect();
            }
            workload => {
                if workload.kind() == DaemonSet::kind() {
                    facts.nodes = snapshot.nodes().into_iter().flatten().cloned().collect();
                }
                let children = Children::of(snapshot, workload)?;
                facts.sets = children.sets.into_iter().cloned().collect();
                facts.pods = children.pods.into_iter().cloned().collect();
            }
        }
        Some(facts)
    }

    /// Adds the events, storage and node that refine the explanation `first`. Each request for events makes the
    /// apiserver scan all events of the namespace, so only one pod's events are read: those of the pod in `first`.
    pub fn add_details(&mut self, snapshot: &Snapshot, object: &Object, first: &Explanation) {
        let meta = object.meta();
        let pod = self.pods.iter().find(|pod| first.pod() == Some(&pod.metadata.name));
        let claims = match pod {
            _ if object.kind() == PersistentVolumeClaim::kind() => vec![meta.name.clone()],
            Some(pod) if pod.spec.node_name.is_empty() => storage::claims_of(pod).collect(),
            _ => Vec::new(),
        };
        self.storage = Arc::new(Storage::of(snapshot, &meta.namespace, &claims));
        let unbound = self.storage.claims.iter().flatten().filter(|claim| claim.status.phase != "Bound");
        // Kinds that are held as JSON, such as Jobs and StatefulSets, report some problems only in their own events.
        let subject = pod.map(|pod| &pod.metadata).or(matches!(object, Object::Kept(_)).then_some(meta));
        let subjects = unbound.map(|claim| &claim.metadata).chain(subject);
        self.events = subjects.flat_map(|subject| snapshot.events(subject).into_iter().rev()).cloned().collect();
        let node = match pod.or(self.pods.first()).filter(|pod| !pod.spec.node_name.is_empty()) {
            Some(pod) => snapshot.node(&pod.spec.node_name),
            None if matches!(object, Object::Namespace(_) | Object::PodDisruptionBudget(_)) => None,
            None => snapshot.nodes().and_then(|nodes| nodes.first().copied()),
        };
        self.node = node.cloned();
    }

    /// The pods of a ReplicaSet.
    pub fn pods_of<'a>(&'a self, set: &'a ReplicaSet) -> impl Iterator<Item = &'a Pod> {
        self.pods.iter().filter(|pod| is_of_set(pod, set))
    }

    /// Returns an object's newest event that has one of these reasons.
    pub fn last_event(&self, uid: &str, reasons: &[&str]) -> Option<&Event> {
        let matching = |event: &&Event| event.involved_object.uid == uid && reasons.contains(&event.reason.as_str());
        self.events.iter().filter(matching).max_by_key(|event| event_time(event))
    }
}

/// Returns whether a ReplicaSet controls a pod.
pub fn is_of_set(pod: &Pod, set: &ReplicaSet) -> bool {
    meta::controller_of(&pod.metadata).is_some_and(|owner| owner.uid == set.metadata.uid)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn events_without_last_timestamp_are_ordered_by_event_time() {
        let events = json!([
            {"reason": "A", "message": "new", "eventTime": "2026-01-01T00:00:09.000000Z"},
            {"reason": "A", "message": "old", "lastTimestamp": "2026-01-01T00:00:01Z"}]);
        let facts = Facts { events: serde_json::from_value(events).unwrap(), ..Facts::default() };
        assert_eq!(facts.last_event("", &["A"]).unwrap().message, "new");
    }
}
