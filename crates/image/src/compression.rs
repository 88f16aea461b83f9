//! Decompresses layers and archives. The format is detected from the content, because media types are often wrong.

use std::io::{self, BufRead, BufReader, Cursor, Read};

use flate2::bufread::MultiGzDecoder;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

use crate::error::{Error, Result};

/// The size of the buffers through which layers are copied.
pub const BUFFER_BYTES: usize = 128 << 10;
/// The number of bytes that [`detect`] needs.
pub const MAGIC_BYTES: usize = 6;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Compression {
    None,
    Gzip,
    Zstd,
    Unsupported(&'static str),
}

pub const fn detect(start: &[u8]) -> Compression {
    match start {
        [0x1f, 0x8b, ..] => Compression::Gzip,
        // The second pattern is a skippable frame.
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Compression::Zstd,
        [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => Compression::Unsupported("xz"),
        [b'B', b'Z', b'h', _, b'1', b'A', ..] => Compression::Unsupported("bzip2"),
        _ => Compression::None,
    }
}

pub fn decompress<'a>(mut input: impl Read + 'a) -> Result<Box<dyn Read + 'a>> {
    let mut start = Vec::new();
    input.by_ref().take(MAGIC_BYTES as u64).read_to_end(&mut start).map_err(Error::decoding)?;
    let compression = detect(&start);
    let input = BufReader::with_capacity(BUFFER_BYTES, Cursor::new(start).chain(input));
    match compression {
        Compression::None => Ok(Box::new(input)),
        Compression::Gzip => Ok(Box::new(MultiGzDecoder::new(input))),
        Compression::Zstd => Ok(Box::new(ZstdFrames { input, decoder: FrameDecoder::new() })),
        Compression::Unsupported(format) => Err(Error::invalid(format!("{format} compression is not supported"))
            .hint(format!("decompress the file with \"{format} -d\" first"))),
    }
}

/// Decodes all frames of a zstd stream. A `zstd:chunked` layer has a frame for each file, and skippable frames.
///
/// Like the `zstd` program, the decoder refuses a frame whose window needs more than 128 MiB of memory.
struct ZstdFrames<R> {
    input: R,
    decoder: FrameDecoder,
}

impl<R: BufRead> Read for ZstdFrames<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.decoder.can_collect() == 0 {
            if !self.decoder.is_finished() {
                let one_block = BlockDecodingStrategy::UptoBlocks(1);
                self.decoder.decode_blocks(&mut self.input, one_block).map_err(io::Error::other)?;
                continue;
            }
            if self.input.fill_buf()?.is_empty() {
                return Ok(0);
            }
            match self.decoder.reset(&mut self.input) {
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame { length, .. })) => {
                    io::copy(&mut self.input.by_ref().take(length.into()), &mut io::sink())?;
                }
                other => other.map_err(io::Error::other)?,
            }
        }
        self.decoder.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};

    use super::*;
    use crate::testing::gzip;

    #[test]
    fn zstd_window_is_bounded() {
        let read_empty_frame = |window_log: u8| {
            let frame = [0x28, 0xb5, 0x2f, 0xfd, 0, (window_log - 10) << 3, 1, 0, 0];
            io::read_to_string(decompress(frame.as_slice()).unwrap())
        };
        assert!(read_empty_frame(23).is_ok());
        assert!(read_empty_frame(28).is_err());
    }

    #[test]
    fn all_members_and_frames_are_read() {
        let zstd = |bytes: &[u8]| compress_to_vec(bytes, CompressionLevel::Fastest);
        let skippable = || vec![0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 7, 7];
        for input in [
            b"ab".to_vec(),
            [gzip(b"a"), gzip(b"b")].concat(),
            [skippable(), zstd(b"a"), skippable(), zstd(b"b"), skippable()].concat(),
        ] {
            assert_eq!(io::read_to_string(decompress(input.as_slice()).unwrap()).unwrap(), "ab");
        }
    }
}
