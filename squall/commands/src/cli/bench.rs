//! The flags of `squall bench`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use squall_bench::all::Benchmark;
use squall_bench::store::{Target, Workload};
use squall_bench::workloads;
use squall_cluster::TimingProfile;
use squall_ctl_commands::cli::{LabArgs, StatusOutput};
use squall_lab::help::{examples, examples_below};

#[derive(Debug, Args)]
pub struct BenchArgs {
    /// Compare with an earlier result of the same benchmark, saved with -o json
    #[arg(long, value_name = "FILE", global = true)]
    pub baseline: Option<PathBuf>,
    #[command(subcommand)]
    pub command: BenchCommand,
}

#[derive(Debug, Subcommand)]
pub enum BenchCommand {
    /// Run all benchmarks that appear in the documentation, and print their tables
    #[command(after_help = examples_below(
        "With --baseline, warns about each result that is more than 10% worse.",
        &["bench all -o json > before.json", "bench all --only startup,store --baseline before.json"],
    ))]
    All(BenchAllArgs),
    /// Measure the throughput and latency of reads and writes
    #[command(after_help = examples(&[
        "bench store --clients 1,16,64,256",
        "bench store --workload get --clients 64 --duration 20s -o json",
    ]))]
    Store(BenchStoreArgs),
    /// Measure memory usage, list latency and restart time with many objects
    #[command(after_help = examples(&["bench size --objects 150000 --value-bytes 2048"]))]
    Size(BenchSizeArgs),
    /// Measure the startup time and idle resource usage of a cluster
    #[command(after_help = examples(&["bench startup --runs 10 --idle 60s"]))]
    Startup(BenchStartupArgs),
    /// Measure how long writes stall after the apiserver leader is killed
    #[command(after_help = examples(&["bench failover --rounds 20"]))]
    Failover(BenchFailoverArgs),
    /// Measure writes while one of three apiservers is cut off from the others
    Partition {
        /// Number of writes with and without the fault
        #[arg(long, default_value_t = 300, value_parser = clap::value_parser!(u16).range(1..))]
        writes: u16,
        /// Output format
        #[arg(short, long, value_enum)]
        output: Option<StatusOutput>,
    },
    /// Measure the creation and rollout of a large Deployment
    ///
    /// The rollout is measured twice: without faults, and with the controller-manager leader killed midway.
    #[command(after_help = examples(&[
        "bench rollout --pods 1000 --nodes 20",
        "bench rollout --baseline earlier.json",
        "bench rollout --pods 1000 --nodes 1000 --compare-with statefulset,daemonset,job",
    ]))]
    Rollout(BenchRolloutArgs),
    /// Check a cluster with thousands of nodes against the Kubernetes scalability SLOs
    ///
    /// Fills a cluster with pods, rolls out 1,000 of them, and drains a node. Then kills the apiserver leader and the
    /// controller-manager leader.
    #[command(after_help = examples_below(
        "Exits with 1 if an SLO is missed.",
        &["bench scale --nodes 5000 --pods 150000"],
    ))]
    Scale(BenchScaleArgs),
}

#[derive(Debug, Args)]
pub struct BenchAllArgs {
    /// Run only these benchmarks
    #[arg(long, value_enum, value_delimiter = ',', value_name = "BENCHMARKS")]
    pub only: Vec<Benchmark>,
    /// Update the tables in this Markdown file, leaving the other text unchanged
    #[arg(long, value_name = "FILE")]
    pub write: Option<PathBuf>,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct BenchStoreArgs {
    /// Operation that the clients perform
    #[arg(long, value_enum, default_value_t = Workload::Put)]
    pub workload: Workload,
    /// Number of clients; pass a comma-separated list to measure several numbers
    #[arg(long, value_delimiter = ',', default_value = "1,64")]
    pub clients: Vec<usize>,
    /// Duration of the measurement
    #[arg(long, default_value = "10s", value_name = "DURATION", value_parser = squall_api::duration::parse)]
    pub duration: Duration,
    /// Warm-up time before the measurement
    #[arg(long, default_value = "2s", value_name = "DURATION", value_parser = squall_api::duration::parse)]
    pub warm_up: Duration,
    /// Apiservers that the clients connect to
    #[arg(long, value_enum, default_value_t = Target::Leader)]
    pub target: Target,
    /// Number of connections that the clients share
    #[arg(long, default_value_t = 8)]
    pub connections: usize,
    /// Size of each value in bytes
    #[arg(long, default_value_t = 1024, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..1_000_000))]
    pub value_bytes: usize,
    /// Number of objects
    #[arg(long, default_value_t = 1000, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..))]
    pub keys: usize,
    /// Number of apiservers
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=9))]
    pub apiservers: u8,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct BenchSizeArgs {
    /// Number of objects
    #[arg(long, default_value_t = 150_000, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..))]
    pub objects: usize,
    /// Size of each value in bytes
    #[arg(long, default_value_t = 2048, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..1_000_000))]
    pub value_bytes: usize,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct BenchFailoverArgs {
    /// Number of times to kill the leader
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..))]
    pub rounds: u16,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct BenchStartupArgs {
    /// Number of times to start a cluster
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
    pub runs: u16,
    /// How long to measure the idle resource usage of the last cluster
    #[arg(long, default_value = "20s", value_name = "DURATION", value_parser = squall_api::duration::parse)]
    pub idle: Duration,
    #[command(flatten)]
    pub lab: LabArgs,
}

#[derive(Debug, Args)]
pub struct BenchRolloutArgs {
    /// Number of pods
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(i32).range(4..=150_000))]
    pub pods: i32,
    /// Number of nodes, each with capacity for 110 pods
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..=8_000))]
    pub nodes: u16,
    /// Compare how fast these workload kinds create pods
    ///
    /// This comparison replaces the rollout benchmark. The kinds take turns in one cluster, for three rounds. Each kind
    /// creates the same number of pods.
    #[arg(long = "compare-with", value_enum, value_delimiter = ',', value_name = "WORKLOADS")]
    pub compare_with: Vec<workloads::Workload>,
    /// Give each node its own kubelet process and runtime process
    ///
    /// By default, a cluster with 16 or more nodes runs all nodes in one process.
    #[arg(long)]
    pub processes: bool,
    /// Timing profile of the cluster
    #[arg(long, value_enum, default_value = "fast")]
    pub timing: TimingProfile,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct BenchScaleArgs {
    /// Number of pods
    #[arg(long, default_value_t = 30_000, value_parser = clap::value_parser!(i32).range(10..=500_000))]
    pub pods: i32,
    /// Number of nodes, each with capacity for 110 pods
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u16).range(1..=8_000))]
    pub nodes: u16,
    /// Timing profile of the cluster
    #[arg(long, value_enum, default_value = "k8s")]
    pub timing: TimingProfile,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}
