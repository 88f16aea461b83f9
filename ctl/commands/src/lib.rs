//! The commands for a local cluster, its objects and the crash lab. The crate `squall-commands` adds the other commands
//! through an [`Extension`].

pub mod cli;
mod cluster_selection;
mod commands;
pub mod context;
#[expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "a simulated command reads no URLs")]
mod download;
pub mod failure;
mod full_binary;
pub mod inputs;
pub mod interruption;
mod kinds;
mod kubeconfig;
mod lookup;
mod manifests;
mod modify;
pub mod output;
mod point_in_time;
mod recreation;
mod request_log;
mod run_cluster;
mod selection;
mod simulation;
mod sorting;
mod suggest;
pub mod topology;

use std::process::ExitCode;

use clap::error::ErrorKind;
use squall_cluster::Created;
use tokio::runtime::Builder;

pub use cli::Extension;
use cli::{ChaosCommand, Cli, Command, ReadCommand, Scope};
pub use commands::require_linux;
pub use simulation::simulated;
pub use squall_sweep::subject::Manifests as SweepManifests;

/// The number of worker threads for the commands that run many background tasks: `chaos`, `ui` and `watch`.
const WORKER_THREADS: usize = 3;

/// Parses the command line and runs the command. Messages use the name by which the binary was invoked.
#[must_use]
pub fn main(extension: Option<&'static Extension>) -> ExitCode {
    // A minimal container may have no temporary directory. If the directory cannot be created, the code that needs it
    // reports the error later.
    drop(std::fs::create_dir_all(std::env::temp_dir()));
    // The simulator inherits this limit, and the default of macOS is too low for the files of a whole cluster.
    if !squall_platform::linux::IS_AVAILABLE
        && let Err(error) = squall_server::raise_soft_file_limit()
    {
        output::line_error(&format!("warning: raising the limit on open files: {error:#}; raise it with ulimit -n"));
    }
    let cli = Cli::from_args_with(std::env::args_os().collect(), extension);
    let is_help = |error: &clap::Error| {
        matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand)
    };
    if extension.is_none()
        && cli.as_ref().map_or_else(is_help, uses_extension)
        && let Err(error) = full_binary::hand_over()
    {
        return exit_code(Err(error.into())).into();
    }
    let cli = match cli {
        Ok(cli) => cli,
        Err(error) => return report_usage(error, extension).into(),
    };
    // These commands use several threads. In `chaos`, fault injection must not delay the clients and recorders. In `ui`
    // and `watch`, polling the cluster must not delay the display.
    let runtime = match cli.command {
        Command::Chaos(_) | Command::Ui(_) | Command::Watch(_) => {
            Builder::new_multi_thread().worker_threads(WORKER_THREADS).enable_all().build()
        }
        _ => Builder::new_current_thread().enable_all().build(),
    };
    let created = match (cli.global.scope, &cli.command) {
        (Scope::None, _) | (_, Command::Test(_)) => Some(Created::Temporary),
        (Scope::Local | Scope::Destructive, _) => Some(Created::Lasting),
        (Scope::Api | Scope::Kubeconfig | Scope::Plan, _) => None,
    };
    let result = match runtime {
        Ok(runtime) => runtime.block_on(traced(commands::run(cli))),
        Err(error) => Err(failure::Failure::from(anyhow::Error::from(error))),
    };
    if let Some(Err(error)) = created.map(squall_cluster::remove_unused_records) {
        output::line_error(&format!("warning: removing the records of deleted clusters: {error:#}"));
    }
    exit_code(result).into()
}

/// Returns whether a command is known to use the [`Extension`] before it has read anything.
fn uses_extension(Cli { command, global }: &Cli) -> bool {
    match command {
        Command::Bench(_) | Command::Envtest(_) | Command::Explore(_) | Command::Test(_) => true,
        Command::Completion { .. } | Command::ManPages { .. } | Command::Read(ReadCommand::Why(_)) => true,
        Command::Chaos(ChaosCommand::Sweep(args)) => !args.filename.is_empty(),
        // The kubeconfig may name another cluster, and a pipe can be read only once.
        _ => kubeconfig::files(global).is_ok_and(|files| files.iter().any(|file| file.exists() && !file.is_file())),
    }
}

/// Reports a command line that clap rejects, and returns the exit code.
fn report_usage(error: clap::Error, extension: Option<&Extension>) -> u8 {
    let args = squall_platform::process::args();
    let args: Vec<String> = args.iter().skip(1).map(|arg| arg.to_string_lossy().into_owned()).collect();
    output::report_usage(&cli::with_hint(error, &args, extension))
}

/// Reports the failure of a command, if any, and returns the exit code.
fn exit_code(result: Result<(), failure::Failure>) -> u8 {
    match result.and_then(|()| output::check_stdout()) {
        Ok(()) => 0,
        Err(failure) => output::report(&failure),
    }
}

/// Runs a command and exports its traces, if tracing is enabled.
async fn traced(command: impl Future<Output = Result<(), failure::Failure>>) -> Result<(), failure::Failure> {
    let traces = squall_server::traces::init("ctl");
    output::warnings(&traces.warnings);
    let result = command.await;
    traces.finish().await;
    result
}
