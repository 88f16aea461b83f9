//! The command line of the `squall` binary.
//!
//! The commands for a cluster and the crash lab are in [`squall_ctl_commands`], in the directory `ctl/commands`. This crate adds
//! the *tools* (`test`, `explore`, `envtest` and `bench`), and access to clusters other than Squall's.

mod cli;
mod commands;
mod envtest;

use std::process::ExitCode;

use squall_ctl_commands::Extension;

/// What this crate adds to [`squall_ctl_commands`].
const EXTENSION: Extension = Extension {
    add_arguments: cli::add_arguments,
    run_tool: |name, global, matches| Box::pin(commands::run(name, global, matches)),
    connect: squall_remote::connect,
    load_manifests: |paths, namespace| Box::pin(commands::load_for_sweep(paths, namespace)),
};

/// Parses the command line and runs the command.
#[must_use]
pub fn main() -> ExitCode {
    if let Some(program) = std::env::args_os().next().as_deref().and_then(envtest::EnvtestBinary::from_arg0) {
        return program.main();
    }
    squall_ctl_commands::main(Some(&EXTENSION))
}
