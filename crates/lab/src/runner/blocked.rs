//! Detects a rollout or a Job that cannot finish, so that a step can give up early.

use std::time::Duration;

use squall_api::core::v1::{ContainerStatus, Pod};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::meta;
use squall_api::metav1::v1::ObjectMeta;
use squall_platform::time::Instant;
use squall_referee::evidence::Blocker;
use squall_referee::history::{Subject, World};

use super::arm_state::ArmState;
use super::failed_start;
use crate::scenario::{Condition, JobState};

/// How long a rollout must stay blocked before the step gives up. A rollout often looks blocked for a moment while
/// objects are being created, or while old pods terminate. This is the time with `fast` timing.
const CONFIRMATION_TIME: Duration = Duration::from_secs(3);
/// The number of restarts at which a container counts as crash-looping.
const CRASH_LOOP_RESTARTS: i32 = 2;
/// The number of failed attempts after which a Job is not waited for. Its default back-off would take ten minutes.
const JOB_ATTEMPTS: i32 = 3;
/// The reason of the event for a pod whose volume is attached to another node.
const ATTACH_FAILURE: &str = "FailedAttachVolume";

/// A step gave up because its rollout is blocked.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Blocked(pub String);

/// The workload whose rollout a step waits for.
#[derive(Clone, Copy)]
pub struct Workload<'a> {
    /// The kind, as owner references name it.
    kind: &'static str,
    name: &'a str,
}

impl<'a> Workload<'a> {
    /// Returns the workload of a condition on a rollout.
    pub fn of(condition: &'a Condition) -> Option<Self> {
        match condition {
            Condition::RolledOut(rollout) => {
                Some(Self { kind: rollout.workload_kind.kind().info().kind, name: &rollout.name })
            }
            Condition::ArgoRollout(rollout) => Some(Self { kind: "Rollout", name: &rollout.name }),
            _ => None,
        }
    }
}

/// Waits until the rollout is blocked, and returns the cause.
pub async fn wait_until_blocked(state: &ArmState, rollout: Workload<'_>) -> Blocker {
    tokio::select! {
        biased;
        blocker = wait_for_lasting_blocker(state, rollout) => blocker,
        _ = failed_start::wait(state, |world, pod| is_own(world, &state.namespace, rollout, pod)) => {
            Blocker::ContainerFails
        }
    }
}

/// Returns [`Blocker::PodsRejected`] if that is what holds the rollout up now.
pub fn rejection(state: &ArmState, rollout: Workload<'_>) -> Option<Blocker> {
    let blocker = state.runner.state_reader.with_state(|world| blocker(world, &state.namespace, rollout));
    blocker.filter(|blocker| *blocker == Blocker::PodsRejected)
}

/// Waits until a Job has failed, or keeps failing.
pub async fn wait_until_job_fails(state: &ArmState, name: &str) -> Blocker {
    let reader = &state.runner.state_reader;
    let changes = reader.subscribe(|update| matches!(update.object, Subject::Job(_) | Subject::Pod(_)));
    let fails = |world: &World| {
        world.jobs().filter(|job| job.metadata.namespace == state.namespace && job.metadata.name == name).any(|job| {
            let pods = world.pods_of(&job.metadata.uid).map(|pod| &pod.status);
            let mut containers = pods.flat_map(|pod| pod.init_container_statuses.iter().chain(&pod.container_statuses));
            JobState::of(job) == JobState::Failed
                || job.status.failed >= JOB_ATTEMPTS
                || containers.any(|status| failed_start::failed_runs(status) >= JOB_ATTEMPTS)
        })
    };
    while !reader.with_state(fails) {
        changes.changed().await;
    }
    Blocker::ContainerFails
}

/// Returns the end of the log of the rollout's first failing container, if that runs a real program.
pub async fn log_of_failing_container(state: &ArmState, rollout: Workload<'_>) -> Vec<String> {
    failed_start::log_of_first_failing(state, |world, pod| is_own(world, &state.namespace, rollout, pod)).await
}

/// Waits until the rollout has been blocked for [`CONFIRMATION_TIME`], and returns the cause.
async fn wait_for_lasting_blocker(state: &ArmState, rollout: Workload<'_>) -> Blocker {
    let reader = &state.runner.state_reader;
    let name = rollout.name.to_owned();
    let changes = reader.subscribe(move |update| {
        update.root_name == name || matches!(update.object, Subject::Event(event) if event.reason == ATTACH_FAILURE)
    });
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

fn is_controlled_by(object: &ObjectMeta, namespace: &str, rollout: Workload<'_>) -> bool {
    object.namespace == namespace
        && meta::controller_of(object).is_some_and(|owner| owner.kind == rollout.kind && owner.name == rollout.name)
}

fn is_own(world: &World, namespace: &str, rollout: Workload<'_>, pod: &Pod) -> bool {
    is_controlled_by(world.set_of(pod).map_or(&pod.metadata, |set| &set.metadata), namespace, rollout)
}

fn blocker(world: &World, namespace: &str, rollout: Workload<'_>) -> Option<Blocker> {
    let is_own = |pod: &&Pod| is_own(world, namespace, rollout, pod);
    let pods: Vec<&Pod> = world.pods().filter(is_own).filter(|pod| is_pod_active(pod)).collect();
    let is_rejected = if matches!(rollout.kind, "Deployment" | "Rollout") {
        let sets = world.replica_sets().filter(|set| is_controlled_by(&set.metadata, namespace, rollout));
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
    let blocker =
        blocker.or_else(|| pods.iter().any(|pod| waits_for_volume(world, pod)).then_some(Blocker::VolumeInUse));
    // A terminating pod will free its node and its quota, however long its hook takes.
    let frees_room = world.pods().filter(is_own).any(|pod| pod.metadata.deletion_timestamp.is_some());
    let blocker = blocker.or((is_rejected && all_pods_ready).then_some(Blocker::PodsRejected));
    blocker.filter(|blocker| !frees_room || *blocker == Blocker::ContainerFails)
}

fn waits_for_volume(world: &World, pod: &Pod) -> bool {
    pod.status.phase == "Pending"
        && pod.status.init_container_statuses.iter().all(|status| status.state.waiting.is_some())
        && world.events().any(|event| event.reason == ATTACH_FAILURE && event.involved_object.uid == pod.metadata.uid)
}

fn pod_blocker(pod: &Pod) -> Option<Blocker> {
    let status = &pod.status;
    if status.conditions.iter().any(|condition| condition.r#type == "PodScheduled" && condition.status == "False") {
        return Some(Blocker::Unschedulable);
    }
    let fails = |container: &ContainerStatus| {
        failed_start::cannot_start(container) || container.restart_count >= CRASH_LOOP_RESTARTS
    };
    status
        .init_container_statuses
        .iter()
        .chain(&status.container_statuses)
        .any(fails)
        .then_some(Blocker::ContainerFails)
}
