//! The frames of the Raft log. A frame is the data that one fsync makes durable. The next frame is only written once
//! the previous one is on disk. An invalid frame at the end of the log is therefore a torn write. An invalid frame that
//! is followed by a complete frame is corruption.

use std::ops::Range;

/// The first bytes of each frame.
const MAGIC: [u8; 4] = *b"SQFR";
/// The length of the frame header. Its fields are the magic bytes, the body length, a checksum and the frame number.
/// The checksum covers the frame number and the body.
pub const HEADER_LEN: usize = 4 + 4 + 4 + 8;

/// Appends a frame.
pub fn write(number: u64, body: &[u8], out: &mut Vec<u8>) {
    out.extend(header(number, body));
    out.extend(body);
}

/// Returns the header of a frame.
pub fn header(number: u64, body: &[u8]) -> Vec<u8> {
    let len = u32::try_from(body.len()).unwrap_or(u32::MAX);
    [&MAGIC[..], &len.to_le_bytes(), &checksum(number, body).to_le_bytes(), &number.to_le_bytes()].concat()
}

fn checksum(number: u64, body: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&number.to_le_bytes());
    hasher.update(body);
    hasher.finalize()
}

/// A complete frame found in a file.
#[derive(Debug, PartialEq, Eq)]
pub struct Frame {
    /// The frame's sequence number, consecutive across all segments.
    pub number: u64,
    /// Byte range of the body in the file.
    pub body: Range<usize>,
}

/// The result of a read at an offset in a file.
#[derive(Debug, PartialEq, Eq)]
pub enum FrameAt {
    /// A complete frame.
    Complete(Frame),
    /// The end of the file.
    End,
    /// Anything other than a complete frame.
    Invalid,
}

/// Reads the frame at an offset.
pub fn read(bytes: &[u8], offset: usize) -> FrameAt {
    let rest = &bytes[offset..];
    if rest.is_empty() {
        return FrameAt::End;
    }
    let read_u32 = |range: Range<usize>| rest.get(range).and_then(|b| b.try_into().ok()).map(u32::from_le_bytes);
    let number = rest.get(12..HEADER_LEN).and_then(|b| b.try_into().ok()).map(u64::from_le_bytes);
    let (Some(len), Some(expected), Some(number)) = (read_u32(4..8), read_u32(8..12), number) else {
        return FrameAt::Invalid;
    };
    let body = HEADER_LEN..HEADER_LEN.saturating_add(len as usize);
    match rest.get(body.clone()) {
        Some(content) if rest.starts_with(&MAGIC) && checksum(number, content) == expected => {
            FrameAt::Complete(Frame {
                number,
                body: offset.saturating_add(body.start)..offset.saturating_add(body.end),
            })
        }
        _ => FrameAt::Invalid,
    }
}

/// Returns the offset of the first complete frame after an offset, if there is one.
pub fn find_complete_after(bytes: &[u8], offset: usize) -> Option<usize> {
    (offset.saturating_add(1)..bytes.len())
        .filter(|start| bytes[*start..].starts_with(&MAGIC))
        .find(|start| matches!(read(bytes, *start), FrameAt::Complete(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncation_and_bit_flips_are_detected() {
        let mut bytes = Vec::new();
        write(7, b"hello", &mut bytes);
        assert_eq!(read(&bytes, 0), FrameAt::Complete(Frame { number: 7, body: 20..25 }));
        assert_eq!(read(&bytes, bytes.len()), FrameAt::End);
        for len in 1..bytes.len() {
            assert_eq!(read(&bytes[..len], 0), FrameAt::Invalid);
        }
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(read(&damaged, 0), FrameAt::Invalid, "bit {bit}");
        }
    }

    #[test]
    fn complete_frame_is_found_after_corruption() {
        let mut bytes = vec![0; 9];
        write(1, b"x", &mut bytes);
        assert_eq!(find_complete_after(&bytes, 0), Some(9));
        assert_eq!(find_complete_after(&bytes, 9), None);
    }
}
