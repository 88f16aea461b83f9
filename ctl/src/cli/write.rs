//! The flags of commands that change objects.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};

use super::SelectArgs;

/// Whether a change is made or only tried.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum DryRun {
    /// Make the change
    None,
    /// Do not send the change
    Client,
    /// Let the server check the change, but not store it
    Server,
}

/// Flags of every command that changes objects.
#[derive(Debug, Args)]
pub struct ChangeArgs {
    /// Dry run: check the change without making it
    #[arg(long, value_enum, default_value_t = DryRun::None, num_args = 0..=1, default_missing_value = "client", require_equals = true)]
    pub dry_run: DryRun,
    /// Output format: json, yaml, name or jsonpath=TEMPLATE
    #[arg(short, long)]
    pub output: Option<String>,
    /// Record the command in the annotation kubernetes.io/change-cause
    #[arg(long, num_args = 0..=1, default_missing_value = "true", default_value_t = false, require_equals = true, action = clap::ArgAction::Set)]
    pub record: bool,
    /// Name of the field manager that owns the written fields
    #[arg(long, value_name = "NAME")]
    pub field_manager: Option<String>,
}

/// Flags that select the objects that files define.
#[derive(Debug, Args)]
pub struct FileArgs {
    /// Objects defined in these files
    #[arg(short, long, value_name = "FILE")]
    pub filename: Vec<PathBuf>,
    /// Search folders recursively
    #[arg(short = 'R', long)]
    pub recursive: bool,
}

/// Flags that select manifests.
#[derive(Debug, Args)]
pub struct ManifestArgs {
    /// Files or folders of manifests, URLs on this machine, - for standard input
    #[arg(short, long, value_name = "FILE")]
    pub filename: Vec<PathBuf>,
    /// Search folders recursively
    #[arg(short = 'R', long)]
    pub recursive: bool,
    /// How to treat unknown fields
    #[arg(long, value_name = "strict|warn|ignore", default_value = "strict", num_args = 0..=1, default_missing_value = "strict", require_equals = true)]
    pub validate: String,
}

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct ApplyArgs {
    #[command(subcommand)]
    pub what: Option<ApplyCommand>,
    #[command(flatten)]
    pub manifests: ManifestArgs,
    #[command(flatten)]
    pub change: ChangeArgs,
    /// Merge on the server, by field ownership
    #[arg(long)]
    pub server_side: bool,
    /// With --server-side: take over fields that others own
    #[arg(long)]
    pub force_conflicts: bool,
}

#[derive(Debug, Subcommand)]
pub enum ApplyCommand {
    /// Show the last applied manifest
    ViewLastApplied {
        /// TYPE NAME or TYPE/NAME
        #[arg(required = true)]
        what: Vec<String>,
        /// Output format: json or yaml
        #[arg(short, long, default_value = "yaml")]
        output: String,
    },
}

#[derive(Debug, Args)]
pub struct ReplaceArgs {
    #[command(flatten)]
    pub manifests: ManifestArgs,
    #[command(flatten)]
    pub change: ChangeArgs,
    /// Delete existing objects and create them again
    #[arg(long)]
    pub force: bool,
    /// With --force: seconds that a pod has to terminate
    #[arg(long, allow_negative_numbers = true)]
    pub grace_period: Option<i64>,
}

#[derive(Debug, Args)]
pub struct EditArgs {
    #[command(flatten)]
    pub select: SelectArgs,
    #[command(flatten)]
    pub files: FileArgs,
    #[command(flatten)]
    pub change: ChangeArgs,
}

#[derive(Debug, Args)]
pub struct DeleteArgs {
    #[command(flatten)]
    pub select: SelectArgs,
    #[command(flatten)]
    pub files: FileArgs,
    /// How to delete dependents
    #[arg(long, value_name = "background|foreground|orphan", default_value = "background", num_args = 0..=1, default_missing_value = "background", require_equals = true)]
    pub cascade: String,
    /// Seconds that a pod has to terminate
    #[arg(long, allow_negative_numbers = true)]
    pub grace_period: Option<i64>,
    /// Delete at once, without waiting for the kubelet (implies --grace-period=0)
    #[arg(long)]
    pub force: bool,
    /// The same as --grace-period=1
    #[arg(long)]
    pub now: bool,
    /// Ignore objects that do not exist
    #[arg(long)]
    pub ignore_not_found: bool,
    /// Wait until the objects are gone
    #[arg(long, default_value_t = true, num_args = 0..=1, default_missing_value = "true", require_equals = true, action = clap::ArgAction::Set)]
    pub wait: bool,
    /// Give up waiting after this time; 0: never
    #[arg(long, value_parser = squall_api::duration::parse)]
    pub timeout: Option<Duration>,
    /// All objects of the type
    #[arg(long)]
    pub all: bool,
    /// Dry run: check the change without making it
    #[arg(long, value_enum, default_value_t = DryRun::None, num_args = 0..=1, default_missing_value = "client", require_equals = true)]
    pub dry_run: DryRun,
    /// Output format: name
    #[arg(short, long)]
    pub output: Option<String>,
}

#[derive(Debug, Args)]
pub struct ScaleArgs {
    #[command(flatten)]
    pub select: SelectArgs,
    #[command(flatten)]
    pub files: FileArgs,
    /// All objects of the type
    #[arg(long)]
    pub all: bool,
    /// Number of replicas
    #[arg(long, allow_negative_numbers = true)]
    pub replicas: i32,
    /// Scale only if this is the current number of replicas
    #[arg(long)]
    pub current_replicas: Option<i32>,
    /// Scale only if the object has this resource version
    #[arg(long)]
    pub resource_version: Option<String>,
    /// Wait up to this long for the new number of replicas; 0: do not wait
    #[arg(long, value_parser = squall_api::duration::parse)]
    pub timeout: Option<Duration>,
    #[command(flatten)]
    pub change: ChangeArgs,
}

#[derive(Debug, Args)]
pub struct RunArgs {
    /// Name of the pod and of its container
    pub name: String,
    /// Image of the container
    #[arg(long)]
    pub image: String,
    /// Port that the container listens on
    #[arg(long)]
    pub port: Option<u16>,
    /// Variable as KEY=VALUE; may be repeated
    #[arg(long)]
    pub env: Vec<String>,
    /// Labels as KEY=VALUE,...; run=NAME without them
    #[arg(short, long, default_value = "")]
    pub labels: String,
    /// Annotation as KEY=VALUE; may be repeated
    #[arg(long, value_name = "KEY=VALUE")]
    pub annotations: Vec<String>,
    /// When the image is pulled: Always, IfNotPresent or Never
    #[arg(long, value_name = "POLICY")]
    pub image_pull_policy: Option<String>,
    /// Fields of the pod as JSON, which count before all others
    #[arg(long, value_name = "JSON")]
    pub overrides: Option<String>,
    /// Create a service for the port too
    #[arg(long, requires = "port")]
    pub expose: bool,
    /// When containers that have ended start again: Always, OnFailure or Never
    #[arg(long, value_name = "POLICY", default_value = "Always")]
    pub restart: String,
    /// The words after -- are the command, and not its arguments
    #[arg(long)]
    pub command: bool,
    /// Arguments of the container
    #[arg(last = true)]
    pub arguments: Vec<String>,
    #[command(flatten)]
    pub change: ChangeArgs,
}

#[derive(Debug, Args)]
pub struct ExposeArgs {
    /// TYPE NAME or TYPE/NAME
    pub what: Vec<String>,
    #[command(flatten)]
    pub files: FileArgs,
    /// Port of the service; without it, the ports of the containers
    #[arg(long)]
    pub port: Option<i32>,
    /// Number or name of the port of the pods, if it is another one
    #[arg(long)]
    pub target_port: Option<String>,
    /// Protocol of the port
    #[arg(long, default_value = "TCP")]
    pub protocol: String,
    /// Labels of the service, as KEY=VALUE,...; those of the object without them
    #[arg(short, long, default_value = "")]
    pub labels: String,
    /// Labels of the pods, if they are not those that the object selects
    #[arg(long, default_value = "")]
    pub selector: String,
    /// Name of the service, if it is not that of the object
    #[arg(long)]
    pub name: Option<String>,
    /// Type of the service: ClusterIP, NodePort, LoadBalancer or ExternalName
    #[arg(long = "type", value_name = "TYPE")]
    pub form: Option<String>,
    /// Address of the service; None for a service without one
    #[arg(long, value_name = "ADDRESS")]
    pub cluster_ip: Option<String>,
    /// Further address at which the service is reachable
    #[arg(long, value_name = "ADDRESS")]
    pub external_ip: Option<String>,
    /// Address of the load balancer
    #[arg(long, value_name = "ADDRESS")]
    pub load_balancer_ip: Option<String>,
    /// Whether clients keep their pod: None or ClientIP
    #[arg(long, value_name = "AFFINITY")]
    pub session_affinity: Option<String>,
    #[command(flatten)]
    pub change: ChangeArgs,
}

#[derive(Debug, Args)]
pub struct AutoscaleArgs {
    /// TYPE NAME or TYPE/NAME
    pub what: Vec<String>,
    #[command(flatten)]
    pub files: FileArgs,
    /// Lowest number of replicas
    #[arg(long)]
    pub min: Option<i32>,
    /// Highest number of replicas
    #[arg(long, allow_negative_numbers = true)]
    pub max: i32,
    /// Wanted use of processors by each pod: 70% of what it requests, or an amount like 500m
    #[arg(long, value_name = "TARGET")]
    pub cpu: Option<String>,
    /// Wanted use of memory by each pod: 60% of what it requests, or an amount like 200Mi
    #[arg(long, value_name = "TARGET")]
    pub memory: Option<String>,
    /// The older form of --cpu: 70 is 70%
    #[arg(long, value_name = "PERCENT", conflicts_with = "cpu")]
    pub cpu_percent: Option<i32>,
    /// Name of the autoscaler, if it is not that of the object
    #[arg(long)]
    pub name: Option<String>,
    #[command(flatten)]
    pub change: ChangeArgs,
}

#[derive(Debug, Args)]
pub struct MarkArgs {
    /// TYPE NAME KEY=VALUE... KEY-..., or TYPE/NAME KEY=VALUE...
    pub words: Vec<String>,
    /// Only objects with these labels
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    /// Only objects with these fields
    #[arg(long)]
    pub field_selector: Option<String>,
    /// Search all namespaces
    #[arg(short = 'A', long)]
    pub all_namespaces: bool,
    #[command(flatten)]
    pub files: FileArgs,
    /// All objects of the type
    #[arg(long)]
    pub all: bool,
    /// Overwrite existing values
    #[arg(long)]
    pub overwrite: bool,
    /// Show the existing labels or annotations
    #[arg(long)]
    pub list: bool,
    /// Change the object only if it has this resource version
    #[arg(long)]
    pub resource_version: Option<String>,
    #[command(flatten)]
    pub change: ChangeArgs,
}

#[derive(Debug, Args)]
pub struct PatchArgs {
    /// TYPE NAME or TYPE/NAME
    pub what: Vec<String>,
    #[command(flatten)]
    pub files: FileArgs,
    /// The patch, as JSON or YAML
    #[arg(short, long, required_unless_present = "patch_file")]
    pub patch: Option<String>,
    /// A file with the patch
    #[arg(long, value_name = "FILE", conflicts_with = "patch")]
    pub patch_file: Option<PathBuf>,
    /// The kind of patch
    #[arg(long = "type", value_enum, default_value_t = PatchForm::Strategic)]
    pub form: PatchForm,
    /// Subresource to patch
    #[arg(long, value_enum)]
    pub subresource: Option<Part>,
    #[command(flatten)]
    pub change: ChangeArgs,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum PatchForm {
    /// Merge objects, and lists of objects by their keys
    Strategic,
    /// Merge objects, and replace everything else (RFC 7386)
    Merge,
    /// A list of operations (RFC 6902)
    Json,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Part {
    /// Status that controllers and kubelets report
    Status,
    /// Number of replicas
    Scale,
    /// Ephemeral containers of a pod
    #[value(name = "ephemeralcontainers")]
    EphemeralContainers,
}
