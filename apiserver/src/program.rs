//! The command line of the `apiserver` binary.

use std::path::Path;
use std::process::ExitCode;

use anyhow::anyhow;
use clap::{Parser, Subcommand};
use futures_util::future::{LocalBoxFuture, ready};
use squall_server::flags::{ApiserverFlags, ProcessFlags, RestoreFlags};

use crate::platform::LocalDisk;
use crate::raft::{self, DataDirectory};
use crate::restore::{self, ExtractArgs, SummaryArgs, TearArgs};
use crate::server::serve;

const EXAMPLE: &str = r#""ctl cluster up" starts all processes of a cluster. To start this one by hand, run
"ctl cluster certificates . --apiservers 1" in an empty directory, and then:

  apiserver serve --name apiserver-0 --id 1 --listen 127.63.48.1:6443 --data-dir data-0 \
    --founder 1=https://127.63.48.1:6443 --new-cluster --service-cidr 127.63.0.0/20 \
    --service-account-key pki/sa.key \
    --ca pki/ca.crt --cert pki/apiserver-0.crt --key pki/apiserver-0.key

Leave out --new-cluster at every later start."#;

/// Stores a cluster's objects, replicates them with Raft, and serves them over gRPC and REST.
#[derive(Debug, Parser)]
#[command(name = "apiserver", version, after_help = EXAMPLE, arg_required_else_help = true)]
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
    /// Initialize a member's data directory from a JSON array of objects, which are stored unchanged
    #[command(hide = true)]
    Import(RestoreFlags),
}

/// Parses the command line and runs the subcommand.
#[must_use]
pub fn main() -> ExitCode {
    match Arguments::parse().command {
        Command::Serve { server, process } => squall_server::run(&process, |stopping| serve(*server, stopping)),
        Command::Summary(args) => restore::report(restore::summary(&args)),
        Command::Restore(flags) => restore::report(restore::restore(&flags)),
        Command::Extract(args) => restore::report(restore::extract(&args)),
        Command::Import(flags) => restore::report(restore::import(&flags)),
        Command::Tear(args) => restore::exit_code(tear_log(&args.data_dir)),
    }
}

/// Runs `serve`, `import` or `tear` as a simulated process, and returns its exit code.
#[must_use]
pub fn simulated() -> LocalBoxFuture<'static, u8> {
    squall_server::simulate(|arguments: Arguments, stopping| match arguments.command {
        Command::Serve { server, .. } => serve(*server, stopping),
        Command::Import(flags) => Box::pin(ready(restore::import(&flags).map(drop))),
        Command::Tear(args) => Box::pin(ready(tear_log(&args.data_dir))),
        Command::Summary(_) | Command::Restore(_) | Command::Extract(_) => {
            Box::pin(ready(Err(anyhow!("only `serve`, `import` and `tear` can run in a simulation"))))
        }
    })
}

/// Injects a torn write into the log of a stopped member, as a power loss during a write would.
///
/// # Errors
/// If the data directory has no log, or the log cannot be written.
pub fn tear_log(data_dir: &Path) -> anyhow::Result<()> {
    Ok(raft::tear(&LocalDisk, &DataDirectory::log_path(data_dir))?)
}
