//! The subcommands that work on files, without a running apiserver. `summary` and `restore` read a snapshot. `extract`
//! creates a snapshot from a journal, the on-disk record of all changes. `tear` has only its arguments here.

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context, ensure};
use clap::Args;
use squall_server::flags::{RestoreFlags, SnapshotSummary};

use crate::journal::replay;
use crate::platform::LocalDisk;
use crate::raft;
use crate::raft::{DataDirectory, Origin};

/// Arguments of `summary`.
#[derive(Debug, Args)]
pub struct SummaryArgs {
    /// Snapshot file to read
    file: PathBuf,
}

/// Summarizes a snapshot.
pub fn summary(args: &SummaryArgs) -> anyhow::Result<SnapshotSummary> {
    raft::summary(&args.file)
}

/// Initializes a member's data directory from a snapshot, and summarizes the snapshot.
pub fn restore(flags: &RestoreFlags) -> anyhow::Result<SnapshotSummary> {
    let dir = DataDirectory::open(Arc::new(LocalDisk), &flags.data_dir, flags.id, Origin::New)?;
    let initial_members = flags.founder.iter().map(|founder| (founder.id, founder.url.clone())).collect();
    raft::restore(&flags.file, &dir, &initial_members)
}

/// Arguments of `extract`.
#[derive(Debug, Args)]
pub struct ExtractArgs {
    /// Directory that contains the journal files
    journal: PathBuf,
    /// Snapshot file to write
    out: PathBuf,
    /// Revision to extract [default: the latest]
    #[arg(long)]
    revision: Option<u64>,
}

/// Writes a snapshot of a journal's state at a revision, and summarizes it.
pub fn extract(args: &ExtractArgs) -> anyhow::Result<SnapshotSummary> {
    let journal_path = || args.journal.display().to_string();
    let files = squall_journal::list(&args.journal).with_context(journal_path)?;
    ensure!(!files.is_empty(), "{} has no files of a journal", journal_path());
    let state = replay(&files, args.revision).with_context(journal_path)?;
    let missing = || format!("{} does not have revision {}", journal_path(), args.revision.unwrap_or_default());
    raft::save(state.with_context(missing)?, &args.out)
}

/// Arguments of `tear`.
#[derive(Debug, Args)]
pub struct TearArgs {
    /// Data directory of a member that is not running
    pub(crate) data_dir: PathBuf,
}

/// Prints the result as JSON on standard output, or the error on standard error.
pub fn report(result: anyhow::Result<SnapshotSummary>) -> ExitCode {
    exit_code(result.and_then(|summary| {
        let mut out = std::io::stdout();
        serde_json::to_writer(&mut out, &summary)?;
        Ok(writeln!(out)?)
    }))
}

/// Converts a result to an exit code, and prints any error on standard error.
pub fn exit_code(result: anyhow::Result<()>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // Nothing can be done if standard error cannot be written.
            drop(writeln!(std::io::stderr(), "{error:#}"));
            ExitCode::FAILURE
        }
    }
}
