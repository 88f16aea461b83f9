//! The Squall CLI. It is installed as `squall`, and as `ctl` for scripts that use that name.

mod cli;
mod commands;
mod context;
mod download;
mod envtest;
mod failure;
mod interruption;
mod kinds;
mod lookup;
mod manifests;
mod modify;
mod output;
mod point_in_time;
mod request_log;
mod rest;
mod selection;
mod sorting;
mod suggest;
mod topology;

use std::process::ExitCode;

use clap::FromArgMatches;
use tokio::runtime::Builder;

use cli::{Cli, Command};

/// The number of worker threads for the commands that run many background tasks: `chaos`, `ui` and `watch`.
const WORKER_THREADS: usize = 3;

/// Parses the command line and runs the command. Messages use the name by which the binary was invoked.
#[must_use]
pub fn main() -> ExitCode {
    if let Some(program) = std::env::args_os().next().as_deref().and_then(envtest::EnvtestBinary::from_arg0) {
        return program.main();
    }
    // A minimal container may have no temporary directory. If the directory cannot be created, the code that needs it
    // reports the error later.
    drop(std::fs::create_dir_all(std::env::temp_dir()));
    let parsed = cli::command().try_get_matches().and_then(|matches| Cli::from_arg_matches(&matches));
    let cli = match parsed {
        Ok(cli) => cli,
        Err(error) => {
            let args: Vec<String> = std::env::args().skip(1).collect();
            return output::report_usage(&cli::with_hint(error, &args));
        }
    };
    // These commands use several threads. In `chaos`, fault injection must not delay the clients and recorders. In `ui`
    // and `watch`, polling the cluster must not delay the display.
    let runtime = match cli.command {
        Command::Chaos(_) | Command::Ui(_) | Command::Watch(_) => {
            Builder::new_multi_thread().worker_threads(WORKER_THREADS).enable_all().build()
        }
        _ => Builder::new_current_thread().enable_all().build(),
    };
    let result = match runtime {
        Ok(runtime) => runtime.block_on(traced(commands::run(cli))),
        Err(error) => Err(failure::Failure::from(anyhow::Error::from(error))),
    };
    match result.and_then(|()| output::check_stdout()) {
        Ok(()) => ExitCode::SUCCESS,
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
