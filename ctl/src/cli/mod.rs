//! The command line as clap definitions. No logic.

mod access;
mod bench;
mod chaos;
mod cluster;
mod create;
mod data;
#[cfg(test)]
mod earlier;
mod explore;
mod fault;
mod help;
mod hints;
mod lab;
mod node;
mod read;
mod rollout;
mod set;
mod test;
mod top;
mod ui;
mod write;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand};
use squall_cluster::own_name;
use squall_lab::help::{examples, examples_below};

pub use access::{
    AuthCommand, CanIArgs, CreateBindingArgs, CreateClusterRoleArgs, CreateRoleArgs, CreateTokenArgs, RuleArgs,
    TokenOutput, WhoamiArgs,
};
pub use bench::{
    BenchAllArgs, BenchArgs, BenchCommand, BenchFailoverArgs, BenchRolloutArgs, BenchScaleArgs, BenchSizeArgs,
    BenchStartupArgs, BenchStoreArgs,
};
pub use chaos::{ChaosCommand, ChaosListArgs, ChaosRandomArgs, ChaosRunArgs, MergeArgs, ReplayArgs, ReportArgs, Shard};
pub use cluster::{
    AddArgs, Addable, ClusterCommand, DirArgs, DownArgs, JoinArgs, LeaveArgs, LogsArgs, MemberArgs, PlanArgs,
    RemoveArgs, RestoreArgs, SaveArgs, ShapeArgs, SnapshotCommand, StatusArgs, SummaryArgs, UpArgs,
};
pub use create::{
    CreateArgs, CreateBudgetArgs, CreateCommand, CreateCronJobArgs, CreateDeploymentArgs, CreateIngressArgs,
    CreateJobArgs, CreatePriorityClassArgs, CreateQuotaArgs, CreateServiceArgs, CreateServiceCommand,
};
pub use data::{
    CreateConfigMapArgs, CreateRegistrySecretArgs, CreateSecretArgs, CreateSecretCommand, CreateTlsSecretArgs,
    EntryArgs,
};
pub use explore::{EnvtestArgs, ExploreArgs};
pub use fault::{ByHand, FaultCommand, FaultFlags, FaultListArgs, HealArgs};
pub use help::command;
pub use hints::hinted;
pub use lab::{LabArgs, SoakArgs, StatusOutput};
pub use node::{CordonArgs, DrainArgs, TaintArgs};
pub use read::{
    ApiResourcesArgs, DescribeArgs, DiffArgs, EventsArgs, ExplainArgs, GetArgs, HistoryArgs, PodLogsArgs, SelectArgs,
    VersionArgs, WaitArgs, WhyArgs,
};
pub use rollout::{
    RollingUpdateArgs, RolloutChangeArgs, RolloutCommand, RolloutHistoryArgs, RolloutStatusArgs, RolloutTargets,
    RolloutUndoArgs,
};
pub use set::{SetArgs, SetCommand, SetEnvArgs, SetResourcesArgs};
pub use test::{FailOn, TestArgs, TestOutput};
pub use top::{TopCommand, TopNodeArgs, TopPodArgs, Used};
pub use ui::{UiArgs, WatchArgs};
pub use write::{
    ApplyArgs, ApplyCommand, AutoscaleArgs, ChangeArgs, DeleteArgs, DryRun, EditArgs, ExposeArgs, FileArgs,
    ManifestArgs, MarkArgs, Part, PatchArgs, PatchForm, ReplaceArgs, RunArgs, ScaleArgs,
};

/// A crash lab for rollouts: a real, Raft-replicated, Kubernetes-shaped control plane on your laptop.
#[derive(Debug, Parser)]
#[command(name = own_name(), bin_name = own_name(), version, after_help = examples(&[
    "set image deployment kubia nodejs=luksa/kubia:v2",
    "rollout status deployment kubia",
    "why deployment kubia                     show what the rollout is waiting for",
    "cluster kill apiserver-0                 crash an apiserver: nothing is lost",
]))]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
    #[command(flatten)]
    pub global: Global,
}

/// Flags that every command accepts.
#[derive(Debug, Clone, Args)]
pub struct Global {
    /// Kubeconfig file [default: $KUBECONFIG, else .squall/kubeconfig in this folder or one above]
    #[arg(long, global = true, value_name = "FILE")]
    pub kubeconfig: Option<PathBuf>,
    /// Context of the kubeconfig [default: the current one]
    #[arg(long, global = true, value_name = "NAME")]
    pub context: Option<String>,
    /// Namespace [default: the one in the kubeconfig]
    #[arg(short, long, global = true)]
    pub namespace: Option<String>,
    /// Send requests only to this apiserver
    #[arg(short, long, global = true, value_name = "URL")]
    pub server: Option<String>,
    /// Time limit of each request, like 5s
    #[arg(long, global = true, value_name = "DURATION", value_parser = squall_api::duration::parse)]
    pub request_timeout: Option<Duration>,
    /// Log requests to standard error: 6 one line each, 8 with truncated bodies, 9 with full bodies
    #[arg(short, long = "v", global = true, value_name = "LEVEL", default_value_t = 0, hide_default_value = true)]
    pub verbosity: u8,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a rollout under load, kill both leaders in the middle, check every revision
    #[command(after_help = examples_below(
        "Starts its own cluster, rolls the chapter's Deployment from v1 to v2 under HTTP load, kills the leading \
         apiserver and the leading controller-manager in the middle, starts them again and checks the result. Exit \
         code 0 if every check passes.",
        &["demo", "demo -o json > result.json"],
    ))]
    Demo(LabArgs),
    /// Test manifests: what would users have seen in a rollout, a drain, a failover?
    #[command(after_help = examples_below(
        "Finds the manifests, deploys them to test clusters, sends requests to their Services, and runs the checks. Then it \
         verifies the fixes that it proposes. Exit code 0: no error; 1: errors; 2: wrong usage; 4: no verdict, because no \
         workload was tested or this machine could not run the test.",
        &[
            "test .                                   everything in this repository",
"test --init                              write a project file",
            "test web.yaml --only rollout,drain",
            "test ./chart --set image.tag=v2 --report out.html",
            "test ./k8s --explain drain               what that check does",
        ],
    ))]
    Test(Box<TestArgs>),
    /// Try each write of a controller as a crash point, and each view as stale
    #[command(after_help = examples_below(
        "The controller is any program that reads KUBECONFIG. It runs without faults first, and then once for each plan, on \
         clusters of its own. Exit code 0: no rule is broken; 1: one is; 2: wrong usage; 4: no fault struck.",
        &[
            "explore ./my-operator",
            "explore ./my-operator -f crd.yaml -f box.yaml --then 'scale box one --replicas=5'",
            "explore --time 5m --junit explore.xml -- bin/manager --metrics-bind-address=0",
            "explore ./my-operator --new              write a file to grow from",
        ],
    ))]
    Explore(Box<ExploreArgs>),
    /// Take the place of envtest's programs in a controller's test suite
    #[command(after_help = examples_below(
        "Fills a folder with \"etcd\", \"kube-apiserver\" and \"kubectl\", and prints the line that has the suite find them. \
         As with envtest, nothing but the API runs; SQUALL_ENVTEST=gc adds garbage collection and the end of namespaces, \
         SQUALL_ENVTEST=all a whole cluster.",
        &["envtest bin/assets", "envtest /tmp/assets > env.sh && . ./env.sh && go test ./..."],
    ))]
    Envtest(EnvtestArgs),
    /// Write, read and watch while apiservers are killed and cut off; nothing may be lost
    #[command(after_help = examples(&["soak", "soak --writes 1000000 --faults 200 --seed 7"]))]
    Soak(SoakArgs),
    /// Run scenarios that break a cluster in the middle of a rollout, and give a verdict
    #[command(subcommand)]
    Chaos(ChaosCommand),
    /// Inject faults into a running cluster: links, disks, clocks, watches, processes
    #[command(subcommand)]
    Fault(FaultCommand),
    /// Show the cluster on a web page: live, to break it, and again, revision by revision
    Ui(UiArgs),
    /// Show the cluster in the terminal, like top
    Watch(WatchArgs),
    /// Run benchmarks, each on its own cluster
    Bench(BenchArgs),
    /// Start, inspect, break and stop a local cluster
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Save, check and restore snapshots of all stored data
    #[command(subcommand)]
    Snapshot(SnapshotCommand),
    #[command(flatten)]
    Read(ReadCommand),
    #[command(flatten)]
    Change(ChangeCommand),
    /// Describe the fields of a resource type
    #[command(after_help = examples(&["explain deployment.spec.strategy.rollingUpdate"]))]
    Explain(ExplainArgs),
    /// List the resource types
    ApiResources(ApiResourcesArgs),
    /// Show the versions of this program and of the cluster
    Version(VersionArgs),
    /// Show the kubeconfig, or set the default namespace
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Print a completion script
    #[command(after_help = format!("Example:\n  source <({} completion bash)", own_name()))]
    Completion {
        /// Shell to generate the script for
        shell: clap_complete::Shell,
    },
    /// Write the manual pages
    #[command(hide = true)]
    ManPages {
        /// Folder for the pages
        folder: PathBuf,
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
        "describe rc kubia    all whose names begin with kubia",
    ]))]
    Describe(DescribeArgs),
    /// Show every change of an object or of a namespace, with its author
    #[command(after_help = examples_below(
        "The apiservers keep these changes in their journals, the oldest of which go first.",
        &[
            "history deployment kubia",
            "history po,rs --since 1042",
            "history -w                    follow the whole namespace",
            "get po --at 1042              the pods as they were at that revision",
        ],
    ))]
    History(HistoryArgs),
    /// Explain what a rollout, pod or node is waiting for, with evidence, and what to do
    #[command(after_help = examples(&[
        "why                     everything that is stuck",
        "why kubia",
        "why pod kubia-59d857b444-2z5qd -o json",
    ]))]
    Why(WhyArgs),
    /// Show events, oldest first
    #[command(after_help = examples(&["events", "events --for deployment/kubia -w"]))]
    Events(EventsArgs),
    /// Show the logs of containers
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
    Wait(WaitArgs),
    /// Show what apply would change; exit code 1 if there are differences
    #[command(after_help = examples(&["diff -f examples/chapter/kubia-deployment-v2.yaml"]))]
    Diff(DiffArgs),
    /// Show how much processor time and memory pods or nodes use
    #[command(subcommand)]
    Top(TopCommand),
    /// Show who you are and what you may do
    #[command(subcommand)]
    Auth(AuthCommand),
}

/// Commands that change objects.
#[derive(Debug, Subcommand)]
pub enum ChangeCommand {
    /// Create objects, from files or by name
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
        "apply view-last-applied deployment kubia",
    ]))]
    Apply(ApplyArgs),
    /// Replace objects with those in files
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
    #[command(after_help = examples_below("The editor is KUBE_EDITOR, else EDITOR, else vi.", &["edit rc kubia-v1"]))]
    Edit(EditArgs),
    /// Set the number of replicas
    #[command(after_help = examples(&["scale deployment kubia --replicas=5"]))]
    Scale(ScaleArgs),
    /// Create an autoscaler for an object with replicas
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
    /// Set one property of objects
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
    Label(MarkArgs),
    /// Set and remove annotations
    #[command(after_help = examples(&["annotate deployment kubia kubernetes.io/change-cause='image v4'"]))]
    Annotate(MarkArgs),
    /// Follow, pause, restart and undo rollouts
    #[command(subcommand)]
    Rollout(RolloutCommand),
    /// Update a replication controller's pods one by one from this client (deprecated)
    #[command(after_help = examples_below(
        "This command alone drives the update: if it dies, the update stays half done. Run it again to continue, or \
         with --rollback to undo.",
        &[
            "rolling-update kubia-v1 kubia-v2 --image=luksa/kubia:v2",
            "rolling-update kubia --image=luksa/kubia:v2          keeping the name",
            "rolling-update kubia-v1 -f kubia-rc-v2.yaml",
            "rolling-update kubia-v1 kubia-v2 --rollback",
        ],
    ))]
    RollingUpdate(RollingUpdateArgs),
    /// Mark nodes as unschedulable
    Cordon(CordonArgs),
    /// Mark nodes as schedulable again
    Uncordon(CordonArgs),
    /// Cordon nodes and evict their pods, as disruption budgets allow
    #[command(after_help = examples(&["drain node-1 --timeout=2m"]))]
    Drain(DrainArgs),
    /// Set and remove taints on nodes
    #[command(after_help = examples(&["taint node node-1 disk=slow:NoSchedule", "taint node node-1 disk-"]))]
    Taint(TaintArgs),
}

#[derive(Debug, Subcommand)]
pub enum ConfigCommand {
    /// Show the kubeconfig without its keys
    View,
    /// Show the name of the current context
    CurrentContext,
    /// List all contexts
    GetContexts,
    /// Set the namespace of a context: --current --namespace=NAME
    SetContext {
        /// Name of the context
        name: Option<String>,
        /// Change the current context
        #[arg(long)]
        current: bool,
    },
}
