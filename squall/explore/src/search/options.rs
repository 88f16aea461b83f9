//! The options and the progress events of an exploration.

use std::path::PathBuf;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::plan::Plan;
use crate::report::PlanResult;
use squall_lab::series::Shard;

/// Called when an exploration makes progress.
pub type ProgressCallback = fn(Progress<'_>);

/// The options of an exploration.
#[derive(Debug, Clone)]
pub struct Options {
    /// The number of clusters that run in parallel.
    pub parallelism: usize,
    /// The parent directory of the clusters.
    pub dir: PathBuf,
    /// The plans to run. If empty, all plans are run.
    pub plans: Vec<Plan>,
    /// The number of times to run each plan.
    pub repeats: usize,
    /// Whether to look for the fewest steps that reproduce each finding.
    pub shrinks: bool,
    /// The shard of the plans that this machine runs.
    pub shard: Option<Shard>,
    /// The maximum number of plans to run.
    pub max_plans: Option<usize>,
    /// The time budget. No plan starts after it has elapsed.
    pub time_budget: Option<Duration>,
    /// Stops the exploration early. The findings so far are still reported.
    pub cancel: CancellationToken,
    /// The command line that explores the same project.
    pub command: ReproduceCommand,
}

/// The command line that repeats an exploration. To reproduce a finding, flags such as `--plan` are inserted between
/// `args` and `trailing`.
#[derive(Debug, Clone)]
pub struct ReproduceCommand {
    /// The binary and its arguments.
    pub args: Vec<String>,
    /// The arguments that must come last: `--` and the controller's command line.
    pub trailing: Vec<String>,
}

/// A progress event of an exploration.
#[derive(Debug)]
pub enum Progress<'a> {
    /// The baseline runs have finished.
    BaselineRecorded {
        /// The number of writes in a baseline run.
        writes: usize,
        /// The number of plans to run.
        plans: usize,
    },
    /// A plan has finished.
    PlanFinished {
        /// The result of the plan.
        result: &'a PlanResult,
        /// The number of finished plans, including this plan.
        done: usize,
        /// The number of plans to run.
        total: usize,
    },
    /// The search for the fewest steps that reproduce each finding has started. Holds the number of these findings.
    Shrinking(usize),
}
