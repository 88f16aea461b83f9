//! Raw JSON that is stored in protobuf as uninterpreted bytes.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

/// Parses uninterpreted JSON bytes. Empty input is `null`.
pub(crate) fn raw_to_value<E: serde::ser::Error>(raw: &[u8]) -> Result<serde_json::Value, E> {
    if raw.is_empty() {
        return Ok(serde_json::Value::Null);
    }
    serde_json::from_slice(raw).map_err(|error| E::custom(format!("raw JSON: {error}")))
}

/// Reads any JSON value and keeps it as uninterpreted bytes. `null` becomes an empty byte string.
pub(crate) fn value_to_raw<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    let value = serde_json::Value::deserialize(deserializer)?;
    if value.is_null() { Ok(Vec::new()) } else { serde_json::to_vec(&value).map_err(D::Error::custom) }
}
