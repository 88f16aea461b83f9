//! The command line of the `controller-manager` binary.

use std::process::ExitCode;

use clap::Parser;
use futures_util::future::LocalBoxFuture;
use squall_server::flags::{ControllerManagerFlags, ProcessFlags};

use crate::manager::run;

const EXAMPLE: &str = r#""ctl cluster up" starts all processes of a cluster. To start this one by hand, run
"ctl cluster certificates . --apiservers 1" in an empty directory, and then:

  controller-manager --name controller-manager-0 --apiserver https://127.63.48.1:6443 \
    --ca pki/ca.crt --cert pki/controller-manager-0.crt --key pki/controller-manager-0.key"#;

/// Runs the scheduler and the controllers, such as those of Deployments and ReplicationControllers.
#[derive(Debug, Parser)]
#[command(name = "controller-manager", version, after_help = EXAMPLE, arg_required_else_help = true)]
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
