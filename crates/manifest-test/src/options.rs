//! The options of a test.

use std::path::PathBuf;

use squall_lab::runner::Backend;
use squall_manifest_files::base::Base;
use squall_manifest_model::Context;

use crate::cache::Cache;
use crate::check::Check;
use crate::project::Ignore;

/// The options of a test.
#[derive(Debug, Clone)]
pub struct Options {
    /// The selected checks. Each runs only on the workloads that it applies to.
    pub checks: Vec<Check>,
    /// The backend of targets without real programs. Real programs always run on real processes.
    pub backend: Backend,
    /// The first seed of each simulated check.
    pub seed: u64,
    /// The number of clusters to run in parallel; `None` to derive it from the number of CPUs.
    pub clusters: Option<usize>,
    /// An existing directory for the files of the runs.
    pub directory: PathBuf,
    /// Where the results of simulations are kept between tests; `None` to keep none.
    pub cache: Option<Cache>,
    /// Whether each fix runs alone in every check, even where no other fix could hide its harm.
    pub verifies_exhaustively: bool,
    /// Whether to keep the timeline of each run for an HTML report.
    pub keeps_timelines: bool,
    /// The context that the models were built with.
    pub context: Context,
    /// The findings to ignore.
    pub ignores: Vec<Ignore>,
    /// What the manifests are compared with, if the test is about a change.
    pub base: Option<Base>,
}
