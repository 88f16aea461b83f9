//! The `squall` binary: everything in [`squall_lite`], with the full command line.

use std::process::ExitCode;

use squall_lite::Build;

fn main() -> ExitCode {
    squall_lite::main(Build { cli: squall_ctl::main, application_driver: Some(squall_application::DRIVER) })
}
