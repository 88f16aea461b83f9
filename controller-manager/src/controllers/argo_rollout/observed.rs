//! Collects everything that the plan for one Rollout depends on.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;
use squall_api::apps::v1::ReplicaSet;
use squall_api::core::v1::{Pod, Service};
use squall_api::kinds::{CustomObject, Meta};
use squall_api::{Kind, Object};

use super::spec::{API_VERSION, DEFINITION, KIND};
use super::{handover, routes};
use crate::runtime::{Caches, Key};

/// The observed state of a Rollout.
#[derive(Clone, Default)]
pub struct Observed {
    pub name: String,
    /// `None` if the Rollout has been deleted. Its Services must then be released.
    pub rollout: Option<CustomObject>,
    /// The object that `workloadRef` names, if it exists.
    pub workload: Option<Object>,
    /// All ReplicaSets in the namespace.
    pub replica_sets: Vec<Arc<ReplicaSet>>,
    /// All Services in the namespace.
    pub services: Vec<Arc<Service>>,
    /// The Rollout's pods.
    pub pods: Vec<Arc<Pod>>,
    /// The routes that get weights. An error describes a route that is missing.
    pub routes: Vec<Result<CustomObject, String>>,
    /// How long after its creation the Rollout is left to another controller.
    pub head_start: Duration,
}

/// Returns the kind of Rollouts, if it is defined.
pub fn rollout_kind(caches: &Caches) -> Option<Kind> {
    caches.definitions.get("", DEFINITION)?;
    caches.untyped.of_manifest(API_VERSION, KIND)
}

/// Returns the state of a Rollout, or `None` if this controller is not responsible for it.
pub fn observe(caches: &Caches, key: &Key) -> Option<Observed> {
    let cache = caches.untyped.cache(rollout_kind(caches)?)?;
    if handover::is_disabled(caches) {
        return None;
    }
    let services = caches.services.in_namespace(&key.namespace);
    let observed = Observed { name: key.name.clone(), services, ..Observed::default() };
    let Some(found) = cache.get(&key.namespace, &key.name) else {
        // Before the first list, a Rollout that is not cached may still exist.
        return (cache.known_revision() > 0).then_some(observed);
    };
    let Object::Custom(rollout) = &found.0 else { return None };
    if handover::is_claimed(rollout.meta()) || rollout.meta().deletion_timestamp.is_some() {
        return None;
    }
    let owned = caches.replica_sets.controlled_by(&rollout.meta().uid);
    Some(Observed {
        workload: rollout.at(".spec.workloadRef").and_then(|reference| workload(caches, &key.namespace, reference)),
        replica_sets: caches.replica_sets.in_namespace(&key.namespace),
        pods: owned.iter().flat_map(|set| caches.pods.controlled_by(&set.metadata.uid)).collect(),
        routes: routes::observe(caches, rollout),
        head_start: handover::head_start(caches),
        rollout: Some(CustomObject::clone(rollout)),
        ..observed
    })
}

fn workload(caches: &Caches, namespace: &str, reference: &Value) -> Option<Object> {
    let kind = caches.kind_of(reference["apiVersion"].as_str()?, reference["kind"].as_str()?)?;
    caches.find(kind, namespace, reference["name"].as_str()?)
}
