//! Log segment files: their names and headers.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::platform::Disk;

/// The first bytes of each segment, before the format version.
const MAGIC: [u8; 7] = *b"SQLOG\0\0";
/// The format version without a member ID. It can still be read.
const FORMAT_V1: u8 = 1;
/// The format version with a member ID.
const FORMAT_V2: u8 = 2;
/// The header length in the current format: magic, format version, member ID.
pub const HEADER_LEN: usize = 7 + 1 + 8;

/// An existing segment.
#[derive(Debug)]
pub struct Segment {
    /// The segment's file.
    pub path: Arc<Path>,
    /// Largest index of its entries; `None` without entries.
    pub max_index: Option<u64>,
}

/// Returns the file of the segment that starts with this frame.
pub fn segment_path(dir: &Path, first_frame: u64) -> PathBuf {
    dir.join(format!("{first_frame:020}.log"))
}

/// Returns the segments in a directory, oldest first.
pub fn segments_in(disk: &dyn Disk, dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = disk.files(dir)?;
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    Ok(paths)
}

/// Returns the header of a member's segment.
pub fn header(member: u64) -> [u8; HEADER_LEN] {
    let mut bytes = [0; HEADER_LEN];
    bytes[..7].copy_from_slice(&MAGIC);
    bytes[7] = FORMAT_V2;
    bytes[8..].copy_from_slice(&member.to_le_bytes());
    bytes
}

/// Validates the header of a member's segment and returns its length.
pub fn check_header(bytes: &[u8], member: u64) -> Result<usize, String> {
    match bytes.strip_prefix(&MAGIC) {
        Some([FORMAT_V1, ..]) => Ok(const { MAGIC.len() + 1 }),
        Some([FORMAT_V2, rest @ ..]) => match rest.first_chunk().copied().map(u64::from_le_bytes) {
            Some(owner) if owner == member => Ok(HEADER_LEN),
            Some(owner) => Err(format!("it belongs to member {owner}, not to {member}")),
            None => Err("its header is truncated".to_owned()),
        },
        Some([version, ..]) => {
            Err(format!("it has format version {version}, but this apiserver reads up to version {FORMAT_V2}"))
        }
        Some([]) | None => Err("it does not begin like a log segment".to_owned()),
    }
}
