//! Delta encoding of values.
//!
//! A value is stored without the prefix and suffix that it shares with the previous value. The remaining middle is
//! compressed with the previous value's middle as the dictionary. This works well because an object changes little
//! between writes.

use std::iter::zip;

use bytes::Bytes;
use lz4_flex::block::{compress_with_dict, decompress_with_dict};
use prost::Message;

use crate::frame::Damage;

/// The minimum length that is worth compressing.
const MIN_COMPRESS_LEN: usize = 128;
/// The number of bytes that are compared at once.
const BLOCK: usize = 32;
/// The maximum length of a value. The store accepts no longer value.
const MAX_VALUE_LEN: usize = 16 << 20;

/// A delta-encoded value, which may be compressed.
#[derive(Clone, PartialEq, Message)]
pub struct Packed {
    /// The value without the shared prefix and suffix.
    #[prost(bytes = "bytes", tag = "1")]
    middle: Bytes,
    /// The uncompressed length of `middle`, or 0 if it is not compressed.
    #[prost(uint32, tag = "2")]
    len: u32,
    /// The length of the prefix shared with the previous value.
    #[prost(uint32, tag = "3")]
    prefix: u32,
    /// The length of the suffix shared with the previous value.
    #[prost(uint32, tag = "4")]
    suffix: u32,
}

impl Packed {
    /// Encodes `value` relative to `previous`, which is empty for a new key.
    pub fn of(value: &[u8], previous: &[u8]) -> Self {
        let prefix = common_prefix(value, previous);
        let value = value.get(prefix..).unwrap_or_default();
        let previous = previous.get(prefix..).unwrap_or_default();
        let suffix = common_suffix(value, previous);
        let middle = without_end(value, suffix);
        let dictionary = without_end(previous, suffix);
        let ends = |len: usize| u32::try_from(len).unwrap_or(u32::MAX);
        let (middle, len) = packed(middle, dictionary).unwrap_or_else(|| (Bytes::copy_from_slice(middle), 0));
        Self { middle, len, prefix: ends(prefix), suffix: ends(suffix) }
    }

    /// Decodes the value, given the previous value.
    pub fn unpacked(&self, previous: &[u8]) -> Result<Bytes, Damage> {
        let [len, prefix, suffix] =
            [self.len, self.prefix, self.suffix].map(|len| usize::try_from(len).unwrap_or(usize::MAX));
        let parts = previous.split_at_checked(prefix).and_then(|(prefix, rest)| {
            let (dictionary, suffix) = rest.split_at_checked(rest.len().checked_sub(suffix)?)?;
            Some((prefix, dictionary, suffix))
        });
        let (prefix, dictionary, suffix) = parts
            .ok_or_else(|| Damage("the shared prefix and suffix are longer than the previous value".to_owned()))?;
        match len {
            0 => Ok([prefix, &self.middle, suffix].concat().into()),
            1..=MAX_VALUE_LEN => match decompress_with_dict(&self.middle, len, dictionary) {
                Ok(middle) => Ok([prefix, &middle, suffix].concat().into()),
                Err(error) => Err(Damage(format!("failed to decompress a value: {error}"))),
            },
            _ => Err(Damage(format!("invalid value length {len}"))),
        }
    }
}

fn common_prefix(one: &[u8], other: &[u8]) -> usize {
    let whole = count_equal(one.as_chunks::<BLOCK>().0, other.as_chunks::<BLOCK>().0).saturating_mul(BLOCK);
    whole.saturating_add(count_equal(one.iter().skip(whole), other.iter().skip(whole)))
}

fn common_suffix(one: &[u8], other: &[u8]) -> usize {
    let [blocks, others] = [one, other].map(|bytes| bytes.as_rchunks::<BLOCK>().1.iter().rev());
    let whole = count_equal(blocks, others).saturating_mul(BLOCK);
    whole.saturating_add(count_equal(one.iter().rev().skip(whole), other.iter().rev().skip(whole)))
}

/// Returns the number of equal items before the first difference.
fn count_equal<I: IntoIterator<Item: PartialEq>>(one: I, other: I) -> usize {
    zip(one, other).take_while(|(one, other)| one == other).count()
}

/// Compresses bytes. Returns `None` if that does not make them shorter.
fn packed(bytes: &[u8], dictionary: &[u8]) -> Option<(Bytes, u32)> {
    let len = u32::try_from(bytes.len()).ok().filter(|_| bytes.len() >= MIN_COMPRESS_LEN)?;
    let packed = compress_with_dict(bytes, dictionary);
    (packed.len() < bytes.len()).then(|| (packed.into(), len))
}

fn without_end(bytes: &[u8], len: usize) -> &[u8] {
    bytes.get(..bytes.len().saturating_sub(len)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn every_value_reads_back(value: Vec<u8>, previous: Vec<u8>, repeated in 0usize..200) {
            let value = value.repeat(repeated);
            let previous = [previous, value.clone()].concat();
            prop_assert_eq!(Packed::of(&value, &previous).unpacked(&previous).unwrap(), &value);
            prop_assert_eq!(Packed::of(&value, b"").unpacked(b"").unwrap(), value);
        }

        #[test]
        fn an_edit_in_the_middle_reads_back(
            start: Vec<u8>,
            new: Vec<u8>,
            old: Vec<u8>,
            end: Vec<u8>,
            times in 0usize..100,
        ) {
            let value = [&*start, &new.repeat(times), &end].concat();
            let previous = [&*start, &old, &end].concat();
            prop_assert_eq!(Packed::of(&value, &previous).unpacked(&previous).unwrap(), value);
        }

        #[test]
        fn hostile_bytes_are_errors_or_values(
            middle: Vec<u8>,
            len in prop_oneof![0u32..100, any::<u32>()],
            [prefix, suffix] in [prop_oneof![0u32..100, any::<u32>()], prop_oneof![0u32..100, any::<u32>()]],
            previous: Vec<u8>,
        ) {
            // Decoding must not panic or allocate much memory.
            drop(Packed { middle: middle.into(), len, prefix, suffix }.unpacked(&previous));
        }
    }

    #[test]
    fn prefix_and_suffix_do_not_overlap() {
        let packed = Packed::of(b"aaa", b"aa");
        assert_eq!((packed.prefix, packed.suffix, &*packed.middle), (2, 0, &b"a"[..]));
        assert_eq!(packed.unpacked(b"aa").unwrap(), &b"aaa"[..]);
        assert!(packed.unpacked(b"a").is_err());
    }

    #[test]
    fn small_change_to_large_value_encodes_small() {
        let before: Vec<u8> = (0..2_000u32).flat_map(|number| (number * 7_919).to_le_bytes()).collect();
        let mut after = before.clone();
        after[4_000] ^= 1;
        assert!(Packed::of(&after, &before).middle.len() < 100);
    }
}
