//! Computes the views that a pod controller may have had when it decided on a write: any state since its previous plan.
//!
//! All writes of one plan are based on what the controller observed before the first of them. These writes carry the
//! same cache revisions, and the writes of the next plan carry different ones. A plan has observed all writes of the
//! previous plan, and at least the cache revisions that it carries.

use std::collections::BTreeMap;

use squall_api::apps::v1::{DaemonSet, StatefulSet};
use squall_api::author::{Author, Election, Shown};
use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_ready, is_pod_terminal, pod_condition};
use squall_api::meta;
use squall_api::metav1::v1::ObjectMeta;

use super::placement;
use crate::history::{Fate, History, Subject, Transition, World};

/// The pod label that holds the revision of the pod's template.
const TEMPLATE: &str = "controller-revision-hash";

/// The properties of a pod that the invariants use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Glimpse {
    pub name: String,
    /// The pod's node or, before it is bound, the node that its affinity selects.
    pub node: String,
    /// The revision of the pod's template.
    pub template: String,
    pub is_ready: bool,
    /// Whether the pod has a deletion timestamp.
    pub is_leaving: bool,
    /// Whether the pod has succeeded or failed.
    pub is_over: bool,
}

impl Glimpse {
    pub fn of(pod: &Pod) -> Self {
        let is_over = is_pod_terminal(pod);
        Self {
            name: pod.metadata.name.clone(),
            node: placement::node_of(pod).to_owned(),
            template: pod.metadata.labels.get(TEMPLATE).cloned().unwrap_or_default(),
            is_ready: is_pod_ready(pod) && !is_over,
            is_leaving: pod.metadata.deletion_timestamp.is_some(),
            is_over,
        }
    }

    /// Returns whether the pod is ready and not terminating.
    pub fn works(&self) -> bool {
        self.is_ready && !self.is_leaving
    }
}

/// The pods of one owner, by UID.
pub type Pods = BTreeMap<String, Glimpse>;

/// The change that a controller makes to a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deed {
    /// The controller created the pod.
    Created,
    /// The controller requested the pod's deletion.
    Deleted,
}

/// A write by a controller to one of its pods.
pub struct Act<'a, K> {
    pub revision: u64,
    pub deed: Deed,
    pub uid: &'a str,
    pub pod: Glimpse,
    /// The versions of the owner that the controller may have acted on.
    pub owners: Vec<&'a K>,
    /// The views of the pods that the controller may have had. They include its earlier writes, but not this write.
    pub views: Vec<Pods>,
    /// The state after the write.
    pub world: &'a World,
}

impl<K> Act<'_, K> {
    /// Checks the write against every combination of owner version and view. Returns `None` if any combination allows
    /// the write, and otherwise the violation for the last combination.
    pub fn forbidden<V>(&self, judge: impl Fn(&K, &Pods) -> Option<V>) -> Option<V> {
        let mut found = None;
        for owner in &self.owners {
            for view in &self.views {
                found = Some(judge(owner, view)?);
            }
        }
        found
    }
}

/// A kind whose controller manages pods directly.
pub trait Owner: Clone + 'static {
    /// Returns the object if it is of this kind.
    fn of(subject: &Subject) -> Option<&Self>;
    /// Returns all objects of the kind.
    fn all(world: &World) -> impl Iterator<Item = &Self>;
    /// Returns the object's metadata.
    fn meta(&self) -> &ObjectMeta;
    /// Returns `status.observedGeneration`. The controller never acts on an older generation.
    fn observed(&self) -> i64;
}

impl Owner for StatefulSet {
    fn of(subject: &Subject) -> Option<&Self> {
        if let Subject::StatefulSet(set) = subject { Some(set) } else { None }
    }

    fn all(world: &World) -> impl Iterator<Item = &Self> {
        world.stateful_sets()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn observed(&self) -> i64 {
        self.status.observed_generation
    }
}

impl Owner for DaemonSet {
    fn of(subject: &Subject) -> Option<&Self> {
        if let Subject::DaemonSet(set) = subject { Some(set) } else { None }
    }

    fn all(world: &World) -> impl Iterator<Item = &Self> {
        world.daemon_sets()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn observed(&self) -> i64 {
        self.status.observed_generation
    }
}

/// Visits, in order, each write that the controller of kind `K` made to its pods.
pub fn acts<K: Owner>(history: &History, mut visit: impl FnMut(&Act<'_, K>)) {
    let mut sights: BTreeMap<String, Sight<K>> = BTreeMap::new();
    for owner in K::all(&history.start) {
        let uid = &owner.meta().uid;
        let now = history.start.pods_of(uid).map(|pod| (pod.metadata.uid.clone(), Glimpse::of(pod))).collect();
        sights.entry(uid.clone()).or_insert_with(|| Sight::beginning_with(now)).learn(owner);
    }
    history.walk(|step| {
        if let Some(owner) = K::of(&step.change.subject) {
            let uid = &owner.meta().uid;
            match step.change.fate {
                Fate::Stored => {
                    sights.entry(uid.clone()).or_insert_with(|| Sight::beginning_with(Pods::new())).learn(owner);
                }
                Fate::Removed => drop(sights.remove(uid)),
            }
        }
        let Subject::Pod(pod) = &step.change.subject else { return };
        let (revision, uid) = (step.change.revision, pod.metadata.uid.as_str());
        let owner = meta::controller_of(&pod.metadata).map(|owner| owner.uid.as_str()).unwrap_or_default();
        // The pod may have been released by a previous owner.
        for (_, other) in sights.iter_mut().filter(|(known, other)| *known != owner && other.now.contains_key(uid)) {
            other.see(revision, uid, None);
        }
        let Some(sight) = sights.get_mut(owner) else { return };
        let author = history.authors.get(&revision);
        if let Some(deed) = deed(&step, pod).filter(|_| sight.is_decided_by_controller(&step, pod, author)) {
            sight.begin(revision, author);
            visit(&Act {
                revision,
                deed,
                uid,
                pod: Glimpse::of(pod),
                owners: sight.versions.values().collect(),
                // A controller deletes only pods that it has observed.
                views: sight
                    .views()
                    .into_iter()
                    .filter(|pods| deed == Deed::Created || pods.contains_key(uid))
                    .collect(),
                world: step.world,
            });
            sight.own.push((deed, uid.to_owned(), Glimpse::of(pod)));
        }
        sight.see(revision, uid, Some(Glimpse::of(pod)).filter(|_| step.change.fate == Fate::Stored));
    });
}

fn deed(step: &Transition<'_>, pod: &Pod) -> Option<Deed> {
    let Some(Subject::Pod(before)) = &step.previous else {
        return (step.change.fate == Fate::Stored).then_some(Deed::Created);
    };
    let ends = step.change.fate == Fate::Removed || pod.metadata.deletion_timestamp.is_some();
    (ends && before.metadata.deletion_timestamp.is_none()).then_some(Deed::Deleted)
}

/// Tracks one owner and the states that its controller may have observed.
struct Sight<K> {
    /// The versions of the owner that the controller may act on, by generation.
    versions: BTreeMap<i64, K>,
    now: Pods,
    /// The states that the controller may have observed, each with the revision at which it started.
    states: Vec<(u64, Pods)>,
    /// The election and cache revisions that identify the writes of the latest plan.
    plan: Option<(Option<Election>, Shown)>,
    /// The revision of the last write of the latest plan.
    written: u64,
    /// The writes of the latest plan so far.
    own: Vec<(Deed, String, Glimpse)>,
}

impl<K: Owner> Sight<K> {
    fn beginning_with(now: Pods) -> Self {
        let states = vec![(0, now.clone())];
        Self { versions: BTreeMap::new(), now, states, plan: None, written: 0, own: Vec::new() }
    }

    fn learn(&mut self, owner: &K) {
        self.versions.insert(owner.meta().generation, owner.clone());
        let observed = owner.observed();
        self.versions.retain(|generation, _| *generation >= observed);
    }

    /// Returns whether only the owner's controller can have made this write, rather than a user, an eviction or the
    /// garbage collector.
    fn is_decided_by_controller(&self, step: &Transition<'_>, pod: &Pod, author: Option<&Author>) -> bool {
        let is_evicted = pod_condition(pod, "DisruptionTarget").is_some_and(|condition| condition.status == "True");
        let is_owner_leaving = self.versions.values().any(|owner| owner.meta().deletion_timestamp.is_some());
        author.is_none_or(|author| author.elected.is_some())
            && !is_evicted
            && !is_owner_leaving
            && !step.world.is_leaving(&pod.metadata.namespace)
    }

    /// Records a write before it is checked. If the write starts a new plan, drops the states that are older than the
    /// previous plan's writes or than the plan's own cache revision.
    fn begin(&mut self, revision: u64, author: Option<&Author>) {
        let plan = author.and_then(|author| Some((author.elected.clone(), author.shown?)));
        if plan.is_none() || plan != self.plan {
            let known = plan.as_ref().map_or(0, |(_, shown)| shown.pods).max(self.written);
            let seen = self.states.partition_point(|(since, _)| *since <= known);
            self.states.drain(..seen.saturating_sub(1));
            self.own.clear();
            self.plan = plan;
        }
        self.written = revision;
    }

    fn see(&mut self, revision: u64, uid: &str, pod: Option<Glimpse>) {
        if self.now.get(uid) == pod.as_ref() {
            return;
        }
        match pod {
            Some(pod) => drop(self.now.insert(uid.to_owned(), pod)),
            None => drop(self.now.remove(uid)),
        }
        self.states.push((revision, self.now.clone()));
    }

    /// Returns each state that the controller may have observed, with the writes of the current plan applied.
    fn views(&self) -> Vec<Pods> {
        let with_own = |(_, pods): &(u64, Pods)| {
            let mut pods = pods.clone();
            for (deed, uid, pod) in &self.own {
                match deed {
                    Deed::Created => {
                        pods.entry(uid.clone()).or_insert_with(|| pod.clone());
                    }
                    Deed::Deleted => {
                        if let Some(pod) = pods.get_mut(uid) {
                            pod.is_leaving = true;
                        }
                    }
                }
            }
            pods
        };
        self.states.iter().map(with_own).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::fixtures::{by, history, leaving, numbered, stateful_set, unready};

    /// Returns the number of ready pods in each view of the last write, which deletes a pod.
    fn views(authors: &[(u64, u64)]) -> Vec<usize> {
        let subjects = vec![
            stateful_set(3, |_| {}),
            numbered(0, |_| {}),
            numbered(1, |_| {}),
            numbered(2, |_| {}),
            numbered(0, unready),
            numbered(2, leaving),
            numbered(1, leaving),
        ];
        let mut history = history(subjects);
        history.authors = authors.iter().map(|(revision, shown)| (*revision, by("managers", *shown))).collect();
        let mut last = Vec::new();
        acts::<StatefulSet>(&history, |act| {
            last = act.views.iter().map(|pods| pods.values().filter(|pod| pod.works()).count()).collect();
        });
        last
    }

    #[test]
    fn a_plan_has_seen_what_the_last_one_wrote_and_no_less() {
        // Both deletions belong to one plan, which may or may not have seen pod 0 as ready.
        assert_eq!(views(&[(2, 1), (3, 2), (4, 3), (6, 4), (7, 4)]), [2, 1, 1]);
        // The second plan has observed the first deletion, and therefore also that pod 0 is not ready.
        assert_eq!(views(&[(2, 1), (3, 2), (4, 3), (6, 4), (7, 6)]), [1]);
        // The plan's cache revision shows that it has observed pod 0 as not ready.
        assert_eq!(views(&[(2, 1), (3, 2), (4, 3), (6, 5), (7, 5)]), [1, 1]);
    }
}
