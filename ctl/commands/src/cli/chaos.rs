//! The flags of `squall chaos`.

use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::{Args, Subcommand};
use squall_cluster::{Recovery, SandboxFlags, TimingProfile};
use squall_lab::help::{examples, examples_below};
use squall_lab::runner::Backend;
pub use squall_lab::series::Shard;
use squall_sweep::mark::FailOn;

use super::lab::StatusOutput;
use super::scope::DIR;
use super::sweep::SweepArgs;

#[derive(Debug, Subcommand)]
pub enum ChaosCommand {
    /// List the scenarios
    List(ChaosListArgs),
    /// Describe a scenario: its purpose, faults and expectations
    #[command(after_help = examples(&["chaos explain client-interrupted"]))]
    Explain {
        /// Name of a built-in scenario, or path to a scenario file
        scenario: String,
    },
    /// Run scenarios on temporary clusters and report a verdict
    #[command(after_help = examples_below(
        "Exit codes: 0 for pass, 1 for fail (a check failed), 3 for degraded (all checks passed, but client requests \
         failed or a rollout is stuck), 4 for inconclusive.",
        &[
            "chaos run client-interrupted --report out.html",
            "chaos run my-scenario.yaml -o json",
            "chaos run --all --junit results.xml",
            "chaos run node-isolated --backend simulation --seeds 1..100",
        ],
    ))]
    Run(ChaosRunArgs),
    /// Generate scenarios from a seed and run them
    #[command(after_help = examples_below(
        "After a failure, the scenario is rerun with fewer faults to find the faults that cause the failure. A command \
         that reproduces the failure is then printed.",
        &["chaos random --seed 7 --duration 30s", "chaos random --runs 20 --duration 20s", "chaos random --backend simulation --seed 1 --runs 1000"],
    ))]
    Random(ChaosRandomArgs),
    /// Repeat an update with each fault at each of its steps, and draw a map
    ///
    /// A step is a write by the client or by a controller. Without arguments, this compares "rolling-update" with a
    /// Deployment. Any other program runs in a sandbox, with a copy of the working directory and access only to the cluster
    /// of its cell.
    #[command(after_help = examples_below(
        "Exit codes: 0 if every update finished without a loss, 3 if one lost requests or was left half done, 4 if a run \
         was inconclusive, 1 if an invariant or an expectation did not hold.",
        &[
            "chaos sweep --quick --report map.html",
            "chaos sweep --quick --install 'helm install web ./old' -- helm upgrade web ./new",
            "chaos sweep -f old/ --fail-on needs-person -- ./deploy.sh",
            "chaos sweep -f web.yaml -- set image deployment/web web=web:v2",
            "chaos sweep my-scenario.yaml --pairs --time-limit 10m",
            "chaos sweep --cell rolling-update/cut-client@9 --backend processes",
        ],
    ))]
    Sweep(Box<SweepArgs>),
    /// Give a verdict on everything that has happened in a running or stopped cluster
    #[command(after_help = examples_below(
        "Checks each write in the cluster's journal against the invariants, and shows the faults that you have injected. \
         The exit codes are those of \"chaos run\".",
        &["chaos judge", "chaos judge --report out.html"],
    ))]
    Judge(JudgeArgs),
    /// Merge the results of several shards into one report
    #[command(after_help = examples_below(
        "Exits with the code of the worst run, like \"chaos run\".",
        &[
            "chaos random --seed 1 --runs 100 --shard 1/2 --results 1.json     on one machine",
            "chaos random --seed 1 --runs 100 --shard 2/2 --results 2.json     on another",
            "chaos merge 1.json 2.json --report all.html --junit all.xml",
        ],
    ))]
    Merge(MergeArgs),
    /// Serve a past cluster state from a journal, through a read-only apiserver
    ///
    /// A journal is an apiserver's record of every change.
    #[command(after_help = examples_below(
        "Each apiserver keeps a journal in its data directory. The directory is kept after a failed run, or after any \
         run with \"chaos run --keep\". Inspect the replay from another terminal, with this CLI or kubectl.",
        &[
            "chaos replay /tmp/run/cluster/data/apiserver-0/journal --revision 1042",
            "--kubeconfig replay/kubeconfig history pods --all-namespaces",
        ],
    ))]
    Replay(ReplayArgs),
}

#[derive(Debug, Args)]
pub struct JudgeArgs {
    #[command(flatten)]
    pub outputs: ReportArgs,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct ReplayArgs {
    /// Journal directory, or a single journal file
    pub journal: PathBuf,
    /// Revision to serve [default: the latest]
    #[arg(long)]
    pub revision: Option<u64>,
    /// Working directory for the replay, removed on exit
    #[arg(id = DIR, long = "dir", default_value = "replay", value_name = "DIR")]
    pub dir: PathBuf,
}

#[derive(Debug, Args)]
pub struct ChaosRandomArgs {
    /// Where the cluster runs
    ///
    /// A simulation runs the whole cluster in one process on a virtual clock. The same seed then repeats a run exactly,
    /// and several runs use all CPUs.
    #[arg(long, value_enum, default_value_t = Backend::PREFERRED)]
    pub backend: Backend,
    /// Seed of the first scenario, and of its simulation [default: random]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Number of scenarios, with consecutive seeds
    #[arg(long, default_value_t = 1)]
    pub runs: u64,
    /// How long each scenario keeps changing objects and injecting faults
    #[arg(long, default_value = "30s", value_parser = squall_api::duration::parse)]
    pub duration: Duration,
    /// Run only one shard of the scenarios, like 1/4
    ///
    /// Shards can be numbered from 0 (0/4 to 3/4) or from 1 (1/4 to 4/4). Use the same seed for every shard.
    #[arg(long, value_name = "INDEX/TOTAL", requires = "seed")]
    pub shard: Option<Shard>,
    /// Inject only these faults of the generated scenario, like 0,3 or none
    ///
    /// The scenario's faults are numbered from 0. After a failure, Squall prints a command that reproduces it. That
    /// command uses this flag to select the responsible faults.
    #[arg(long, value_delimiter = ',', value_name = "NUMBER")]
    pub faults: Option<Vec<FaultNumber>>,
    /// Do not search for the faults that cause a failure
    #[arg(long)]
    pub no_shrink: bool,
    /// Keep the cluster directory and its logs after the run
    #[arg(long)]
    pub keep: bool,
    #[command(flatten)]
    pub outputs: ReportArgs,
    /// Disable one safety mechanism, to verify that the checks then fail
    ///
    /// A mutant is a Squall process with one safety mechanism disabled. For example, the mutant "no-floor" lets a
    /// rollout remove too many old pods. Release builds have no mutants.
    #[arg(long, value_name = "MUTANT")]
    pub mutant: Option<String>,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct ChaosListArgs {
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct ChaosRunArgs {
    /// Names of built-in scenarios, or paths to scenario files
    #[arg(required_unless_present = "all")]
    pub scenarios: Vec<String>,
    /// Run all built-in scenarios
    #[arg(long, conflicts_with = "scenarios")]
    pub all: bool,
    /// Run only the arm with this name
    ///
    /// An arm is one list of steps in a scenario. By default, all arms of a scenario run at the same time on the same
    /// cluster.
    #[arg(long, value_name = "NAME")]
    pub arm: Option<String>,
    /// Where the cluster runs
    ///
    /// A simulation runs the whole cluster in one process on a virtual clock. The same seed then repeats a run exactly,
    /// and several runs use all CPUs.
    #[arg(long, value_enum, default_value_t = Backend::PREFERRED)]
    pub backend: Backend,
    /// Seed of the simulation [default: 1]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Simulate each scenario under every seed of a range, like 1..100 (both ends are included)
    #[arg(long, value_name = "FIRST..LAST", conflicts_with = "seed")]
    pub seeds: Option<Seeds>,
    /// Run only one shard of the scenarios and seeds, like 1/4
    ///
    /// Shards can be numbered from 0 (0/4 to 3/4) or from 1 (1/4 to 4/4).
    #[arg(long, value_name = "INDEX/TOTAL")]
    pub shard: Option<Shard>,
    /// Inject only these faults of the scenario, like 0,3 or none
    ///
    /// The faults are numbered from 0, in the order in which "chaos explain" lists them. With --arm, only the faults of
    /// that arm are numbered.
    #[arg(long, value_delimiter = ',', value_name = "NUMBER", conflicts_with = "all")]
    pub faults: Option<Vec<FaultNumber>>,
    /// Do not search for the faults that cause the failure of a simulation
    #[arg(long)]
    pub no_shrink: bool,
    /// Let the members apply link faults themselves, as in a cluster from "cluster up"
    #[arg(long)]
    pub no_link_proxy: bool,
    /// How to recover from faults, whatever the scenario says
    #[arg(long, value_name = "MODE", value_enum)]
    pub recovery: Option<Recovery>,
    #[command(flatten)]
    pub outputs: ReportArgs,
    /// Disable one safety mechanism, to verify that the checks then fail
    ///
    /// A mutant is a Squall process with one safety mechanism disabled. For example, the mutant "no-floor" lets a
    /// rollout remove too many old pods. Pass "own" to use the mutant that the scenario names. Release builds have no
    /// mutants.
    #[arg(long, value_name = "MUTANT")]
    pub mutant: Option<String>,
    /// Timing profile of the cluster
    #[arg(long, value_enum, default_value_t = TimingProfile::Fast)]
    pub timing: TimingProfile,
    /// Keep the cluster directory and its logs after the run
    #[arg(long)]
    pub keep: bool,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
    #[command(flatten)]
    pub sandbox: SandboxFlags,
}

/// The files to write after the last run.
#[derive(Debug, Args)]
pub struct ReportArgs {
    /// Write a self-contained HTML report
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Write the results as JUnit XML
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Write the results to a file that "chaos merge" can read
    #[arg(long, value_name = "FILE")]
    pub results: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct MergeArgs {
    /// Files written by --results
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    /// For a sweep, exit with 3 only for these results [default: all]
    #[arg(long, value_name = "RESULT", value_enum, value_delimiter = ',')]
    pub fail_on: Vec<FailOn>,
    #[command(flatten)]
    pub outputs: ReportArgs,
    #[command(flatten)]
    pub map: super::MapArgs,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

/// A range of seeds that includes both ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Seeds {
    pub first: u64,
    pub last: u64,
}

impl FromStr for Seeds {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let (first, last) = text.split_once("..")?;
            Some(Self { first: first.parse().ok()?, last: last.parse().ok()? })
        };
        parse()
            .filter(|seeds| seeds.first <= seeds.last)
            .ok_or_else(|| "expected FIRST..LAST with the lower seed first, like 1..100".to_owned())
    }
}

/// One value of `--faults`: the index of a fault, or the word `none`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FaultNumber(Option<usize>);

impl FaultNumber {
    /// Returns the indexes of the selected faults.
    pub fn indexes(numbers: &[Self]) -> Vec<usize> {
        numbers.iter().filter_map(|number| number.0).collect()
    }
}

impl FromStr for FaultNumber {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "none" {
            return Ok(Self(None));
        }
        text.parse().map(|index| Self(Some(index))).map_err(|error| format!("{error}; expected a number or \"none\""))
    }
}
