//! Decides the next actions for a pod's containers and computes its status: a pure function of the pod, the runtime's
//! containers and the results of the probes.
//!
//! `views` folds reports of actions and probes into the known state of the containers. `container` decides for one
//! container, `restart` whether it starts again, `backoff` when, and `ending` how it ends. `status` builds the pod's
//! status.

mod backoff;
mod container;
mod ending;
mod restart;
mod status;
#[cfg(test)]
mod tests;
mod views;

use std::sync::Arc;

use jiff::Timestamp;
use squall_api::core::v1::{Container, ContainerState, ContainerStatus, Pod, PodStatus};
use squall_api::happening::EventType;
use squall_api::kinds::is_pod_terminal;
use squall_api::kinds::pod_spec::as_container;
use squall_process::Timing;
use squall_proto::squall::cri::v1 as cri;

pub use ending::{Ending, Stage};
pub use views::{ProbeReport, ReadinessRule, Views};
pub use views::{Problem, PullFailure, StartProblem};

/// Number of earlier attempts to remember for each container: the back-off reaches its maximum well before.
const REMEMBERED: usize = 12;

/// How long a deleted pod stays after its last container has ended, in seconds. A real kubelet then takes down its network,
/// its volumes and its cgroup.
const TEARDOWN_SECONDS: i64 = 2;

/// Reason and message for a pod that exceeds its `activeDeadlineSeconds`.
const DEADLINE: (&str, &str) = ("DeadlineExceeded", "Pod was active on the node longer than the specified deadline");

/// The known state of a container of a pod.
#[derive(Debug, Clone, Default)]
pub struct ContainerView {
    /// Whether its image is present for the next start.
    pub image: Image,
    /// The id of the image that it was last started with.
    pub image_id: String,
    /// Its newest attempt, running or ended.
    pub current: Option<cri::Container>,
    /// The earlier attempts, all ended, oldest first.
    pub ended: Vec<cri::Container>,
    /// The step of its start that is under way.
    pub busy: Busy,
    /// How far its end has come; `None` if it does not have to end.
    pub ending: Option<Ending>,
    /// Whether its startup probe has succeeded; true without one.
    pub started: bool,
    /// Whether its readiness probe succeeds; true without one.
    pub ready: bool,
    /// Why the kubelet has to end it, if so.
    pub unhealthy: Option<Unhealthy>,
    /// Why it could not be started, if so.
    pub start_failure: Option<Failure>,
    /// Why its last postStart hook failed; `None` once one has succeeded.
    pub hook_failure: Option<String>,
}

impl ContainerView {
    /// Whether the newest attempt is running.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.current.as_ref().is_some_and(|container| container.exit.is_none())
    }

    /// Whether its start has begun and is not complete.
    #[must_use]
    pub fn is_starting(&self) -> bool {
        matches!(self.busy, Busy::Starting | Busy::PostStart)
    }

    /// Makes a newer attempt the current one.
    pub fn begin(&mut self, container: cri::Container) {
        self.forget();
        self.current = Some(container);
    }

    /// Makes the newest attempt an earlier one, so that the container starts as if it had never run.
    pub fn forget(&mut self) {
        self.ended.extend(self.current.take());
        let surplus = self.ended.len().saturating_sub(REMEMBERED);
        self.ended.drain(..surplus);
        self.ending = None;
        self.unhealthy = None;
        self.start_failure = None;
        self.image = Image::Unknown;
    }
}

/// The step of a container's start that is under way.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Busy {
    /// Nothing.
    #[default]
    No,
    /// Its image has been requested.
    Pulling,
    /// The runtime has been asked to start it.
    Starting,
    /// It runs, and so does its postStart hook. Kubernetes: the hook is a part of the start.
    PostStart,
}

/// Whether an image is present on the node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Image {
    /// It has not been requested since the last start.
    #[default]
    Unknown,
    /// It is present.
    Present,
    /// It could not be obtained.
    Failed(Failure),
}

/// A failed pull or start that will be retried.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// The reason in the container's waiting state: `ErrImagePull`.
    pub reason: &'static str,
    /// The message in the container's waiting state.
    pub message: String,
    /// When it failed.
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

/// Why a running container has to end, though its pod goes on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unhealthy {
    /// A liveness or startup probe has reached its failure threshold.
    Probe {
        /// The kind of the failed probe.
        kind: ProbeKind,
        /// The probe's own grace period in seconds; `None` for that of the pod.
        grace_seconds: Option<i64>,
    },
    /// Its postStart hook has failed.
    PostStart,
}

/// An action for a container, identified by its index in [`all_containers`], or for the pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Get its image.
    Pull(usize),
    /// Start it. The second number is the attempt, counted from 0.
    Start(usize, i32),
    /// Take its end to this stage.
    End(usize, Ending),
    /// Start all containers as if none had run: one of them has ended with an exit code that asks for it.
    Restart,
    /// Forget the pod, because all its containers have ended.
    Finish,
}

/// An event to record about a container or the pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodEvent {
    /// The container's index in [`all_containers`]; `None` for the pod.
    pub container: Option<usize>,
    /// Normal or Warning.
    pub event_type: EventType,
    /// One word in CamelCase: `BackOff`.
    pub reason: &'static str,
    /// A sentence for users.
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
    /// Added to a running pod to look at it. It runs once, and nothing of the pod depends on it.
    Ephemeral,
}

/// Returns a pod whose ephemeral containers are among its containers too, as [`all_containers`] expects it.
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

/// A decision about a pod while it is being made.
struct Look<'a> {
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

/// Decides what a pod needs now. There is one view for each of [`all_containers`].
#[must_use]
pub fn decide(
    pod: &Pod,
    views: &[ContainerView],
    addresses: Addresses<'_>,
    timing: &Timing,
    now: Timestamp,
) -> Decision {
    let slots = all_containers(pod).zip(views).map(|((role, container), view)| (role, container, view)).collect();
    let (actions, events) = (Vec::new(), Vec::new());
    let mut look = Look { pod, slots, timing, now, expired: false, actions, events, wake_at: None };
    look.check_deadline();
    let states: Vec<ContainerState> = (0..look.slots.len()).map(|index| look.state(index)).collect();
    if look.has_ended() {
        if look.is_deleted() {
            look.tear_down();
        } else if look.restarts_all() {
            look.actions = vec![Action::Restart];
        }
    }
    let status = status::status(&look, states, addresses);
    Decision { status, actions: look.actions, events: look.events, wake_at: look.wake_at }
}

impl Look<'_> {
    fn is_deleted(&self) -> bool {
        self.pod.metadata.deletion_timestamp.is_some()
    }

    /// Whether no container runs or is about to.
    fn has_ended(&self) -> bool {
        self.slots.iter().all(|(_, _, view)| !view.is_running() && view.busy != Busy::Starting)
    }

    /// Whether its containers have to end and no more may start. Kubernetes: what has succeeded or failed is final.
    fn is_ending(&self) -> bool {
        self.expired || self.is_deleted() || is_pod_terminal(self.pod)
    }

    /// Forgets a deleted pod whose containers have ended, once its teardown is over.
    fn tear_down(&mut self) {
        let exits = self.slots.iter().filter_map(|(_, _, view)| view.current.as_ref()?.exit.as_ref());
        let ended = exits.filter_map(|exit| Timestamp::from_nanosecond(exit.finished_at.into()).ok()).max();
        // A clock that was set back keeps no pod.
        let due = ended.filter(|ended| *ended <= self.now);
        let due = due.map(|ended| backoff::after(ended, self.timing.seconds(TEARDOWN_SECONDS)));
        self.actions.clear();
        match due.filter(|due| self.now < *due) {
            Some(due) => self.wake(due),
            None => self.actions.push(Action::Finish),
        }
    }

    fn check_deadline(&mut self) {
        let status = &self.pod.status;
        let (Some(seconds), Some(start)) = (self.pod.spec.active_deadline_seconds, status.start_time) else { return };
        let is_told = status.reason == DEADLINE.0;
        let due = backoff::after(start.timestamp(), self.timing.seconds(seconds));
        let has_ended = matches!(status.phase.as_str(), "Succeeded" | "Failed") && !is_told;
        self.expired = !has_ended && self.now >= due;
        if self.expired && !is_told {
            let (reason, message) = (DEADLINE.0, DEADLINE.1.to_owned());
            self.events.push(PodEvent { container: None, event_type: EventType::Normal, reason, message });
        } else if !has_ended && !self.expired {
            self.wake(due);
        }
    }

    fn wake(&mut self, at: Timestamp) {
        self.wake_at = Some(self.wake_at.map_or(at, |earlier| earlier.min(at)));
    }

    /// Whether the containers after this one may start.
    fn is_initialized(&self, index: usize) -> bool {
        let (role, _, view) = &self.slots[index];
        match role {
            Role::Init => view.current.as_ref().and_then(|c| c.exit.as_ref()).is_some_and(|exit| exit.code == 0),
            Role::Sidecar => view.is_running() && view.started && !view.is_starting(),
            Role::Main | Role::Ephemeral => true,
        }
    }

    /// Whether an init container has failed permanently, so that the application never starts.
    fn has_failed_to_initialize(&self) -> bool {
        self.slots.iter().enumerate().any(|(index, (role, _, view))| {
            let ended =
                view.current.as_ref().filter(|current| current.exit.as_ref().is_some_and(|exit| exit.code != 0));
            *role == Role::Init && ended.is_some_and(|ended| !self.restarts(index, ended))
        })
    }

    /// Whether the application has ended permanently, so that the sidecars can end too.
    fn is_over(&self) -> bool {
        let mut mains = self.slots.iter().enumerate().filter(|(_, (role, _, _))| *role == Role::Main);
        self.has_failed_to_initialize()
            || mains.all(|(index, (_, _, view))| match &view.current {
                _ if self.is_ending() => !view.is_running() && view.busy != Busy::Starting,
                Some(ended) => ended.exit.is_some() && !view.is_starting() && !self.restarts(index, ended),
                None => false,
            })
    }
}
