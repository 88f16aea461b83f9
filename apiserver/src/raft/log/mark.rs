//! The durability mark: a file next to the log directory that records how many frames of the log have been synced. A
//! crash can only tear frames that were never synced or acknowledged. So if a log has fewer frames than its mark
//! records, the log has lost acknowledged entries: it was truncated, or replaced by an older copy.

use std::io;
use std::ops::Range;
use std::path::Path;

use super::dir::LogDirectory;
use crate::platform::{Disk, InPlaceFile, read_all};

/// The first bytes of a mark: magic and format version.
const MAGIC: [u8; 8] = *b"SQMARK\0\x01";
/// The length of a mark: magic, member ID, frame count and checksum.
const LEN: usize = 8 + 8 + 8 + 4;

/// The durability mark of an open log.
pub struct Mark {
    file: Box<dyn InPlaceFile>,
    member: u64,
}

impl Mark {
    /// Opens the mark of a log, or creates it durably.
    pub fn open(dir: &LogDirectory) -> io::Result<Self> {
        let file = dir.disk.open_in_place(&dir.mark)?;
        if let Some(parent) = dir.mark.parent() {
            dir.disk.sync_dir(parent)?;
        }
        Ok(Self { file, member: dir.member })
    }

    /// Records that the first `frames` frames are durable. The mark is not synced. A power loss can revert it to a
    /// lower count, which is harmless.
    pub fn record(&mut self, frames: u64) -> io::Result<()> {
        self.file.overwrite(&encode(self.member, frames))
    }
}

fn encode(member: u64, frames: u64) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(LEN);
    bytes.extend(MAGIC);
    bytes.extend(member.to_le_bytes());
    bytes.extend(frames.to_le_bytes());
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    bytes
}

/// Returns how many frames a member's log must have. Returns 0 if the mark is missing or corrupt. Recovery then relies
/// on the log's checksums and frame numbers alone.
pub fn read(disk: &dyn Disk, path: &Path, member: u64) -> io::Result<u64> {
    let bytes = match read_all(disk, path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(0),
        Err(error) => return Err(error),
    };
    let read_u64 = |range: Range<usize>| bytes.get(range).and_then(|b| b.try_into().ok()).map(u64::from_le_bytes);
    let (Some(owner), Some(frames)) = (read_u64(8..16), read_u64(16..24)) else {
        return Ok(warn_corrupt(path));
    };
    if bytes != encode(owner, frames) {
        return Ok(warn_corrupt(path));
    }
    if owner != member {
        let message = format!("{} belongs to member {owner}, not to {member}", path.display());
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }
    Ok(frames)
}

fn warn_corrupt(path: &Path) -> u64 {
    tracing::warn!(file = %path.display(), "the log's durability mark is corrupt; cannot check the log for truncation");
    0
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::platform::LocalDisk;

    #[test]
    fn mark_round_trips_and_corrupt_mark_reads_as_zero() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log.mark");
        assert_eq!(read(&LocalDisk, &path, 7).unwrap(), 0, "the mark does not exist");
        let valid = encode(7, 300);
        fs::write(&path, &valid).unwrap();
        assert_eq!(read(&LocalDisk, &path, 7).unwrap(), 300);
        assert!(read(&LocalDisk, &path, 8).unwrap_err().to_string().ends_with("belongs to member 7, not to 8"));
        for bit in 0..valid.len() * 8 {
            let mut damaged = valid.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            fs::write(&path, damaged).unwrap();
            assert_eq!(read(&LocalDisk, &path, 7).unwrap(), 0, "bit {bit}");
        }
        for len in 0..valid.len() {
            fs::write(&path, &valid[..len]).unwrap();
            assert_eq!(read(&LocalDisk, &path, 7).unwrap(), 0, "{len} bytes");
        }
    }
}
