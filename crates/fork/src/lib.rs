//! Copies a process together with its directory, so that a simulation can continue from one state in several ways.
//!
//! - `process` copies the process whenever its parent asks for it.
//! - `directory` gives a copy its own files.

#![expect(unsafe_code, reason = "no safe function forks, or uses a descriptor that another value owns")]

mod directory;
mod process;

pub use directory::Snapshot;
pub use process::{Role, request_copy, serve_copies};

use std::io;
use std::os::fd::{AsFd, AsRawFd, RawFd};

/// Makes the descriptor `target` refer to the same open file as `source`.
///
/// # Safety
/// The owner of `target` must expect the replacement.
unsafe fn redirect(source: impl AsFd, target: RawFd) -> io::Result<()> {
    // SAFETY: `dup2` touches no memory, and replaces `target` atomically. Its owner thus keeps an open descriptor.
    match unsafe { libc::dup2(source.as_fd().as_raw_fd(), target) } {
        -1 => Err(io::Error::last_os_error()),
        _ => Ok(()),
    }
}
