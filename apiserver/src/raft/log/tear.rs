//! Injects a torn write into a log, as a power loss during a write would.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use super::frame;
use super::segment::segments_in;
use crate::platform::Disk;

/// The number of bytes of the frame header that are written.
const TORN_BYTES: usize = 13;

/// Appends the beginning of a frame to the last segment of a log that no process has open.
///
/// # Errors
/// Fails if there is no segment, or if it cannot be written.
pub fn tear(disk: &dyn Disk, dir: &Path) -> io::Result<()> {
    let segments = segments_in(disk, dir)?;
    let last = segments.last().ok_or_else(|| {
        let message = format!("there is no log in {} to tear", dir.display());
        io::Error::new(io::ErrorKind::NotFound, message)
    })?;
    let mut torn = Vec::new();
    frame::write(0, &[0; 64], &mut torn);
    torn.truncate(TORN_BYTES);
    File::options().append(true).open(last)?.write_all(&torn)
}
