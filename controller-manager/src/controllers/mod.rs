//! The controllers, and the registry that selects them by name.

mod argo_rollout;
mod attach_detach;
mod availability;
mod cluster_role_aggregation;
mod cron_job;
mod daemon_set;
mod deployment;
mod disruption;
mod endpoint_slice;
mod endpoint_slice_mirroring;
mod endpoints;
mod ephemeral_volume;
mod garbage_collector;
mod horizontal_pod_autoscaler;
mod job;
mod namespace;
mod node_lifecycle;
mod persistent_volume;
mod pod_gc;
mod replicas;
mod revisions;
mod scheduler;
mod service;
mod stateful_set;
mod ttl_after_finished;
mod volume_attacher;
mod volume_protection;
mod volume_users;

use squall_client::Client;
use squall_server::Timing;

use crate::runtime::{Caches, Handle, start, start_for_pods};

/// Starts a controller. Dropping the handle stops it.
pub type StartFn = fn(&Caches, &Client, Timing) -> Handle;

/// All controllers, by their names in kube-controller-manager.
const CONTROLLERS: &[(&str, StartFn)] = &[
    ("deployment-controller", |caches, client, timing| {
        start(deployment::DeploymentController { timing }, caches, client.clone())
    }),
    ("replicaset-controller", |caches, client, timing| {
        start_for_pods(replicas::ReplicaSetController::new(timing), caches, client.clone(), timing)
    }),
    ("replicationcontroller-controller", |caches, client, timing| {
        start_for_pods(replicas::ReplicationControllerController::new(timing), caches, client.clone(), timing)
    }),
    ("daemonset-controller", |caches, client, timing| {
        start_for_pods(daemon_set::DaemonSetController::new(timing), caches, client.clone(), timing)
    }),
    ("statefulset-controller", |caches, client, timing| {
        start_for_pods(stateful_set::StatefulSetController::new(timing), caches, client.clone(), timing)
    }),
    ("scheduler", |caches, client, _| start(scheduler::Scheduler::default(), caches, client.clone())),
    ("endpointslice-controller", |caches, client, _| {
        start(endpoint_slice::EndpointSliceController, caches, client.clone())
    }),
    ("endpointslice-mirroring-controller", |caches, client, _| {
        start(endpoint_slice_mirroring::EndpointSliceMirroringController, caches, client.clone())
    }),
    ("endpoints-controller", |caches, client, _| start(endpoints::EndpointsController, caches, client.clone())),
    ("disruption-controller", |caches, client, timing| {
        start(disruption::DisruptionController { timing }, caches, client.clone())
    }),
    ("pod-garbage-collector-controller", |caches, client, timing| {
        start(pod_gc::PodGarbageCollector::new(timing), caches, client.clone())
    }),
    ("service-lb-controller", |caches, client, _| start(service::ServiceController, caches, client.clone())),
    ("node-lifecycle-controller", |caches, client, timing| {
        start(node_lifecycle::NodeLifecycleController::new(timing), caches, client.clone())
    }),
    ("garbage-collector-controller", |caches, client, _| {
        start(garbage_collector::GarbageCollector, caches, client.clone())
    }),
    ("job-controller", |caches, client, timing| start(job::JobController::new(timing), caches, client.clone())),
    ("cronjob-controller", |caches, client, timing| {
        start(cron_job::CronJobController::new(timing), caches, client.clone())
    }),
    ("ttl-after-finished-controller", |caches, client, timing| {
        start(ttl_after_finished::TtlAfterFinishedController { timing }, caches, client.clone())
    }),
    ("horizontal-pod-autoscaler-controller", |caches, client, timing| {
        start(horizontal_pod_autoscaler::HorizontalPodAutoscalerController::new(timing), caches, client.clone())
    }),
    ("persistentvolume-binder-controller", |caches, client, timing| {
        start(persistent_volume::PersistentVolumeController { timing }, caches, client.clone())
    }),
    ("volume-provisioner", |caches, client, _| start(persistent_volume::VolumeProvisioner, caches, client.clone())),
    ("volume-attacher", |caches, client, _| start(volume_attacher::VolumeAttacher, caches, client.clone())),
    ("persistentvolume-attach-detach-controller", |caches, client, timing| {
        start(attach_detach::AttachDetachController::new(timing), caches, client.clone())
    }),
    ("persistentvolumeclaim-protection-controller", |caches, client, _| {
        start(volume_protection::ClaimProtection, caches, client.clone())
    }),
    ("persistentvolume-protection-controller", |caches, client, _| {
        start(volume_protection::VolumeProtection, caches, client.clone())
    }),
    ("volumeattributesclass-protection-controller", |caches, client, _| {
        start(volume_protection::AttributesClassProtection, caches, client.clone())
    }),
    ("ephemeral-volume-controller", |caches, client, _| {
        start(ephemeral_volume::EphemeralVolumeController, caches, client.clone())
    }),
    ("clusterrole-aggregation-controller", |caches, client, _| {
        start(cluster_role_aggregation::ClusterRoleAggregationController, caches, client.clone())
    }),
    ("namespace-controller", |caches, client, _| start(namespace::NamespaceController, caches, client.clone())),
    ("argo-rollouts-controller", |caches, client, timing| {
        start(argo_rollout::RolloutController::new(caches, timing), caches, client.clone())
    }),
];

/// The name of the controller that serves Ingresses and Gateways. It is not in [`CONTROLLERS`], because standby
/// replicas run it too.
pub(crate) const INGRESS_CONTROLLER: &str = "ingress-controller";

/// Returns the controllers selected by `patterns`. Each pattern is a controller name, `*` for all controllers, or
/// `-NAME` to exclude a controller. Fails if a pattern names an unknown controller.
pub fn select(patterns: &[String]) -> Result<Vec<StartFn>, String> {
    let is_known = |pattern: &str| {
        ["*", INGRESS_CONTROLLER].contains(&pattern) || CONTROLLERS.iter().any(|(name, _)| *name == pattern)
    };
    if let Some(unknown) = patterns.iter().find(|pattern| !is_known(pattern.strip_prefix('-').unwrap_or(pattern))) {
        let names: Vec<&str> = CONTROLLERS.iter().map(|(name, _)| *name).chain([INGRESS_CONTROLLER]).collect();
        return Err(format!("{unknown:?} is not in the list of known controllers: {}", names.join(", ")));
    }
    Ok(CONTROLLERS.iter().filter(|(name, _)| is_selected(patterns, name)).map(|(_, start)| *start).collect())
}

/// Returns whether `patterns` select the controller with this name.
pub(crate) fn is_selected(patterns: &[String], name: &str) -> bool {
    // As in Kubernetes, the first pattern that names a controller takes precedence.
    let pattern = patterns.iter().find(|pattern| pattern.strip_prefix('-').unwrap_or(pattern) == name);
    pattern.map_or_else(|| patterns.iter().any(|pattern| pattern == "*"), |pattern| pattern == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn controller_selection_matches_kubernetes() {
        let count = |patterns: &[&str]| {
            let patterns: Vec<String> = patterns.iter().map(|pattern| (*pattern).to_owned()).collect();
            select(&patterns).map(|selected| selected.len())
        };
        let all = CONTROLLERS.len();
        assert_eq!(count(&["*"]), Ok(all));
        assert_eq!(count(&["*", "-scheduler"]), Ok(all - 1));
        assert_eq!(count(&["scheduler", "namespace-controller"]), Ok(2));
        assert_eq!(count(&["-scheduler"]), Ok(0));
        assert_eq!(count(&["*", "-ingress-controller"]), Ok(all));
        assert!(count(&["*", "-other"]).unwrap_err().starts_with("\"-other\" is not in the list of known controllers"));
    }
}
