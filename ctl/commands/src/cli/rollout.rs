//! The flags of `squall rollout` and its predecessor, `squall rolling-update`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use squall_lab::help::{examples, examples_below};

use super::{ChangeArgs, DryRun, FileArgs};

#[derive(Debug, Subcommand)]
pub enum RolloutCommand {
    /// Wait for a rollout to finish
    #[command(after_help = examples_below(
        "In a terminal, shows a live view of each ReplicaSet. When piped, prints one line per change.",
        &["rollout status deployment kubia", "rollout status deployment kubia --timeout=2m --undo-on-failure"],
    ))]
    Status(RolloutStatusArgs),
    /// Show the revision history
    #[command(after_help = examples(&[
        "rollout history deployment kubia",
        "rollout history deployment kubia -o wide",
        "rollout history deployment kubia --diff 2..3",
    ]))]
    History(RolloutHistoryArgs),
    /// Roll back to an earlier revision
    #[command(after_help = examples(&[
        "rollout undo deployment kubia",
        "rollout undo deployment kubia --to-revision=1 --dry-run=client",
    ]))]
    Undo(RolloutUndoArgs),
    /// Pause a rollout
    Pause(RolloutChangeArgs),
    /// Resume a paused rollout
    Resume(RolloutChangeArgs),
    /// Replace all pods without changing their template
    Restart(RolloutChangeArgs),
}

#[derive(Debug, Args)]
pub struct RolloutTargets {
    /// Deployment, StatefulSet or DaemonSet, as TYPE NAME or TYPE/NAME
    pub resource: Vec<String>,
    #[command(flatten)]
    pub files: FileArgs,
    /// Filter by label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
}

#[derive(Debug, Args)]
pub struct RolloutStatusArgs {
    #[command(flatten)]
    pub targets: RolloutTargets,
    /// Wait for the rollout to finish; use --watch=false to print the status once
    #[arg(short, long, default_value_t = true, num_args = 0..=1, default_missing_value = "true", require_equals = true, action = clap::ArgAction::Set)]
    pub watch: bool,
    /// Follow only this revision, and fail if another revision is rolled out
    #[arg(long, default_value_t = 0, allow_negative_numbers = true)]
    pub revision: i64,
    /// Give up after this long; 0 waits forever
    #[arg(long, value_parser = squall_api::duration::parse)]
    pub timeout: Option<Duration>,
    /// Roll back to the previous revision if the rollout fails or times out
    #[arg(long)]
    pub undo_on_failure: bool,
    /// Output format: json, one event per line
    #[arg(short, long)]
    pub output: Option<String>,
}

#[derive(Debug, Args)]
pub struct RolloutHistoryArgs {
    #[command(flatten)]
    pub targets: RolloutTargets,
    /// Show the template of this revision
    #[arg(long, default_value_t = 0, allow_negative_numbers = true)]
    pub revision: i64,
    /// Show the changes between two revisions (like 2..3)
    #[arg(long, value_name = "A..B", conflicts_with = "revision")]
    pub diff: Option<String>,
    /// Output format: wide, or json, yaml, name or jsonpath=TEMPLATE for the object of each revision
    #[arg(short, long)]
    pub output: Option<String>,
}

#[derive(Debug, Args)]
pub struct RolloutUndoArgs {
    #[command(flatten)]
    pub targets: RolloutTargets,
    /// Revision to roll back to; 0 means the previous revision
    #[arg(long, default_value_t = 0, allow_negative_numbers = true)]
    pub to_revision: i64,
    /// Validate the change without applying it; "client" shows what would change
    #[arg(long, value_enum, default_value_t = DryRun::None, num_args = 0..=1, default_missing_value = "client", require_equals = true)]
    pub dry_run: DryRun,
}

#[derive(Debug, Args)]
pub struct RolloutChangeArgs {
    #[command(flatten)]
    pub targets: RolloutTargets,
    #[command(flatten)]
    pub change: ChangeArgs,
}

#[derive(Debug, Args)]
pub struct RollingUpdateArgs {
    /// Name of the ReplicationController to update, and optionally of its replacement
    #[arg(value_name = "OLD_CONTROLLER_NAME [NEW_CONTROLLER_NAME]")]
    pub names: Vec<String>,
    /// Image to update to
    #[arg(long, default_value = "", hide_default_value = true)]
    pub image: String,
    /// Container to update; required if the pods have several containers
    #[arg(long, default_value = "", hide_default_value = true)]
    pub container: String,
    /// Image pull policy; required if --image is the image that is already in use
    #[arg(long, default_value = "", hide_default_value = true)]
    pub image_pull_policy: String,
    /// Label key that distinguishes the old pods from the new pods
    #[arg(long, default_value = "deployment")]
    pub deployment_label_key: String,
    /// File that defines the new controller, or - for standard input
    #[arg(short, long, value_name = "FILE")]
    pub filename: Vec<PathBuf>,
    /// Roll back an unfinished update
    #[arg(long)]
    pub rollback: bool,
    /// Retry each request during an outage, also a write, for --request-timeout or 15s
    ///
    /// By default, a refused or reset connection ends the update and a hanging one stalls it, as in kubectl 1.17.
    #[arg(long)]
    pub retry: bool,
    /// Only print the old and the new controller
    #[arg(long, num_args = 0..=1, default_missing_value = "true", default_value_t = false, require_equals = true, action = clap::ArgAction::Set)]
    pub dry_run: bool,
    /// Time to wait between scaling steps
    #[arg(long, default_value = "1m0s", value_parser = parse_signed_duration, allow_hyphen_values = true)]
    pub update_period: Duration,
    /// Time to wait between polls of the controller's status
    #[arg(long, default_value = "3s", value_parser = parse_signed_duration, allow_hyphen_values = true)]
    pub poll_interval: Duration,
    /// Ignored, as in kubectl
    ///
    /// An update always times out after 5m without progress.
    #[arg(long, default_value = "5m0s", value_parser = parse_signed_duration, allow_hyphen_values = true)]
    pub timeout: Duration,
    /// How to treat unknown fields in the file
    #[arg(long, value_name = "strict|warn|ignore", default_value = "strict", num_args = 0..=1, default_missing_value = "strict", require_equals = true)]
    pub validate: String,
    /// Output format: name, json or yaml
    #[arg(short, long)]
    pub output: Option<String>,
    /// Freeze this process (SIGSTOP) after this step of the update; used by tests and chaos scenarios
    #[arg(long, value_name = "STEP", hide = true)]
    pub stop_after: Option<String>,
}

/// Parses a duration. As in kubectl, a negative duration is accepted and means no wait.
fn parse_signed_duration(text: &str) -> Result<Duration, String> {
    match text.strip_prefix('-') {
        Some(rest) => squall_api::duration::parse(rest).map(|_| Duration::ZERO),
        None => squall_api::duration::parse(text),
    }
}
