//! Derives the timeouts of a workload's steps from the workload's settings, so that a slow rollout is not mistaken for
//! a stuck one.
//!
//! The test cluster runs ten times faster than a real cluster. Names with `lab` refer to time on the test cluster.

use std::time::Duration;

use squall_api::core::v1::{Container, Probe};

use super::size::tested_replicas;
use crate::model::{PreStop, Shutdown, Workload};

/// The speed of the test cluster relative to a real cluster.
const SPEED: u32 = 10;
/// The longest `preStop` sleep of a simulated container. A longer sleep would change nothing, because every node has
/// dropped the endpoint by then.
pub const MAX_HOOK: Duration = Duration::from_secs(10);
/// How long a `preStop` hook is assumed to take if its duration is unknown.
const ASSUMED_HOOK: Duration = Duration::from_secs(5);
/// The longest grace period of a simulated pod, in seconds.
pub const MAX_GRACE_SECONDS: i64 = 30;
/// The longest readiness delay, readiness period and `minReadySeconds` of a simulated pod, in seconds.
const MAX_WAIT_SECONDS: i32 = 30;
/// Kubernetes' default progress deadline, in seconds.
const DEFAULT_DEADLINE_SECONDS: i32 = 600;
/// The time for scheduling a pod, pulling its images and starting it.
const POD_OVERHEAD: Duration = Duration::from_secs(10);
/// The margin that is added to every timeout, in test cluster time. It allows for a busy machine and for the start of a
/// real program.
const MARGIN: Duration = Duration::from_secs(20);
/// The maximum timeout of a step, in test cluster time.
const MAX_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// Converts a time on a real cluster to the time on the test cluster.
pub fn lab_time(real: Duration) -> Duration {
    Duration::from_millis(u64::try_from((real / SPEED).as_millis()).unwrap_or(u64::MAX).max(1))
}

/// Converts a time on the test cluster to the time on a real cluster.
#[must_use]
pub fn real_time(lab: Duration) -> Duration {
    lab.saturating_mul(SPEED)
}

/// Converts seconds on a real cluster to the time on the test cluster.
pub fn lab_seconds(real: u64) -> Duration {
    lab_time(Duration::from_secs(real))
}

/// Caps a delay whose only effect is to slow a rollout, such as `minReadySeconds`. The delay is not capped for a real
/// program, or for a workload whose progress deadline is shorter than the default.
pub fn capped_delay(workload: &Workload, seconds: i32) -> i32 {
    let is_tight = workload.progress_deadline_seconds.is_some_and(|deadline| deadline < DEFAULT_DEADLINE_SECONDS);
    if is_tight || workload.program().is_some() { seconds } else { seconds.min(MAX_WAIT_SECONDS) }
}

/// Returns how long the simulated `preStop` hook of a container sleeps; `None` if it has no hook.
pub fn hook_time(container: &Container) -> Option<Duration> {
    match PreStop::of(container) {
        PreStop::None => None,
        PreStop::Sleep { time, .. } | PreStop::Brief { sleeps: time } => Some(time.min(MAX_HOOK)),
        PreStop::Opaque { sleeps } => Some(sleeps.clamp(ASSUMED_HOOK, MAX_HOOK)),
    }
}

/// Returns how long one pod takes from its creation until it is ready, on the test cluster.
pub fn start_time(workload: &Workload) -> Duration {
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
    lab_time(probes.saturating_add(workload.facts.starts_in.unwrap_or_default()).saturating_add(POD_OVERHEAD))
}

/// Returns how long one pod takes to terminate, on the test cluster.
pub fn stop_time(workload: &Workload) -> Duration {
    lab_time(match workload.facts.on_sigterm {
        _ if workload.program().is_some() => seconds(workload.grace_seconds()),
        Some(Shutdown::Ignore) => seconds(MAX_GRACE_SECONDS),
        _ => MAX_HOOK,
    })
}

/// Returns how long to wait until all pods of a workload have been replaced, one at a time.
pub fn rollout_timeout(workload: &Workload) -> Duration {
    let min_ready = lab_time(seconds(capped_delay(workload, workload.min_ready_seconds).into()));
    let one_pod = start_time(workload).saturating_add(stop_time(workload)).saturating_add(min_ready);
    one_pod.saturating_mul(tested_replicas(workload).unsigned_abs()).saturating_add(MARGIN).min(MAX_TIMEOUT)
}

/// Returns the timeout for the first new pod, in checks where timing out is the expected result.
pub fn first_pod_timeout(workload: &Workload) -> Duration {
    start_time(workload).saturating_add(stop_time(workload)).saturating_add(MARGIN / 4).min(MAX_TIMEOUT)
}

fn seconds(count: i64) -> Duration {
    Duration::from_secs(count.max(0).unsigned_abs())
}
