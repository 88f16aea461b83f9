//! The CPU time and memory of a cluster's server processes.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_cluster::Usage;

/// The server processes of one cluster. A process shared by several nodes counts once.
pub struct Processes(BTreeSet<i32>);

impl Processes {
    /// Creates the set from PIDs.
    pub fn new(pids: impl IntoIterator<Item = i32>) -> Self {
        Self(pids.into_iter().collect())
    }

    fn usage(&self) -> impl Iterator<Item = Usage> {
        self.0.iter().copied().filter_map(Usage::of_process)
    }

    /// Returns the total CPU time since the processes started.
    pub fn cpu(&self) -> Duration {
        self.usage().map(|usage| usage.cpu).sum()
    }

    /// Returns the sum of the peak memory of all processes, in MiB.
    pub fn peak_mib(&self) -> f64 {
        self.usage().map(|usage| usage.peak_mib()).sum()
    }
}
