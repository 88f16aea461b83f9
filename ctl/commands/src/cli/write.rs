//! The flags of commands that change objects.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};

use super::SelectArgs;
use super::kubectl_flags::only_true;

/// Whether a change is applied or only validated.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum DryRun {
    /// Apply the change
    #[default]
    None,
    /// Do not send the change
    Client,
    /// Validate the change on the server without storing it
    Server,
}

/// Flags of every command that changes objects.
#[derive(Debug, Clone, Default, Args)]
pub struct ChangeArgs {
    /// Validate the change without applying it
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
    /// Show the managed fields in JSON and YAML
    #[arg(long)]
    pub show_managed_fields: bool,
}

/// Flags of every command that builds a new object from its arguments.
#[derive(Debug, Clone, Default, Args)]
pub struct CreationArgs {
    #[command(flatten)]
    pub change: ChangeArgs,
    /// Save the manifest in the object's last-applied annotation, as apply does
    #[arg(long)]
    pub save_config: bool,
    /// How to treat unknown fields
    #[arg(long, value_name = "strict|warn|ignore", default_value = "strict", num_args = 0..=1, default_missing_value = "strict", require_equals = true)]
    pub validate: String,
}

/// Flags for the deletions that `apply` and `replace` make.
#[derive(Debug, Args)]
pub struct DeletionArgs {
    /// How to delete the dependents of a deleted object
    #[arg(long, value_name = "background|foreground|orphan", default_value = "background", num_args = 0..=1, default_missing_value = "background", require_equals = true)]
    pub cascade: String,
    /// Seconds that a deleted pod has to terminate
    #[arg(long, allow_negative_numbers = true)]
    pub grace_period: Option<i64>,
    /// Wait until deleted objects are gone, as --force always does; this does not wait for a rollout
    #[arg(long)]
    pub wait: bool,
    /// Stop waiting for a deleted object after this long [default: 5m]
    #[arg(long, value_parser = squall_api::duration::parse)]
    pub timeout: Option<Duration>,
}

/// Flags that select objects by their manifest files.
#[derive(Debug, Args)]
pub struct FileArgs {
    /// Select the objects defined in these files
    #[arg(short, long, value_name = "FILE")]
    pub filename: Vec<PathBuf>,
    /// Search directories recursively
    #[arg(short = 'R', long)]
    pub recursive: bool,
}

/// Flags that select manifests.
#[derive(Debug, Args)]
pub struct ManifestArgs {
    /// Manifest files, directories or local URLs, or - for standard input
    #[arg(short, long, value_name = "FILE")]
    pub filename: Vec<PathBuf>,
    /// Search directories recursively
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
    pub subcommand: Option<ApplyCommand>,
    #[command(flatten)]
    pub manifests: ManifestArgs,
    #[command(flatten)]
    pub change: ChangeArgs,
    /// Use server-side apply
    #[arg(long)]
    pub server_side: bool,
    /// With --server-side: take ownership of fields that other managers own
    #[arg(long)]
    pub force_conflicts: bool,
    /// Apply and prune only the objects that match this label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    /// Delete an object and create it again if its patch is invalid, such as after a change to an immutable field
    #[arg(long)]
    pub force: bool,
    /// Delete applied objects that are no longer in the files; requires --selector or --all
    #[arg(long)]
    pub prune: bool,
    /// With --prune: prune regardless of labels
    #[arg(long)]
    pub all: bool,
    /// With --prune: prune this kind instead of the default kinds, like core/v1/ConfigMap; may be repeated
    #[arg(long, value_name = "GROUP/VERSION/KIND")]
    pub prune_allowlist: Vec<String>,
    /// Overwrite values that were changed in the cluster; false is not supported
    #[arg(long, value_name = "true", default_value_t = true, value_parser = only_true, num_args = 0..=1, default_missing_value = "true", require_equals = true, action = clap::ArgAction::Set)]
    pub overwrite: bool,
    #[command(flatten)]
    pub deletion: DeletionArgs,
}

#[derive(Debug, Subcommand)]
pub enum ApplyCommand {
    /// Show the last applied manifest
    ViewLastApplied {
        /// Object to show, as TYPE NAME or TYPE/NAME
        #[arg(required = true)]
        resource: Vec<String>,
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
    #[command(flatten)]
    pub deletion: DeletionArgs,
    /// Save the manifest in the object's last-applied annotation, as apply does
    #[arg(long)]
    pub save_config: bool,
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
    /// Delete immediately, without waiting for the kubelet (implies --grace-period=0)
    #[arg(long)]
    pub force: bool,
    /// Shorthand for --grace-period=1
    #[arg(long)]
    pub now: bool,
    /// Ignore objects that do not exist
    #[arg(long)]
    pub ignore_not_found: bool,
    /// Wait until the objects are gone
    #[arg(long, default_value_t = true, num_args = 0..=1, default_missing_value = "true", require_equals = true, action = clap::ArgAction::Set)]
    pub wait: bool,
    /// Stop waiting after this long; 0 waits forever
    #[arg(long, value_parser = squall_api::duration::parse)]
    pub timeout: Option<Duration>,
    /// Select all objects of the type
    #[arg(long)]
    pub all: bool,
    /// Validate the change without applying it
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
    /// Select all objects of the type
    #[arg(long)]
    pub all: bool,
    /// Number of replicas
    #[arg(long, allow_negative_numbers = true)]
    pub replicas: i32,
    /// Scale only if this is the current number of replicas
    #[arg(long, allow_negative_numbers = true, value_parser = clap::value_parser!(i32).range(-1..))]
    pub current_replicas: Option<i32>,
    /// Scale only if the object has this resource version
    #[arg(long)]
    pub resource_version: Option<String>,
    /// Wait up to this long for the new number of replicas; 0 does not wait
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
    /// Environment variable as KEY=VALUE; may be repeated
    #[arg(long)]
    pub env: Vec<String>,
    /// Labels as KEY=VALUE,...; defaults to run=NAME
    #[arg(short, long, default_value = "")]
    pub labels: String,
    /// Annotation as KEY=VALUE; may be repeated
    #[arg(long, value_name = "KEY=VALUE")]
    pub annotations: Vec<String>,
    /// Image pull policy: Always, IfNotPresent or Never
    #[arg(long, value_name = "POLICY")]
    pub image_pull_policy: Option<String>,
    /// JSON that overrides fields of the generated pod
    #[arg(long, value_name = "JSON")]
    pub overrides: Option<String>,
    /// Also create a service for the port
    #[arg(long, requires = "port")]
    pub expose: bool,
    /// Restart policy: Always, OnFailure or Never
    #[arg(long, value_name = "POLICY", default_value = "Always")]
    pub restart: String,
    /// Use the arguments after -- as the container's command instead of its args
    #[arg(long)]
    pub command: bool,
    /// Arguments of the container
    #[arg(last = true)]
    pub arguments: Vec<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct ExposeArgs {
    /// Object to expose, as TYPE NAME or TYPE/NAME
    pub resource: Vec<String>,
    #[command(flatten)]
    pub files: FileArgs,
    /// Port of the service [default: the container ports]
    #[arg(long)]
    pub port: Option<i32>,
    /// Number or name of the pod port to send traffic to [default: the service port]
    #[arg(long)]
    pub target_port: Option<String>,
    /// Protocol of the ports [default: that of each container port, or TCP]
    #[arg(long)]
    pub protocol: Option<String>,
    /// Labels of the service, as KEY=VALUE,...; defaults to the object's labels
    #[arg(short, long, default_value = "")]
    pub labels: String,
    /// Label selector for the pods; defaults to the object's selector
    #[arg(long, default_value = "")]
    pub selector: String,
    /// Name of the service [default: the object's name]
    #[arg(long)]
    pub name: Option<String>,
    /// Type of the service: ClusterIP, NodePort, LoadBalancer or ExternalName
    #[arg(long = "type", value_name = "TYPE")]
    pub service_type: Option<String>,
    /// Cluster IP of the service, or None for a headless service
    #[arg(long, value_name = "ADDRESS")]
    pub cluster_ip: Option<String>,
    /// Additional external IP at which the service is reachable
    #[arg(long, value_name = "ADDRESS")]
    pub external_ip: Option<String>,
    /// Address of the load balancer
    #[arg(long, value_name = "ADDRESS")]
    pub load_balancer_ip: Option<String>,
    /// Session affinity: None or ClientIP
    #[arg(long, value_name = "AFFINITY", value_parser = ["None", "ClientIP"], hide_possible_values = true)]
    pub session_affinity: Option<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct AutoscaleArgs {
    /// Workload to autoscale, as TYPE NAME or TYPE/NAME
    pub resource: Vec<String>,
    #[command(flatten)]
    pub files: FileArgs,
    /// Minimum number of replicas
    #[arg(long)]
    pub min: Option<i32>,
    /// Maximum number of replicas
    #[arg(long, allow_negative_numbers = true)]
    pub max: i32,
    /// Target CPU usage per pod, as a percentage of its request (70%) or a quantity (500m)
    #[arg(long, value_name = "TARGET")]
    pub cpu: Option<String>,
    /// Target memory usage per pod, as a percentage of its request (60%) or a quantity (200Mi)
    #[arg(long, value_name = "TARGET")]
    pub memory: Option<String>,
    /// Target CPU usage as a percentage; the older form of --cpu
    #[arg(long, value_name = "PERCENT", conflicts_with = "cpu")]
    pub cpu_percent: Option<i32>,
    /// Name of the autoscaler [default: the object's name]
    #[arg(long)]
    pub name: Option<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct MetadataArgs {
    /// The objects to change, followed by the keys to set or remove
    ///
    /// Select objects with TYPE NAME or TYPE/NAME. To set a key, pass KEY=VALUE. To remove a key, add a trailing dash,
    /// like "tier-".
    pub args: Vec<String>,
    /// Filter by label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    /// Filter by field selector
    #[arg(long)]
    pub field_selector: Option<String>,
    /// Search all namespaces
    #[arg(short = 'A', long)]
    pub all_namespaces: bool,
    #[command(flatten)]
    pub files: FileArgs,
    /// Select all objects of the type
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
    /// Object to patch, as TYPE NAME or TYPE/NAME
    pub resource: Vec<String>,
    #[command(flatten)]
    pub files: FileArgs,
    /// The patch, as JSON or YAML
    #[arg(short, long, required_unless_present = "patch_file")]
    pub patch: Option<String>,
    /// Read the patch from this file
    #[arg(long, value_name = "FILE", conflicts_with = "patch")]
    pub patch_file: Option<PathBuf>,
    /// Patch type
    #[arg(long = "type", value_enum, default_value_t = PatchType::Strategic)]
    pub patch_type: PatchType,
    /// Subresource to patch
    #[arg(long, value_enum)]
    pub subresource: Option<Subresource>,
    #[command(flatten)]
    pub change: ChangeArgs,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum PatchType {
    /// Merge objects, and match list items by a key, such as the container name
    Strategic,
    /// Merge objects, but replace lists as a whole (RFC 7386)
    Merge,
    /// Apply a list of operations (RFC 6902)
    Json,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Subresource {
    /// The status that controllers and kubelets report
    Status,
    /// Number of replicas
    Scale,
    /// Ephemeral containers of a pod
    #[value(name = "ephemeralcontainers")]
    EphemeralContainers,
    /// CPU and memory of a running pod
    Resize,
}
