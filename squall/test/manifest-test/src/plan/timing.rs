//! Derives the timeouts of a workload's steps from the workload's settings, so that a slow rollout is not mistaken for
//! a stuck one. A step ends as soon as its condition holds, so a generous timeout costs nothing in a healthy run.

use std::time::Duration;

use squall_api::core::v1::{Container, Probe};
use squall_lab::argo::PROMOTE_AFTER;
use squall_lab::runner::Backend;
use squall_manifest_model::{PreStop, Rollout, Shutdown, Workload};

use super::size::{ADDED_REPLICAS, tested_replicas};

/// The test runs at most this many steps of an Argo Rollout. Each step costs simulated time.
pub const MAX_STEPS: usize = 40;
/// How long the test may keep the old pods of an Argo Rollout after they have finished their requests.
const SCALE_DOWN_MARGIN: Duration = Duration::from_secs(30);
/// The limit for each delay of a simulated pod, in seconds.
///
/// It applies to `preStop` hooks, the grace period, the readiness delay, the readiness period and `minReadySeconds`.
/// Every simulated second costs CPU, so the test must not wait for an absurdly long delay.
pub const MAX_DELAY_SECONDS: i32 = 600;
/// [`MAX_DELAY_SECONDS`] as a duration.
pub const MAX_DELAY: Duration = Duration::from_secs(MAX_DELAY_SECONDS.unsigned_abs() as u64);
/// A pod's toleration of a dead node is shortened to this if the cluster runs in real time instead of being simulated.
pub const SHORT_TOLERATION: Duration = Duration::from_secs(5);
/// How long Kubernetes leaves a pod on a dead node by default.
const DEFAULT_TOLERATION: Duration = Duration::from_secs(300);
/// Kubernetes' default progress deadline.
const DEFAULT_DEADLINE: Duration = Duration::from_secs(600);
/// How long a `preStop` hook is assumed to take if its duration is unknown.
const ASSUMED_HOOK: Duration = Duration::from_secs(5);
/// The time for scheduling a pod, pulling its images and starting it.
const POD_OVERHEAD: Duration = Duration::from_secs(10);
/// The assumed duration of the first pull of an image on a node.
pub const ASSUMED_PULL: Duration = Duration::from_secs(3);
/// The margin of a rollout's timeout. It allows for restart delays, and for the start of a real program.
const MARGIN: Duration = Duration::from_secs(90);
/// The margin for a wait that is expected to time out.
const SHORT_MARGIN: Duration = Duration::from_secs(20);
/// The maximum timeout of a step.
const MAX_TIMEOUT: Duration = Duration::from_secs(3 * 60 * 60);

/// Limits a delay of a simulated pod, such as `minReadySeconds`, to [`MAX_DELAY_SECONDS`].
pub fn capped_delay(workload: &Workload, seconds: i32) -> i32 {
    if workload.is_real() { seconds } else { seconds.min(MAX_DELAY_SECONDS) }
}

/// Whether the test shortens one of the workload's delays. A long grace period delays only a pod that ignores the stop
/// signal.
pub fn is_capped(workload: &Workload) -> bool {
    let has_long_delay = workload.running_containers().any(|container| {
        let mut probes = container.readiness_probe.iter();
        probes.any(|probe| probe.initial_delay_seconds.max(probe.period_seconds) > MAX_DELAY_SECONDS)
            || declared_hook_time(container).is_some_and(|time| time > MAX_DELAY)
    });
    let uses_long_grace = workload.chain.ignores_signal() && seconds(workload.grace_seconds()) > MAX_DELAY;
    !workload.is_real() && (has_long_delay || uses_long_grace || workload.fields.min_ready_seconds > MAX_DELAY_SECONDS)
}

/// Returns how long the simulated `preStop` hook of a container sleeps; `None` if it has no hook.
pub fn hook_time(container: &Container) -> Option<Duration> {
    declared_hook_time(container).map(|time| time.min(MAX_DELAY))
}

fn declared_hook_time(container: &Container) -> Option<Duration> {
    match PreStop::of(container) {
        PreStop::None => None,
        PreStop::Sleep { time, .. } | PreStop::Brief { sleeps: time } => Some(time),
        PreStop::Opaque { sleeps } => Some(sleeps.max(ASSUMED_HOOK)),
    }
}

/// Returns the duration of the first pull of a workload's image on a node.
pub fn pull_time(workload: &Workload) -> Duration {
    workload.facts.pulls_in.unwrap_or(ASSUMED_PULL)
}

/// Returns how long one pod takes from its creation until it is available.
fn start_time(workload: &Workload) -> Duration {
    let probe_time = |probe: &Probe, shorten: &dyn Fn(i32) -> i32| {
        let periods = i64::from(shorten(probe.period_seconds)) * i64::from(probe.success_threshold.max(1));
        seconds(i64::from(shorten(probe.initial_delay_seconds)) + periods)
    };
    let container_time = |container: &Container| {
        let startup = container.startup_probe.as_deref().map(|probe| probe_time(probe, &|seconds| seconds));
        let readiness =
            container.readiness_probe.as_deref().map(|probe| probe_time(probe, &|time| capped_delay(workload, time)));
        startup.unwrap_or_default().saturating_add(readiness.unwrap_or_default())
    };
    let probes = workload.running_containers().map(container_time).max().unwrap_or_default();
    // Native sidecars start one after the other, so the start times of containers can add up.
    let containers = workload.facts.containers.values().filter_map(|facts| facts.starts_in);
    let gated = workload.edge.iter().filter(|edge| edge.has_readiness_gates);
    let registration = gated.map(|edge| edge.profile.registration_delay);
    let measured = workload.running_containers().filter_map(|container| workload.measured(&container.name)?.starts_in);
    let waits =
        containers.chain(measured).chain(workload.facts.starts_in).chain(workload.facts.pulls_in).chain(registration);
    waits.fold(probes, Duration::saturating_add).saturating_add(POD_OVERHEAD)
}

/// Returns the longest time that one pod can take to terminate, whatever its shutdown behavior.
fn longest_stop_time(workload: &Workload) -> Duration {
    let grace = seconds(workload.grace_seconds());
    if workload.is_real() { grace } else { grace.min(MAX_DELAY) + POD_OVERHEAD }
}

/// Returns how long the first new pod may have to wait for an old pod to exit. If an app's shutdown behavior is
/// unknown, the simulated app exits promptly. Only the check `rollout` also tries other shutdown behaviors, and it does
/// not use this time.
fn first_stop_time(workload: &Workload) -> Duration {
    let is_prompt = !workload.is_real()
        && workload.running_containers().count() == 1
        && workload.shutdown().is_none_or(|known| matches!(known.behavior, Shutdown::Immediate | Shutdown::Finish));
    let hooks = workload.running_containers().filter_map(hook_time).sum::<Duration>();
    match is_prompt || workload.needs_surge() {
        true => hooks.min(seconds(workload.grace_seconds())) + POD_OVERHEAD,
        false => longest_stop_time(workload),
    }
}

/// Returns the workload's `minReadySeconds`, capped as in the test cluster.
pub fn min_ready_time(workload: &Workload) -> Duration {
    seconds(capped_delay(workload, workload.fields.min_ready_seconds).into())
}

/// Returns how long to wait until all pods of a workload have been replaced, one at a time. The timeout allows for the
/// pods that a check may add by scaling up.
pub fn rollout_timeout(workload: &Workload) -> Duration {
    let one_pod =
        start_time(workload).saturating_add(longest_stop_time(workload)).saturating_add(min_ready_time(workload));
    let pods = tested_replicas(workload).saturating_add(ADDED_REPLICAS).unsigned_abs();
    one_pod.saturating_mul(pods).saturating_add(MARGIN + argo_waiting_time(workload)).min(MAX_TIMEOUT)
}

/// Returns the time after which a fault-free rollout counts as stuck. A simulation can afford to wait for Kubernetes'
/// default progress deadline.
pub fn stuck_timeout(workload: &Workload, backend: Backend) -> Duration {
    match backend {
        Backend::Simulation => rollout_timeout(workload).max(DEFAULT_DEADLINE),
        Backend::Processes => rollout_timeout(workload),
    }
}

/// Returns a short timeout for the first new pod. It is meant for checks that expect the wait to time out.
pub fn first_pod_timeout(workload: &Workload) -> Duration {
    start_time(workload).saturating_add(first_stop_time(workload)).saturating_add(SHORT_MARGIN).min(MAX_TIMEOUT)
}

/// Returns how long to wait for a replacement pod after a node is marked as not ready. The wait includes the pod's
/// toleration of a dead node, up to Kubernetes' default.
pub fn replacement_timeout(workload: &Workload, backend: Backend) -> Duration {
    let waited = match backend {
        Backend::Simulation => toleration(workload).min(DEFAULT_TOLERATION),
        Backend::Processes => SHORT_TOLERATION,
    };
    waited + first_pod_timeout(workload) + min_ready_time(workload)
}

/// Returns by how much the test shortens a pod's toleration of a dead node. The result is zero in a simulation. It is
/// also zero if the toleration exceeds Kubernetes' default, because the test never waits that long.
#[must_use]
pub fn skipped_toleration(workload: &Workload, backend: Backend) -> Duration {
    let toleration = toleration(workload);
    match backend {
        Backend::Processes if toleration <= DEFAULT_TOLERATION => toleration.saturating_sub(SHORT_TOLERATION),
        Backend::Processes | Backend::Simulation => Duration::ZERO,
    }
}

fn toleration(workload: &Workload) -> Duration {
    workload.dead_node_toleration().map_or(DEFAULT_TOLERATION, |(_, count)| count.map_or(Duration::MAX, seconds))
}

/// Converts a number of seconds from a manifest. A negative number counts as zero.
pub fn seconds(count: i64) -> Duration {
    Duration::from_secs(count.max(0).unsigned_abs())
}

/// Returns how long the test keeps the old pods of an Argo Rollout after its Service has switched to the new pods.
pub fn scale_down_delay(workload: &Workload) -> Duration {
    let open = workload.longest_request().max(workload.facts.traffic.stream).unwrap_or_default();
    let useful = workload.needed_hook().saturating_add(open).saturating_add(SCALE_DOWN_MARGIN).min(MAX_DELAY);
    workload.rollout().map_or(Duration::ZERO, Rollout::scale_down_delay).min(useful)
}

/// Returns how much longer an Argo Rollout may take than a Deployment.
fn argo_waiting_time(workload: &Workload) -> Duration {
    let steps = workload.rollout().into_iter().flat_map(|rollout| rollout.steps.iter().take(MAX_STEPS));
    steps.map(|_| PROMOTE_AFTER).sum::<Duration>() + scale_down_delay(workload)
}
