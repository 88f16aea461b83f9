//! The flags of `squall chaos sweep`.

use std::num::NonZero;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use squall_cluster::Recovery;
use squall_lab::runner::Backend;
use squall_lab::series::Shard;
use squall_server::flags::ClientAccess;
use squall_sweep::mark::FailOn;

use super::chaos::ReportArgs;
use super::lab::StatusOutput;

#[derive(Debug, Args)]
pub struct SweepArgs {
    /// Name of a built-in scenario, or path to a scenario file
    ///
    /// Each arm is swept alone, without its own faults. Its update starts with the first change after its "load" step, or
    /// else with its last change.
    #[arg(conflicts_with = "update")]
    pub scenario: Option<String>,
    /// Sweep only the arm with this name
    #[arg(long, value_name = "NAME")]
    pub arm: Option<String>,
    /// Manifests, chart or kustomization to start from
    #[arg(short, long, value_name = "PATH", requires = "update")]
    pub filename: Vec<PathBuf>,
    /// Command that installs the old version, like "helm install web ./old-chart"
    #[arg(long, value_name = "COMMAND", requires = "update")]
    pub install: Option<String>,
    /// Service to send requests to, as NAME or NAME.NAMESPACE [default: those of the workloads that change]
    #[arg(long, value_name = "NAME", requires = "update")]
    pub service: Option<String>,
    /// Command or program that performs the update, like: helm upgrade web ./chart
    #[arg(last = true)]
    pub update: Vec<String>,
    /// Command to run after an interrupted update, like "helm rollback web" [default: the update again]
    #[arg(long, value_name = "COMMAND")]
    pub repair: Option<String>,
    /// Run nothing after an interrupted update
    #[arg(long, conflicts_with = "repair")]
    pub no_repair: bool,
    /// Command that deploys a newer version. It follows every run, and also overlaps it
    #[arg(long, value_name = "COMMAND", requires = "update", conflicts_with_all = ["repair", "no_repair", "pairs"])]
    pub next: Option<String>,
    /// How long to wait before the second run. For a program, the time is real [default: 1s for a program]
    #[arg(long, value_name = "DURATION", value_parser = squall_api::duration::parse, conflicts_with = "no_repair")]
    pub next_after: Option<Duration>,
    /// The update is meant to fail and to roll back, so the goal is the old version
    #[arg(long, requires = "update")]
    pub expect_failure: bool,
    /// Kind or field that need not end as it does without faults, like ConfigMap.data.deployedAt
    #[arg(long, value_name = "KIND[.FIELD]")]
    pub ignore: Vec<String>,
    /// How long the update may take [default: 10m, and in the cells of a program at least four times as long as without faults]
    #[arg(long, value_name = "DURATION", value_parser = squall_api::duration::parse, requires = "update")]
    pub timeout: Option<Duration>,
    /// Try the faults of the client at every step, but each other fault at only two
    #[arg(long, conflicts_with = "pairs")]
    pub quick: bool,
    /// Exit with 3 only for these results [default: all]
    #[arg(long, value_name = "RESULT", value_enum, value_delimiter = ',')]
    pub fail_on: Vec<FailOn>,
    /// Fault to try: a row of the map, "client" for the rows of the client, or any fault of a scenario, like "kill: 1 of pods" [default: all rows]
    #[arg(long)]
    pub fault: Vec<String>,
    /// How long the faults last [default: 3s, and 6s on a node; ten times that for a program]
    #[arg(long = "for", value_name = "DURATION", value_parser = squall_api::duration::parse)]
    pub duration: Option<Duration>,
    /// Try every pair of faults, at the same step or at two
    #[arg(long)]
    pub pairs: bool,
    /// Also strike at the writes of statuses and endpoints
    #[arg(long)]
    pub all_writes: bool,
    /// Also check the store's reads, writes and watches, and take no shortcut in the simulation
    #[arg(long)]
    pub check_store: bool,
    /// Run only this many cells, chosen at random
    #[arg(long, value_name = "COUNT")]
    pub sample: Option<NonZero<usize>>,
    /// Start no further cell after this time
    #[arg(long, value_name = "DURATION", value_parser = squall_api::duration::parse)]
    pub time_limit: Option<Duration>,
    /// Run only one shard of the cells, like 1/4
    #[arg(long, value_name = "INDEX/TOTAL")]
    pub shard: Option<Shard>,
    /// Run only this cell, like deployment/kill-node@4, and report it as "chaos run" does
    #[arg(long, value_name = "ID", conflicts_with_all = ["sample", "time_limit", "shard", "markdown", "remedy"])]
    pub cell: Option<String>,
    /// Open the run of the cell in the web UI
    #[arg(long, requires = "cell", conflicts_with = "output")]
    pub ui: bool,
    /// Keep the cluster directory of the cell, with its logs
    #[arg(long, requires = "cell")]
    pub keep: bool,
    /// Where the cells run [default: simulation, unless a pod runs a real program]
    #[arg(long, value_enum)]
    pub backend: Option<Backend>,
    /// Seed of the simulation and of the order of the cells [default: 1]
    #[arg(long)]
    pub seed: Option<u64>,
    /// How to recover from faults, whatever the scenario says
    #[arg(long, value_name = "MODE", value_enum)]
    pub recovery: Option<Recovery>,
    /// Disable one safety mechanism, to verify that the sweep finds the consequences
    #[arg(long, value_name = "MUTANT")]
    pub mutant: Option<String>,
    #[command(flatten)]
    pub outputs: ReportArgs,
    #[command(flatten)]
    pub map: MapArgs,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
    #[command(flatten)]
    pub access: ClientAccess,
}

/// The reports that only a sweep has.
#[derive(Debug, Args)]
pub struct MapArgs {
    /// Print every cause, step and loss of a sweep, instead of one screen
    #[arg(long)]
    pub details: bool,
    /// Write the summary of a sweep as Markdown, for a pull request
    #[arg(long, value_name = "FILE")]
    pub markdown: Option<PathBuf>,
    /// Write helm-deploy.sh, the script that recovers a pending Helm release, unless the file exists
    #[arg(long, value_name = "FILE")]
    pub remedy: Option<PathBuf>,
}
