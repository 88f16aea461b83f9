//! The flags of `squall rollout`, and of its forerunner `squall rolling-update`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use squall_lab::help::{examples, examples_below};

use super::{ChangeArgs, DryRun, FileArgs};

#[derive(Debug, Subcommand)]
pub enum RolloutCommand {
    /// Wait for a rollout to finish
    #[command(after_help = examples_below(
        "In a terminal it shows each ReplicaSet as it changes; in a pipe, a line for each change.",
        &["rollout status deployment kubia", "rollout status deployment kubia --timeout=2m --undo-on-failure"],
    ))]
    Status(RolloutStatusArgs),
    /// Show the revisions
    #[command(after_help = examples(&[
        "rollout history deployment kubia",
        "rollout history deployment kubia -o wide",
        "rollout history deployment kubia --diff 2..3",
    ]))]
    History(RolloutHistoryArgs),
    /// Go back to an earlier revision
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
    /// KIND NAME or KIND/NAME, of a deployment, statefulset or daemonset
    pub what: Vec<String>,
    #[command(flatten)]
    pub files: FileArgs,
    /// Only objects with these labels
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
}

#[derive(Debug, Args)]
pub struct RolloutStatusArgs {
    #[command(flatten)]
    pub targets: RolloutTargets,
    /// Wait for the rollout to finish; false: show its status once
    #[arg(short, long, default_value_t = true, num_args = 0..=1, default_missing_value = "true", require_equals = true, action = clap::ArgAction::Set)]
    pub watch: bool,
    /// Follow only this revision: fail if another one is rolled out
    #[arg(long, default_value_t = 0)]
    pub revision: i64,
    /// Give up after this time; 0: never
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
    /// Output format: wide, json or yaml
    #[arg(short, long)]
    pub output: Option<String>,
}

#[derive(Debug, Args)]
pub struct RolloutUndoArgs {
    #[command(flatten)]
    pub targets: RolloutTargets,
    /// Revision to go back to; 0: the previous one
    #[arg(long, default_value_t = 0, allow_negative_numbers = true)]
    pub to_revision: i64,
    /// Dry run: check the change without making it; client shows what would change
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
    /// The controller to update, and the name of the new one
    #[arg(value_name = "OLD_CONTROLLER_NAME [NEW_CONTROLLER_NAME]")]
    pub names: Vec<String>,
    /// The image of the new controller's pods
    #[arg(long, default_value = "", hide_default_value = true)]
    pub image: String,
    /// Which container gets the image; required if a pod has several
    #[arg(long, default_value = "", hide_default_value = true)]
    pub container: String,
    /// When to pull the image; required if it is the one that the pods have
    #[arg(long, default_value = "", hide_default_value = true)]
    pub image_pull_policy: String,
    /// Label that distinguishes the old pods from the new ones
    #[arg(long, default_value = "deployment")]
    pub deployment_label_key: String,
    /// A file with the new controller, - for standard input
    #[arg(short, long, value_name = "FILE")]
    pub filename: Vec<PathBuf>,
    /// Roll back an unfinished update
    #[arg(long)]
    pub rollback: bool,
    /// Only print the old and the new controller
    #[arg(long, num_args = 0..=1, default_missing_value = "true", default_value_t = false, require_equals = true, action = clap::ArgAction::Set)]
    pub dry_run: bool,
    /// Time between two steps
    #[arg(long, default_value = "1m0s", value_parser = signed, allow_hyphen_values = true)]
    pub update_period: Duration,
    /// Time between two checks of a controller
    #[arg(long, default_value = "3s", value_parser = signed, allow_hyphen_values = true)]
    pub poll_interval: Duration,
    /// Ignored, as in kubectl: an update without progress always times out after 5m
    #[arg(long, default_value = "5m0s", value_parser = signed, allow_hyphen_values = true)]
    pub timeout: Duration,
    /// How to treat unknown fields in the file
    #[arg(long, value_name = "strict|warn|ignore", default_value = "strict", num_args = 0..=1, default_missing_value = "strict", require_equals = true)]
    pub validate: String,
    /// Output format: name, json or yaml
    #[arg(short, long)]
    pub output: Option<String>,
    /// Stop this process (SIGSTOP) after a step, for tests and the crash lab
    #[arg(long, value_name = "STEP", hide = true)]
    pub stop_after: Option<String>,
}

/// Parses a duration. As in kubectl, a negative one is accepted and means no wait.
fn signed(text: &str) -> Result<Duration, String> {
    match text.strip_prefix('-') {
        Some(rest) => squall_api::duration::parse(rest).map(|_| Duration::ZERO),
        None => squall_api::duration::parse(text),
    }
}
