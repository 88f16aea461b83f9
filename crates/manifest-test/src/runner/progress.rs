//! The events by which a running test shows its progress.

use std::time::Duration;

use crate::check::Check;
use crate::observation::Observation;

/// A progress event of a running test. The order of events does not depend on which run finishes first.
#[derive(Debug)]
pub enum Progress<'a> {
    /// The Service of a workload responds.
    Serving {
        /// The title of the workload.
        workload: &'a str,
        /// The time since the workload was deployed.
        after: Duration,
    },
    /// A check has finished for a workload.
    Observed {
        /// The title of the workload.
        workload: &'a str,
        /// The check.
        check: Check,
        /// The seed, if it is not the first seed of the check.
        further_seed: Option<u64>,
        /// What happened.
        observation: &'a Observation,
    },
    /// Verification of this many fixes has started.
    Verifying(usize),
    /// The measurement of these workloads' real images has started.
    Measuring(&'a str),
    /// A check is being repeated with real containers.
    Confirming(Check),
    /// The fixes for the rollout are being tried with real containers.
    ConfirmingFixes,
    /// The cache could not be written. The result of the test does not depend on it.
    CacheFailed(&'a anyhow::Error),
}

/// Called with each [`Progress`].
pub type ProgressCallback = fn(Progress<'_>);
