//! The `squall` binary: everything in [`squall_lite`], with the full command line.

use std::process::ExitCode;

fn main() -> ExitCode {
    squall_lite::main(squall_ctl::main, simulator)
}

/// Hosts a simulation, whose scenario may have the step `application`.
fn simulator() -> ExitCode {
    squall_ctl::EXTENSION.install();
    squall_application::install_driver();
    squall_lite::simulator()
}
