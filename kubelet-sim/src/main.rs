//! The entry point of the `kubelet-sim` binary.

use std::process::ExitCode;

use mimalloc::MiMalloc;

/// Replaces glibc's allocator. A multi-node kubelet spent a third of its time in that allocator.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    squall_kubelet_sim::program::main()
}
