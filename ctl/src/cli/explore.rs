//! The flags of `explore` and `envtest`, which test the controllers of users.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use squall_api::duration;
use squall_cluster::Part;
use squall_lab::explore::{Plan, Shard};

use super::lab::StatusOutput;

/// Flags of an exploration.
#[derive(Debug, Args)]
pub struct ExploreArgs {
    /// The program and its arguments, its flags after --; or a file with steps, and a program if it names none [default: explore.yaml]
    #[arg(value_name = "PROGRAM")]
    pub words: Vec<String>,
    /// Explore Squall's own controllers
    #[arg(long)]
    pub own: bool,
    /// Manifests: definitions and rights come before the program starts, each other file is a step [default: the definitions
    /// in this project, and the objects of their kinds]
    #[arg(short, long, value_name = "PATH", value_delimiter = ',')]
    pub filename: Vec<PathBuf>,
    /// A further step: a command like 'scale box one --replicas=5'
    #[arg(long, value_name = "COMMAND")]
    pub then: Vec<String>,
    /// Give the program only the rights of this service account: NAME or NAMESPACE/NAME
    #[arg(long, value_name = "NAME")]
    pub service_account: Option<String>,
    /// Parts of the cluster whose place the program takes
    #[arg(long, value_name = "PARTS", value_enum, value_delimiter = ',')]
    pub without: Vec<Part>,
    /// A kind or a field that may differ between runs: Secret, Box.status.attempts
    #[arg(long, value_name = "FIELD")]
    pub ignore: Vec<String>,
    /// So long without a change is rest [default: 1s]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub quiet: Option<Duration>,
    /// So long the program may do nothing though something is left to do [default: 10s]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub patience: Option<Duration>,
    /// Write explore.yaml from what the program does without faults, and play no plan
    #[arg(long)]
    pub new: bool,
    /// Play only this plan, like '1 crash-after POST pods #2'
    #[arg(long)]
    pub plan: Vec<Plan>,
    /// Take only these steps, like 1,3; 0 for none
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',')]
    pub steps: Vec<usize>,
    /// Play each plan so often
    #[arg(long, value_name = "TIMES", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub repeat: u16,
    /// Play so many plans at most, the most promising first
    #[arg(long, value_name = "NUMBER")]
    pub plans: Option<usize>,
    /// Begin no plan after this time
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub time: Option<Duration>,
    /// Play one part of the plans, like 2/4
    #[arg(long, value_name = "PART")]
    pub shard: Option<Shard>,
    /// Make one report of those that shards wrote with -o json, and play nothing
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with = "words")]
    pub merge: Vec<PathBuf>,
    /// Number of clusters side by side [default: three for each processor, at most 16]
    #[arg(long, value_parser = clap::value_parser!(u8).range(1..=64))]
    pub clusters: Option<u8>,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
    /// Write the result as JUnit XML
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct EnvtestArgs {
    /// Folder for KUBEBUILDER_ASSETS
    #[arg(value_name = "DIR")]
    pub folder: PathBuf,
}
