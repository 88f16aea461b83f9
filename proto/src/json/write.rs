//! Protobuf to JSON.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::ser::{Error as _, Serialize, SerializeMap, Serializer};

use super::Fields;
use super::form::normalize;
use super::special::{self, is_time};
use super::wire::{Wire, entry, values};
use crate::schema::{Field, Kind, MESSAGES, Message, Shape};

/// The field number of an object's metadata.
const METADATA_TAG: u32 = 1;
/// The bound (2^53) below which an `f64` represents every integer exactly.
const MAX_EXACT_INTEGER: f64 = 9_007_199_254_740_992.0;

/// Which fields are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// The fields that Go serializes, which include some empty fields.
    Whole,
    /// Only the fields that are present in the protobuf.
    Sent,
}

/// A protobuf message that serializes as JSON, with its fields in schema order.
pub struct JsonView<'a> {
    message: &'static Message,
    pieces: Vec<Wire<'a>>,
    extent: Extent,
}

/// Returns the fields of an object except its metadata, in the form that Go serializes.
pub fn from_protobuf(bytes: &[u8], message: &'static Message) -> Result<Fields, String> {
    let mut fields = Fields::new();
    for part in JsonView::new(message, bytes, Extent::Sent).parts()? {
        if part.field.number != METADATA_TAG {
            let value = serde_json::to_value(&part).map_err(|error| format!("{}: {error}", part.field.json))?;
            fields.insert(part.field.json.to_owned(), value);
        }
    }
    normalize(&mut fields, message)?;
    Ok(fields)
}

/// A field with all of its values.
struct FieldValues<'a> {
    field: &'static Field,
    values: Vec<Wire<'a>>,
    extent: Extent,
}

/// One value of a field.
struct SingleValue<'a> {
    kind: Kind,
    value: Wire<'a>,
    extent: Extent,
}

impl<'a> JsonView<'a> {
    /// Wraps the encoded bytes of a message.
    #[must_use]
    pub fn new(message: &'static Message, bytes: &'a [u8], extent: Extent) -> Self {
        Self { message, pieces: vec![Wire::Bytes(bytes)], extent }
    }

    /// Returns the fields to write in schema order, with the fields of inlined messages expanded in place.
    fn parts(&self) -> Result<Vec<FieldValues<'a>>, String> {
        let mut parts = Vec::with_capacity(self.message.fields.len());
        let found = values(&self.pieces, self.message)?;
        let mut rest = found.as_slice();
        for (position, field) in self.message.fields.iter().enumerate() {
            let (own, others) = rest.split_at(rest.iter().take_while(|(at, _)| *at == position).count());
            rest = others;
            let values = own.iter().map(|(_, value)| *value).collect();
            let part = FieldValues { field, values, extent: self.extent };
            match field.kind {
                Kind::Message(index) if field.json.is_empty() => {
                    parts.extend(Self { message: &MESSAGES[index], pieces: part.values, extent: self.extent }.parts()?);
                }
                _ if part.is_omitted() => {}
                _ => parts.push(part),
            }
        }
        Ok(parts)
    }

    /// Writes a message that has a custom JSON form.
    fn write_special<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let last = match self.pieces.last() {
            Some(Wire::Bytes(bytes)) => *bytes,
            _ => &[],
        };
        if let Some(value) = special::from_protobuf(self.message, last) {
            return value.map_err(S::Error::custom)?.serialize(serializer);
        }
        let found = values(&self.pieces, self.message).map_err(S::Error::custom)?;
        let Some((form, _)) = found.last() else { return serializer.serialize_none() };
        let values = found.iter().filter(|(position, _)| position == form).map(|(_, value)| *value).collect();
        FieldValues { field: &self.message.fields[*form], values, extent: self.extent }.serialize(serializer)
    }
}

impl Serialize for JsonView<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.message.custom_json {
            return self.write_special(serializer);
        }
        let parts = self.parts().map_err(S::Error::custom)?;
        let mut map = serializer.serialize_map(Some(parts.len()))?;
        for part in &parts {
            map.serialize_entry(part.field.json, part)?;
        }
        map.end()
    }
}

impl FieldValues<'_> {
    /// Returns whether the field is omitted. Go's `omitempty` and `omitzero` omit empty scalars, lists, maps and times,
    /// but not structs.
    fn is_omitted(&self) -> bool {
        let Field { kind, shape, pointer, required, .. } = *self.field;
        if self.extent == Extent::Sent || required {
            return self.values.is_empty() && self.extent == Extent::Sent;
        }
        let is_plain = shape == Shape::Single && !pointer;
        match (self.values.last(), kind) {
            (_, Kind::Message(index)) if is_plain && !is_time(&MESSAGES[index]) => false,
            (None, _) => true,
            (Some(Wire::Bytes(bytes)), _) => is_plain && bytes.is_empty(),
            // Negative zero also counts as zero.
            (Some(Wire::Number(bits)), Kind::Double) => is_plain && f64::from_bits(*bits) == 0.0,
            (Some(Wire::Number(number)), _) => is_plain && *number == 0,
        }
    }

    fn write_single<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Field { kind, pointer, .. } = *self.field;
        match (self.values.last(), kind) {
            (None, _) if pointer => serializer.serialize_none(),
            (_, Kind::Message(index)) => {
                JsonView { message: &MESSAGES[index], pieces: self.values.clone(), extent: self.extent }
                    .serialize(serializer)
            }
            (value, _) => {
                let value = value.copied().unwrap_or(Wire::zero(kind));
                SingleValue { kind, value, extent: self.extent }.serialize(serializer)
            }
        }
    }
}

impl Serialize for FieldValues<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Field { kind, shape, .. } = *self.field;
        match shape {
            Shape::Single => self.write_single(serializer),
            // Go writes a nil slice as null, but the `items` of a list object are never nil.
            Shape::List if self.values.is_empty() && self.field.json != "items" => serializer.serialize_none(),
            Shape::List => serializer.collect_seq(self.values.iter().map(|value| SingleValue {
                kind,
                value: *value,
                extent: self.extent,
            })),
            Shape::Map => {
                let entries: Result<Vec<_>, String> = self.values.iter().map(|value| entry(kind, *value)).collect();
                let entries = entries.map_err(S::Error::custom)?.into_iter();
                serializer
                    .collect_map(entries.map(|(key, value)| (key, SingleValue { kind, value, extent: self.extent })))
            }
        }
    }
}

impl Serialize for SingleValue<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match (self.kind, self.value) {
            (Kind::String, Wire::Bytes(bytes)) => {
                serializer.serialize_str(std::str::from_utf8(bytes).map_err(S::Error::custom)?)
            }
            (Kind::Bytes, Wire::Bytes(bytes)) => serializer.serialize_str(&STANDARD.encode(bytes)),
            (Kind::Bool, Wire::Number(number)) => serializer.serialize_bool(number != 0),
            (Kind::Int32, Wire::Number(number)) => {
                serializer.serialize_i32(i32::try_from(number.cast_signed()).map_err(S::Error::custom)?)
            }
            (Kind::Int64, Wire::Number(number)) => serializer.serialize_i64(number.cast_signed()),
            (Kind::Double, Wire::Number(bits)) => write_float(f64::from_bits(bits), serializer),
            (Kind::Message(index), value) => {
                JsonView { message: &MESSAGES[index], pieces: vec![value], extent: self.extent }.serialize(serializer)
            }
            _ => Err(S::Error::custom("the wire type does not match the field's type")),
        }
    }
}

/// Writes a float like Go, which omits the fraction of an integer value.
fn write_float<S: Serializer>(number: f64, serializer: S) -> Result<S::Ok, S::Error> {
    if !number.is_finite() {
        return Err(S::Error::custom("JSON cannot represent a non-finite number"));
    }
    if number.fract() == 0.0 && number.abs() < MAX_EXACT_INTEGER {
        #[expect(clippy::cast_possible_truncation, reason = "the number is whole and within the range")]
        return serializer.serialize_i64(number as i64);
    }
    serializer.serialize_f64(number)
}
