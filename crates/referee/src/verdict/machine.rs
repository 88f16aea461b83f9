//! Decides whether the machine was too busy to schedule the lab's clients and processes promptly. On such a machine, a
//! timeout says nothing about the system under test.

use std::time::Duration;

use crate::evidence::ProcessorTime;

/// The minimum length of a period that counts as overload. Bursts are shorter, and client timeouts are longer.
const SPAN: Duration = Duration::from_secs(3);
/// The total wait time, across all processes, that is negligible.
const LEAST: Duration = Duration::from_millis(300);
/// The share of the CPUs above which the lab's processes only compete with each other.
const OWN: f64 = 0.75;
/// An idle machine completes any operation that it can complete within this time.
const ENOUGH: Duration = Duration::from_secs(15);

/// Returns the period of at least `min_length` in which the wait time most exceeded the run time. For a shorter run,
/// returns the whole run. Returns `None` if the run is shorter than [`MIN_PERIOD`].
pub fn worst(times: &[ProcessorTime], least: Duration) -> Option<ProcessorTime> {
    let all = times.last()?.to.saturating_sub(times.first()?.from);
    let least = least.min(all).max(SPAN);
    let spans = (0..times.len()).filter_map(|first| span(times.get(first..)?, least));
    spans.max_by_key(|span| span.waited.saturating_sub(span.ran))
}

/// Merges the first samples until they cover `min_length`. Returns `None` if there are too few.
fn span(times: &[ProcessorTime], least: Duration) -> Option<ProcessorTime> {
    let from = times.first()?.from;
    let count = times.iter().position(|time| time.to.saturating_sub(from) >= least)? + 1;
    let joined = times.iter().take(count);
    Some(joined.fold(ProcessorTime { from, ..ProcessorTime::default() }, |sum, time| ProcessorTime {
        from,
        to: time.to,
        ran: sum.ran + time.ran,
        waited: sum.waited + time.waited,
        available: sum.available + time.available,
    }))
}

/// Returns whether the lab's processes waited longer than they ran, because of other processes on the machine.
fn is_too_busy(time: &ProcessorTime) -> bool {
    time.waited > time.ran + LEAST && time.ran < time.available.mul_f64(OWN)
}

/// Returns the period in which the machine was too busy, if it explains why something did not happen within `limit`.
pub fn explains(times: &[ProcessorTime], limit: Duration) -> Option<ProcessorTime> {
    let busy = worst(times, limit).filter(is_too_busy)?;
    let share = busy.ran.as_secs_f64() / (busy.ran + busy.waited).as_secs_f64();
    (limit.mul_f64(share) < ENOUGH).then_some(busy)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns one-second samples of two CPUs, with these run and wait times in milliseconds.
    fn times(seconds: &[(u64, u64)]) -> Vec<ProcessorTime> {
        let time = |(second, (ran, waited)): (u64, &(u64, u64))| ProcessorTime {
            from: Duration::from_secs(second),
            to: Duration::from_secs(second + 1),
            ran: Duration::from_millis(*ran),
            waited: Duration::from_millis(*waited),
            available: Duration::from_secs(2),
        };
        (0..).zip(seconds).map(time).collect()
    }

    #[test]
    fn a_machine_is_too_busy_when_processes_wait_longer_than_they_run_for_a_while() {
        for (case, seconds, too_busy) in [
            ("idle", vec![(20, 30); 6], false),
            ("at work", vec![(1_500, 900); 6], false),
            ("for each other", vec![(1_900, 6_000); 6], false),
            ("a burst", vec![(900, 100), (900, 100), (900, 2_000), (900, 100), (900, 100)], false),
            ("beside two others", vec![(900, 100), (900, 100), (500, 2_000), (500, 2_000), (500, 1_500)], true),
        ] {
            assert_eq!(explains(&times(&seconds), Duration::ZERO).is_some(), too_busy, "{case}");
        }
        assert_eq!(explains(&times(&[(1, 9_000), (1, 9_000)]), Duration::ZERO), None, "too short to say");
    }

    #[test]
    fn the_worst_span_has_its_time() {
        let worst = worst(&times(&[(900, 100), (500, 2_000), (500, 2_000), (500, 1_500), (900, 0)]), SPAN).unwrap();
        let text = "between 1.0 s and 4.0 s, the lab's clients and processes used 1.5 s of 6.0 s of CPU time and \
                    waited 5.5 s for a CPU";
        assert_eq!(worst.to_string(), text);
    }

    #[test]
    fn what_had_time_enough_on_a_busy_machine_too_is_not_explained_by_it() {
        // The processes ran for a quarter of the time.
        let busy = times(&[(500, 1_500); 80]);
        for (limit, is_explained) in [(0, true), (2, true), (50, true), (70, false), (600, false)] {
            assert_eq!(explains(&busy, Duration::from_secs(limit)).is_some(), is_explained, "{limit} s");
        }
        // The machine was busy for a few seconds only.
        let seconds: Vec<_> = (0..80).map(|second| if second < 4 { (500, 1_500) } else { (500, 100) }).collect();
        assert!(explains(&times(&seconds), Duration::from_secs(2)).is_some());
        assert!(explains(&times(&seconds), Duration::from_secs(30)).is_none());
    }
}
