//! The entry point of the `link-proxy` binary, which proxies the links of a cluster.

use std::process::ExitCode;

fn main() -> ExitCode {
    squall_cluster::link_proxy::main()
}
