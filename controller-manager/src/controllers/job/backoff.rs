//! The backoff before a Job replaces failed pods: 10 seconds after the first failure, doubling with each further
//! failure.

use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::Pod;
use squall_api::kinds::pod_condition;
use squall_api::timing::{left, shifted};
use squall_server::Timing;

/// The initial and maximum backoff.
const INITIAL_BACKOFF_SECONDS: i64 = 10;
const MAX_BACKOFF_SECONDS: i64 = 600;

/// The pod failures since the last pod that succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Failures {
    pub count: usize,
    /// When the last pod failed.
    pub last: Timestamp,
}

impl Failures {
    /// Adds finished pods, each given as its finish time and whether it succeeded.
    #[must_use]
    pub fn with_finished(self, mut finished: Vec<(Timestamp, bool)>) -> Self {
        // If two pods finish at the same time, the success sorts last and resets the backoff.
        finished.sort_unstable();
        finished.into_iter().fold(self, |before, (at, succeeded)| match succeeded {
            true => Self::default(),
            false => Self { count: before.count.saturating_add(1), last: at.max(before.last) },
        })
    }

    /// Returns the remaining backoff before a replacement pod can be created.
    pub fn remaining_backoff(&self, timing: &Timing, now: Timestamp) -> Duration {
        let Some(doublings) = self.count.checked_sub(1) else { return Duration::ZERO };
        let factor = 2_u32.saturating_pow(u32::try_from(doublings).unwrap_or(u32::MAX));
        let backoff =
            timing.seconds(INITIAL_BACKOFF_SECONDS).saturating_mul(factor).min(timing.seconds(MAX_BACKOFF_SECONDS));
        // A node clock that runs ahead must not extend the backoff.
        left(backoff, self.last, now).min(backoff)
    }
}

/// Returns the best available estimate of when a pod finished (Kubernetes: `getFinishedTime`).
pub fn finished_time(pod: &Pod) -> Timestamp {
    let finish_times = pod.status.container_statuses.iter().map(|status| {
        let terminated = status.state.terminated.as_ref()?;
        (!terminated.finished_at.is_zero()).then(|| terminated.finished_at.timestamp())
    });
    let last_container_exit = || finish_times.collect::<Option<Vec<Timestamp>>>()?.into_iter().max();
    let unready = || {
        let ready = pod_condition(pod, "Ready").filter(|ready| ready.status == "False")?;
        Some(ready.last_transition_time).filter(|time| !time.is_zero()).map(|time| time.timestamp())
    };
    let deleted = || {
        let grace = pod.metadata.deletion_grace_period_seconds.unwrap_or(0);
        let deadline = pod.metadata.deletion_timestamp?;
        Some(shifted(deadline.timestamp(), grace.saturating_neg()))
    };
    let created = || pod.metadata.creation_timestamp.timestamp();
    last_container_exit().or_else(unready).or_else(deleted).unwrap_or_else(created)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn backoff_doubles_on_failure_and_resets_on_success() {
        let failures =
            |seconds: &[i64]| Failures::default().with_finished(seconds.iter().map(|s| (at(*s), false)).collect());
        for (seconds, now, expected) in [
            (&[][..], 100, 0),
            (&[100], 100, 10),
            (&[100], 104, 6),
            (&[100], 110, 0),
            (&[100], 50, 10),
            (&[90, 100], 100, 20),
            (&[100, 90, 80], 100, 40),
            (&[100; 7], 100, 600),
            (&[100; 90], 100, 600),
        ] {
            let wait = failures(seconds).remaining_backoff(&Timing::KUBERNETES, at(now));
            assert_eq!(wait, Duration::from_secs(expected), "{seconds:?} {now}");
        }
        let mixed =
            failures(&[1, 2]).with_finished(vec![(at(3), false), (at(5), false), (at(4), true), (at(4), false)]);
        assert_eq!(mixed, Failures { count: 1, last: at(5) });
    }
}
