//! The command line of the `apiserver` binary.

use std::process::ExitCode;

use clap::{Parser, Subcommand};
use squall_server::flags::{ApiserverFlags, ProcessFlags, RestoreFlags};

use crate::restore::{self, ExtractArgs, SummaryArgs, TearArgs};
use crate::server::serve;

/// A Raft-replicated, Kubernetes-shaped apiserver over gRPC and REST.
#[derive(Debug, Parser)]
#[command(name = "apiserver", version)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run an apiserver as a member of a Raft group
    Serve {
        #[command(flatten)]
        server: Box<ApiserverFlags>,
        #[command(flatten)]
        process: ProcessFlags,
    },
    /// Print a summary of a snapshot as JSON
    Summary(SummaryArgs),
    /// Initialize a member's data directory from a snapshot, to start a new Raft group
    Restore(RestoreFlags),
    /// Write a snapshot of the state at a past revision, replayed from the journal of changes
    Extract(ExtractArgs),
    /// Simulate a torn write in the log of a stopped member, as after a power loss
    #[command(hide = true)]
    Tear(TearArgs),
}

/// Parses the command line and runs the subcommand.
#[must_use]
pub fn main() -> ExitCode {
    match Arguments::parse().command {
        Command::Serve { server, process } => squall_server::run(&process, |stopping| serve(*server, stopping)),
        Command::Summary(args) => restore::report(restore::summary(&args)),
        Command::Restore(flags) => restore::report(restore::restore(&flags)),
        Command::Extract(args) => restore::report(restore::extract(&args)),
        Command::Tear(args) => restore::exit_code(restore::tear(&args)),
    }
}
