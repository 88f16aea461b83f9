//! SPDY/3.1 frames. Pure functions.

use bytes::Bytes;

use super::StreamId;
use super::malformed::Malformed;

/// The length of a frame header.
pub const HEADER_LEN: usize = 8;
/// The flag of the last frame of a stream.
const FLAG_FIN: u8 = 1;
/// The protocol version in control frames.
const VERSION: u16 = 3;
/// The first bit of every control frame.
const CONTROL_BIT: u32 = 1 << 31;

/// The control frame types that this server handles.
pub const SYN_STREAM: u16 = 1;
pub const SYN_REPLY: u16 = 2;
pub const RST_STREAM: u16 = 3;
pub const PING: u16 = 6;
pub const HEADERS: u16 = 8;

/// The header of a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FrameHeader {
    /// Stream data follows.
    Data { stream: StreamId, is_last: bool, length: usize },
    /// A control frame follows.
    Control { kind: u16, is_last: bool, length: usize },
}

impl FrameHeader {
    /// Parses a frame header.
    pub fn read(bytes: [u8; HEADER_LEN]) -> Result<Self, Malformed> {
        let [a, b, c, d, flags, x, y, z] = bytes;
        let length = usize::try_from(u32::from_be_bytes([0, x, y, z])).map_err(|_| Malformed("length"))?;
        let first = u32::from_be_bytes([a, b, c, d]);
        let is_last = flags & FLAG_FIN != 0;
        if first & CONTROL_BIT == 0 {
            return Ok(Self::Data { stream: first, is_last, length });
        }
        match u16::from_be_bytes([a & 0x7f, b]) {
            VERSION => Ok(Self::Control { kind: u16::from_be_bytes([c, d]), is_last, length }),
            _ => Err(Malformed("version: use SPDY/3.1")),
        }
    }
}

/// Returns the stream ID in the body of a control frame.
pub fn stream_of(body: &[u8]) -> Result<StreamId, Malformed> {
    let first = body.first_chunk().ok_or(Malformed("control frame"))?;
    Ok(u32::from_be_bytes(*first) & !CONTROL_BIT)
}

/// Encodes a data frame. `bytes` must be shorter than 16 MiB.
pub fn data(stream: StreamId, bytes: &[u8]) -> Bytes {
    frame((stream & !CONTROL_BIT).to_be_bytes(), 0, bytes)
}

/// Encodes the frame that closes a stream.
pub fn end(stream: StreamId) -> Bytes {
    frame((stream & !CONTROL_BIT).to_be_bytes(), FLAG_FIN, &[])
}

/// Encodes a control frame.
pub fn control(kind: u16, body: &[u8]) -> Bytes {
    let [a, b] = (VERSION | 0x8000).to_be_bytes();
    let [c, d] = kind.to_be_bytes();
    frame([a, b, c, d], 0, body)
}

fn frame(first: [u8; 4], flags: u8, body: &[u8]) -> Bytes {
    let [_, x, y, z] = u32::try_from(body.len()).unwrap_or(u32::MAX).to_be_bytes();
    [&first[..], &[flags, x, y, z], body].concat().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn head(frame: &Bytes) -> FrameHeader {
        FrameHeader::read(*frame.first_chunk().unwrap()).unwrap()
    }

    #[test]
    fn frames_round_trip() {
        assert_eq!(head(&data(7, b"abc")), FrameHeader::Data { stream: 7, is_last: false, length: 3 });
        assert_eq!(head(&end(u32::MAX)), FrameHeader::Data { stream: u32::MAX >> 1, is_last: true, length: 0 });
        assert_eq!(head(&control(PING, &[0; 4])), FrameHeader::Control { kind: PING, is_last: false, length: 4 });
        assert_eq!(&control(SYN_REPLY, &[])[..], b"\x80\x03\x00\x02\0\0\0\0");
        assert!(FrameHeader::read(*b"\x80\x02\x00\x01\0\0\0\0").is_err(), "an old version");
        assert_eq!(stream_of(&[0x80, 0, 0, 9, 1]), Ok(9));
        assert!(stream_of(&[0, 0]).is_err());
    }
}
