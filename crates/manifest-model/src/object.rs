//! A built-in object of the manifests, and the functions that read fields from JSON.

use serde::de::DeserializeOwned;
use serde_json::Value;
use squall_api::Kind;

/// A built-in object that a cluster accepts.
#[derive(Debug, Clone)]
pub struct Object {
    /// The index of its document.
    pub document: usize,
    /// The kind.
    pub kind: Kind,
    /// The namespace; empty for a cluster-scoped kind.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// The object with Kubernetes' defaults, and without the fields that a server sets.
    pub json: Value,
}

impl Object {
    /// Returns the name of the object's kind.
    #[must_use]
    pub fn kind_name(&self) -> &'static str {
        self.kind.info().kind
    }

    /// Deserializes a field, or returns the default if the field is absent. Validation has already checked the types.
    pub fn field<T: DeserializeOwned + Default>(&self, pointer: &str) -> T {
        self.json.pointer(pointer).and_then(|value| T::deserialize(value).ok()).unwrap_or_default()
    }
}

/// Returns the items of the list at a JSON pointer. The iterator is empty if there is no list.
pub fn items<'a>(value: &'a Value, pointer: &str) -> std::slice::Iter<'a, Value> {
    value.pointer(pointer).and_then(Value::as_array).map_or(&[][..], Vec::as_slice).iter()
}

/// Returns the string at a JSON pointer; empty if there is none.
#[must_use]
pub fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}
