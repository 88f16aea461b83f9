//! The flags of `squall snapshot`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use squall_lab::help::{examples, examples_below};

use super::cluster::TopologyArgs;
use super::lab::StatusOutput;
use super::scope::DIR;

#[derive(Debug, Subcommand)]
pub enum SnapshotCommand {
    /// Save the cluster's data to a file
    #[command(after_help = examples(&["snapshot save before.snapshot"]))]
    Save(SaveArgs),
    /// Verify a snapshot and summarize its contents
    #[command(after_help = examples(&["snapshot status before.snapshot -o json"]))]
    Status(SummaryArgs),
    /// Create a new cluster from a snapshot
    #[command(after_help = examples_below(
        "First stop the original cluster, because the restored services and pods reuse its addresses.",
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
    pub topology: TopologyArgs,
    /// Directory for the new cluster
    #[arg(id = DIR, long = "dir", default_value = ".squall", value_name = "DIR")]
    pub dir: PathBuf,
}
