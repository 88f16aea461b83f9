//! Histograms that record nothing, in the place of the library `base2histogram`.
//!
//! openraft 0.10.0-alpha.37 fills histograms even without its feature `runtime-stats`, when nobody can read them, and the first
//! one builds 26 MiB of tables. From 0.10.2 on it does not, and this crate can go. It has what openraft names, and no more.

use std::fmt;
use std::marker::PhantomData;

/// A histogram that stays empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Histogram<T = ()>(PhantomData<T>);

impl Histogram {
    /// Creates one.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Forgets a value.
    pub fn record(&mut self, _value: u64) {}

    /// Forgets a value that was seen several times.
    pub fn record_n(&mut self, _value: u64, _times: u64) {}

    /// Returns the percentiles of no values.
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
    /// Creates one.
    #[must_use]
    pub fn new() -> Self {
        Self
    }

    /// Leaves a histogram out.
    #[must_use]
    pub fn add(self, _name: &str, _histogram: Histogram) -> Self {
        self
    }

    /// Returns its text.
    #[must_use]
    pub fn detailed(&self) -> &'static str {
        ""
    }
}
