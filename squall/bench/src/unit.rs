//! The units of benchmark metrics.

use serde::{Deserialize, Serialize};

/// The unit of a metric. The serialized names are stored in baselines and must not change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Unit {
    /// Seconds.
    #[serde(rename = "s")]
    Seconds,
    /// Milliseconds.
    #[serde(rename = "ms")]
    Milliseconds,
    /// Microseconds.
    #[serde(rename = "µs")]
    Microseconds,
    /// Mebibytes.
    #[serde(rename = "MiB")]
    Mebibytes,
    /// CPU use in percent of one core.
    #[serde(rename = "% of a core")]
    PercentOfCore,
    /// Operations per second. This is the only unit for which higher is better.
    #[serde(rename = "a second")]
    PerSecond,
    /// Thread wake-ups per second.
    #[serde(rename = "wake-ups")]
    WakeUps,
    /// A number of writes.
    #[serde(rename = "writes")]
    Writes,
    /// The ratio of two measurements.
    #[serde(rename = "times")]
    Ratio,
    /// The ratio to the same measurement for a Deployment.
    #[serde(rename = "of a Deployment's")]
    RatioToDeployment,
    /// The ratio to the duration of the reference computation.
    #[serde(rename = "yardsticks")]
    RatioToReference,
    /// A unit in a baseline from another release.
    #[serde(other)]
    Unknown,
}

impl Unit {
    /// Returns the text that follows a value, including any space.
    #[must_use]
    pub const fn suffix(self) -> &'static str {
        match self {
            Self::Seconds => " s",
            Self::Milliseconds => " ms",
            Self::Microseconds => " µs",
            Self::Mebibytes => " MiB",
            Self::PercentOfCore => "% of a core",
            Self::PerSecond | Self::WakeUps => " per second",
            Self::Writes => " writes",
            Self::Ratio | Self::RatioToDeployment | Self::RatioToReference => " times",
            Self::Unknown => "",
        }
    }
}
