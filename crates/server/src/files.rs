//! Reads whole files and streams with a size limit, because a path can point to anything, such as `/dev/zero`.
//!
//! `tests/integration/tidy` rejects other ways to read a whole file. Text that people write can have several encodings,
//! so it is read with `squall_client::files`, which rests on this module.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The maximum file size. An apiserver accepts objects of up to 3 MiB, and a file may contain many objects.
const MAX_BYTES: u64 = 64 << 20;
/// The maximum size of an archive, or of a file that grows with the length of a run.
const MAX_LARGE_BYTES: u64 = 256 << 20;
/// Beyond this size, the buffer gets room for the whole limit at once. Doubling it would need three times the limit.
const GROWING_BYTES: u64 = 16 << 20;

/// Reads a file.
pub fn bytes(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    bytes_of(File::open(path)?)
}

/// Reads a file that a program wrote as UTF-8.
pub fn utf8(path: impl AsRef<Path>) -> io::Result<String> {
    String::from_utf8(bytes(path)?).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Reads an archive, or a file that grows with the length of a run, such as its results.
pub fn large_bytes(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    read_at_most(&mut File::open(path)?, MAX_LARGE_BYTES)
}

/// Reads a stream to its end.
pub fn bytes_of(mut input: impl Read) -> io::Result<Vec<u8>> {
    read_at_most(&mut input, MAX_BYTES)
}

fn read_at_most(input: &mut dyn Read, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if input.take(GROWING_BYTES.min(max_bytes)).read_to_end(&mut bytes)? as u64 == GROWING_BYTES.min(max_bytes) {
        let rest = max_bytes.saturating_add(1).saturating_sub(bytes.len() as u64);
        bytes.try_reserve_exact(rest as usize)?;
        input.take(rest).read_to_end(&mut bytes)?;
    }
    if bytes.len() as u64 > max_bytes {
        let message = format!("the file is larger than {} MiB", max_bytes >> 20);
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_is_inclusive() {
        let read = |length| read_at_most(&mut io::repeat(0).take(length), 1 << 20);
        assert_eq!(read(1 << 20).unwrap().len(), 1 << 20);
        assert_eq!(read((1 << 20) + 1).unwrap_err().to_string(), "the file is larger than 1 MiB");
    }
}
