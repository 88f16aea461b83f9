//! Finds the rollouts that have not finished, and the work that the cluster still has to do.

use std::fmt::{self, Display};

use schemars::JsonSchema;
use serde::Serialize;
use squall_api::apps::v1::ReplicaSet;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_ready;
use squall_api::metav1::v1::ObjectMeta;

use crate::history::{ArgoRollout, World};

/// `rolling-update` puts the first annotation on the old controller, which it deletes last. The new one has the second
/// until all pods are replaced.
const UPDATE_ANNOTATIONS: [&str; 2] =
    ["kubectl.kubernetes.io/next-controller-id", "kubectl.kubernetes.io/update-source-id"];

/// A rollout that has not finished.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Unfinished {
    /// The namespace of the workload.
    pub namespace: String,
    /// The kind and the name, such as `deployment/web`.
    pub workload: String,
    /// How far the rollout has come.
    pub state: String,
    /// What the rollout is stuck on, or `None` if it may only need more time.
    pub obstacle: Option<String>,
}

/// What the controller of a workload reports.
struct Progress<'a> {
    kind: &'static str,
    meta: &'a ObjectMeta,
    observed_generation: i64,
    desired: i32,
    /// How many pods may keep an old version, because of a partition or the strategy `OnDelete`.
    exempt: i32,
    total: i32,
    updated: i32,
    available: i32,
    obstacle: Option<&'a str>,
}

/// Returns the rollouts that have not finished, with those that `rolling-update` has left half done.
#[must_use]
pub fn unfinished_rollouts(world: &World) -> Vec<Unfinished> {
    let is_unfinished = |progress: &Progress<'_>| !progress.is_complete() || progress.awaits_client();
    workloads(world).chain(argo_updates(world)).filter(is_unfinished).map(|progress| progress.describe(world)).collect()
}

/// Describes something that the controllers or the kubelets have yet to do in a namespace, or else in any.
#[must_use]
pub fn pending_work(world: &World, namespace: Option<&str>) -> Option<String> {
    let is_here = |meta: &ObjectMeta| namespace.is_none_or(|namespace| meta.namespace == namespace);
    if let Some(progress) = workloads(world).find(|progress| is_here(progress.meta) && !progress.is_complete()) {
        return Some(progress.describe(world).to_string());
    }
    let is_healthy = |rollout: &&ArgoRollout| {
        let pods: i64 = world.sets_of(&rollout.metadata.uid).map(|set| i64::from(set.status.replicas)).sum();
        let is_observed = rollout.observed_generation >= rollout.metadata.generation;
        is_observed && rollout.phase == "Healthy" && pods == rollout.replicas
    };
    if let Some(rollout) = world.argo_rollouts().find(|rollout| is_here(&rollout.metadata) && !is_healthy(rollout)) {
        let ArgoRollout { metadata, phase, message, .. } = rollout;
        return Some(format!("rollout/{} has not finished: {phase} {message}", metadata.name).trim_end().to_owned());
    }
    let is_end = |kind: &str, status: &str| matches!(kind, "Complete" | "Failed") && status == "True";
    let mut jobs = world.jobs().filter(|job| is_here(&job.metadata) && job.spec.suspend != Some(true));
    if let Some(job) = jobs.find(|job| !job.status.conditions.iter().any(|it| is_end(&it.r#type, &it.status))) {
        return Some(format!("job/{} is running", job.metadata.name));
    }
    let pod = world.pods().find(|pod| is_here(&pod.metadata) && pod.metadata.deletion_timestamp.is_some())?;
    Some(format!("pod/{} is terminating", pod.metadata.name))
}

fn workloads(world: &World) -> impl Iterator<Item = Progress<'_>> {
    let exempt = |strategy: &str, partition| if strategy == "OnDelete" { i32::MAX } else { partition };
    let deployments = world.deployments().map(|it| {
        let is_stop = |reason: &str| matches!(reason, "ProgressDeadlineExceeded" | "DeploymentPaused" | "FailedCreate");
        let stop = it.status.conditions.iter().find(|condition| is_stop(&condition.reason));
        Progress {
            kind: "deployment",
            meta: &it.metadata,
            observed_generation: it.status.observed_generation,
            desired: it.spec.replicas.unwrap_or(1),
            exempt: 0,
            total: it.status.replicas,
            updated: it.status.updated_replicas,
            available: it.status.available_replicas,
            obstacle: stop.map(|condition| condition.message.as_str()),
        }
    });
    let stateful_sets = world.stateful_sets().map(move |it| {
        let strategy = &it.spec.update_strategy;
        let partition = strategy.rolling_update.as_ref().and_then(|rolling| rolling.partition).unwrap_or(0);
        Progress {
            kind: "statefulset",
            meta: &it.metadata,
            observed_generation: it.status.observed_generation,
            desired: it.spec.replicas.unwrap_or(1),
            exempt: exempt(&strategy.r#type, partition),
            total: it.status.replicas,
            updated: it.status.updated_replicas,
            available: it.status.available_replicas,
            obstacle: None,
        }
    });
    let daemon_sets = world.daemon_sets().map(move |it| Progress {
        kind: "daemonset",
        meta: &it.metadata,
        observed_generation: it.status.observed_generation,
        desired: it.status.desired_number_scheduled,
        exempt: exempt(&it.spec.update_strategy.r#type, 0),
        total: it.status.current_number_scheduled,
        updated: it.status.updated_number_scheduled,
        available: it.status.number_available,
        obstacle: None,
    });
    let controllers = world.controllers().map(|it| Progress {
        kind: "replicationcontroller",
        meta: &it.metadata,
        observed_generation: it.status.observed_generation,
        desired: it.spec.replicas.unwrap_or(1),
        exempt: 0,
        total: it.status.replicas,
        updated: it.status.replicas,
        available: it.status.available_replicas,
        obstacle: None,
    });
    deployments.chain(stateful_sets).chain(daemon_sets).chain(controllers)
}

/// Returns the Argo Rollouts that try to finish an update. A pause or an abort is what their strategy asks for.
fn argo_updates(world: &World) -> impl Iterator<Item = Progress<'_>> {
    let is_updating = |it: &&ArgoRollout| matches!(it.phase.as_str(), "Progressing" | "Degraded") && !it.is_aborted;
    world.argo_rollouts().filter(is_updating).map(|it| {
        let sum = |count: &dyn Fn(&ReplicaSet) -> i32| {
            world.sets_of(&it.metadata.uid).map(count).fold(0, i32::saturating_add)
        };
        let is_newest = |set: &ReplicaSet| set.metadata.labels.get(ArgoRollout::HASH_LABEL) == Some(&it.current_hash);
        Progress {
            kind: "rollout",
            meta: &it.metadata,
            observed_generation: it.observed_generation,
            desired: it.replicas.try_into().unwrap_or(i32::MAX),
            exempt: 0,
            total: sum(&|set| set.status.replicas),
            updated: sum(&|set| if is_newest(set) { set.status.replicas } else { 0 }),
            available: sum(&|set| set.status.available_replicas),
            obstacle: (it.phase == "Degraded").then_some(it.message.as_str()),
        }
    })
}

impl Progress<'_> {
    fn is_complete(&self) -> bool {
        self.observed_generation >= self.meta.generation
            && [self.total, self.available] == [self.desired; 2]
            && self.updated.saturating_add(self.exempt) >= self.desired
    }

    fn awaits_client(&self) -> bool {
        UPDATE_ANNOTATIONS.iter().any(|key| self.meta.annotations.contains_key(*key))
    }

    fn describe(&self, world: &World) -> Unfinished {
        let Self { kind, meta, desired, total, updated, available, .. } = self;
        let owners = world.sets_of(&meta.uid).map(|set| &set.metadata.uid).chain([&meta.uid]);
        let of_pod = owners.flat_map(|owner| world.active_pods_of(owner)).find_map(|pod| pod_obstacle(world, pod));
        let of_client = self.awaits_client().then_some("only `rolling-update` can continue it");
        // Only a Deployment reports in its status that its pods are rejected.
        let rejection = world.warnings_about(&meta.uid).find(|event| total < desired && event.reason == "FailedCreate");
        let of_event = rejection.map(|event| event.message.as_str());
        let newest = if updated == total { String::new() } else { format!(", {updated} of the newest version") };
        Unfinished {
            namespace: meta.namespace.clone(),
            workload: format!("{kind}/{}", meta.name),
            state: format!("{total} of {desired} pods{newest}, {available} available"),
            obstacle: of_pod.or_else(|| self.obstacle.or(of_event).or(of_client).map(str::to_owned)),
        }
    }
}

/// Returns the latest warning about a pod that is not ready.
fn pod_obstacle(world: &World, pod: &Pod) -> Option<String> {
    if is_pod_ready(pod) {
        return None;
    }
    let latest = world
        .warnings_about(&pod.metadata.uid)
        .max_by_key(|event| event.metadata.resource_version.parse::<u64>().ok())?;
    // The output of a probe's program may have the value of a Secret.
    let containers = pod.spec.containers.iter().chain(&pod.spec.init_containers);
    let mut probes = containers.flat_map(|it| [&it.liveness_probe, &it.readiness_probe, &it.startup_probe]).flatten();
    let has_output = latest.reason == "Unhealthy" && probes.any(|probe| probe.handler.exec.is_some());
    let message = latest.message.split(": ").next().filter(|_| has_output).unwrap_or(&latest.message);
    Some(format!("pod {}: {message}", pod.metadata.name))
}

impl Display for Unfinished {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { workload, state, obstacle, .. } = self;
        match obstacle {
            Some(obstacle) => write!(f, "the rollout of {workload} is stuck at {state}: {obstacle}"),
            None => write!(f, "the rollout of {workload} has not finished: {state}"),
        }
    }
}
