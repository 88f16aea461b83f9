//! The StatefulSet controller, which manages pods with stable names, ordering and their own PersistentVolumeClaims.
//!
//! `plan` drives one reconciliation. `order` decides the next step for each pod, and `actions` turns those steps into
//! writes. `identity` builds each pod, `claims` builds its claims, and `status` computes the status. The template
//! history is in `controllers/revisions.rs`.

mod actions;
mod claims;
#[cfg(test)]
mod exhaustive_tests;
mod identity;
mod order;
mod plan;
#[cfg(test)]
mod simulation;
mod status;
#[cfg(test)]
mod traces;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::apps::v1::{ControllerRevision, StatefulSet};
use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::kinds::OneKind;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, meta};
use squall_server::Timing;

use super::availability::ReadinessTracker;
use super::revisions;
use crate::runtime::{Caches, Controller, Key, ObjectChange, Plan};

/// Runs the pods of StatefulSets.
pub struct StatefulSetController {
    timing: Timing,
    readiness: ReadinessTracker,
}

impl StatefulSetController {
    /// Creates a controller that has not observed any pod.
    pub fn new(timing: Timing) -> Self {
        Self { timing, readiness: ReadinessTracker::default() }
    }
}

/// The observed state of a StatefulSet.
pub struct Observed {
    pub set: StatefulSet,
    /// The StatefulSet's pods, and the orphaned pods in its namespace.
    pub pods: Vec<Arc<Pod>>,
    /// How long each pod has been ready on the controller's clock, by UID. Only includes pods that were observed
    /// becoming ready.
    pub ready_for: HashMap<String, Duration>,
    /// The StatefulSet's revisions, orphaned revisions, and revisions whose names could collide with a new revision.
    pub revisions: Vec<ControllerRevision>,
    /// The existing claims of the current pods and of the pods that may be created next, by name.
    pub claims: BTreeMap<String, PersistentVolumeClaim>,
}

impl Controller for StatefulSetController {
    type Observed = Observed;
    const NAME: &'static str = "statefulset-controller";
    const WORKERS: usize = 5;

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        vec![StatefulSet::kind(), ControllerRevision::kind(), PersistentVolumeClaim::kind()]
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let kind = change.kind.kind();
        let mut keys: Vec<Key> = Vec::new();
        for meta in change.old_and_new() {
            let key = |name: &str| Key::new(&meta.namespace, name);
            if kind == StatefulSet::kind() {
                keys.push(key(&meta.name));
            } else if kind == Kind::Pod || kind == ControllerRevision::kind() {
                keys.extend(owner(meta).map(key));
            } else if kind == PersistentVolumeClaim::kind() {
                keys.extend(sets_for_claim(caches, meta));
            }
        }
        keys.dedup();
        keys
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        caches.untyped_keys(StatefulSet::kind())
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let Some(set) = caches.get_as::<StatefulSet>(&key.namespace, &key.name) else {
            self.readiness.forget(key);
            return None;
        };
        let mut pods = caches.pods.controlled_by(&set.metadata.uid);
        pods.extend(caches.pods.orphans_in(&key.namespace));
        Some(Observed {
            ready_for: self.readiness.observe(key, pods.iter().map(AsRef::as_ref)),
            revisions: revisions::relevant(caches, &set.metadata),
            claims: claims_of(caches, &set, &pods),
            pods,
            set,
        })
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        plan::plan(&observed, &self.timing, now)
    }
}

/// Returns the name of the StatefulSet that owns a pod or revision. For an orphan, returns the name prefix, which
/// identifies the StatefulSet that may adopt it.
fn owner(meta: &ObjectMeta) -> Option<&str> {
    match meta::controller_of(meta) {
        Some(owner) => Some(owner.name.as_str()).filter(|_| owner.kind == "StatefulSet"),
        None => meta.name.rsplit_once('-').map(|(owner, _)| owner),
    }
}

/// Returns the StatefulSets whose claim naming pattern matches the claim.
fn sets_for_claim(caches: &Caches, claim: &ObjectMeta) -> Vec<Key> {
    let Some((prefix, _)) = claim.name.rsplit_once('-') else { return Vec::new() };
    let Some(sets) = caches.untyped.cache(StatefulSet::kind()) else { return Vec::new() };
    let names = prefix.match_indices('-').filter_map(|(dash, _)| prefix.get(dash..)?.strip_prefix('-'));
    let mut names = Vec::from_iter(names.filter(|name| sets.get(&claim.namespace, name).is_some()));
    names.sort_unstable();
    names.into_iter().map(|name| Key::new(&claim.namespace, name)).collect()
}

fn claims_of(caches: &Caches, set: &StatefulSet, pods: &[Arc<Pod>]) -> BTreeMap<String, PersistentVolumeClaim> {
    let name = &set.metadata.name;
    let existing = pods.iter().filter_map(|pod| identity::ordinal_of(name, &pod.metadata.name));
    let ordinals = order::DesiredState::of(set, 0).ordinals(pods.len()).chain(existing);
    let templates = &set.spec.volume_claim_templates;
    let names = ordinals.flat_map(|ordinal| {
        templates.iter().map(move |template| identity::claim_name(&template.metadata.name, name, ordinal))
    });
    let claim = |name: String| Some((name.clone(), caches.get_as(&set.metadata.namespace, &name)?));
    names.filter_map(claim).collect()
}
