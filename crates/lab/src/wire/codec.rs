//! The [`Wire`] trait, its implementations for standard types, and the macros that implement it for other types.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::ops::RangeInclusive;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
use prost::encoding::{decode_varint, encode_varint};

/// A type that has a binary encoding.
pub trait Wire: Sized {
    /// Appends the encoding to `out`.
    fn put(&self, out: &mut Vec<u8>);
    /// Decodes a value from the start of `input`, and advances `input` past it.
    ///
    /// # Errors
    /// If `input` does not start with such a value.
    fn take(input: &mut &[u8]) -> anyhow::Result<Self>;
}

/// Encodes a value.
pub fn encode(value: &impl Wire) -> Vec<u8> {
    let mut out = Vec::new();
    value.put(&mut out);
    out
}

/// Decodes a value that fills all of `bytes`.
///
/// # Errors
/// If the bytes are not the encoding of such a value.
pub fn decode<T: Wire>(mut bytes: &[u8]) -> anyhow::Result<T> {
    let value = T::take(&mut bytes)?;
    ensure!(bytes.is_empty(), "{} bytes follow the end of the message", bytes.len());
    Ok(value)
}

/// Implements [`Wire`] for structs, each given with all of its fields.
#[macro_export]
macro_rules! wire_struct {
    ($($type:ident { $($field:ident),* $(,)? })*) => {$(
        impl $crate::wire::Wire for $type {
            fn put(&self, out: &mut Vec<u8>) {
                $($crate::wire::Wire::put(&self.$field, out);)*
            }

            fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
                Ok(Self { $($field: $crate::wire::Wire::take(input)?),* })
            }
        }
    )*};
}

/// Implements [`Wire`] for enums, each given with all of its variants and a tag for each variant.
#[macro_export]
macro_rules! wire_enum {
    ($($type:ident { $($tag:literal => $variant:ident $(($item:ident))? $({ $field:ident })?),* $(,)? })*) => {$(
        impl $crate::wire::Wire for $type {
            fn put(&self, out: &mut Vec<u8>) {
                match self {
                    $(Self::$variant $(($item))? $({ $field })? => {
                        out.push($tag);
                        $($crate::wire::Wire::put($item, out);)?
                        $($crate::wire::Wire::put($field, out);)?
                    })*
                }
            }

            fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
                match <u8 as $crate::wire::Wire>::take(input)? {
                    $($tag => {
                        $(let $item = $crate::wire::Wire::take(input)?;)?
                        $(let $field = $crate::wire::Wire::take(input)?;)?
                        Ok(Self::$variant $(($item))? $({ $field })?)
                    })*
                    tag => anyhow::bail!("{} has no variant {tag}", stringify!($type)),
                }
            }
        }
    )*};
}

/// Implements [`Wire`] for types whose JSON keeps everything.
#[macro_export]
macro_rules! wire_json {
    ($($type:ty),* $(,)?) => {$(
        impl $crate::wire::Wire for $type {
            fn put(&self, out: &mut Vec<u8>) {
                let text = serde_json::to_string(self).map_err(|error| error.to_string());
                $crate::wire::Wire::put(&text, out);
            }

            fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
                let text: Result<String, String> = $crate::wire::Wire::take(input)?;
                Ok(serde_json::from_str(&text.map_err(anyhow::Error::msg)?)?)
            }
        }
    )*};
}

/// Appends bytes, preceded by their number.
pub fn put_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    bytes.len().put(out);
    out.extend_from_slice(bytes);
}

/// Reads what [`put_bytes`] wrote.
///
/// # Errors
/// If `input` is too short.
pub fn take_bytes<'a>(input: &mut &'a [u8]) -> anyhow::Result<&'a [u8]> {
    let count = usize::take(input)?;
    input.split_off(..count).context("the message is truncated")
}

/// Implements [`Wire`] for types that convert to and from a `u64`.
macro_rules! wire_number {
    ($($type:ty: $to:expr, $from:expr;)*) => {$(
        impl Wire for $type {
            fn put(&self, out: &mut Vec<u8>) {
                let to: fn(Self) -> u64 = $to;
                encode_varint(to(*self), out);
            }

            fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
                let from: fn(u64) -> Option<Self> = $from;
                from(decode_varint(input)?).context(concat!("a number is not a valid ", stringify!($type)))
            }
        }
    )*};
}

wire_number! {
    u64: |number| number, Some;
    u32: u64::from, |number| number.try_into().ok();
    u16: u64::from, |number| number.try_into().ok();
    u8: u64::from, |number| number.try_into().ok();
    usize: |number| number as u64, |number| number.try_into().ok();
    i32: |number| number.cast_unsigned().into(), |number| u32::try_from(number).ok().map(u32::cast_signed);
    f64: f64::to_bits, |bits| Some(f64::from_bits(bits));
    bool: u64::from, |number| Some(number != 0);
}

impl Wire for String {
    fn put(&self, out: &mut Vec<u8>) {
        put_bytes(self.as_bytes(), out);
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        Ok(str::from_utf8(take_bytes(input)?)?.to_owned())
    }
}

impl Wire for PathBuf {
    fn put(&self, out: &mut Vec<u8>) {
        put_bytes(self.as_os_str().as_bytes(), out);
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        Ok(OsStr::from_bytes(take_bytes(input)?).into())
    }
}

impl Wire for Duration {
    fn put(&self, out: &mut Vec<u8>) {
        (self.as_secs(), self.subsec_nanos()).put(out);
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        let (seconds, nanoseconds): (u64, u32) = Wire::take(input)?;
        Ok(Self::from_secs(seconds).saturating_add(Self::from_nanos(nanoseconds.into())))
    }
}

impl Wire for RangeInclusive<u64> {
    fn put(&self, out: &mut Vec<u8>) {
        (*self.start(), *self.end()).put(out);
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        Ok(u64::take(input)?..=u64::take(input)?)
    }
}

impl<A: Wire, B: Wire> Wire for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        Ok((A::take(input)?, B::take(input)?))
    }
}

impl<T: Wire> Wire for [T; 2] {
    fn put(&self, out: &mut Vec<u8>) {
        self.iter().for_each(|item| item.put(out));
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        Ok([T::take(input)?, T::take(input)?])
    }
}

impl<T: Wire> Wire for Box<T> {
    fn put(&self, out: &mut Vec<u8>) {
        T::put(self, out);
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        T::take(input).map(Self::new)
    }
}

impl<T: Wire> Wire for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_some().put(out);
        self.iter().for_each(|value| value.put(out));
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        bool::take(input)?.then(|| T::take(input)).transpose()
    }
}

impl<T: Wire, E: Wire> Wire for Result<T, E> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_ok().put(out);
        match self {
            Ok(value) => value.put(out),
            Err(error) => error.put(out),
        }
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        if bool::take(input)? { T::take(input).map(Ok) } else { E::take(input).map(Err) }
    }
}

impl<T: Wire> Wire for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.len().put(out);
        self.iter().for_each(|item| item.put(out));
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        (0..usize::take(input)?).map(|_| T::take(input)).collect()
    }
}

impl<T: Wire + Ord> Wire for BTreeSet<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.len().put(out);
        self.iter().for_each(|item| item.put(out));
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        Vec::take(input).map(Self::from_iter)
    }
}

impl<K: Wire + Ord, V: Wire> Wire for BTreeMap<K, V> {
    fn put(&self, out: &mut Vec<u8>) {
        self.len().put(out);
        for (key, value) in self {
            key.put(out);
            value.put(out);
        }
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        Vec::<(K, V)>::take(input).map(Self::from_iter)
    }
}

wire_json!(std::net::IpAddr);

#[cfg(test)]
mod tests {
    use super::*;

    type Sample = (BTreeMap<String, Option<Duration>>, (Vec<i32>, f64));

    #[test]
    fn extreme_values_survive_and_truncation_is_an_error() {
        let times = BTreeMap::from([("é".to_owned(), Some(Duration::MAX)), (String::new(), None)]);
        let sample: Sample = (times, (vec![i32::MIN, -1, 0, i32::MAX], 0.1));
        let bytes = encode(&sample);
        assert_eq!(decode::<Sample>(&bytes).unwrap(), sample);
        assert!((0..bytes.len()).all(|end| decode::<Sample>(&bytes[..end]).is_err()));
        assert!(decode::<Sample>(&[bytes, vec![0]].concat()).is_err());
    }
}
