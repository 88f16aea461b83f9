//! Limits on the requests of a load: the share that may fail, and how long the others may take.

use std::fmt::{self, Display};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::duration;

use super::duration_text::DurationText;

/// Upper limits for the requests of an arm. The latencies are those of the requests that have succeeded.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RequestLimits {
    /// The share of the requests that may fail, such as `0.5%`.
    failed: Option<Share>,
    /// The median latency.
    p50: Option<DurationText>,
    /// The 95th percentile of the latency.
    p95: Option<DurationText>,
    /// The 99th percentile of the latency.
    p99: Option<DurationText>,
    /// The highest latency.
    max: Option<DurationText>,
}

/// A percentage, such as `0.5%`.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
struct Share(f64);

// A share is never NaN.
impl Eq for Share {}

impl RequestLimits {
    /// Checks the limits. The error describes the actual figure.
    pub fn check(&self, failed: usize, mut times: Vec<Duration>) -> Result<(), String> {
        let all = failed + times.len();
        if all == 0 {
            return Err("no request has ended".to_owned());
        }
        let share = failed as f64 * 100.0 / all as f64;
        if self.failed.is_some_and(|Share(limit)| share > limit) {
            return Err(format!("{failed} of {all} requests failed ({share:.2}%)"));
        }
        times.sort_unstable();
        for (name, percentile, limit) in self.latencies() {
            let actual =
                times.get(times.len() * percentile / 100).or(times.last()).ok_or("no request has succeeded")?;
            if *actual > limit {
                return Err(format!("the {name} latency is {actual:.1?}"));
            }
        }
        Ok(())
    }

    fn latencies(&self) -> impl Iterator<Item = (&'static str, usize, Duration)> {
        let all = [("p50", 50, self.p50), ("p95", 95, self.p95), ("p99", 99, self.p99), ("highest", 100, self.max)];
        all.into_iter().filter_map(|(name, percentile, limit)| Some((name, percentile, limit?.0)))
    }
}

impl Display for RequestLimits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let failed = self.failed.map(|Share(share)| format!("at most {share}% of the requests fail"));
        let latencies = self
            .latencies()
            .map(|(name, _, limit)| format!("the {name} latency is at most {}", duration::format(limit)));
        f.write_str(&failed.into_iter().chain(latencies).collect::<Vec<_>>().join(" and "))
    }
}

impl TryFrom<String> for Share {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let share = text.strip_suffix('%').and_then(|number| number.trim().parse().ok());
        share
            .filter(|share| (0.0..=100.0).contains(share))
            .map(Self)
            .ok_or_else(|| format!("expected a percentage such as 0.5%, not {text:?}"))
    }
}

impl From<Share> for String {
    fn from(Share(share): Share) -> Self {
        format!("{share}%")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_inclusive() {
        for (text, holds) in [
            ("failed: 1%", true),
            ("failed: 0.9%", false),
            ("p50: 50ms", true),
            ("p50: 49ms", false),
            ("p95: 95ms", true),
            ("p99: 98ms", false),
            ("max: 99ms", true),
            ("{failed: 5%, max: 98ms}", false),
        ] {
            let limits: RequestLimits = squall_api::manifest::typed(text).unwrap();
            assert_eq!(limits.check(1, (1..100).rev().map(Duration::from_millis).collect()).is_ok(), holds, "{text}");
            assert!(limits.check(0, Vec::new()).is_err() && limits.check(3, Vec::new()).is_err(), "{text}");
        }
    }
}
