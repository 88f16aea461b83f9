//! The `ctl` binary.

use std::process::ExitCode;

use mimalloc::MiMalloc;

/// A fast allocator, so that the load generator is not the bottleneck in benchmarks.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    squall_ctl::main()
}
