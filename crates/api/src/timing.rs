//! Arithmetic on the untrusted times and durations in objects. Nothing here can panic or wrap.
//!
//! A cluster can run faster than real time. With `fast` timing, each second in an object, such as a probe period, lasts
//! a tenth of a real second. [`lasts`] does this conversion.

use std::ops::Add;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use squall_proto::core::v1::Node;

/// The node annotation that says how much faster than real time the cluster runs. Seconds in objects, such as probe
/// periods and `minReadySeconds`, are divided by its value.
pub const DIVISOR: &str = "squall.dev/seconds-divided-by";

/// Adds a signed number of seconds to a time, saturating at the limits of [`Timestamp`].
#[must_use]
pub fn shifted(time: Timestamp, seconds: i64) -> Timestamp {
    let limit = if seconds < 0 { Timestamp::MIN } else { Timestamp::MAX };
    time.checked_add(SignedDuration::from_secs(seconds)).unwrap_or(limit)
}

/// Returns the remaining time of a span that started at `since`, or zero if it is over.
#[must_use]
pub fn left(span: Duration, since: Timestamp, now: Timestamp) -> Duration {
    let span = SignedDuration::try_from(span).unwrap_or(SignedDuration::MAX);
    Duration::try_from(span.saturating_sub(now.duration_since(since))).unwrap_or_default()
}

/// The maximum wait that is added to an instant.
const MAX_WAIT: Duration = Duration::from_secs(365 * 24 * 3_600);

/// Adds `wait`, capped at one year, to an instant of the local clock.
#[must_use]
#[expect(clippy::arithmetic_side_effects, reason = "no system clock is within a year of overflowing")]
pub fn later<T: Add<Duration, Output = T>>(start: T, wait: Duration) -> T {
    start + wait.min(MAX_WAIT)
}

/// Converts seconds in an object to real time, using the divisor annotation of `node`. Without the annotation, seconds
/// are real seconds.
#[must_use]
pub fn lasts(seconds: i64, node: Option<&Node>) -> Duration {
    let divisor = node.and_then(|node| node.metadata.annotations.get(DIVISOR)).and_then(|text| text.parse().ok());
    let real = Duration::from_secs(seconds.try_into().unwrap_or(0));
    divisor.and_then(|divisor| real.checked_div(divisor)).unwrap_or(real)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extreme_values_do_not_overflow() {
        let numbers = [i64::MIN, i64::MIN + 1, -1, 0, 1, 30, i64::MAX - 1, i64::MAX];
        let times = [Timestamp::MIN, Timestamp::UNIX_EPOCH, Timestamp::MAX];
        for seconds in numbers {
            for time in times {
                let moved = shifted(time, seconds);
                assert!((moved >= time) == (seconds >= 0) || moved == time, "{time} {seconds}");
                for now in times {
                    let start = std::time::Instant::now();
                    assert!(later(start, left(lasts(seconds, None), time, now)) >= start);
                }
            }
        }
        let at = |second| Timestamp::from_second(second).unwrap();
        assert_eq!(shifted(at(10), 20), at(30));
        assert_eq!(left(Duration::from_secs(30), at(10), at(15)), Duration::from_secs(25));
        assert_eq!(left(Duration::from_secs(30), at(10), at(99)), Duration::ZERO);
    }
}
