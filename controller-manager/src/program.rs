//! The command line of the `controller-manager` binary.

use std::process::ExitCode;

use clap::Parser;
use futures_util::future::LocalBoxFuture;
use squall_server::flags::{ControllerManagerFlags, ProcessFlags};

use crate::manager::run;

/// The controllers of a Squall cluster.
#[derive(Debug, Parser)]
#[command(name = "controller-manager", version)]
struct Arguments {
    #[command(flatten)]
    manager: ControllerManagerFlags,
    #[command(flatten)]
    process: ProcessFlags,
}

/// Parses the command line and runs the controller-manager.
#[must_use]
pub fn main() -> ExitCode {
    let arguments = Arguments::parse();
    squall_server::run(&arguments.process, |stopping| run(arguments.manager, stopping))
}

/// Runs the controller-manager as a simulated process, and returns its exit code.
#[must_use]
pub fn simulated() -> LocalBoxFuture<'static, u8> {
    squall_server::simulate(|arguments: Arguments, stopping| run(arguments.manager, stopping))
}
