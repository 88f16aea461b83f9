//! The events by which a running test shows its progress.

use std::time::Duration;

use squall_manifest_files::target::Location;

use crate::check::Check;
use crate::observation::Observation;
use crate::rule::Rule;

/// The interval between two [`Progress::Waiting`] events.
const WAITING_INTERVAL: Duration = Duration::from_secs(15);

/// A progress event of a running test. The order of events does not depend on which run finishes first.
#[derive(Debug)]
pub enum Progress<'a> {
    /// An error was found in the manifests, without a simulation. The final report repeats the error, with its effect
    /// and its fix.
    Found {
        /// The rule.
        rule: Rule,
        /// The line to change.
        location: &'a Location,
        /// What is wrong.
        message: &'a str,
    },
    /// Some targets (charts, overlays or groups of manifests) of a large test are finished.
    Advanced {
        /// The number of finished targets.
        done: usize,
        /// The number of all targets.
        total: usize,
        /// An estimate of the time that the remaining targets take.
        left: Duration,
    },
    /// The parts of a split test (shards) were merged, but had no result for this many runs. The missing results were
    /// simulated during the merge, or read from the cache.
    NotFromShards(usize),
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
        /// The seed, if the check was repeated with another seed; `None` for the first run.
        further_seed: Option<u64>,
        /// What happened.
        observation: &'a Observation,
    },
    /// Verification of this many fixes has started.
    Verifying(usize),
    /// Squall has started to run and measure the real images of the named workloads.
    Measuring(&'a str),
    /// The named workload is healthy. Its pods are being replaced to measure shutdown and startup.
    Replacing(&'a str),
    /// A measurement failed and is being retried. The string is the error.
    MeasuringAgain(&'a str),
    /// Real containers have been running for this long.
    Waiting(Duration),
    /// A check is being repeated with real containers.
    Confirming(Check),
    /// The fixes for the rollout are being tried with real containers.
    ConfirmingFixes,
    /// The cache could not be written. The result of the test does not depend on it.
    CacheFailed(&'a anyhow::Error),
}

/// Called with each [`Progress`].
pub type ProgressCallback = fn(Progress<'_>);

/// Awaits slow work, and meanwhile sends [`Progress::Waiting`] to show that the test is alive.
pub async fn with_heartbeat<T>(progress: ProgressCallback, work: impl Future<Output = T>) -> T {
    let mut work = Box::pin(work);
    let mut waited = Duration::ZERO;
    loop {
        if let Ok(result) = tokio::time::timeout(WAITING_INTERVAL, &mut work).await {
            return result;
        }
        waited += WAITING_INTERVAL;
        progress(Progress::Waiting(waited));
    }
}
