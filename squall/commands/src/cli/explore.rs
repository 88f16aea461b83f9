//! The flags of `explore` and `envtest`, which test a user's controller.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use squall_api::duration;
use squall_cluster::{Part, SandboxFlags};
use squall_ctl_commands::cli::Shard;
use squall_ctl_commands::cli::StatusOutput;
use squall_explore::Plan;

/// The flags of `squall explore`.
#[derive(Debug, Args)]
pub struct ExploreArgs {
    /// Command that runs the controller, or a config file [default: explore.yaml]
    ///
    /// Put the controller's own flags after --. You can also pass a config file followed by a command, for example
    /// "explore ci.yaml ./my-operator". The command then replaces the "run" setting of the file.
    #[arg(value_name = "PROGRAM")]
    pub program: Vec<String>,
    /// Test Squall's built-in controllers
    #[arg(long = "builtin")]
    pub builtin: bool,
    /// Manifests to apply [default: the project's CRDs and their custom resources]
    ///
    /// CRDs and RBAC objects are applied before the controller starts. The remaining files are then applied one at a
    /// time, and each file counts as one step of the test.
    #[arg(short, long, value_name = "PATH", value_delimiter = ',')]
    pub filename: Vec<PathBuf>,
    /// Add a test step that runs a kubectl-style command, like 'scale deployment web --replicas=5'
    #[arg(long, value_name = "COMMAND")]
    pub then: Vec<String>,
    /// Run the controller with the permissions of this service account, as NAME or NAMESPACE/NAME
    #[arg(long, value_name = "NAME")]
    pub service_account: Option<String>,
    /// Cluster components to leave out because the controller replaces them
    #[arg(long, value_name = "COMPONENTS", value_enum, value_delimiter = ',')]
    pub without: Vec<Part>,
    /// Ignore a kind or field when comparing runs, like Secret or Box.status.attempts
    #[arg(long, value_name = "FIELD")]
    pub ignore: Vec<String>,
    /// Treat the cluster as settled after this long without a change [default: 1s]
    ///
    /// Each step waits for the cluster to settle before the next step starts.
    #[arg(long = "settle-time", value_name = "DURATION", value_parser = duration::parse)]
    pub settle_time: Option<Duration>,
    /// How long the controller may stay idle before a step fails [default: 10s]
    ///
    /// After a fault, each step must end with the same cluster state as in the run without faults. If the objects still
    /// differ and the controller does nothing for this long, the step fails. Set this timeout above the controller's
    /// startup time and retry backoff.
    #[arg(long = "idle-timeout", value_name = "DURATION", value_parser = duration::parse)]
    pub idle_timeout: Option<Duration>,
    /// Generate explore.yaml from a run without faults, and exit
    #[arg(long)]
    pub new: bool,
    /// Run only this fault plan, like '1 crash-after POST pods #2'
    ///
    /// A plan names a step, a fault, and the request at which to inject the fault. The example kills the controller in
    /// step 1, after its second request to create a pod.
    #[arg(long)]
    pub plan: Vec<Plan>,
    /// Run only the steps with these numbers, like 1,3; use 0 to run no steps
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',')]
    pub steps: Vec<usize>,
    /// Number of times to run each fault plan
    #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub repeat: u16,
    /// Maximum number of fault plans to run
    ///
    /// The first plans cover every kind of fault and every step.
    #[arg(long, value_name = "NUMBER")]
    pub plans: Option<usize>,
    /// Stop starting new fault plans after this long
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub time_limit: Option<Duration>,
    /// Report each finding without looking for fewer steps that reproduce it
    #[arg(long)]
    pub no_shrink: bool,
    /// Run only one shard of the fault plans, like 2/4
    #[arg(long, value_name = "INDEX/TOTAL")]
    pub shard: Option<Shard>,
    /// Merge the -o json results of several shards into one report, and exit
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with = "program")]
    pub merge: Vec<PathBuf>,
    /// Number of clusters to run in parallel [default: three per CPU, at most 16]
    #[arg(long, value_parser = clap::value_parser!(u8).range(1..=64))]
    pub clusters: Option<u8>,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
    /// Write the result as JUnit XML
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    #[command(flatten)]
    pub sandbox: SandboxFlags,
}

#[derive(Debug, Args)]
pub struct EnvtestArgs {
    /// Directory to install into, for use as KUBEBUILDER_ASSETS
    #[arg(value_name = "DIR")]
    pub dir: PathBuf,
}
