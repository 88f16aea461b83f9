//! The flags of `squall cluster`. A member is one process of a cluster, such as `apiserver-0`.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand, ValueEnum};
use squall_cluster::{Part, ProcessImages, Recovery, TimingProfile};
use squall_lab::help::{examples, examples_below};

use super::lab::StatusOutput;

#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Start a cluster, or restart its stopped members
    ///
    /// A member is one process of the cluster, such as apiserver-0 or kubelet-2.
    #[command(after_help = examples(&[
        "cluster up --detach",
        "cluster up --nodes 5 --timing k8s",
        "cluster up --nodes 1000 --timing k8s",
    ]))]
    Up(UpArgs),
    /// Show the state of every member (process) of the cluster
    Status(StatusArgs),
    /// Check that all apiservers have the same state
    #[command(
        after_help = "Exits with 0 if the states match at the current revision, or 1 if they differ, or an apiserver lags or does not respond."
    )]
    Check,
    /// Show the metrics of an apiserver in Prometheus format
    #[command(after_help = examples(&["cluster metrics apiserver-0 | grep fsync"]))]
    Metrics(LogsArgs),
    /// Send requests to a Service, and count the responses of each version
    #[command(after_help = examples(&["cluster request kubia", "cluster request web --port metrics --count 10"]))]
    Request(RequestArgs),
    /// Start another node, or another apiserver in the Raft group
    #[command(after_help = examples(&["cluster add node", "cluster add apiserver"]))]
    Add(AddArgs),
    /// Remove a node, or an apiserver with its data
    #[command(after_help = examples_below(
        "The apiserver does not need to be running. To replace an apiserver whose data is lost, remove it and \
         add another. The pods of a node die with it, unless you drain it first.",
        &["cluster remove apiserver-1", "cluster add apiserver", "cluster remove node-2"],
    ))]
    Remove(RemoveArgs),
    /// Show the log of a member
    Logs(LogsArgs),
    /// Print where other programs reach a port of a Service, a pod or an apiserver
    #[command(after_help = examples_below(
        "This is the address itself, unless another program has its port or you may not listen on that port.",
        &["cluster address 127.64.0.10:80"],
    ))]
    Address {
        /// Address as the cluster's objects show it
        #[arg(value_name = "IP:PORT")]
        address: SocketAddr,
    },
    /// Write the certificates and the kubeconfig for a cluster that you start by hand
    #[command(after_help = examples_below(
        "Nothing is started. The help of apiserver, controller-manager and kubelet-sim shows how to run them.",
        &["cluster certificates my-cluster", "cluster certificates my-cluster --apiservers 1"],
    ))]
    Certificates(CertificatesArgs),
    /// Generate the certificates, flags and routes for a multi-host cluster
    #[command(after_help = examples_below(
        "Example hosts.yaml:\n  hosts:\n  - {name: alpha, address: 192.0.2.1}\n  \
         - {name: beta, address: 192.0.2.2}\n  - {name: gamma, address: 192.0.2.3, nodes: 4}\n\n\
         Edit the file and run the command again to add, remove or replace hosts.",
        &["cluster plan --hosts hosts.yaml"],
    ))]
    Plan(PlanArgs),
    /// Join a multi-host cluster by running the members planned for this host
    #[command(after_help = examples(&["cluster join squall-plan/alpha"]))]
    Join(JoinArgs),
    /// Remove a host from a multi-host cluster
    ///
    /// Before you run this command, delete the host from the hosts file and run "cluster plan" again.
    #[command(after_help = examples(&["cluster leave gamma --plan squall-plan"]))]
    Leave(LeaveArgs),
    /// Stop all members, keeping their data unless --delete is given
    Down(DownArgs),
}

#[derive(Debug, Args)]
pub struct CertificatesArgs {
    /// Directory to write to
    pub dir: PathBuf,
    /// Number of apiservers
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=9))]
    pub apiservers: u8,
    /// Number of nodes
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(..=192))]
    pub nodes: u8,
}

/// The size and options of a new cluster.
#[derive(Debug, Args)]
pub struct TopologyArgs {
    /// Number of apiservers [default: 3]
    #[arg(long)]
    pub apiservers: Option<usize>,
    /// Number of controller-managers [default: 2]
    #[arg(long)]
    pub controller_managers: Option<usize>,
    /// Number of nodes [default: 3]
    ///
    /// With 16 or more nodes, all nodes run in one process.
    #[arg(long)]
    pub nodes: Option<usize>,
    /// Give each node its own kubelet process and runtime process
    ///
    /// By default, a cluster with 16 or more nodes runs all nodes in one process.
    #[arg(long)]
    pub processes: bool,
    /// Run all nodes in one process (the member crowd-0), regardless of their number
    ///
    /// This uses fewer resources, but nodes cannot be frozen individually.
    #[arg(long, conflicts_with_all = ["processes", "links"])]
    pub multi_node_kubelet: bool,
    /// Timing profile of the cluster [default: fast]
    #[arg(long, value_enum)]
    pub timing: Option<TimingProfile>,
    /// How to recover from faults [default: kubernetes]
    #[arg(long, value_name = "MODE", value_enum)]
    pub recovery: Option<Recovery>,
    /// Route all connections through a link proxy, as scenarios do
    ///
    /// Network faults also work without it. With it, the peer `client` means only the programs that use the kubeconfig
    /// .squall/run/client-0.kubeconfig, so that other clients can watch.
    #[arg(long)]
    pub links: bool,
    /// Try another pod of a Service when a connection is refused
    ///
    /// Kubernetes does not retry such connections.
    #[arg(long)]
    pub retry_backends: bool,
    /// Delay endpoint removal by up to one second, to imitate a slow kube-proxy
    #[arg(long)]
    pub late_services: bool,
    /// Do not record changes in the journal
    ///
    /// The "history" command and the --at flag read the journal, so they do not work without it.
    #[arg(long)]
    pub no_journal: bool,
    /// Components to leave out, so that you can run your own
    #[arg(long, value_name = "COMPONENTS", value_enum, value_delimiter = ',')]
    pub without: Vec<Part>,
    /// Image catalog to use in addition to the built-in images
    ///
    /// An image catalog is a YAML file that describes how simulated images behave.
    #[arg(long, value_name = "FILE")]
    pub images: Option<PathBuf>,
    /// Fail the pull of any image that is not in an image catalog
    ///
    /// By default, an unknown image is simulated as a small web server.
    #[arg(long)]
    pub strict_images: bool,
    /// How to run real programs in pods [default: auto]
    ///
    /// A process image, such as process:./web, runs a program from this machine instead of a simulated container.
    /// "auto" runs the program only in Linux namespaces. "isolated" also requires them for real images. "landlock" falls
    /// back to Landlock, under which the program can read the project and use the network. "plain" runs
    /// the program unconfined, with all of your privileges. "off" never runs the program.
    #[arg(long, value_name = "MODE", value_enum, hide_possible_values = true)]
    pub process_images: Option<ProcessImages>,
}

#[derive(Debug, Args)]
pub struct UpArgs {
    #[command(flatten)]
    pub topology: TopologyArgs,
    /// Pull and run real container images instead of simulating them: all, or those that match a pattern
    ///
    /// For example, --real-images=nginx,ghcr.io/me/* selects every tag of nginx and every image below ghcr.io/me. Images
    /// come from the image cache, from Docker or Podman, or from their registry with your logins.
    #[arg(long, value_name = "PATTERNS", num_args = 0..=1, require_equals = true, default_missing_value = "*", value_delimiter = ',')]
    pub real_images: Vec<String>,
    /// Run in the background, and return when the cluster is ready
    #[arg(long)]
    pub detach: bool,
    /// Stop the cluster when the process with this PID exits
    ///
    /// If this command created the cluster, the cluster is also deleted.
    #[arg(long, value_name = "PID", conflicts_with = "detach")]
    pub exit_with: Option<u32>,
}

#[derive(Debug, Args)]
pub struct StatusArgs {
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct RequestArgs {
    /// Name of the Service
    pub service: String,
    /// Name or number of its port [default: the first]
    #[arg(long)]
    pub port: Option<String>,
    /// Number of requests, each on a new connection
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub count: u32,
}

#[derive(Debug, Args)]
pub struct AddArgs {
    /// Role of the new member
    #[arg(value_enum)]
    pub role: MemberRole,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum MemberRole {
    /// An apiserver
    Apiserver,
    /// A node
    Node,
}

#[derive(Debug, Args)]
pub struct RemoveArgs {
    /// Apiserver or node to remove, like apiserver-1 or node-2
    pub member: String,
}

#[derive(Debug, Args)]
pub struct LogsArgs {
    /// Name of the member, like apiserver-0
    pub member: String,
}

#[derive(Debug, Args)]
pub struct DownArgs {
    /// Also delete the cluster directory and all of its data
    #[arg(long)]
    pub delete: bool,
}

/// The default directory for a multi-host plan.
const DEFAULT_PLAN_DIR: &str = "squall-plan";

#[derive(Debug, Args)]
pub struct PlanArgs {
    /// YAML file with the list of hosts
    #[arg(long, value_name = "FILE")]
    pub hosts: PathBuf,
    /// Directory to write the plan to; it will contain the cluster's secrets
    #[arg(long, value_name = "DIR", default_value = DEFAULT_PLAN_DIR)]
    pub plan: PathBuf,
    /// Also write values for Squall's Helm chart, which runs Squall inside Kubernetes with one pod per host
    #[arg(long, value_name = "FILE")]
    pub values: Option<PathBuf>,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct JoinArgs {
    /// The directory that "cluster plan" wrote for this host, or a copy of it
    pub dir: PathBuf,
    /// Store this host's data in this directory
    ///
    /// Squall first copies the directory that `cluster plan` wrote for the host. The members then run from the copy.
    #[arg(long = "in", value_name = "DIR")]
    pub copy_to: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct LeaveArgs {
    /// Name of the host
    pub host: String,
    /// Directory that "cluster plan" wrote the plan to [default: squall-plan]
    #[arg(long, value_name = "DIR")]
    pub plan: Option<PathBuf>,
}

impl LeaveArgs {
    /// Returns the directory of the plan.
    pub fn plan(&self) -> &Path {
        self.plan.as_deref().unwrap_or(Path::new(DEFAULT_PLAN_DIR))
    }
}
