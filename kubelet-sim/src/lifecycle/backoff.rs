//! How long to wait before a container restarts, and before a failed pull is retried.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use squall_proto::squall::cri::v1 as cri;
use squall_server::Timing;

use super::ContainerView;

/// Returns the restart delay after the latest attempt has exited. As in Kubernetes, the first restart is immediate, and
/// the delay then doubles up to a limit. The delay resets when the container has run for twice that limit, or when the
/// image or the resources change.
pub fn restart_wait(view: &ContainerView, timing: &Timing) -> Duration {
    let Some(newest) = &view.current else { return Duration::ZERO };
    let attempts = std::iter::once(newest).chain(view.previous.iter().rev());
    let consecutive = attempts.take_while(|attempt| {
        attempt.image == newest.image
            && attempt.resources == newest.resources
            && run_time(attempt) < timing.backoff_max.saturating_mul(2)
    });
    exponential_delay(consecutive.count().max(1), timing)
}

/// Returns how long a restart delay really lasts. A kubelet retries after at most a minute, plus up to half of that time
/// at random (Kubernetes: `completeWork`). This is the mean, so that a result does not depend on the seed.
pub fn with_jitter(wait: Duration, timing: &Timing) -> Duration {
    wait.saturating_add(wait.min(timing.seconds(60)).checked_div(4).unwrap_or_default())
}

/// Returns the retry delay after `failures` consecutive pull failures.
#[must_use]
pub fn pull_wait(failures: u32, timing: &Timing) -> Duration {
    exponential_delay(usize::try_from(failures).unwrap_or(usize::MAX).saturating_add(1), timing)
}

/// Returns the delay after `times` consecutive failures: zero after the first, then 10 s, 20 s, 40 s, … up to 300 s.
fn exponential_delay(times: usize, timing: &Timing) -> Duration {
    match u32::try_from(times).unwrap_or(u32::MAX) {
        0 | 1 => Duration::ZERO,
        times => timing.backoff_first.saturating_mul(1 << times.saturating_sub(2).min(16)).min(timing.backoff_max),
    }
}

fn run_time(attempt: &cri::Container) -> Duration {
    let finished = attempt.exit.as_ref().map_or(attempt.started_at, |exit| exit.finished_at);
    Duration::from_nanos(u64::try_from(finished.saturating_sub(attempt.started_at)).unwrap_or(0))
}

/// Returns the time at which an attempt exited.
pub fn finished_at(exited: &cri::Container) -> Timestamp {
    let nanos = exited.exit.as_ref().map_or(0, |exit| exit.finished_at);
    Timestamp::from_nanosecond(nanos.into()).unwrap_or_default()
}

/// Adds a duration to a timestamp, saturating on overflow.
pub fn after(time: Timestamp, wait: Duration) -> Timestamp {
    let wait = SignedDuration::try_from(wait).unwrap_or(SignedDuration::MAX);
    time.checked_add(wait).unwrap_or(Timestamp::MAX)
}
