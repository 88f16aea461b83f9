//! Schema-driven conversion between Kubernetes JSON and protobuf. `read` converts JSON to protobuf, and `write`
//! converts protobuf to JSON. A message therefore needs no JSON code of its own, and need not have a Rust type.

mod form;
mod raw;
mod read;
mod special;
mod wire;
mod write;

use serde_json::{Map, Value};

pub use form::{MAX_OBJECTS, check_objects, normalize};
pub(crate) use raw::{raw_to_value, value_to_raw};
pub use read::{from_base64, message_bytes, to_protobuf};
pub use write::{Extent, JsonView, from_protobuf};

/// The fields of an object by their JSON names.
pub type Fields = Map<String, Value>;
