//! The flags of commands that read objects.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::FileArgs;

#[derive(Debug, Args)]
pub struct SelectArgs {
    /// Objects to select, as TYPE, TYPE NAME... or TYPE/NAME...
    pub resource: Vec<String>,
    /// Filter by label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    /// Filter by field selector
    #[arg(long)]
    pub field_selector: Option<String>,
    /// Search all namespaces
    #[arg(short = 'A', long)]
    pub all_namespaces: bool,
}

#[derive(Debug, Args)]
pub struct GetArgs {
    #[command(flatten)]
    pub select: SelectArgs,
    #[command(flatten)]
    pub files: FileArgs,
    /// Output format: json, yaml, wide, name, jsonpath=TEMPLATE or custom-columns=HEADING:PATH,...
    #[arg(short, long)]
    pub output: Option<String>,
    /// Show changes as they happen
    #[arg(short, long)]
    pub watch: bool,
    /// Show only changes, not the existing objects
    #[arg(long)]
    pub watch_only: bool,
    /// With -w: show whether an object was added, modified or deleted
    #[arg(long)]
    pub output_watch_events: bool,
    /// Omit the column headings
    #[arg(long)]
    pub no_headers: bool,
    /// Show the labels in a column
    #[arg(long)]
    pub show_labels: bool,
    /// Show these labels as columns
    #[arg(short = 'L', long, value_delimiter = ',', value_name = "LABEL")]
    pub label_columns: Vec<String>,
    /// Show the type before each name
    #[arg(long)]
    pub show_kind: bool,
    /// Show the managed fields in JSON and YAML
    #[arg(long)]
    pub show_managed_fields: bool,
    /// Sort by this field, like .metadata.creationTimestamp
    #[arg(long, value_name = "PATH")]
    pub sort_by: Option<String>,
    /// Ignore objects that do not exist
    #[arg(long)]
    pub ignore_not_found: bool,
    /// Show the objects as they were in the past
    ///
    /// Pass a store revision (a resourceVersion, like 1042), a time in RFC 3339 format, or a duration. For example, 30s
    /// means 30 seconds ago.
    #[arg(long, value_name = "REVISION|TIME", conflicts_with_all = ["watch", "watch_only"])]
    pub at: Option<String>,
}

#[derive(Debug, Args)]
pub struct HistoryArgs {
    /// Objects to show, as TYPE, TYPE NAME... or TYPE/NAME... [default: everything in the namespace]
    pub resource: Vec<String>,
    /// Show all namespaces
    #[arg(short = 'A', long)]
    pub all_namespaces: bool,
    /// Show only changes after this store revision (a resourceVersion)
    #[arg(long, value_name = "REVISION", default_value_t = 0, hide_default_value = true)]
    pub since: u64,
    /// Keep watching, and show new changes
    #[arg(short, long)]
    pub watch: bool,
    /// Output format: json, with one line per change
    #[arg(short, long)]
    pub output: Option<String>,
}

#[derive(Debug, Args)]
pub struct DescribeArgs {
    #[command(flatten)]
    pub select: SelectArgs,
    #[command(flatten)]
    pub files: FileArgs,
    /// Show the events of each object
    #[arg(long, default_value_t = true, num_args = 0..=1, default_missing_value = "true", require_equals = true, action = clap::ArgAction::Set)]
    pub show_events: bool,
    /// Show the objects as they were in the past
    ///
    /// Pass a store revision (a resourceVersion, like 1042), a time in RFC 3339 format, or a duration. For example, 30s
    /// means 30 seconds ago.
    #[arg(long, value_name = "REVISION|TIME")]
    pub at: Option<String>,
}

#[derive(Debug, Args)]
pub struct EventsArgs {
    /// Show only the events of this object
    #[arg(long = "for", value_name = "TYPE/NAME")]
    pub object: Option<String>,
    /// Show only events of these types: Normal, Warning
    #[arg(long, value_delimiter = ',')]
    pub types: Vec<String>,
    /// Search all namespaces
    #[arg(short = 'A', long)]
    pub all_namespaces: bool,
    /// Keep watching, and show new events
    #[arg(short, long)]
    pub watch: bool,
    /// Omit the column headings
    #[arg(long)]
    pub no_headers: bool,
    /// Output format: json or yaml
    #[arg(short, long)]
    pub output: Option<String>,
}

#[derive(Debug, Args)]
pub struct PodLogsArgs {
    /// Pod name, or TYPE/NAME of a workload or service
    pub resource: Option<String>,
    /// Container [default: the first]
    #[arg(index = 2, value_name = "CONTAINER")]
    pub positional_container: Option<String>,
    /// Container [default: the first]
    #[arg(short, long)]
    pub container: Option<String>,
    /// Show the logs of all pods that match this label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    /// Show the logs of all containers
    #[arg(long, num_args = 0..=1, default_missing_value = "true", default_value_t = false, require_equals = true, action = clap::ArgAction::Set)]
    pub all_containers: bool,
    /// Show the logs of all pods of the object, prefixing each line with its pod and container
    #[arg(long, num_args = 0..=1, default_missing_value = "true", default_value_t = false, require_equals = true, action = clap::ArgAction::Set)]
    pub all_pods: bool,
    /// Continue if a log cannot be read
    #[arg(long)]
    pub ignore_errors: bool,
    /// Maximum number of logs to follow concurrently
    #[arg(long, value_name = "COUNT", default_value_t = 64)]
    pub max_log_requests: usize,
    /// With --follow: how long to wait for a container to start
    #[arg(long, value_name = "DURATION", default_value = "20s", value_parser = squall_api::duration::parse)]
    pub pod_running_timeout: Duration,
    /// Stream the log until the container exits
    #[arg(short, long)]
    pub follow: bool,
    /// Show the log of the previous instance of the container
    #[arg(short, long)]
    pub previous: bool,
    /// Prefix each line with a timestamp
    #[arg(long)]
    pub timestamps: bool,
    /// Prefix each line with its pod and container
    #[arg(long)]
    pub prefix: bool,
    /// Show only this many lines from the end
    #[arg(long, allow_negative_numbers = true)]
    pub tail: Option<i64>,
    /// Show only lines newer than this duration, like 5m
    #[arg(long, value_parser = squall_api::duration::parse)]
    pub since: Option<Duration>,
    /// Show only lines written at or after this time (RFC 3339)
    #[arg(long)]
    pub since_time: Option<String>,
    /// Show at most this many bytes
    #[arg(long)]
    pub limit_bytes: Option<i64>,
}

#[derive(Debug, Args)]
pub struct WaitArgs {
    #[command(flatten)]
    pub select: SelectArgs,
    #[command(flatten)]
    pub files: FileArgs,
    /// Select all objects of the type
    #[arg(long)]
    pub all: bool,
    /// Condition to wait for: condition=NAME[=VALUE], jsonpath=PATH[=VALUE], create or delete; may be repeated
    #[arg(long = "for", value_name = "CONDITION", required = true)]
    pub conditions: Vec<String>,
    /// Give up after this long; 0 checks once, and a negative value waits for a week
    #[arg(long, default_value = "30s", allow_hyphen_values = true)]
    pub timeout: String,
}

#[derive(Debug, Args)]
pub struct DiffArgs {
    /// Manifest files or directories, or - for standard input
    #[arg(short, long, required = true, value_name = "FILE")]
    pub filename: Vec<PathBuf>,
    /// Search directories recursively
    #[arg(short = 'R', long)]
    pub recursive: bool,
    /// Compare only the objects that match this label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    /// Show what server-side apply would change
    #[arg(long)]
    pub server_side: bool,
    /// With --server-side: take ownership of fields that other managers own
    #[arg(long, requires = "server_side")]
    pub force_conflicts: bool,
    /// Name of the field manager that would own the written fields
    #[arg(long, value_name = "NAME")]
    pub field_manager: Option<String>,
    /// Compare the managed fields too
    #[arg(long)]
    pub show_managed_fields: bool,
    /// Show the values of secrets instead of masking them
    #[arg(long)]
    pub show_secrets: bool,
}

#[derive(Debug, Args)]
pub struct ExplainArgs {
    /// Type or field to describe, as TYPE or TYPE.FIELD.FIELD
    pub field_path: String,
    /// Show nested fields too
    #[arg(short = 'R', long)]
    pub recursive: bool,
}

#[derive(Debug, Args)]
pub struct ApiResourcesArgs {
    /// Show only types of this API group
    #[arg(long)]
    pub api_group: Option<String>,
    /// Show only namespaced types, or only cluster-scoped types with --namespaced=false
    #[arg(long, num_args = 0..=1, default_missing_value = "true", require_equals = true)]
    pub namespaced: Option<bool>,
    /// Output format: wide or name
    #[arg(short, long)]
    pub output: Option<String>,
    /// Omit the column headings
    #[arg(long)]
    pub no_headers: bool,
}

#[derive(Debug, Args)]
pub struct VersionArgs {
    /// Show only the client version
    #[arg(long)]
    pub client: bool,
    /// Output format: json or yaml
    #[arg(short, long)]
    pub output: Option<String>,
}
