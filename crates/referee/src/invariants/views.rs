//! Computes the *views* that a StatefulSet or DaemonSet controller may have had when it decided on a write. A view is a
//! state of the owner's pods, as seen in the controller's possibly stale cache.
//!
//! A controller reads its cache once per reconciliation, and derives a *plan* of writes from it. Each write is tagged
//! with the revisions that the cache had reached. Writes with the same tag therefore belong to the same plan.
//!
//! A plan's view is at least as new as its tag. It also includes all writes of the previous plan.

use std::collections::BTreeMap;

use squall_api::apps::v1::{DaemonSet, StatefulSet};
use squall_api::author::{Author, Election, Shown};
use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_ready, is_pod_terminal, pod_condition};
use squall_api::meta;
use squall_api::metav1::v1::ObjectMeta;

use super::pod_states::PodStates;
use super::{Checker, Write, placement};
use crate::history::{ChangeType, Subject, World};

/// The pod label that holds the revision of the pod's template.
const TEMPLATE_REVISION_LABEL: &str = "controller-revision-hash";

/// The properties of a pod that the invariants use.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct PodState {
    pub name: String,
    /// The pod's node or, before it is bound, the node that its affinity selects.
    pub node: String,
    /// The revision of the pod's template.
    pub template: String,
    pub is_ready: bool,
    /// Whether the pod has a deletion timestamp.
    pub is_terminating: bool,
    /// Whether the pod has succeeded or failed.
    pub is_terminal: bool,
}

impl PodState {
    pub fn of(pod: &Pod) -> Self {
        let is_terminal = is_pod_terminal(pod);
        Self {
            name: pod.metadata.name.clone(),
            node: placement::node_of(pod).to_owned(),
            template: pod.metadata.labels.get(TEMPLATE_REVISION_LABEL).cloned().unwrap_or_default(),
            is_ready: is_pod_ready(pod) && !is_terminal,
            is_terminating: pod.metadata.deletion_timestamp.is_some(),
            is_terminal,
        }
    }

    /// Returns whether the pod is ready and not terminating.
    pub fn is_serving(&self) -> bool {
        self.is_ready && !self.is_terminating
    }
}

/// The pods of one owner, by UID.
pub type Pods = BTreeMap<String, PodState>;

/// The change that a controller makes to a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PodAction {
    /// The controller created the pod.
    Created,
    /// The controller requested the pod's deletion.
    Deleted,
}

/// A write by a controller to one of its pods.
pub struct PodWrite<'a, K> {
    pub action: PodAction,
    pub uid: &'a str,
    pub pod: PodState,
    /// The versions of the owner that the controller may have acted on.
    pub owners: Vec<&'a K>,
    /// The views of the pods that the controller may have had. They include the controller's earlier writes, but not
    /// this write.
    views: &'a PodStates,
    /// The state after the write.
    pub world: &'a World,
}

impl<K> PodWrite<'_, K> {
    /// Checks the write against every combination of owner version and view. Returns `None` if any combination allows
    /// the write, and otherwise the violation for the last combination.
    pub fn violation_in_all_views<V>(&self, check: impl Fn(&K, &Pods) -> Option<V>) -> Option<V> {
        let mut found = None;
        for owner in &self.owners {
            self.views.try_each_view(|view| {
                // A controller deletes only pods that it has observed.
                if self.action == PodAction::Created || view.contains_key(self.uid) {
                    found = Some(check(owner, view)?);
                }
                Some(())
            })?;
        }
        found
    }
}

/// A kind whose controller manages pods directly.
pub trait Owner: Clone + 'static {
    /// Returns the object if it is of this kind.
    fn of(object: &Subject) -> Option<&Self>;
    /// Returns all objects of the kind.
    fn all(world: &World) -> impl Iterator<Item = &Self>;
    /// Returns the object's metadata.
    fn meta(&self) -> &ObjectMeta;
    /// Returns `status.observedGeneration`. The controller never acts on an older generation.
    fn observed_generation(&self) -> i64;
}

impl Owner for StatefulSet {
    fn of(object: &Subject) -> Option<&Self> {
        if let Subject::StatefulSet(set) = object { Some(set) } else { None }
    }

    fn all(world: &World) -> impl Iterator<Item = &Self> {
        world.stateful_sets()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn observed_generation(&self) -> i64 {
        self.status.observed_generation
    }
}

impl Owner for DaemonSet {
    fn of(object: &Subject) -> Option<&Self> {
        if let Subject::DaemonSet(set) = object { Some(set) } else { None }
    }

    fn all(world: &World) -> impl Iterator<Item = &Self> {
        world.daemon_sets()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn observed_generation(&self) -> i64 {
        self.status.observed_generation
    }
}

/// Returns a checker that applies `check` to each write that the controller of kind `K` makes to its pods.
pub fn check_pod_writes<K: Owner, V>(
    start: &World,
    check: fn(&PodWrite<'_, K>) -> Option<V>,
) -> impl Checker<V> + use<K, V> {
    let mut trackers: BTreeMap<String, ViewTracker<K>> = BTreeMap::new();
    for owner in K::all(start) {
        let uid = &owner.meta().uid;
        let now = start.pods_of(uid).map(|pod| (pod.metadata.uid.clone(), PodState::of(pod))).collect();
        trackers.entry(uid.clone()).or_insert_with(|| ViewTracker::starting_with(now)).record_owner(owner);
    }
    move |step: &Write<'_>| {
        if let Some(owner) = K::of(&step.change.object) {
            let uid = &owner.meta().uid;
            match step.change.change_type {
                ChangeType::Stored => {
                    trackers
                        .entry(uid.clone())
                        .or_insert_with(|| ViewTracker::starting_with(Pods::new()))
                        .record_owner(owner);
                }
                ChangeType::Removed => drop(trackers.remove(uid)),
            }
        }
        let Subject::Pod(pod) = &step.change.object else { return None };
        let revision = step.change.revision;
        let uid = pod.metadata.uid.as_str();
        let owner = meta::controller_of(&pod.metadata).map(|owner| owner.uid.as_str()).unwrap_or_default();
        // The pod may have belonged to another owner before. If so, remove it from that owner's pods.
        if let Some(former) = step.previous.and_then(|previous| meta::controller_of(previous.meta()))
            && let Some(other) = trackers.get_mut(&former.uid).filter(|_| former.uid != owner)
        {
            other.pods.record_pod(revision, uid, None);
        }
        let tracker = trackers.get_mut(owner)?;
        let (author, mut violation) = (step.author, None);
        if let Some(action) = action(step, pod).filter(|_| tracker.is_decided_by_controller(step, pod, author)) {
            tracker.start_write(revision, author);
            violation = check(&PodWrite {
                action,
                uid,
                pod: PodState::of(pod),
                owners: tracker.versions.values().collect(),
                views: &tracker.pods,
                world: step.world,
            });
            tracker.pods.record_write(action, uid, PodState::of(pod));
        }
        tracker.pods.record_pod(
            revision,
            uid,
            Some(PodState::of(pod)).filter(|_| step.change.change_type == ChangeType::Stored),
        );
        violation
    }
}

fn action(step: &Write<'_>, pod: &Pod) -> Option<PodAction> {
    let Some(Subject::Pod(before)) = step.previous else {
        return (step.change.change_type == ChangeType::Stored).then_some(PodAction::Created);
    };
    let ends = step.change.change_type == ChangeType::Removed || pod.metadata.deletion_timestamp.is_some();
    (ends && before.metadata.deletion_timestamp.is_none()).then_some(PodAction::Deleted)
}

/// Tracks one owner and the states that its controller may have observed.
struct ViewTracker<K> {
    /// The versions of the owner that the controller may act on, by generation.
    versions: BTreeMap<i64, K>,
    pods: PodStates,
    /// The election and cache revisions that identify the writes of the latest plan.
    plan: Option<(Option<Election>, Shown)>,
    /// The revision of the last write of the latest plan.
    last_write: u64,
}

impl<K: Owner> ViewTracker<K> {
    fn starting_with(pods: Pods) -> Self {
        Self { versions: BTreeMap::new(), pods: PodStates::starting_with(pods), plan: None, last_write: 0 }
    }

    fn record_owner(&mut self, owner: &K) {
        self.versions.insert(owner.meta().generation, owner.clone());
        let observed_generation = owner.observed_generation();
        self.versions.retain(|generation, _| *generation >= observed_generation);
    }

    /// Returns whether the owner's controller must have made this write. Returns `false` if it may come from a user, an
    /// eviction or the garbage collector.
    fn is_decided_by_controller(&self, step: &Write<'_>, pod: &Pod, author: Option<&Author>) -> bool {
        let is_evicted = pod_condition(pod, "DisruptionTarget").is_some_and(|condition| condition.status == "True");
        let is_owner_terminating = self.versions.values().any(|owner| owner.meta().deletion_timestamp.is_some());
        author.is_none_or(|author| author.elected.is_some())
            && !is_evicted
            && !is_owner_terminating
            && !step.world.is_namespace_terminating(&pod.metadata.namespace)
    }

    /// Records a write before it is checked. If the write starts a new plan, drops the states that the plan cannot have
    /// seen. Those are older than the previous plan's last write, or older than the new plan's cache revision.
    fn start_write(&mut self, revision: u64, author: Option<&Author>) {
        let plan = author.and_then(|author| Some((author.elected.clone(), author.shown?)));
        if plan.is_none() || plan != self.plan {
            let known = plan.as_ref().map_or(0, |(_, shown)| shown.pods).max(self.last_write);
            self.pods.start_plan(known);
            self.plan = plan;
        }
        self.last_write = revision;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::fixtures::{findings, history, leader, stateful_pod, stateful_set, terminating, unready};

    /// Returns the number of ready pods in each view of the last write, which deletes a pod. `authors` lists `(revision
    /// of a write, pod cache revision at that write)`.
    fn views(authors: &[(u64, u64)]) -> Vec<usize> {
        let objects = vec![
            stateful_set(3, |_| {}),
            stateful_pod(0, |_| {}),
            stateful_pod(1, |_| {}),
            stateful_pod(2, |_| {}),
            stateful_pod(0, unready),
            stateful_pod(2, terminating),
            stateful_pod(1, terminating),
        ];
        let mut history = history(objects);
        history.authors = authors.iter().map(|(revision, shown)| (*revision, leader("managers", *shown))).collect();
        let describe = |start: &World| {
            check_pod_writes::<StatefulSet, _>(start, |write| {
                let mut ready = Vec::new();
                write.views.try_each_view(|pods| {
                    ready.push(pods.values().filter(|pod| pod.is_serving()).count());
                    Some(())
                });
                Some(serde_json::json!(ready))
            })
        };
        serde_json::from_str(&findings(describe, &history).pop().unwrap().1).unwrap()
    }

    #[test]
    fn plan_observes_writes_of_previous_plan() {
        // Both deletions belong to one plan, which may or may not have seen pod 0 as ready.
        assert_eq!(views(&[(2, 1), (3, 2), (4, 3), (6, 4), (7, 4)]), [2, 1, 1]);
        // The second plan has observed the first deletion, and therefore also that pod 0 is not ready.
        assert_eq!(views(&[(2, 1), (3, 2), (4, 3), (6, 4), (7, 6)]), [1]);
        // The plan's cache revision shows that it has observed pod 0 as not ready.
        assert_eq!(views(&[(2, 1), (3, 2), (4, 3), (6, 5), (7, 5)]), [1, 1]);
    }
}
