//! Decodes raw protobuf values and sorts them by the schema's field order.

use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};

use crate::schema::{Kind, Message, Shape};

/// A raw protobuf value.
#[derive(Clone, Copy)]
pub enum Wire<'a> {
    /// A varint, or eight bytes.
    Number(u64),
    /// A length-delimited value.
    Bytes(&'a [u8]),
}

impl<'a> Wire<'a> {
    /// Reads the next value. Returns `None` for a wire type that no API message uses.
    fn next(number: u32, wire: WireType, bytes: &mut &'a [u8]) -> Result<Option<Self>, String> {
        Ok(Some(match wire {
            WireType::Varint => Self::Number(decode_varint(bytes).map_err(text)?),
            WireType::SixtyFourBit => {
                let (value, rest) = bytes.split_first_chunk::<8>().ok_or("truncated number")?;
                *bytes = rest;
                Self::Number(u64::from_le_bytes(*value))
            }
            WireType::LengthDelimited => {
                let length = usize::try_from(decode_varint(bytes).map_err(text)?).map_err(text)?;
                let (value, rest) = bytes.split_at_checked(length).ok_or("truncated field")?;
                *bytes = rest;
                Self::Bytes(value)
            }
            wire => {
                skip_field(wire, number, bytes, DecodeContext::default()).map_err(text)?;
                return Ok(None);
            }
        }))
    }

    /// Returns the zero value of a kind.
    pub const fn zero(kind: Kind) -> Self {
        match kind {
            Kind::Bool | Kind::Int32 | Kind::Int64 | Kind::Double => Self::Number(0),
            Kind::String | Kind::Bytes | Kind::Message(_) => Self::Bytes(&[]),
        }
    }
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}

/// Returns the values of a message, each with the index of its field in the schema, sorted by that index. Protobuf
/// allows a message field to occur several times, so all occurrences in `pieces` are merged.
pub fn values<'a>(pieces: &[Wire<'a>], message: &'static Message) -> Result<Vec<(usize, Wire<'a>)>, String> {
    let mut found = Vec::with_capacity(message.fields.len());
    for piece in pieces {
        let Wire::Bytes(mut bytes) = *piece else { return Err("expected a message, found a number".to_owned()) };
        while !bytes.is_empty() {
            let (number, wire) = decode_key(&mut bytes).map_err(text)?;
            let value = Wire::next(number, wire, &mut bytes)?;
            let index = message.fields.iter().position(|field| field.number == number);
            if let Some((index, value)) = index.zip(value) {
                add(value, index, message, &mut found)?;
            }
        }
    }
    // Field numbers usually follow the schema's order, so this is mostly sorted already.
    found.sort_by_key(|(index, _)| *index);
    Ok(found)
}

/// Adds a value, or all values of a packed list.
fn add<'a>(
    value: Wire<'a>,
    index: usize,
    message: &'static Message,
    found: &mut Vec<(usize, Wire<'a>)>,
) -> Result<(), String> {
    let field = message.fields.get(index).ok_or("field index out of range")?;
    match (field.shape, field.kind, value) {
        (Shape::List, Kind::Bool | Kind::Int32 | Kind::Int64, Wire::Bytes(mut packed)) => {
            while !packed.is_empty() {
                found.push((index, Wire::Number(decode_varint(&mut packed).map_err(text)?)));
            }
        }
        (_, _, value) => found.push((index, value)),
    }
    Ok(())
}

/// Returns the key and value of a map entry. A missing key or value is empty.
pub fn entry<'a>(kind: Kind, entry: Wire<'a>) -> Result<(&'a str, Wire<'a>), String> {
    let Wire::Bytes(mut entry) = entry else { return Err("expected a map entry, found a number".to_owned()) };
    let mut key = "";
    let mut value = Wire::zero(kind);
    while !entry.is_empty() {
        let (number, wire) = decode_key(&mut entry).map_err(text)?;
        match (number, Wire::next(number, wire, &mut entry)?) {
            (1, Some(Wire::Bytes(bytes))) => key = std::str::from_utf8(bytes).map_err(text)?,
            (2, Some(found)) => value = found,
            _ => {}
        }
    }
    Ok((key, value))
}
