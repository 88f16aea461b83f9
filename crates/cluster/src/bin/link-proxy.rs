//! The entry point of the `link-proxy` binary, which forwards the connections within a cluster so that faults can delay
//! or break them.

use std::process::ExitCode;

fn main() -> ExitCode {
    squall_cluster::link_proxy::main()
}
