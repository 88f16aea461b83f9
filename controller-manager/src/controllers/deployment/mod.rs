//! The Deployment controller, which keeps one ReplicaSet per version of the pod template and rolls out new versions.
//!
//! `plan` decides the next step, using the arithmetic in `rolling` and `proportional`. `revision` builds and annotates
//! the new ReplicaSet, `status` computes the counts and conditions, and `history` deletes old ReplicaSets.

#[cfg(test)]
mod exhaustive_rollout_tests;
#[cfg(test)]
mod exhaustive_scaling_tests;
mod history;
mod plan;
mod proportional;
#[cfg(test)]
mod recorded_tests;
mod revision;
mod rolling;
#[cfg(test)]
mod simulation;
mod status;
#[cfg(test)]
mod traces;

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::apps::v1::{Deployment, ReplicaSet};
use squall_api::meta;
use squall_server::Timing;

use crate::runtime::{CachedKind, Caches, Controller, Key, ObjectChange, Plan};

/// Rolls out Deployments.
pub struct DeploymentController {
    pub timing: Timing,
}

/// The observed state of a Deployment.
#[derive(Clone)]
pub struct Observed {
    pub deployment: Arc<Deployment>,
    /// The Deployment's ReplicaSets, and the orphaned ReplicaSets in its namespace.
    pub replica_sets: Vec<Arc<ReplicaSet>>,
    /// Names that a new ReplicaSet could get, but that belong to ReplicaSets which this Deployment does not control.
    pub taken_names: Vec<String>,
    /// Number of non-terminal pods of each ReplicaSet, including terminating pods, in the order of `replica_sets`.
    pub pod_counts: Vec<usize>,
    /// The error of the previous reconciliation, if it failed.
    pub failure: Option<String>,
}

impl Controller for DeploymentController {
    type Observed = Observed;
    const NAME: &'static str = "deployment-controller";
    const WORKERS: usize = 5;
    const LEAN_COOLDOWN: Duration = Duration::from_millis(40);

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let mut keys = Vec::new();
        for meta in change.old_and_new() {
            match change.kind {
                CachedKind::Deployment => keys.push(Key::new(&meta.namespace, &meta.name)),
                CachedKind::ReplicaSet => match meta::controller_of(meta) {
                    Some(owner) if owner.kind == "Deployment" => keys.push(Key::new(&meta.namespace, &owner.name)),
                    Some(_) => {}
                    None => keys.extend(matching_deployments(caches, meta)),
                },
                // The `Recreate` strategy waits until the last old pod is deleted.
                CachedKind::Pod if change.new.is_none() => keys.extend(deployment_of_pod(caches, meta)),
                _ => {}
            }
        }
        keys.dedup();
        keys
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        caches.deployments.all().iter().map(|d| Key::new(&d.metadata.namespace, &d.metadata.name)).collect()
    }

    fn observe(&self, caches: &Caches, key: &Key, failure: Option<&str>) -> Option<Observed> {
        let deployment = caches.deployments.get(&key.namespace, &key.name)?;
        let mut replica_sets = caches.replica_sets.controlled_by(&deployment.metadata.uid);
        replica_sets.extend(caches.replica_sets.orphans_in(&key.namespace));
        let similar = caches.replica_sets.with_prefix(&key.namespace, &revision::name_prefix(&key.name));
        let others = similar
            .iter()
            .filter(|rs| meta::controller_of(&rs.metadata).is_none_or(|o| o.uid != deployment.metadata.uid));
        let pods = replica_sets.iter().map(|rs| {
            let pods = caches.pods.controlled_by(&rs.metadata.uid);
            pods.iter().filter(|pod| !squall_api::kinds::is_pod_terminal(pod)).count()
        });
        Some(Observed {
            pod_counts: pods.collect(),
            taken_names: others.map(|rs| rs.metadata.name.clone()).collect(),
            failure: failure.map(str::to_owned),
            deployment,
            replica_sets,
        })
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        plan::plan(&observed, &self.timing, now)
    }
}

fn matching_deployments(caches: &Caches, meta: &squall_api::metav1::v1::ObjectMeta) -> Vec<Key> {
    let deployments = caches.deployments.selecting(&meta.namespace, &meta.labels);
    deployments.iter().map(|deployment| Key::new(&meta.namespace, &deployment.metadata.name)).collect()
}

fn deployment_of_pod(caches: &Caches, pod: &squall_api::metav1::v1::ObjectMeta) -> Option<Key> {
    let set = meta::controller_of(pod).filter(|owner| owner.kind == "ReplicaSet")?;
    let set = caches.replica_sets.get(&pod.namespace, &set.name)?;
    let deployment = meta::controller_of(&set.metadata)?;
    Some(Key::new(&pod.namespace, &deployment.name))
}
