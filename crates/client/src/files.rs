//! Reads user-supplied files with a size limit, because a path can point to anything, such as `/dev/zero`.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use squall_api::encoding;
use squall_server::files::bytes_of;
pub use squall_server::files::{bytes, large_bytes};

/// Reads a text file in any of the common encodings.
pub fn text(path: impl AsRef<Path>) -> io::Result<String> {
    text_of(File::open(path)?)
}

/// Reads all text from `input`.
pub fn text_of(input: impl Read) -> io::Result<String> {
    encoding::text(&bytes_of(input)?).map_err(|problem| io::Error::new(io::ErrorKind::InvalidData, problem))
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
