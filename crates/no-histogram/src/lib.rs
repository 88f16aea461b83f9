//! A replacement for the `base2histogram` crate whose histograms record nothing.
//!
//! openraft 0.10.0-alpha.37 records histograms even when its `runtime-stats` feature is off and they cannot be read. The
//! first histogram allocates 26 MiB of tables. openraft 0.10.2 no longer does this, so delete this crate when upgrading.
//! Only the items that openraft uses are implemented.

use std::fmt;
use std::marker::PhantomData;

/// A histogram that stays empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Histogram<T = ()>(PhantomData<T>);

impl Histogram {
    /// Creates an empty histogram.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Discards a value.
    pub fn record(&mut self, _value: u64) {}

    /// Discards a value that occurred several times.
    pub fn record_n(&mut self, _value: u64, _times: u64) {}

    /// Returns statistics in which every number is zero.
    #[must_use]
    pub fn percentile_stats(&self) -> PercentileStats {
        PercentileStats::default()
    }
}

/// The number of values and their percentiles.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[expect(missing_docs, reason = "all are zero")]
pub struct PercentileStats {
    pub samples: u64,
    pub p50: u64,
    pub p90: u64,
    pub p99: u64,
    pub p99_9: u64,
}

impl fmt::Display for PercentileStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("not recorded")
    }
}

/// A chart that shows nothing.
#[derive(Debug, Clone, Copy, Default)]
pub struct AsciiChart;

impl AsciiChart {
    /// Creates an empty chart.
    #[must_use]
    pub fn new() -> Self {
        Self
    }

    /// Returns the chart unchanged.
    #[must_use]
    pub fn add(self, _name: &str, _histogram: Histogram) -> Self {
        self
    }

    /// Returns an empty text.
    #[must_use]
    pub fn detailed(&self) -> &'static str {
        ""
    }
}
