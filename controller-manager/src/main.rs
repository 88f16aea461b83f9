//! The entry point of the `controller-manager` binary.

use std::process::ExitCode;

use mimalloc::MiMalloc;

/// With glibc's allocator, a busy controller-manager spends a third of its time allocating.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    squall_controller_manager::program::main()
}
