//! Compares and combines the versions of an object.

use serde_json::Value;
use squall_manifest_files::inline_yaml::to_inline_yaml;
use squall_manifest_model::Object;
use squall_objects::difference;
pub use squall_objects::pointer::field_path;

use super::release::Item;

/// Returns the JSON of an object. For a built-in kind, the JSON includes Kubernetes' defaults.
pub(super) fn json_of<'a>(item: &Item<'a>) -> &'a Value {
    item.object.map_or(&item.document.json, |object| &object.json)
}

/// Whether two versions of an object are equal. `None` means that the object does not exist in that version.
pub fn is_unchanged(old: Option<&Item<'_>>, new: Option<&Item<'_>>) -> bool {
    old.map(json_of) == new.map(json_of)
}

/// Whether two objects have the same value at a JSON pointer.
pub fn has_same_field(old: &Object, new: &Object, pointer: &str) -> bool {
    old.json.pointer(pointer) == new.json.pointer(pointer)
}

/// Whether the field at `pointer` stays the same when `desired` is applied to the live object `running`.
pub fn keeps_running_field(running: &Object, desired: &Object, pointer: &str) -> bool {
    let [running, desired] = [running, desired].map(|object| object.json.pointer(pointer).unwrap_or(&Value::Null));
    overlay(running, desired) == *running
}

/// Compares two versions of an object at and below `pointer`. Returns the JSON pointers of the changed values.
pub fn changed_fields(old: &Item<'_>, new: &Item<'_>, pointer: &str) -> Vec<String> {
    difference::changed_fields(json_of(old), json_of(new), pointer)
}

/// Returns the value at a JSON pointer as one line of YAML.
pub fn field_as_yaml(item: &Item<'_>, pointer: &str) -> Option<String> {
    json_of(item).pointer(pointer).map(to_inline_yaml)
}

/// Returns `desired` plus any fields that exist only in `running`. Servers and controllers add fields to an object, and
/// applying a manifest keeps them.
pub(super) fn overlay(running: &Value, desired: &Value) -> Value {
    match (running, desired) {
        (Value::Object(fields), Value::Object(desired)) => {
            let mut fields = fields.clone();
            fields.extend(desired.iter().map(|(name, value)| (name.clone(), overlay(&running[name], value))));
            fields.into()
        }
        (Value::Array(running), Value::Array(desired)) if running.len() == desired.len() => {
            running.iter().zip(desired).map(|(running, desired)| overlay(running, desired)).collect()
        }
        _ => desired.clone(),
    }
}
