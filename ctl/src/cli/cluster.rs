//! The flags of `squall cluster` and `squall snapshot`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use squall_cluster::{Part, ProcessImages, TimingProfile};
use squall_lab::help::{examples, examples_below};

use super::lab::StatusOutput;

#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Start a cluster, or the missing members of one
    #[command(after_help = examples(&[
        "cluster up --detach",
        "cluster up --nodes 5 --timing k8s",
        "cluster up --nodes 1000 --timing k8s",
    ]))]
    Up(UpArgs),
    /// Show the state of every member
    Status(StatusArgs),
    /// Compare the states of all apiservers
    #[command(after_help = "Exit code 0 if they are the same, 1 if they differ or an apiserver does not respond.")]
    Check(DirArgs),
    /// Show the metrics of an apiserver in Prometheus format
    #[command(after_help = examples(&["cluster metrics apiserver-0 | grep fsync"]))]
    Metrics(LogsArgs),
    /// Kill members (SIGKILL)
    Kill(MemberArgs),
    /// Stop members gracefully (SIGTERM)
    Stop(MemberArgs),
    /// Freeze members (SIGSTOP)
    Pause(MemberArgs),
    /// Resume frozen members (SIGCONT)
    Resume(MemberArgs),
    /// Restart members; running ones are stopped first
    Restart(MemberArgs),
    /// Start another apiserver and add it to the Raft group
    #[command(after_help = examples(&["cluster add apiserver"]))]
    Add(AddArgs),
    /// Remove an apiserver, running or not, from the Raft group, and delete its data
    #[command(after_help = examples_below(
        "To replace an apiserver whose data is lost, remove it and add another.",
        &["cluster remove apiserver-1", "cluster add apiserver"],
    ))]
    Remove(RemoveArgs),
    /// Show the log of a member
    Logs(LogsArgs),
    /// Plan a cluster on several hosts: write for each its certificates, flags and routes
    #[command(after_help = examples_below(
        "The list of hosts, hosts.yaml:\n  hosts:\n  - {name: alpha, address: 192.0.2.1}\n  \
         - {name: beta, address: 192.0.2.2}\n  - {name: gamma, address: 192.0.2.3, nodes: 4}\n\n\
         Change it and run the command again to add, remove or replace hosts.",
        &["cluster plan --hosts hosts.yaml"],
    ))]
    Plan(PlanArgs),
    /// Run the members of this host, as planned
    #[command(after_help = examples(&["cluster join squall-plan/alpha"]))]
    Join(JoinArgs),
    /// Take a host that is not in the list any more out of the cluster
    #[command(after_help = examples(&["cluster leave gamma --plan squall-plan"]))]
    Leave(LeaveArgs),
    /// Stop all members; the data stays unless --delete is given
    Down(DownArgs),
}

#[derive(Debug, Clone, Args)]
pub struct DirArgs {
    /// Folder of the cluster [default: .squall in this folder or one above]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
}

/// The size and options of a new cluster.
#[derive(Debug, Args)]
pub struct ShapeArgs {
    /// Number of apiservers [default: 3]
    #[arg(long)]
    pub apiservers: Option<usize>,
    /// Number of controller-managers [default: 2]
    #[arg(long)]
    pub controller_managers: Option<usize>,
    /// Number of nodes [default: 3]. From 16 on, they share a process
    #[arg(long)]
    pub nodes: Option<usize>,
    /// Give each node processes of its own, however many there are
    #[arg(long)]
    pub processes: bool,
    /// Run all nodes in one process, however few there are: it costs less, but no node can be frozen alone
    #[arg(long, conflicts_with_all = ["processes", "links"])]
    pub shared: bool,
    /// Timing: Kubernetes' constants, or all of them divided by ten [default: fast]
    #[arg(long, value_enum)]
    pub timing: Option<TimingProfile>,
    /// Connect the members through links that the command "fault" can cut and slow down
    #[arg(long)]
    pub links: bool,
    /// Let services try another pod when one refuses a connection, which Kubernetes does not
    #[arg(long)]
    pub retry_backends: bool,
    /// Keep no journal of the changes and their authors, which "history" and "--at" read
    #[arg(long)]
    pub no_journal: bool,
    /// What it wrote is in the journal
    #[arg(long, hide = true, conflicts_with = "no_journal")]
    pub write_log: bool,
    /// Parts to leave out, for programs of others that take their place
    #[arg(long, value_name = "PARTS", value_enum, value_delimiter = ',')]
    pub without: Vec<Part>,
    /// File that describes images, in addition to the built-in ones
    #[arg(long, value_name = "FILE")]
    pub images: Option<PathBuf>,
    /// Pull no image that is in no catalogue. Without this, such an image is a small web server
    #[arg(long)]
    pub strict_images: bool,
    /// How to run the programs of images such as process:./web: auto (in namespaces, or else under Landlock), isolated
    /// (only in namespaces), plain (unconfined, with all of your rights) or off [default: auto]
    #[arg(long, value_name = "HOW", value_enum, hide_possible_values = true)]
    pub process_images: Option<ProcessImages>,
}

#[derive(Debug, Args)]
pub struct UpArgs {
    #[command(flatten)]
    pub shape: ShapeArgs,
    /// Return when the cluster is ready, and leave it running
    #[arg(long)]
    pub detach: bool,
    /// Stop the cluster as soon as the process with this id has ended, and delete it if this command has created it
    #[arg(long, value_name = "PID", conflicts_with = "detach")]
    pub end_with: Option<u32>,
    #[command(flatten)]
    pub dir: DirArgs,
}

#[derive(Debug, Args)]
pub struct StatusArgs {
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
    #[command(flatten)]
    pub dir: DirArgs,
}

#[derive(Debug, Args)]
pub struct MemberArgs {
    /// Members: apiserver-0, controller-manager-1, kubelet-2, runtime-2, or node-2 for a kubelet and its runtime
    #[arg(required = true)]
    pub members: Vec<String>,
    #[command(flatten)]
    pub dir: DirArgs,
}

#[derive(Debug, Args)]
pub struct AddArgs {
    /// Role of the new member
    #[arg(value_enum)]
    pub what: Addable,
    #[command(flatten)]
    pub dir: DirArgs,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Addable {
    /// An apiserver
    Apiserver,
}

#[derive(Debug, Args)]
pub struct RemoveArgs {
    /// Apiserver to remove, like apiserver-1
    pub member: String,
    #[command(flatten)]
    pub dir: DirArgs,
}

#[derive(Debug, Args)]
pub struct LogsArgs {
    /// Name of the member, like apiserver-0
    pub member: String,
    #[command(flatten)]
    pub dir: DirArgs,
}

#[derive(Debug, Args)]
pub struct DownArgs {
    /// Also delete the folder with all data
    #[arg(long)]
    pub delete: bool,
    #[command(flatten)]
    pub dir: DirArgs,
}

/// The folder of a plan, if no flag names another.
const PLAN: &str = "squall-plan";

#[derive(Debug, Args)]
pub struct PlanArgs {
    /// YAML file with the list of hosts
    #[arg(long, value_name = "FILE")]
    pub hosts: PathBuf,
    /// Folder for the plan, which has the cluster's secrets
    #[arg(long, value_name = "DIR", default_value = PLAN)]
    pub plan: PathBuf,
    /// Also write the values of the Helm chart, to run each host as a pod of a Kubernetes cluster
    #[arg(long, value_name = "FILE")]
    pub values: Option<PathBuf>,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct JoinArgs {
    /// Folder of this host in the plan, or its copy
    pub folder: PathBuf,
    /// Copy the folder to this one first, and keep all data there
    #[arg(long = "in", value_name = "DIR")]
    pub elsewhere: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct LeaveArgs {
    /// Name of the host
    pub host: String,
    /// Folder of the plan
    #[arg(long, value_name = "DIR", default_value = PLAN)]
    pub plan: PathBuf,
}

#[derive(Debug, Subcommand)]
pub enum SnapshotCommand {
    /// Save all data of the apiservers to a file
    #[command(after_help = examples(&["snapshot save before.snapshot"]))]
    Save(SaveArgs),
    /// Check a snapshot and summarize its content
    #[command(after_help = examples(&["snapshot status before.snapshot -o json"]))]
    Status(SummaryArgs),
    /// Create a new cluster from a snapshot
    #[command(after_help = examples_below(
        "First stop the cluster that the snapshot was taken from: the restored services and pods have the same \
         addresses.",
        &["snapshot restore before.snapshot --dir again", "cluster up --dir again"],
    ))]
    Restore(RestoreArgs),
}

#[derive(Debug, Args)]
pub struct SaveArgs {
    /// File to write; an existing file is replaced only when the new one is complete
    pub file: PathBuf,
}

#[derive(Debug, Args)]
pub struct SummaryArgs {
    /// Snapshot file
    pub file: PathBuf,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct RestoreArgs {
    /// Snapshot file
    pub file: PathBuf,
    #[command(flatten)]
    pub shape: ShapeArgs,
    /// Folder of the new cluster
    #[arg(long, default_value = ".squall", value_name = "DIR")]
    pub dir: PathBuf,
}
