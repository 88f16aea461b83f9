//! The entry point of the apiserver.

use std::process::ExitCode;

use mimalloc::MiMalloc;

/// mimalloc replaces glibc's allocator, with which a busy apiserver spends more than a quarter of its time allocating
/// (docs/reference/evidence.md).
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    squall_apiserver::program::main()
}
