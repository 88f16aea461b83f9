//! The options of a test.

use std::path::PathBuf;

use squall_application::Neighbors;
use squall_lab::runner::Backend;
use squall_manifest_files::base::Base;
use squall_manifest_files::boundary::Boundary;
use squall_manifest_model::Context;

use crate::cache::Cache;
use crate::check::Check;
use crate::project::Ignore;
use crate::redaction::SecretValues;

/// The options of a test.
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// The selected checks. Each runs only on the workloads that it applies to.
    pub checks: Vec<Check>,
    /// Which of those checks the test of a change runs.
    pub selection: Selection,
    /// Whether the test clusters are simulated or run as real processes. A target (such as a chart) whose pods run the
    /// user's real code always uses real processes.
    pub backend: Backend,
    /// The first seed of each simulated check.
    pub seed: u64,
    /// The number of clusters to run in parallel; `None` to derive it from the number of CPUs.
    pub clusters: Option<usize>,
    /// An existing directory for the files of the runs.
    pub directory: PathBuf,
    /// Where the results of simulations are kept between tests; `None` to keep none.
    pub cache: Option<Cache>,
    /// The role of this process in a test that is split over several machines.
    pub sharding: Sharding,
    /// Whether to announce evident errors before any check starts. An error is evident if the manifests alone show it.
    pub announces_errors: bool,
    /// Whether to turn off the shortcuts that skip redundant runs. The test then:
    ///
    /// - simulates each workload, even if it behaves like another one (see `plan::shape`);
    /// - uses several seeds, even for pods that are always spread evenly;
    /// - verifies each fix on its own, instead of first trying all fixes at once.
    pub is_exhaustive: bool,
    /// Whether to keep the timeline of each run for an HTML report.
    pub keeps_timelines: bool,
    /// What the user states about the apps and the cluster outside the manifests, such as in `squall.yaml`.
    pub context: Context,
    /// The objects of all targets, including the targets that other machines test (see [`Sharding`]).
    pub neighbors: Neighbors,
    /// The files that may be read.
    pub boundary: Boundary,
    /// The values that no output may show.
    pub secrets: SecretValues,
    /// The findings to ignore.
    pub ignores: Vec<Ignore>,
    /// The old version that the manifests are compared with. It is set only in the test of a change.
    pub base: Option<Base>,
    /// The settings of the old project file, if the change edits any that decide what is an error.
    pub former: Option<FormerSettings>,
}

/// Which of the selected checks run on a workload that a change affects.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Selection {
    /// All that apply to it.
    #[default]
    All,
    /// Those whose result the change can alter.
    Altered,
}

/// The settings that a test would have without the change to the project file.
#[derive(Debug, Clone)]
pub struct FormerSettings {
    /// What is known about the apps and the cluster.
    pub context: Context,
    /// The findings to ignore.
    pub ignores: Vec<Ignore>,
}

/// How the machines of a split test exchange their results.
///
/// Each machine runs one *shard*. A final *merge* runs the whole test, but reuses the results of the shards. Its report
/// is therefore the same as without shards.
#[derive(Debug, Clone, Default)]
pub enum Sharding {
    /// The test is not split.
    #[default]
    None,
    /// The test is a shard, and stores each result here.
    Shard(Cache),
    /// The test merges the results of these shards, and runs only what is missing from them.
    Merge(Vec<Cache>),
}
