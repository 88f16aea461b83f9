//! The clap definitions of the command line. The commands are implemented in `commands`.

mod access;
mod chaos;
mod cluster;
mod create;
mod data;
mod extension;
mod fault;
mod grpc;
mod help;
mod hints;
mod image;
mod intent;
mod kubectl_flags;
mod lab;
mod node;
mod parse;
mod read;
mod rollout;
#[cfg(test)]
pub mod samples;
mod scope;
mod set;
mod snapshot;
mod sweep;
mod tools;
mod top;
mod ui;
mod why;
mod write;

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{OsStringValueParser, TypedValueParser};
use clap::{Args, Parser, Subcommand, ValueHint};
use squall_cluster::own_name;
use squall_kubeconfig::Overrides;
use squall_lab::help::{examples, examples_below};

pub use access::{
    AuthCommand, CanIArgs, CreateBindingArgs, CreateClusterRoleArgs, CreateRoleArgs, CreateTokenArgs, RuleArgs,
    TokenOutput, WhoamiArgs,
};
pub use chaos::{
    ChaosCommand, ChaosListArgs, ChaosRandomArgs, ChaosRunArgs, FaultNumber, JudgeArgs, MergeArgs, ReplayArgs,
    ReportArgs, Seeds, Shard,
};
pub use cluster::{
    AddArgs, CertificatesArgs, ClusterCommand, DownArgs, JoinArgs, LeaveArgs, LogsArgs, MemberRole, PlanArgs,
    RemoveArgs, RequestArgs, StatusArgs, TopologyArgs, UpArgs,
};
pub use create::{
    CreateArgs, CreateBudgetArgs, CreateCommand, CreateCronJobArgs, CreateDeploymentArgs, CreateIngressArgs,
    CreateJobArgs, CreatePriorityClassArgs, CreateQuotaArgs, CreateServiceArgs, CreateServiceCommand,
};
pub use data::{
    CreateConfigMapArgs, CreateRegistrySecretArgs, CreateSecretArgs, CreateSecretCommand, CreateTlsSecretArgs,
    EntryArgs,
};
pub use extension::Extension;
pub use fault::{ExperimentArgs, FaultCommand, FaultFlags, FaultListArgs, HealArgs, InjectArgs};
pub use grpc::GrpcCommand;
pub use help::{DEFINITION, command};
pub use hints::with_hint;
pub use image::ImageCommand;
pub use intent::Intent;
pub(crate) use kubectl_flags::get_matches;
pub use lab::{DoctorArgs, LabArgs, SoakArgs, StatusOutput};
pub use node::{CordonArgs, DrainArgs, TaintArgs};
pub use read::{
    ApiResourcesArgs, DescribeArgs, DiffArgs, EventsArgs, ExplainArgs, GetArgs, HistoryArgs, PodLogsArgs, SelectArgs,
    VersionArgs, WaitArgs,
};
pub use rollout::{
    RollingUpdateArgs, RolloutChangeArgs, RolloutCommand, RolloutHistoryArgs, RolloutStatusArgs, RolloutTargets,
    RolloutUndoArgs,
};
pub use scope::{Scope, hide_unused_flags};
pub use set::{SetArgs, SetCommand, SetEnvArgs, SetResourcesArgs};
pub use snapshot::{RestoreArgs, SaveArgs, SnapshotCommand, SummaryArgs};
pub use sweep::{MapArgs, SweepArgs};
pub use tools::{ToolArgs, definition, not_in_this_build};
pub use top::{SortResource, TopCommand, TopNodeArgs, TopPodArgs};
pub use ui::{UiArgs, WatchArgs};
pub use why::WhyArgs;
pub use write::{
    ApplyArgs, ApplyCommand, AutoscaleArgs, ChangeArgs, CreationArgs, DeleteArgs, DeletionArgs, DryRun, EditArgs,
    ExposeArgs, FileArgs, ManifestArgs, MetadataArgs, PatchArgs, PatchType, ReplaceArgs, RunArgs, ScaleArgs,
    Subresource,
};

/// A Raft-replicated, Kubernetes-compatible cluster of gRPC processes that you break on purpose.
#[derive(Debug, Parser)]
#[command(name = own_name(), bin_name = own_name(), version)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
    #[command(flatten)]
    pub global: Global,
}

/// Flags that every command accepts. [`Scope`] says where they have an effect.
#[derive(Debug, Clone, Args)]
pub struct Global {
    /// Directory of the cluster, if it is not the nearest .squall
    #[arg(id = scope::DIR, long = "dir", global = true, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub dir: Option<PathBuf>,
    /// Kubeconfig file of the cluster
    ///
    /// Commands for objects default to $KUBECONFIG, then to the nearest .squall, and then, if they only read, to
    /// ~/.kube/config. Commands for processes and faults default to the nearest .squall.
    #[arg(long, global = true, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(value_parser = OsStringValueParser::new().map(PathBuf::from))]
    pub kubeconfig: Option<PathBuf>,
    /// Namespace to use [default: the namespace of the context]
    #[arg(short, long, global = true)]
    pub namespace: Option<String>,
    /// Timeout for each request, like 5s
    #[arg(long, global = true, value_name = "DURATION", value_parser = parse::request_timeout)]
    pub request_timeout: Option<Duration>,
    /// Log requests to stderr
    ///
    /// Level 6 logs one line per request. Level 8 adds truncated bodies, and level 9 adds full bodies.
    #[arg(short, long = "v", global = true, value_name = "LEVEL", default_value_t = 0, hide_default_value = true)]
    pub verbosity: u8,
    #[command(flatten)]
    pub connection: Overrides,
    /// The cluster that the command works on.
    #[arg(skip)]
    pub scope: Scope,
    /// What the command needs from its cluster.
    #[arg(skip)]
    pub intent: Intent,
    /// Whether the program runs as `kubectl why`, and so must choose the same cluster as kubectl.
    #[arg(skip)]
    pub is_kubectl_plugin: bool,
    /// What the full command line adds, unless this is the `ctl` binary or a simulated command.
    #[arg(skip)]
    pub extension: Option<&'static Extension>,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Kill the leaders and cut off the client during updates, and compare
    #[command(after_help = examples_below(
        "Starts a temporary cluster and updates an example Deployment from v1 to v2 under HTTP load. During the \
         rollout, the apiserver leader and the controller-manager leader are killed and restarted. Then the \
         client's network is cut during a rolling-update and during a Deployment's rollout. Exits with 0 if \
         every check passes, and with 4 if the run proves nothing, as on a machine that is too busy.",
        &["demo", "demo -o json > result.json"],
    ))]
    Demo(LabArgs),
    /// Test what your users would see during a rollout or a disruption
    #[command(after_help = examples_below(help::TEST_DESCRIPTION, &help::TEST_EXAMPLES))]
    Test(ToolArgs),
    /// Crash a controller at each of its writes, and delay its watches
    #[command(after_help = examples_below(
        "The controller can be any program that reads KUBECONFIG. It first runs without faults, and then once for \
         each fault plan (a fault and the request at which to inject it). All runs use temporary clusters.\n\n\
         Exit codes: 0 if no rule was violated, 1 if a rule was violated, 2 for invalid usage, 4 if no fault was \
         triggered or the run was interrupted.",
        &[
            "explore ./my-operator",
            "explore ./my-operator -f crd.yaml -f box.yaml --then 'scale box one --replicas=5'",
            "explore --time-limit 5m --junit explore.xml -- bin/manager --metrics-bind-address=0",
            "explore ./my-operator --new              generate an explore.yaml to start from",
        ],
    ))]
    Explore(ToolArgs),
    /// Install replacements for the envtest binaries of a test suite
    #[command(after_help = examples_below(
        "Installs \"etcd\", \"kube-apiserver\" and \"kubectl\" into a directory, and prints the shell command that \
         sets KUBEBUILDER_ASSETS. As with envtest, only the API runs by default. Set SQUALL_ENVTEST=gc to add garbage \
         collection and namespace deletion, or SQUALL_ENVTEST=all to run a full cluster.",
        &["envtest bin/assets", "envtest /tmp/assets > env.sh && . ./env.sh && go test ./..."],
    ))]
    Envtest(ToolArgs),
    /// Check that no write is lost while apiservers are killed and cut off
    #[command(after_help = examples(&["soak", "soak --writes 1000000 --faults 200 --seed 7"]))]
    Soak(SoakArgs),
    /// Run scenarios that inject faults into a rollout, and give a verdict
    #[command(subcommand)]
    Chaos(ChaosCommand),
    /// Inject network, disk, clock, watch, process and pod faults into a cluster
    #[command(subcommand)]
    Fault(FaultCommand),
    /// Watch, break and replay the cluster in a web UI
    Ui(UiArgs),
    /// Show a live view of the cluster in the terminal
    Watch(WatchArgs),
    /// Run benchmarks on temporary clusters
    Bench(ToolArgs),
    /// Start, inspect and stop a local cluster and its processes (members)
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Save, verify and restore snapshots of the cluster's data
    #[command(subcommand)]
    Snapshot(SnapshotCommand),
    /// Load, pull, list and prune real container images
    #[command(subcommand)]
    Image(ImageCommand),
    #[command(flatten)]
    Read(ReadCommand),
    #[command(flatten)]
    Change(ChangeCommand),
    /// Describe the fields of a resource type
    #[command(after_help = examples(&["explain deployment.spec.strategy.rollingUpdate"]))]
    Explain(ExplainArgs),
    /// List the resource types
    ApiResources(ApiResourcesArgs),
    /// Show the client and server versions
    Version(VersionArgs),
    /// Check what this host allows, and show how to enable what is missing
    #[command(after_help = examples_below(
        "Exits with 1 only if clusters or tests cannot run at all.",
        &["doctor", "doctor -o json"],
    ))]
    Doctor(DoctorArgs),
    /// Write the .proto files and credentials for other gRPC clients
    #[command(subcommand)]
    Grpc(GrpcCommand),
    /// Show the kubeconfig, or set the default namespace
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Create a link to this binary for each component
    #[command(after_help = examples(&["link target/bin", "link ~/.local/bin"]))]
    Link {
        /// Directory for the links, which should be on your PATH
        dir: PathBuf,
    },
    /// Generate a shell completion script
    #[command(after_help = format!("Example:\n  source <({} completion bash)", own_name()))]
    Completion {
        /// Shell to generate the script for
        shell: clap_complete::Shell,
    },
    /// Generate the man pages
    #[command(hide = true)]
    ManPages {
        /// Directory to write the man pages to
        dir: PathBuf,
    },
}

/// Commands that read objects.
#[derive(Debug, Subcommand)]
pub enum ReadCommand {
    /// Show objects
    #[command(after_help = examples(&[
        "get po",
        "get svc,po,rs -o wide",
        "get deployment kubia -o yaml",
        "get po -o jsonpath='{range .items[*]}{.metadata.name}{\"\\n\"}{end}'",
        "get po -w",
    ]))]
    Get(GetArgs),
    /// Show objects in detail, with related objects and events
    #[command(after_help = examples(&[
        "describe deployment kubia",
        "describe po -l app=kubia",
        "describe rc kubia    describe each one whose name starts with kubia",
    ]))]
    Describe(DescribeArgs),
    /// Show every change to an object or namespace, and who made it
    #[command(after_help = examples_below(
        "The apiserver records every change in a journal. When the journal is full, the oldest changes are dropped.",
        &[
            "history deployment kubia",
            "history po,rs --since 1042",
            "history -w                    follow the whole namespace",
            "get po --at 1042              show the pods as of that revision",
        ],
    ))]
    History(HistoryArgs),
    /// Explain what a rollout, pod or node is waiting for, and suggest a fix
    #[command(after_help = examples(&[
        "why                     explain everything that is stuck",
        "why kubia               explain one object, and try its fixes in a simulation",
        "why deploy/kubia --wait --timeout 10m",
        "why pod kubia-59d857b444-2z5qd -o json",
    ]))]
    Why(WhyArgs),
    /// Show events, oldest first
    #[command(after_help = examples(&["events", "events --for deployment/kubia -w"]))]
    Events(EventsArgs),
    /// Show container logs
    #[command(after_help = examples(&[
        "logs kubia-59d857b444-2z5qd",
        "logs deployment/kubia -f",
        "logs -l app=kubia --prefix",
    ]))]
    Logs(PodLogsArgs),
    /// Wait until objects meet a condition
    #[command(after_help = examples(&[
        "wait --for=condition=Available deployment/kubia",
        "wait --for=jsonpath='{.status.phase}'=Running pod/kubia",
        "wait --for=delete pod/kubia --timeout=60s",
    ]))]
    #[command(mut_arg("recursive", kubectl_flags::on_by_default))]
    Wait(WaitArgs),
    /// Show what apply would change, and exit with 1 if there are differences
    #[command(after_help = examples(&["diff -f examples/chapter/kubia-deployment-v2.yaml"]))]
    Diff(DiffArgs),
    /// Show the CPU and memory usage of pods or nodes
    #[command(subcommand)]
    Top(TopCommand),
    /// Inspect your identity and permissions
    #[command(subcommand)]
    Auth(AuthCommand),
}

/// Commands that change objects.
#[derive(Debug, Subcommand)]
pub enum ChangeCommand {
    /// Create objects from files or from arguments
    #[command(after_help = examples(&[
        "create -f examples/chapter/kubia-deployment-v1.yaml",
        "create namespace lab",
        "create deployment web --image=luksa/kubia:v1 --replicas=3",
    ]))]
    Create(CreateArgs),
    /// Create or update objects to match files
    #[command(after_help = examples(&[
        "apply -f examples/chapter/kubia-deployment-v2.yaml",
        "apply --server-side -f kubia.yaml",
        "apply --force -f kubia.yaml    recreate the objects that cannot be patched",
        "apply --prune -l app=kubia -f manifests/",
        "apply view-last-applied deployment kubia",
    ]))]
    Apply(ApplyArgs),
    /// Replace objects with the definitions in files
    #[command(after_help = examples(&["replace -f kubia.yaml", "replace --force -f kubia.yaml    delete first"]))]
    Replace(ReplaceArgs),
    /// Delete objects
    #[command(after_help = examples(&[
        "delete deployment kubia",
        "delete -f kubia.yaml",
        "delete rc kubia-v1 --cascade=orphan",
    ]))]
    Delete(DeleteArgs),
    /// Edit objects in an editor
    #[command(after_help = examples_below("Uses KUBE_EDITOR, then EDITOR, and falls back to vi.", &["edit rc kubia-v1"]))]
    Edit(EditArgs),
    /// Set the number of replicas
    #[command(after_help = examples(&["scale deployment kubia --replicas=5"]))]
    Scale(ScaleArgs),
    /// Create a HorizontalPodAutoscaler for a workload
    #[command(after_help = examples(&["autoscale deployment kubia --min=2 --max=5 --cpu-percent=80"]))]
    Autoscale(AutoscaleArgs),
    /// Create a service for the pods of an object
    #[command(after_help = examples(&[
        "expose deployment kubia --port=80 --target-port=8080",
        "expose pod kubia --port=8080 --type=NodePort",
    ]))]
    Expose(ExposeArgs),
    /// Create a pod from an image
    #[command(after_help = examples(&[
        "run kubia --image=luksa/kubia:v1 --port=8080",
        "run once --image=busybox --restart=Never -- sh -c 'exit 0'",
    ]))]
    Run(RunArgs),
    /// Set the images, environment, resources or selector of objects
    #[command(subcommand)]
    Set(SetCommand),
    /// Change objects with a patch
    #[command(after_help = examples(&[
        "patch deployment kubia -p '{\"spec\": {\"minReadySeconds\": 10}}'",
        "patch deployment kubia --type json -p '[{\"op\": \"remove\", \"path\": \"/spec/minReadySeconds\"}]'",
    ]))]
    Patch(PatchArgs),
    /// Set and remove labels
    #[command(after_help = examples(&["label pod kubia tier=web", "label pod kubia tier-"]))]
    Label(MetadataArgs),
    /// Set and remove annotations
    #[command(after_help = examples(&["annotate deployment kubia kubernetes.io/change-cause='image v4'"]))]
    Annotate(MetadataArgs),
    /// Follow, pause, restart and undo rollouts
    #[command(subcommand)]
    Rollout(RolloutCommand),
    /// Update the pods of a ReplicationController from the client (deprecated)
    #[command(after_help = examples_below(
        "The update is driven by this command, so it stops halfway if the command is interrupted. Run the command \
         again to resume the update, or add --rollback to undo it.",
        &[
            "rolling-update kubia-v1 kubia-v2 --image=luksa/kubia:v2",
            "rolling-update kubia --image=luksa/kubia:v2          keep the controller's name",
            "rolling-update kubia-v1 -f kubia-rc-v2.yaml",
            "rolling-update kubia-v1 kubia-v2 --rollback",
        ],
    ))]
    RollingUpdate(RollingUpdateArgs),
    /// Mark nodes as unschedulable
    Cordon(CordonArgs),
    /// Mark nodes as schedulable again
    Uncordon(CordonArgs),
    /// Cordon nodes and evict their pods, respecting PodDisruptionBudgets
    #[command(after_help = examples(&["drain node-1 --timeout=2m"]))]
    Drain(DrainArgs),
    /// Set and remove taints on nodes
    #[command(after_help = examples(&["taint node node-1 disk=slow:NoSchedule", "taint node node-1 disk-"]))]
    Taint(TaintArgs),
}

#[derive(Debug, Subcommand)]
pub enum ConfigCommand {
    /// Show the kubeconfig with credentials redacted
    View,
    /// Show the name of the current context
    CurrentContext,
    /// List all contexts
    GetContexts,
    /// Set the default namespace, the cluster or the user of a context
    ///
    /// For example, "config set-context --current --namespace=shop" makes shop the default namespace of the current
    /// context.
    SetContext {
        /// Name of the context
        name: Option<String>,
        /// Change the current context
        #[arg(long)]
        current: bool,
    },
}
