//! The `squall` binary: everything in [`squall_ctl`], with the full command line.

use std::process::ExitCode;

use squall_ctl::Build;

fn main() -> ExitCode {
    squall_ctl::main(Build { cli: squall_commands::main, application_driver: Some(squall_application::DRIVER) })
}
