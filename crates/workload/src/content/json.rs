//! Reads single fields of a JSON value. A missing field counts as empty, and so does a field of the wrong type. For
//! built-in kinds, validation has already reported such mistakes.

use serde::de::DeserializeOwned;
use serde_json::Value;
use squall_api::labels::Labels;
use squall_collections::CollectMap;

/// Returns the items of the list at a JSON pointer.
pub fn items<'a>(value: &'a Value, pointer: &str) -> std::slice::Iter<'a, Value> {
    value.pointer(pointer).and_then(Value::as_array).map_or(&[][..], Vec::as_slice).iter()
}

/// Returns the string at a JSON pointer.
#[must_use]
pub fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// Deserializes the field at a JSON pointer.
pub fn field<T: DeserializeOwned + Default>(value: &Value, pointer: &str) -> T {
    value.pointer(pointer).and_then(|value| T::deserialize(value).ok()).unwrap_or_default()
}

/// Returns the mapping at `pointer`. Keeps only the entries with string values.
pub fn string_map(value: &Value, pointer: &str) -> Labels {
    let entries = value.pointer(pointer).and_then(Value::as_object).into_iter().flatten();
    entries.filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned()))).collect_map()
}
