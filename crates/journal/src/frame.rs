//! The framing of a record in a file: its length, its checksum and its bytes.

use bytes::{Buf, Bytes, BytesMut};
use prost::Message;

/// The length of the header, which holds the record's length and checksum.
const HEADER_LEN: usize = 8;
/// The maximum length of a record. The store accepts no larger transaction.
const MAX_RECORD_LEN: usize = 64 << 20;

/// Why a journal cannot be read any further.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the journal is damaged: {0}")]
pub struct Damage(pub(crate) String);

/// Appends a record.
pub fn append(out: &mut Vec<u8>, record: &impl Message) {
    let bytes = record.encode_to_vec();
    let len = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
    out.extend_from_slice(&len.to_le_bytes());
    out.extend_from_slice(&crc32fast::hash(&bytes).to_le_bytes());
    out.extend_from_slice(&bytes);
}

/// Removes the next record from the buffer. Returns `None` if the record is not complete yet.
pub fn take(buffer: &mut BytesMut) -> Result<Option<Bytes>, Damage> {
    let Some((len, checksum)) = read_header(buffer)? else { return Ok(None) };
    if buffer.len().saturating_sub(HEADER_LEN) < len {
        return Ok(None);
    }
    buffer.advance(HEADER_LEN);
    let record = buffer.split_to(len).freeze();
    match crc32fast::hash(&record) == checksum {
        true => Ok(Some(record)),
        false => Err(Damage("a record does not match its checksum".to_owned())),
    }
}

fn read_header(buffer: &[u8]) -> Result<Option<(usize, u32)>, Damage> {
    let (Some((len, rest)), true) = (buffer.split_first_chunk::<4>(), buffer.len() >= HEADER_LEN) else {
        return Ok(None);
    };
    let len = u32::from_le_bytes(*len);
    let checksum = rest.first_chunk::<4>().copied().unwrap_or_default();
    // Reject a zero length too. After a power failure, parts of the file that were never written can read as zeros.
    match usize::try_from(len).ok().filter(|len| (1..=MAX_RECORD_LEN).contains(len)) {
        Some(len) => Ok(Some((len, u32::from_le_bytes(checksum)))),
        None => Err(Damage(format!("invalid record length {len}"))),
    }
}
