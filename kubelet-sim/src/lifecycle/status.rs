//! Builds the status of a pod.

use jiff::Timestamp;
use squall_api::core::v1::{
    ContainerState, ContainerStateRunning, ContainerStateTerminated, ContainerStatus, HostIp, PodCondition, PodIp,
    PodStatus,
};
use squall_api::kinds::pod_condition;
use squall_api::metav1::v1::Time;
use squall_proto::squall::cri::v1 as cri;

use super::restart::could_restart_all;
use super::{Addresses, DEADLINE_EXCEEDED, Image, Planner, Role, StartStep, Unhealthy, backoff};

/// The conditions that a kubelet writes, in the order that Kubernetes uses. Other conditions are left unchanged.
const KUBELET_CONDITIONS: [&str; 6] =
    ["PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled", RESTARTING];

/// The condition type that reports a `RestartAllContainers` restart.
const RESTARTING: &str = "AllContainersRestarting";

fn time(nanos: i64) -> Time {
    Time::from_timestamp(Timestamp::from_nanosecond(nanos.into()).unwrap_or_default())
}

/// The prefix of each container ID in a status.
pub const ID_SCHEME: &str = "squall://";

/// Returns a container ID in the form used in a status.
#[must_use]
pub fn container_id(id: &str) -> String {
    format!("{ID_SCHEME}{id}")
}

/// Returns the state of a running container.
pub fn running(container: &cri::Container) -> ContainerState {
    let running = ContainerStateRunning { started_at: time(container.started_at) };
    ContainerState { running: Some(running), ..ContainerState::default() }
}

/// Returns the state of a container that has exited.
pub fn terminated(container: &cri::Container) -> ContainerState {
    let exit = container.exit.clone().unwrap_or_default();
    let terminated = ContainerStateTerminated {
        exit_code: exit.code,
        reason: exit.reason,
        message: exit.message,
        started_at: time(container.started_at),
        finished_at: time(exit.finished_at),
        container_id: container_id(&container.id),
        ..ContainerStateTerminated::default()
    };
    ContainerState { terminated: Some(terminated), ..ContainerState::default() }
}

/// Returns the status of a pod whose containers have these states.
pub fn status(planner: &Planner<'_>, states: Vec<ContainerState>, addresses: Addresses<'_>) -> PodStatus {
    let pod = planner.pod;
    let statuses: Vec<(Role, ContainerStatus)> = states
        .into_iter()
        .enumerate()
        .map(|(index, state)| (planner.slots[index].0, container_status(planner, index, state)))
        .collect();
    let phase = phase(planner, &statuses);
    let address = addresses.pod_ip.to_owned();
    let conditions = conditions(planner, &statuses, phase, !address.is_empty());
    let mut init = Vec::new();
    let mut main = Vec::new();
    let mut ephemeral = Vec::new();
    for (role, status) in statuses {
        match role {
            Role::Init | Role::Sidecar => init.push(status),
            Role::Main => main.push(status),
            Role::Ephemeral => ephemeral.push(status),
        }
    }
    PodStatus {
        phase: phase.to_owned(),
        conditions,
        host_ip: addresses.host_ip.to_owned(),
        host_ips: vec![HostIp { ip: addresses.host_ip.to_owned() }],
        pod_ips: if address.is_empty() { Vec::new() } else { vec![PodIp { ip: address.clone() }] },
        pod_ip: address,
        start_time: Some(pod.status.start_time.unwrap_or_else(|| Time::from_timestamp(planner.now))),
        container_statuses: main,
        init_container_statuses: init,
        ephemeral_container_statuses: ephemeral,
        qos_class: pod.status.qos_class.clone(),
        observed_generation: pod.metadata.generation,
        reason: if planner.expired { DEADLINE_EXCEEDED.0.to_owned() } else { pod.status.reason.clone() },
        message: if planner.expired { DEADLINE_EXCEEDED.1.to_owned() } else { pod.status.message.clone() },
        ..PodStatus::default()
    }
}

fn container_status(planner: &Planner<'_>, index: usize, state: ContainerState) -> ContainerStatus {
    let (role, container, view) = planner.slots[index];
    if let Some(status) = status_while_replaced(planner, index) {
        return status;
    }
    let is_running = state.running.is_some();
    let mut attempts = planner.attempts(index);
    let newest = attempts.next();
    let last = if state.terminated.is_some() || is_running { attempts.next() } else { newest };
    let ready = match role {
        // Kubernetes: an init container is ready once it has completed.
        Role::Init => planner.is_initialized(index),
        Role::Sidecar | Role::Main if !is_running => {
            ready_after_exit(planner, index).is_some_and(|end| planner.now < end)
        }
        Role::Sidecar | Role::Main => view.started && view.ready && !view.is_forced_unready,
        Role::Ephemeral => false,
    };
    ContainerStatus {
        name: container.name.clone(),
        ready,
        started: Some(is_running && view.started),
        restart_count: newest.map_or(0, |container| container.attempt),
        image: container.image.clone(),
        image_id: view.image_id.clone(),
        container_id: newest.map(|container| container_id(&container.id)).unwrap_or_default(),
        last_state: last.map(terminated).unwrap_or_default(),
        state,
        allocated_resources: container.resources.requests.clone(),
        resources: Some(planner.actual_resources(index)),
        ..ContainerStatus::default()
    }
}

/// Returns until when a container of a deleted pod stays ready after its exit, if it does. Kubernetes builds the next status
/// only when the last container has exited, so until then only a failing probe changes the readiness.
pub fn ready_after_exit(planner: &Planner<'_>, index: usize) -> Option<Timestamp> {
    let (_, container, view) = planner.slots[index];
    let exit = view.current.as_ref()?.exit.as_ref().filter(|_| planner.is_deleted() && !planner.all_exited())?;
    planner.stored_status(index).filter(|stored| stored.ready)?;
    let Some(probe) = &container.readiness_probe else { return Some(Timestamp::MAX) };
    let seconds = i64::from(probe.period_seconds).saturating_mul(probe.failure_threshold.into());
    Some(backoff::after(Timestamp::from_nanosecond(exit.finished_at.into()).ok()?, planner.timing.seconds(seconds)))
}

/// Returns the status of a container that was stopped for a new image or new resources, until it has started again.
/// Kubernetes does both in one sync and reports nothing in between, so only a probe makes the container unready.
fn status_while_replaced(planner: &Planner<'_>, index: usize) -> Option<ContainerStatus> {
    let (_, container, view) = planner.slots[index];
    let stopped = view.current.as_ref().filter(|current| current.exit.is_some() && view.termination.is_some());
    let is_replaced = matches!(view.start_step, StartStep::PostStart | StartStep::Unlisted)
        || stopped
            .is_some_and(|stopped| stopped.image != container.image || view.unhealthy == Some(Unhealthy::Resized));
    let has_failed = matches!(view.image, Image::Failed(_)) || view.start_failure.is_some();
    if !is_replaced || has_failed || planner.is_terminating() || planner.mains_finished() {
        return None;
    }
    let stored = planner.stored_status(index).filter(|stored| stored.state.running.is_some())?;
    Some(ContainerStatus { ready: stored.ready && container.readiness_probe.is_none(), ..stored.clone() })
}

fn exit_code(status: &ContainerStatus) -> Option<i32> {
    status.state.terminated.as_ref().map(|state| state.exit_code)
}

/// Returns the pod phase (Kubernetes: `getPhase`).
fn phase(planner: &Planner<'_>, statuses: &[(Role, ContainerStatus)]) -> &'static str {
    if let Some(last) = ["Succeeded", "Failed"].into_iter().find(|last| *last == planner.pod.status.phase) {
        return last;
    }
    let mains = || statuses.iter().filter(|(role, _)| *role == Role::Main).map(|(_, status)| status);
    let started = |status: &ContainerStatus| {
        status.state.running.is_some() || status.state.terminated.is_some() || status.last_state.terminated.is_some()
    };
    if planner.expired || planner.has_failed_to_initialize() {
        return "Failed";
    }
    let none_running = statuses.iter().all(|(role, status)| *role == Role::Ephemeral || status.state.running.is_none());
    if none_running && mains().all(|status| exit_code(status).is_some()) && planner.mains_finished() {
        return if mains().all(|status| exit_code(status) == Some(0)) { "Succeeded" } else { "Failed" };
    }
    // A deleted pod that never ran still gets a terminal phase, for clients that wait for one.
    if planner.is_deleted() && planner.all_exited() {
        return "Failed";
    }
    if mains().all(started) { "Running" } else { "Pending" }
}

fn conditions(
    planner: &Planner<'_>,
    statuses: &[(Role, ContainerStatus)],
    phase: &str,
    has_address: bool,
) -> Vec<PodCondition> {
    let names = |predicate: &dyn Fn(usize, &ContainerStatus) -> bool| -> String {
        let chosen = statuses.iter().enumerate().filter(|(index, (_, status))| predicate(*index, status));
        chosen.map(|(_, (_, status))| status.name.as_str()).collect::<Vec<_>>().join(" ")
    };
    let has_started = |index: usize| planner.slots[index].0 == Role::Main && planner.slots[index].2.current.is_some();
    // If a main container has started, the init containers have completed.
    let initialized =
        (0..statuses.len()).any(has_started) || (0..statuses.len()).all(|index| planner.is_initialized(index));
    let incomplete = names(&|index, _| !planner.is_initialized(index));
    let unready = names(&|index, status| matches!(planner.slots[index].0, Role::Sidecar | Role::Main) && !status.ready);
    let is_terminal = matches!(phase, "Succeeded" | "Failed");
    let containers = match (unready.is_empty(), phase) {
        (_, "Succeeded") => Verdict::no("PodCompleted", ""),
        (_, "Failed") => Verdict::no("PodFailed", ""),
        (true, _) => Verdict::Yes,
        _ => Verdict::no("ContainersNotReady", &format!("containers with unready status: [{unready}]")),
    };
    let ready = if containers == Verdict::Yes { readiness_gates(planner) } else { containers.clone() };
    let verdicts = [
        if has_address { Verdict::Yes } else { Verdict::no("", "") },
        match initialized {
            true if is_terminal && phase == "Succeeded" => Verdict::YesWithReason("PodCompleted", ""),
            true => Verdict::Yes,
            false => {
                Verdict::no("ContainersNotInitialized", &format!("containers with incomplete status: [{incomplete}]"))
            }
        },
        ready,
        containers,
        Verdict::Yes,
    ];
    let own = KUBELET_CONDITIONS.iter().zip(verdicts.into_iter().chain(restarting(planner, phase)));
    let own = own.map(|(kind, verdict)| condition(planner, kind, verdict));
    let others = planner
        .pod
        .status
        .conditions
        .iter()
        .filter(|condition| !KUBELET_CONDITIONS.contains(&condition.r#type.as_str()));
    own.chain(others.cloned()).collect()
}

/// Returns the `AllContainersRestarting` condition, or `None` if no container has a `RestartAllContainers` rule.
fn restarting(planner: &Planner<'_>, phase: &str) -> Option<Verdict> {
    planner.slots.iter().any(|(_, container, _)| could_restart_all(container)).then(|| match phase {
        "Succeeded" => Verdict::no("PodCompleted", ""),
        "Failed" => Verdict::no("PodFailed", ""),
        _ if planner.restarts_all() => {
            Verdict::YesWithReason("RestartAllContainersStarted", "container exited with restart policy rule")
        }
        _ => Verdict::no("", ""),
    })
}

/// Evaluates the readiness gates. A pod is ready when its containers are ready and all of its gates are true.
fn readiness_gates(planner: &Planner<'_>) -> Verdict {
    let problems = planner.pod.spec.readiness_gates.iter().filter_map(|gate| {
        let kind = &gate.condition_type;
        match pod_condition(planner.pod, kind) {
            None => Some(format!("corresponding condition of pod readiness gate {kind:?} does not exist.")),
            Some(condition) if condition.status != "True" => {
                Some(format!("the status of pod readiness gate {kind:?} is not \"True\", but {}", condition.status))
            }
            Some(_) => None,
        }
    });
    let problems: Vec<String> = problems.collect();
    if problems.is_empty() { Verdict::Yes } else { Verdict::no("ReadinessGatesNotReady", &problems.join(", ")) }
}

/// Whether a condition holds, and why.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Verdict {
    Yes,
    YesWithReason(&'static str, &'static str),
    No(&'static str, String),
}

impl Verdict {
    fn no(reason: &'static str, message: &str) -> Self {
        Self::No(reason, message.to_owned())
    }
}

/// Builds a condition. Its transition time changes only when its status changes.
fn condition(planner: &Planner<'_>, kind: &str, verdict: Verdict) -> PodCondition {
    let (status, reason, message) = match verdict {
        Verdict::Yes => ("True", "", String::new()),
        Verdict::YesWithReason(reason, message) => ("True", reason, message.to_owned()),
        Verdict::No(reason, message) => ("False", reason, message),
    };
    let before = pod_condition(planner.pod, kind).filter(|before| before.status == status);
    let now = || Time::from_timestamp(planner.now);
    PodCondition {
        r#type: kind.to_owned(),
        status: status.to_owned(),
        reason: reason.to_owned(),
        message,
        observed_generation: planner.pod.metadata.generation,
        last_transition_time: before.map_or_else(now, |before| before.last_transition_time),
        ..PodCondition::default()
    }
}
