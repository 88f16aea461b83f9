//! Detects a rollout that cannot finish, so that a step can give up early.

use std::time::Duration;

use squall_api::core::v1::{ContainerStatus, Pod};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::meta;
use squall_api::metav1::v1::ObjectMeta;
use squall_platform::time::Instant;
use squall_referee::evidence::Blocker;
use squall_referee::history::World;

use super::arm_state::ArmState;
use crate::scenario::{Rollout, WorkloadKind};

/// How long a rollout must stay blocked before the step gives up. A rollout often looks blocked for a moment while
/// objects are being created, or while old pods terminate. This is the time with `fast` timing.
const CONFIRMATION_TIME: Duration = Duration::from_secs(3);
/// The number of restarts at which a container counts as crash-looping.
const CRASH_LOOP_RESTARTS: i32 = 2;
/// The waiting reasons of a container that the kubelet could not start.
const START_FAILURES: [&str; 6] = [
    "CreateContainerConfigError",
    "ErrImageNeverPull",
    "ErrImagePull",
    "ImagePullBackOff",
    "InvalidImageName",
    "RunContainerError",
];

/// A step gave up because its rollout is blocked.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Blocked(pub String);

/// Waits until the rollout has been blocked for [`CONFIRMATION_TIME`], and returns the cause.
pub async fn wait_until_blocked(state: &ArmState, rollout: &Rollout) -> Blocker {
    let reader = &state.runner.state_reader;
    let name = rollout.name.clone();
    let changes = reader.subscribe(move |update| update.root_name == name);
    let confirmation_time = state.runner.scaled(CONFIRMATION_TIME);
    let mut since = None;
    loop {
        match reader.with_state(|world| blocker(world, &state.namespace, rollout)) {
            Some(blocker) => {
                let confirmed_at = *since.get_or_insert_with(Instant::now) + confirmation_time;
                if Instant::now() >= confirmed_at {
                    return blocker;
                }
                drop(tokio::time::timeout_at(confirmed_at, changes.changed()).await);
            }
            None => {
                since = None;
                changes.changed().await;
            }
        }
    }
}

fn blocker(world: &World, namespace: &str, rollout: &Rollout) -> Option<Blocker> {
    let kind = rollout.workload_kind.kind().info().kind;
    let belongs = |object: &ObjectMeta| {
        object.namespace == namespace
            && meta::controller_of(object).is_some_and(|owner| owner.kind == kind && owner.name == rollout.name)
    };
    let is_own = |pod: &&Pod| belongs(world.set_of(pod).map_or(&pod.metadata, |set| &set.metadata));
    let pods: Vec<&Pod> = world.pods().filter(is_own).filter(|pod| is_pod_active(pod)).collect();
    let is_rejected = if rollout.workload_kind == WorkloadKind::Deployment {
        let sets = world.replica_sets().filter(|set| belongs(&set.metadata));
        sets.flat_map(|set| &set.status.conditions).any(|condition| condition.r#type == "ReplicaFailure")
    } else {
        world.events().any(|event| {
            let object = &event.involved_object;
            event.reason == "FailedCreate" && object.namespace == namespace && object.name == rollout.name
        })
    };
    // A rejected pod blocks the rollout only if all existing pods are ready. Otherwise a pod may still become ready, so
    // that an old pod is deleted and frees quota.
    let all_pods_ready = pods.iter().all(|pod| is_pod_ready(pod));
    let blocker = pods.iter().find_map(|pod| pod_blocker(pod));
    // A terminating pod will free its node and its quota, however long its hook takes.
    let frees_room = world.pods().filter(is_own).any(|pod| pod.metadata.deletion_timestamp.is_some());
    let blocker = blocker.or((is_rejected && all_pods_ready).then_some(Blocker::PodsRejected));
    blocker.filter(|blocker| !frees_room || *blocker == Blocker::ContainerFails)
}

fn pod_blocker(pod: &Pod) -> Option<Blocker> {
    let status = &pod.status;
    if status.conditions.iter().any(|condition| condition.r#type == "PodScheduled" && condition.status == "False") {
        return Some(Blocker::Unschedulable);
    }
    let fails = |container: &ContainerStatus| {
        let cannot_start = container.state.waiting.as_ref().is_some_and(|wait| START_FAILURES.contains(&&*wait.reason));
        cannot_start || container.restart_count >= CRASH_LOOP_RESTARTS
    };
    status
        .init_container_statuses
        .iter()
        .chain(&status.container_statuses)
        .any(fails)
        .then_some(Blocker::ContainerFails)
}
