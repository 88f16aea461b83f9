//! Finds dips: periods in which a Deployment or StatefulSet had fewer ready pods than it must keep available. A
//! workload that is scaling up is not in a dip.
//!
//! Dips are reported but do not fail a run, because faults and users may remove pods at any time. A separate invariant
//! catches a controller that removes too many pods.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use squall_api::kinds::is_pod_ready;
use squall_api::metav1::v1::ObjectMeta;
use squall_collections::Order;

use super::cause::{self, Span};
use crate::evidence::{ArmRecord, FaultRecord};
use crate::history::{Subject, Transition, World};
use crate::invariants::limits::Limits;
use crate::invariants::stateful_set_limits::StatefulSetLimits;

/// A period with too few ready pods.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Dip {
    /// The namespace and name of the Deployment or StatefulSet, such as `rollout/kubia`.
    pub workload: String,
    /// The start of the dip.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub from: Duration,
    /// The end of the dip.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub to: Duration,
    /// The lowest number of ready pods.
    pub fewest: i32,
    /// The number of pods that should be available.
    #[serde(rename = "wanted")]
    pub required: i32,
    /// The likely cause.
    #[serde(rename = "chargedTo")]
    pub attributed_to: String,
}

/// A dip and the nodes of the pods whose loss started it.
type DipWithNodes = (Dip, BTreeSet<String>);

/// The state of one workload while the history is replayed.
#[derive(Default)]
struct DipTracker {
    /// Whether the workload has reached the required ready pods for its current size. Until then, it is still scaling
    /// up.
    was_available: bool,
    /// The number of pods that should be available.
    required: i32,
    dip: Option<DipWithNodes>,
}

/// Finds dips in a single pass over the changes.
#[derive(Default)]
pub struct DipFinder {
    trackers: BTreeMap<String, DipTracker>,
    found: Vec<DipWithNodes>,
    /// The time of the latest change.
    end: Duration,
}

impl DipFinder {
    /// Starts at a state.
    #[must_use]
    pub fn new(start: &World) -> Self {
        let mut finder = Self::default();
        start.objects().iter().for_each(|object| finder.observe_workload(start, &object.meta().uid, None));
        finder
    }

    /// Follows the next change.
    pub fn observe(&mut self, step: &Transition<'_>) {
        self.end = step.change.at;
        for object in step.previous.iter().chain([&step.change.object]) {
            match object {
                // An operator may control a workload, which is then not its own root.
                Subject::Deployment(_) | Subject::StatefulSet(_) => {
                    self.observe_workload(step.world, &object.meta().uid, None);
                }
                Subject::ReplicaSet(_) | Subject::Pod(_) => {
                    self.observe_workload(step.world, step.world.root_of(object.meta()).uid, step.previous.as_ref());
                }
                _ => {}
            }
        }
    }

    /// `previous` is the pod or ReplicaSet that has changed, in its previous state.
    fn observe_workload(&mut self, world: &World, uid: &str, previous: Option<&Subject>) {
        match availability(world, uid) {
            Some((meta, ready, required)) => {
                let name = format!("{}/{}", meta.namespace, meta.name);
                let tracker = self.trackers.entry(uid.to_owned()).or_default();
                let lost = || previous.map(|previous| nodes_of_ready_pods(world, previous)).unwrap_or_default();
                self.found.extend(tracker.observe(name, ready, required, self.end, lost));
            }
            // The dip of a deleted workload ends with the workload.
            None => {
                let dip = self.trackers.remove(uid).and_then(|tracker| tracker.dip);
                self.found.extend(dip.map(|(dip, nodes)| (Dip { to: self.end, ..dip }, nodes)));
            }
        }
    }

    /// Returns all dips, ordered by start time.
    pub(super) fn finish(self, arms: &[ArmRecord], faults: &[FaultRecord]) -> Vec<Dip> {
        let open = self.trackers.into_values().filter_map(|tracker| tracker.dip);
        let all = self.found.into_iter().chain(open.map(|(dip, nodes)| (Dip { to: self.end, ..dip }, nodes)));
        let attributed = all.map(|(dip, nodes)| {
            let (namespace, name) = dip.workload.split_once('/').unwrap_or_default();
            let in_namespace = arms.iter().filter(|arm| arm.namespace() == namespace);
            // If several arms (the scenario's step lists) share the namespace, prefer the arm that is named after the
            // workload.
            let arm = in_namespace.min_by_key(|arm| arm.name != name);
            Dip { attributed_to: cause::pod_loss_cause(arm, faults, Span::at(dip.from), &nodes), ..dip }
        });
        let mut dips: Vec<Dip> = attributed.collect();
        dips.order_by_key(|dip| dip.from);
        dips
    }
}

/// Returns a workload's metadata, the number of its ready pods, and how many it requires.
fn availability<'a>(world: &'a World, uid: &'a str) -> Option<(&'a ObjectMeta, usize, i32)> {
    if let Some(deployment) = world.deployment(uid) {
        let ready = world.sets_of(uid).map(|set| world.counts_of(&set.metadata.uid).ready).sum();
        return Some((&deployment.metadata, ready, Limits::of(deployment).min_available));
    }
    let set = world.stateful_set(uid)?;
    Some((&set.metadata, world.counts_of(uid).ready, StatefulSetLimits::of(set).min_available()))
}

impl DipTracker {
    /// Returns the dip that has ended, if any. A dip starts only if the latest change has taken ready pods from the
    /// workload, and `lost` returns their nodes.
    fn observe(
        &mut self,
        workload: String,
        ready: usize,
        required: i32,
        at: Duration,
        lost: impl FnOnce() -> BTreeSet<String>,
    ) -> Option<DipWithNodes> {
        let count = i32::try_from(ready).unwrap_or(i32::MAX);
        self.was_available = count >= required || self.was_available && required <= self.required;
        self.required = required;
        match &mut self.dip {
            // A dip keeps the requirement that applied when it started.
            Some((dip, _)) => {
                dip.to = at;
                dip.fewest = dip.fewest.min(count);
                if count >= dip.required.min(required) {
                    return self.dip.take();
                }
            }
            None if count < required && self.was_available => {
                let dip = Dip { workload, from: at, to: at, fewest: count, required, attributed_to: String::new() };
                self.dip = Some((dip, lost()));
            }
            None => {}
        }
        None
    }
}

/// Returns the node of a pod, or the nodes of a ReplicaSet's ready pods.
fn nodes_of_ready_pods(world: &World, object: &Subject) -> BTreeSet<String> {
    if let Subject::Pod(pod) = object {
        return BTreeSet::from([pod.spec.node_name.clone()]);
    }
    let ready = world.active_pods_of(&object.meta().uid).filter(|pod| is_pod_ready(pod));
    ready.map(|pod| pod.spec.node_name.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dip_starts_after_availability_and_ends_on_recovery() {
        let mut tracker = DipTracker::default();
        let mut found = Vec::new();
        for (second, ready) in [(0, 0), (1, 2), (2, 3), (3, 2), (4, 1), (5, 3), (6, 3)] {
            let lost = || BTreeSet::from([format!("node-{ready}")]);
            found.extend(tracker.observe("a/b".to_owned(), ready, 3, Duration::from_secs(second), lost));
        }
        let (dip, nodes) = found.remove(0);
        assert_eq!((dip.from.as_secs(), dip.to.as_secs(), dip.fewest), (3, 5, 1));
        assert_eq!(nodes, BTreeSet::from(["node-2".to_owned()]), "where the first pod was lost");
        assert!(found.is_empty() && tracker.dip.is_none());
    }

    #[test]
    fn scale_up_neither_starts_nor_prolongs_dip() {
        let mut tracker = DipTracker::default();
        let mut found = Vec::new();
        let observations =
            [(1, 3, 3), (2, 3, 6), (3, 4, 6), (4, 6, 6), (5, 5, 6), (6, 5, 9), (7, 6, 9), (8, 9, 9), (9, 2, 2)];
        for (second, ready, required) in observations {
            found.extend(tracker.observe(
                "a/b".to_owned(),
                ready,
                required,
                Duration::from_secs(second),
                BTreeSet::new,
            ));
        }
        let found: Vec<_> = found.iter().map(|(dip, _)| (dip.from.as_secs(), dip.to.as_secs(), dip.required)).collect();
        assert_eq!(found, [(5, 7, 6)], "only the pod that was lost at the size of 6");
        assert!(tracker.dip.is_none());
    }
}
