//! Says whether this build has the parts that need Linux: clusters of real processes, and sandboxes.
//!
//! A *portable build* lacks them, and runs clusters only in a simulation. Every build for macOS is portable. On Linux,
//! the Cargo feature `portable` selects the same configuration, so that it can be tested there.

use std::io;

/// Whether this build has the parts that need Linux.
pub const IS_AVAILABLE: bool = cfg!(all(target_os = "linux", not(feature = "portable")));

/// Checks that this build has the parts that need Linux.
///
/// # Errors
/// In a portable build, returns one line that names `operation`, such as "running a container".
pub fn require(operation: &str) -> io::Result<()> {
    if IS_AVAILABLE {
        return Ok(());
    }
    let message = format!("{operation} needs Linux; use Squall's container image or a Linux machine");
    Err(io::Error::new(io::ErrorKind::Unsupported, message))
}
