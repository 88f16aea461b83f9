//! The `ctl` binary.

use std::process::ExitCode;

use mimalloc::MiMalloc;

/// A fast allocator, so that the load generator is not the bottleneck in benchmarks.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    if std::env::args_os().next().is_some_and(|name| name == "link-proxy") {
        return squall_cluster::link_proxy::main();
    }
    squall_ctl::main()
}
