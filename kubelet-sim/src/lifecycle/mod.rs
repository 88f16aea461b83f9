//! Decides the next actions for a pod's containers and computes the pod status. This is a pure function of the pod, the
//! runtime's containers and the probe results. Each run of a container is called an attempt, so a restart begins a new
//! attempt.
//!
//! - `views` updates the known state of the containers from action and probe results.
//! - `container` plans the next action for one container.
//! - `restart` decides whether a container restarts, and `backoff` computes the delay before the restart.
//! - `termination` decides how a container stops.
//! - `resize` tracks an in-place resize of the pod, and `resources` applies it to one container.
//! - `status` builds the pod status.

mod backoff;
mod container;
mod resize;
mod resources;
mod restart;
mod status;
mod termination;
#[cfg(test)]
mod tests;
mod views;

use std::sync::Arc;

use jiff::Timestamp;
use squall_api::core::v1::{Container, ContainerState, ContainerStatus, Pod, PodStatus};
use squall_api::event_record::EventType;
use squall_api::kinds::is_pod_terminal;
use squall_api::kinds::pod_spec::as_container;
use squall_proto::squall::cri::v1 as cri;
use squall_server::Timing;

pub use resize::{PodResize, Shortage, with_reported_resources};
pub use resources::{ResizeFailure, container_resources};
pub use termination::{Termination, TerminationStage};
pub use views::{HandlerError, PullFailure, StartError};
pub use views::{ProbeReport, ReadinessRule, ResizeReport, Views};

/// The number of previous attempts to keep per container. This is more than the restart back-off needs to reach its
/// maximum.
const MAX_PREVIOUS_ATTEMPTS: usize = 12;

/// How long a deleted pod remains after its last container has exited, in seconds. A kubelet waits for its next list
/// of containers before it removes the pod's volumes and cgroup (Kubernetes: `SyncTerminatedPod`).
const TEARDOWN_SECONDS: i64 = 1;

/// Reason and message for a pod that exceeds its `activeDeadlineSeconds`.
const DEADLINE_EXCEEDED: (&str, &str) =
    ("DeadlineExceeded", "Pod was active on the node longer than the specified deadline");

/// The known state of a container of a pod.
#[derive(Debug, Clone, Default)]
pub struct ContainerView {
    /// Whether the image is present on the node, as last checked for the next start.
    pub image: Image,
    /// The ID of the image that the container was last started with.
    pub image_id: String,
    /// The latest attempt, running or exited.
    pub current: Option<cri::Container>,
    /// The previous attempts, all exited, oldest first.
    pub previous: Vec<cri::Container>,
    /// The start step that is in progress.
    pub start_step: StartStep,
    /// The progress of the termination, or `None` if the container is not terminating.
    pub termination: Option<Termination>,
    /// Whether the startup probe has succeeded. True if the container has no startup probe.
    pub started: bool,
    /// Whether the readiness probe is succeeding. True if the container has no readiness probe.
    pub ready: bool,
    /// Whether a fault makes the container unready, whatever its probe says.
    pub is_forced_unready: bool,
    /// The reason why the kubelet must stop the container, if any.
    pub unhealthy: Option<Unhealthy>,
    /// The reason why the container could not be started, if any.
    pub start_failure: Option<Failure>,
    /// The error of the last postStart hook, or `None` once a hook has succeeded.
    pub hook_failure: Option<String>,
    /// The image of a volume, if that is the image that could not be pulled.
    pub failed_volume_image: Option<String>,
    /// Whether the runtime has been asked to resize the container.
    pub is_resizing: bool,
    /// Why the last resize of the latest attempt failed, if it did.
    pub resize_failure: Option<ResizeFailure>,
}

impl ContainerView {
    /// Returns whether the latest attempt is running.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.current.as_ref().is_some_and(|container| container.exit.is_none())
    }

    /// Returns whether a start is in progress, including the postStart hook.
    #[must_use]
    pub fn is_starting(&self) -> bool {
        matches!(self.start_step, StartStep::Starting | StartStep::PostStart | StartStep::Unlisted)
    }

    /// Makes a newer attempt the current one.
    pub fn set_current(&mut self, container: cri::Container) {
        self.reset();
        self.current = Some(container);
    }

    /// Moves the current attempt to the history, so the container starts as if it had never run.
    pub fn reset(&mut self) {
        self.previous.extend(self.current.take());
        let surplus = self.previous.len().saturating_sub(MAX_PREVIOUS_ATTEMPTS);
        self.previous.drain(..surplus);
        self.termination = None;
        self.unhealthy = None;
        self.start_failure = None;
        self.resize_failure = None;
        self.image = Image::Unknown;
    }
}

/// The step of a container's start that is in progress.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum StartStep {
    /// No start is in progress.
    #[default]
    Idle,
    /// The image is being pulled.
    Pulling,
    /// The runtime has been asked to start the container.
    Starting,
    /// The postStart hook is running. As in Kubernetes, the hook is part of the start.
    PostStart,
    /// The container has started. It appears in the status when the kubelet next lists its containers.
    Unlisted,
}

/// Whether an image is present on the node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Image {
    /// The image has not been requested since the last start.
    #[default]
    Unknown,
    /// The image is present.
    Present,
    /// The image could not be pulled.
    Failed(Failure),
}

/// A failed pull or start that will be retried.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// The reason in the container's waiting state, such as `ErrImagePull`.
    pub reason: &'static str,
    /// The message in the container's waiting state.
    pub message: String,
    /// The time of the failure.
    pub since: Timestamp,
    /// When to retry.
    pub retry_at: Timestamp,
    /// Number of consecutive failures.
    pub failures: u32,
}

/// The kind of a probe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProbeKind {
    /// Checks whether the container can take requests.
    Readiness,
    /// Checks whether the container should keep running.
    Liveness,
    /// Checks whether the container has started. Until then, no other probe runs.
    Startup,
}

/// The reason why a running container must be stopped although its pod keeps running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unhealthy {
    /// A liveness or startup probe has reached its failure threshold.
    Probe {
        /// The kind of the failed probe.
        kind: ProbeKind,
        /// The probe's grace period in seconds, or `None` to use the pod's.
        grace_seconds: Option<i64>,
    },
    /// The postStart hook has failed.
    PostStart,
    /// A resource has changed for which the `resizePolicy` demands a restart.
    Resized,
}

/// An action for the pod or for one container. A container is identified by its index in [`all_containers`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Pull the container's image.
    Pull(usize),
    /// Start the container. The second field is the attempt number, starting at 0.
    Start(usize, i32),
    /// Change the resources of the running container.
    Resize(usize, cri::Resources),
    /// Advance the container's termination to this stage.
    Terminate(usize, Termination),
    /// Restart all containers as if none had run, because an exit code matched a `RestartAllContainers` rule.
    Restart,
    /// Remove the pod, because all of its containers have exited.
    Finish,
}

/// An event to record about a container or the pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodEvent {
    /// The container's index in [`all_containers`]; `None` for the pod.
    pub container: Option<usize>,
    /// Normal or Warning.
    pub event_type: EventType,
    /// The reason in CamelCase, such as `BackOff`.
    pub reason: &'static str,
    /// The human-readable message.
    pub message: String,
}

/// The decision about a pod.
#[derive(Debug, Clone, PartialEq)]
pub struct Decision {
    /// The status that the pod should have.
    pub status: PodStatus,
    /// The next actions.
    pub actions: Vec<Action>,
    /// The events to record.
    pub events: Vec<PodEvent>,
    /// When to decide again, if nothing changes earlier.
    pub wake_at: Option<Timestamp>,
}

/// The addresses of a pod and its node.
#[derive(Debug, Clone, Copy)]
pub struct Addresses<'a> {
    /// The address of the pod.
    pub pod_ip: &'a str,
    /// The address of the node.
    pub host_ip: &'a str,
}

/// The role of a container in its pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Runs to completion before the next container starts.
    Init,
    /// An init container that keeps running beside the others (Kubernetes: `restartPolicy: Always`).
    Sidecar,
    /// Part of the application.
    Main,
    /// Added to a running pod for debugging. It runs once and does not affect the pod's phase or readiness.
    Ephemeral,
}

/// Appends the pod's ephemeral containers to `spec.containers`, as [`all_containers`] expects.
#[must_use]
pub fn with_ephemeral(mut pod: Arc<Pod>) -> Arc<Pod> {
    if !pod.spec.ephemeral_containers.is_empty() {
        let spec = &mut Arc::make_mut(&mut pod).spec;
        spec.containers.extend(spec.ephemeral_containers.iter().map(as_container));
    }
    pod
}

/// Returns the statuses of all containers of a pod.
fn statuses(pod: &Pod) -> impl Iterator<Item = &ContainerStatus> {
    let status = &pod.status;
    status.container_statuses.iter().chain(&status.init_container_statuses).chain(&status.ephemeral_container_statuses)
}

/// Returns the containers of a pod with their roles, in the order in which they start.
pub fn all_containers(pod: &Pod) -> impl Iterator<Item = (Role, &Container)> {
    let role = |container: &Container| match container.restart_policy.as_deref() {
        Some("Always") => Role::Sidecar,
        _ => Role::Init,
    };
    let init = pod.spec.init_containers.iter().map(move |container| (role(container), container));
    let mains = pod.spec.containers.len().saturating_sub(pod.spec.ephemeral_containers.len());
    let roles = std::iter::repeat_n(Role::Main, mains).chain(std::iter::repeat(Role::Ephemeral));
    init.chain(roles.zip(&pod.spec.containers))
}

/// The working state of one [`decide`] call.
struct Planner<'a> {
    pod: &'a Pod,
    slots: Vec<(Role, &'a Container, &'a ContainerView)>,
    timing: &'a Timing,
    now: Timestamp,
    /// Whether the pod has exceeded its `activeDeadlineSeconds`.
    expired: bool,
    actions: Vec<Action>,
    events: Vec<PodEvent>,
    wake_at: Option<Timestamp>,
}

/// Decides the next actions for a pod and computes its status. `views` has one entry for each item of
/// [`all_containers`].
#[must_use]
pub fn decide(
    pod: &Pod,
    views: &[ContainerView],
    addresses: Addresses<'_>,
    timing: &Timing,
    now: Timestamp,
) -> Decision {
    let slots = all_containers(pod).zip(views).map(|((role, container), view)| (role, container, view)).collect();
    let actions = Vec::new();
    let events = Vec::new();
    let mut planner = Planner { pod, slots, timing, now, expired: false, actions, events, wake_at: None };
    planner.check_deadline();
    let states: Vec<ContainerState> = (0..planner.slots.len()).map(|index| planner.state(index)).collect();
    if planner.all_exited() {
        if planner.is_deleted() {
            planner.tear_down();
        } else if planner.restarts_all() {
            planner.actions = vec![Action::Restart];
        }
    }
    let readiness_ends = (0..planner.slots.len()).filter_map(|index| status::ready_after_exit(&planner, index));
    if let Some(end) = readiness_ends.filter(|end| now < *end && *end < Timestamp::MAX).min() {
        planner.wake(end);
    }
    let status = status::status(&planner, states, addresses);
    Decision { status, actions: planner.actions, events: planner.events, wake_at: planner.wake_at }
}

impl Planner<'_> {
    fn is_deleted(&self) -> bool {
        self.pod.metadata.deletion_timestamp.is_some()
    }

    /// Returns whether no container is running or starting.
    fn all_exited(&self) -> bool {
        self.slots.iter().all(|(_, _, view)| !view.is_running() && view.start_step != StartStep::Starting)
    }

    /// Returns whether the pod's containers must stop and no more may start. As in Kubernetes, `Succeeded` and `Failed`
    /// are final.
    fn is_terminating(&self) -> bool {
        self.expired || self.is_deleted() || is_pod_terminal(self.pod)
    }

    /// Removes a deleted pod whose containers have exited, once the teardown time has passed.
    fn tear_down(&mut self) {
        let exits = self.slots.iter().filter_map(|(_, _, view)| view.current.as_ref()?.exit.as_ref());
        let exited = exits.filter_map(|exit| Timestamp::from_nanosecond(exit.finished_at.into()).ok()).max();
        // If the clock was set back, the exit time is in the future. Ignore it then, so that it does not delay the
        // removal.
        let due = exited.filter(|exited| *exited <= self.now);
        let due = due.map(|exited| backoff::after(exited, self.timing.seconds(TEARDOWN_SECONDS)));
        self.actions.clear();
        match due.filter(|due| self.now < *due) {
            Some(due) => self.wake(due),
            None => self.actions.push(Action::Finish),
        }
    }

    fn check_deadline(&mut self) {
        let status = &self.pod.status;
        let (Some(seconds), Some(start)) = (self.pod.spec.active_deadline_seconds, status.start_time) else { return };
        let is_reported = status.reason == DEADLINE_EXCEEDED.0;
        let due = backoff::after(start.timestamp(), self.timing.seconds(seconds));
        let is_finished = matches!(status.phase.as_str(), "Succeeded" | "Failed") && !is_reported;
        self.expired = !is_finished && self.now >= due;
        if self.expired && !is_reported {
            let reason = DEADLINE_EXCEEDED.0;
            let message = DEADLINE_EXCEEDED.1.to_owned();
            self.events.push(PodEvent { container: None, event_type: EventType::Normal, reason, message });
        } else if !is_finished && !self.expired {
            self.wake(due);
        }
    }

    fn wake(&mut self, at: Timestamp) {
        self.wake_at = Some(self.wake_at.map_or(at, |earlier| earlier.min(at)));
    }

    /// Returns whether the container at `index` has progressed far enough for the containers after it to start.
    fn is_initialized(&self, index: usize) -> bool {
        let (role, _, view) = &self.slots[index];
        match role {
            Role::Init => view.current.as_ref().and_then(|c| c.exit.as_ref()).is_some_and(|exit| exit.code == 0),
            Role::Sidecar => view.is_running() && view.started && !view.is_starting(),
            Role::Main | Role::Ephemeral => true,
        }
    }

    /// Returns whether an init container has failed permanently, so the main containers never start.
    fn has_failed_to_initialize(&self) -> bool {
        self.slots.iter().enumerate().any(|(index, (role, _, view))| {
            let exited =
                view.current.as_ref().filter(|current| current.exit.as_ref().is_some_and(|exit| exit.code != 0));
            *role == Role::Init && exited.is_some_and(|exited| !self.restarts(index, exited))
        })
    }

    /// Returns whether the main containers have finished permanently, so the sidecars can stop too.
    fn mains_finished(&self) -> bool {
        let mut mains = self.slots.iter().enumerate().filter(|(_, (role, _, _))| *role == Role::Main);
        self.has_failed_to_initialize()
            || mains.all(|(index, (_, _, view))| match &view.current {
                _ if self.is_terminating() => !view.is_running() && view.start_step != StartStep::Starting,
                Some(exited) => exited.exit.is_some() && !view.is_starting() && !self.restarts(index, exited),
                None => false,
            })
    }
}
