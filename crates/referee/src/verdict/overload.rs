//! Decides whether the machine was too busy to schedule the cluster's processes and the test clients promptly. On such
//! a machine, a timeout says nothing about the system under test.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::evidence::CpuSample;

/// The minimum length of a period that counts as overload. It is longer than a normal burst of activity, and shorter
/// than the timeouts of clients.
const MIN_PERIOD: Duration = Duration::from_secs(3);
/// How long the cluster may need to recover from a stall, for example to elect leaders and to mark nodes as ready.
const AFTEREFFECT: Duration = Duration::from_secs(5);
/// A total wait time up to this value, summed over all processes, is ignored.
const NEGLIGIBLE_WAIT: Duration = Duration::from_millis(300);
/// If the test's processes get at least this share of the CPU time, they are waiting for each other and not for
/// unrelated processes.
const EXCLUSIVE_CPU_SHARE: f64 = 0.75;
/// The time in which an operation that works at all completes on an idle machine. If the processes effectively ran for
/// this long, overload does not explain a timeout.
const SUFFICIENT_TIME: Duration = Duration::from_secs(15);

/// Returns the period of at least `min_length` in which the wait time most exceeded the run time. If the scenario was
/// shorter than `min_length`, the period is the whole scenario. Returns `None` if the scenario was shorter than
/// [`MIN_PERIOD`].
pub fn worst(samples: &[CpuSample], min_length: Duration) -> Option<CpuSample> {
    let all = samples.last()?.to.saturating_sub(samples.first()?.from);
    let min_length = min_length.min(all).max(MIN_PERIOD);
    let spans = (0..samples.len()).filter_map(|first| span(samples.get(first..)?, min_length));
    spans.max_by_key(|span| span.waited.saturating_sub(span.ran))
}

/// Merges the first samples until they cover `min_length`. Returns `None` if there are too few.
fn span(samples: &[CpuSample], min_length: Duration) -> Option<CpuSample> {
    let from = samples.first()?.from;
    let count = samples.iter().position(|sample| sample.to.saturating_sub(from) >= min_length)? + 1;
    let joined = samples.iter().take(count);
    Some(joined.fold(CpuSample { from, ..CpuSample::default() }, |sum, sample| CpuSample {
        from,
        to: sample.to,
        ran: sum.ran + sample.ran,
        waited: sum.waited + sample.waited,
        available: sum.available + sample.available,
    }))
}

/// Returns whether the test's processes waited longer than they ran, because of unrelated processes on the machine.
fn is_too_busy(sample: &CpuSample) -> bool {
    sample.waited > sample.ran + NEGLIGIBLE_WAIT && sample.ran < sample.available.mul_f64(EXCLUSIVE_CPU_SHARE)
}

/// Returns the period in which the machine was too busy, if it explains why something did not happen within `limit`.
#[must_use]
pub fn explains_timeout(samples: &[CpuSample], limit: Duration) -> Option<CpuSample> {
    let busy = worst(samples, limit).filter(is_too_busy)?;
    let share = busy.ran.as_secs_f64() / (busy.ran + busy.waited).as_secs_f64();
    (limit.mul_f64(share) < SUFFICIENT_TIME).then_some(busy)
}

/// Returns the samples that can explain what went wrong in a period. A stall has effects for a while after it.
#[must_use]
pub fn around(samples: &[CpuSample], period: RangeInclusive<Duration>) -> &[CpuSample] {
    let first = samples.partition_point(|sample| sample.to.saturating_add(AFTEREFFECT) < *period.start());
    let end = samples.partition_point(|sample| sample.from < period.end().saturating_add(MIN_PERIOD));
    samples.get(first..end).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns one-second samples of two CPUs. Each pair in `seconds` is `(run time, wait time)` in milliseconds.
    fn samples(seconds: &[(u64, u64)]) -> Vec<CpuSample> {
        let time = |(second, (ran, waited)): (u64, &(u64, u64))| CpuSample {
            from: Duration::from_secs(second),
            to: Duration::from_secs(second + 1),
            ran: Duration::from_millis(*ran),
            waited: Duration::from_millis(*waited),
            available: Duration::from_secs(2),
        };
        (0..).zip(seconds).map(time).collect()
    }

    #[test]
    fn machine_is_too_busy_when_wait_exceeds_run_time_for_min_period() {
        for (case, seconds, too_busy) in [
            ("idle", vec![(20, 30); 6], false),
            ("at work", vec![(1_500, 900); 6], false),
            ("for each other", vec![(1_900, 6_000); 6], false),
            ("a burst", vec![(900, 100), (900, 100), (900, 2_000), (900, 100), (900, 100)], false),
            ("beside two others", vec![(900, 100), (900, 100), (500, 2_000), (500, 2_000), (500, 1_500)], true),
        ] {
            assert_eq!(explains_timeout(&samples(&seconds), Duration::ZERO).is_some(), too_busy, "{case}");
        }
        assert_eq!(explains_timeout(&samples(&[(1, 9_000), (1, 9_000)]), Duration::ZERO), None, "too short to say");
    }

    #[test]
    fn worst_returns_period_with_most_contention() {
        let worst =
            worst(&samples(&[(900, 100), (500, 2_000), (500, 2_000), (500, 1_500), (900, 0)]), MIN_PERIOD).unwrap();
        let text = "between 1.0 s and 4.0 s, the lab's clients and processes used 1.5 s of 6.0 s of CPU time and \
                    waited 5.5 s for a CPU";
        assert_eq!(worst.to_string(), text);
    }

    #[test]
    fn overload_does_not_explain_generous_timeout() {
        // The processes ran for a quarter of the time.
        let busy = samples(&[(500, 1_500); 80]);
        for (limit, is_explained) in [(0, true), (2, true), (50, true), (70, false), (600, false)] {
            assert_eq!(explains_timeout(&busy, Duration::from_secs(limit)).is_some(), is_explained, "{limit} s");
        }
        // The machine was busy for a few seconds only.
        let seconds: Vec<_> = (0..80).map(|second| if second < 4 { (500, 1_500) } else { (500, 100) }).collect();
        assert!(explains_timeout(&samples(&seconds), Duration::from_secs(2)).is_some());
        assert!(explains_timeout(&samples(&seconds), Duration::from_secs(30)).is_none());
    }
}
