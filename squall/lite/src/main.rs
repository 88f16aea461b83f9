//! The `squall-lite` binary: the servers, their client and the crash lab. It builds much faster than `squall`.

use std::process::ExitCode;

fn main() -> ExitCode {
    squall_lite::main(squall_ctl_core::main, squall_lite::simulator)
}
