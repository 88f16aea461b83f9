//! The `ctl` binary: the servers, their client and the crash lab. It builds much faster than `squall`.

use std::process::ExitCode;

use squall_ctl::Build;

fn main() -> ExitCode {
    squall_ctl::main(Build { cli: || squall_ctl_commands::main(None), application_driver: None })
}
