//! Reads user-supplied files with a size limit, because a path can point to anything, such as `/dev/zero`.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use squall_api::encoding;

/// The maximum file size. An apiserver accepts objects of up to 3 MiB, and a file may contain many objects.
const MAX_FILE_BYTES: usize = 64 << 20;

/// Reads a text file in any of the common encodings.
pub fn text(path: impl AsRef<Path>) -> io::Result<String> {
    text_of(File::open(path)?)
}

/// Reads all text from `input`.
pub fn text_of(input: impl Read) -> io::Result<String> {
    encoding::text(bytes_of(input)?).map_err(|problem| io::Error::new(io::ErrorKind::InvalidData, problem))
}

/// Reads a file as raw bytes.
pub fn bytes(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    bytes_of(File::open(path)?)
}

fn bytes_of(input: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take((MAX_FILE_BYTES as u64).saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() > MAX_FILE_BYTES {
        return Err(io::Error::new(
            io::ErrorKind::FileTooLarge,
            format!("the file is larger than {} MiB", MAX_FILE_BYTES >> 20),
        ));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_stops_at_size_limit() {
        assert_eq!(text_of(&b"a: b"[..]).unwrap(), "a: b");
        assert_eq!(text("/dev/zero").unwrap_err().to_string(), "the file is larger than 64 MiB");
        assert!(text("/nonexistent").is_err());
    }
}
