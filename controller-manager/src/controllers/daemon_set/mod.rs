//! The DaemonSet controller, which runs a pod on each eligible node and replaces the pods when the template changes.
//!
//! `fit` decides whether a node is eligible, `pod` builds its pod, and `placement` groups the existing pods by node.
//! `manage` creates missing pods and deletes surplus pods. When `manage` has nothing to do, `rolling` replaces outdated
//! pods.

mod backoff;
#[cfg(test)]
mod exhaustive_tests;
mod fit;
mod manage;
mod node_pods;
mod placement;
mod plan;
mod pod;
mod rolling;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod traces;

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::apps::v1::{ControllerRevision, DaemonSet};
use squall_api::core::v1::{Node, Pod};
use squall_api::kinds::OneKind;
use squall_api::{Kind, meta};
use squall_platform::time::Instant;
use squall_server::Timing;
use squall_server::faults::mutants::Mutant;

use super::availability::ReadinessTracker;
use super::revisions;
use crate::runtime::{CachedKind, Caches, Controller, Key, ObjectChange, Plan};
use backoff::FailureBackoff;

/// Manages the pods of DaemonSets.
pub struct DaemonSetController {
    timing: Timing,
    readiness: ReadinessTracker,
    failure_backoff: FailureBackoff,
}

impl DaemonSetController {
    /// Creates a controller that has not observed any pod.
    pub fn new(timing: Timing) -> Self {
        Self { timing, readiness: ReadinessTracker::default(), failure_backoff: FailureBackoff::default() }
    }
}

/// The observed state of a DaemonSet.
pub struct Observed {
    pub set: DaemonSet,
    /// All nodes, in the order in which an update visits them.
    pub nodes: Vec<Arc<Node>>,
    /// The DaemonSet's pods, and the orphaned pods in its namespace.
    pub pods: Vec<Arc<Pod>>,
    /// The DaemonSet's revisions, the orphaned revisions in its namespace, and revisions whose names could collide with
    /// a new revision.
    pub revisions: Vec<ControllerRevision>,
    /// How long each pod has been ready on the controller's clock, by UID. Only includes pods that were observed
    /// becoming ready.
    pub ready_for: HashMap<String, Duration>,
    /// The remaining backoff before each failed pod is deleted, by UID.
    pub failure_backoff: HashMap<String, Duration>,
}

impl Controller for DaemonSetController {
    type Observed = Observed;
    const NAME: &'static str = "daemonset-controller";
    const WORKERS: usize = 2;

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        vec![DaemonSet::kind(), ControllerRevision::kind()]
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let mut keys = Vec::new();
        let is_kind = |kind: Kind| change.kind == CachedKind::Untyped(kind);
        for meta in change.old_and_new() {
            match change.kind {
                CachedKind::Node if Mutant::ForgetNodes.is_on() => {}
                CachedKind::Node => return self.all_keys(caches),
                CachedKind::Untyped(_) if is_kind(DaemonSet::kind()) => {
                    keys.push(Key::new(&meta.namespace, &meta.name));
                }
                CachedKind::Untyped(_) if !is_kind(ControllerRevision::kind()) => {}
                CachedKind::Pod | CachedKind::Untyped(_) => match meta::controller_of(meta) {
                    Some(owner) if owner.kind == "DaemonSet" => keys.push(Key::new(&meta.namespace, &owner.name)),
                    Some(_) => {}
                    None => keys.extend(caches.keys_selecting(DaemonSet::kind(), meta)),
                },
                _ => {}
            }
        }
        keys.dedup();
        keys
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        caches.untyped_keys(DaemonSet::kind())
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let Some(set) = caches.get_as::<DaemonSet>(&key.namespace, &key.name) else {
            self.readiness.forget(key);
            self.failure_backoff.forget(key);
            return None;
        };
        let mut pods = caches.pods.controlled_by(&set.metadata.uid);
        let failed = pods.iter().map(AsRef::as_ref).filter(|pod: &&Pod| pod.status.phase == "Failed");
        let generation = set.status.observed_generation;
        let failure_backoff = self.failure_backoff.observe(key, generation, failed, &self.timing, Instant::now());
        let ready_for = self.readiness.observe(key, pods.iter().map(AsRef::as_ref));
        pods.extend(caches.pods.orphans_in(&key.namespace));
        let nodes = in_update_order(caches.nodes.all(), &set);
        let revisions = revisions::relevant(caches, &set.metadata);
        Some(Observed { set, nodes, pods, revisions, ready_for, failure_backoff })
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        plan::plan(&observed, &self.timing, now)
    }
}

/// Shuffles the nodes, in a new order for each update. Kubernetes ranges over a Go map, so any node can come first.
fn in_update_order(mut nodes: Vec<Arc<Node>>, set: &DaemonSet) -> Vec<Arc<Node>> {
    let mut hasher = DefaultHasher::new();
    (&set.metadata.uid, set.metadata.generation).hash(&mut hasher);
    fastrand::Rng::with_seed(hasher.finish()).shuffle(&mut nodes);
    nodes
}
