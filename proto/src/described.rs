//! Protobuf and JSON conversions for every Kubernetes API message.
//!
//! These functions are not generic, so they are compiled only here, once per message. Calling prost's and serde's
//! generic functions directly would compile them again in each crate and for each format.

use std::fmt;

use prost::encoding::{DecodeContext, WireType, decode_key};
use prost::{DecodeError, Message as _};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::json::{Extent, JsonView, message_bytes};
use crate::schema::{MESSAGES, Message};

/// A message of the Kubernetes API.
pub trait Described: Sized {
    /// The message's schema.
    const MESSAGE: &'static Message;

    /// Encodes the message, in a buffer of exactly the right size.
    fn to_protobuf(&self) -> Vec<u8>;

    /// Decodes a message.
    fn from_protobuf(bytes: &[u8]) -> Result<Self, DecodeError>;

    /// Converts JSON to the message, ignoring unknown fields. The error names the field whose value has the wrong type.
    fn from_json(json: &Value) -> Result<Self, String> {
        Self::from_protobuf(&message_bytes(Self::MESSAGE, json)?).map_err(|error| error.to_string())
    }
}

fn write<S: Serializer>(message: &'static Message, bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    JsonView::new(message, bytes, Extent::Whole).serialize(serializer)
}

fn debug(message: &'static Message, bytes: &[u8], f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let json = serde_json::to_string(&JsonView::new(message, bytes, Extent::Whole)).map_err(|_| fmt::Error)?;
    write!(f, "{} {json}", message.short_name())
}

/// A callback that decodes one field, given its number, its wire type and the remaining bytes.
type ReadField<'a> = &'a mut dyn FnMut(u32, WireType, &mut &[u8]) -> Result<(), DecodeError>;

/// Reads all fields of a message.
fn read_fields(mut bytes: &[u8], read: ReadField<'_>) -> Result<(), DecodeError> {
    while !bytes.is_empty() {
        let (number, wire_type) = decode_key(&mut bytes)?;
        read(number, wire_type, &mut bytes)?;
    }
    Ok(())
}

/// Runs `write` on a buffer with capacity `length` and returns the buffer.
fn encode_with(length: usize, write: &dyn Fn(&mut Vec<u8>)) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(length);
    write(&mut bytes);
    bytes
}

/// Implements [`Described`] and the serde traits for messages, given their indexes in [`MESSAGES`].
macro_rules! described {
    ($($index:literal => $message:ty),* $(,)?) => {$(
        impl Described for $message {
            const MESSAGE: &'static Message = &MESSAGES[$index];

            fn to_protobuf(&self) -> Vec<u8> {
                encode_with(self.encoded_len(), &|bytes| self.encode_raw(bytes))
            }

            fn from_protobuf(bytes: &[u8]) -> Result<Self, DecodeError> {
                let mut message = Self::default();
                read_fields(bytes, &mut |number, wire_type, bytes| {
                    message.merge_field(number, wire_type, bytes, DecodeContext::default())
                })?;
                Ok(message)
            }
        }

        impl Serialize for $message {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                write(Self::MESSAGE, &self.to_protobuf(), serializer)
            }
        }

        impl<'de> Deserialize<'de> for $message {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Self::from_json(&Value::deserialize(deserializer)?).map_err(D::Error::custom)
            }
        }

        impl fmt::Debug for $message {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                debug(Self::MESSAGE, &self.to_protobuf(), f)
            }
        }
    )*};
}

include!("generated/described.rs");
