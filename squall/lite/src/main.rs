//! The `ctl` binary: the servers, their client and the crash lab. It builds much faster than `squall`.

use std::process::ExitCode;

use squall_lite::Build;

fn main() -> ExitCode {
    squall_lite::main(Build { cli: || squall_ctl_core::main(None), application_driver: None })
}
