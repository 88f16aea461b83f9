//! The `squall` binary: everything in [`squall_lite`], with the full command line.

use std::process::ExitCode;

fn main() -> ExitCode {
    squall_lite::main(squall_ctl::main, simulator)
}

/// Hosts the simulation of an application, or any simulation of [`squall_lite::simulator`].
fn simulator() -> ExitCode {
    squall_ctl::EXTENSION.install();
    match std::env::args_os().nth(1) {
        Some(argument) if argument == squall_application::JOB_ARGUMENT => {
            squall_lite::simulate(|_, request, _| squall_application::simulate(request))
        }
        _ => squall_lite::simulator(),
    }
}
