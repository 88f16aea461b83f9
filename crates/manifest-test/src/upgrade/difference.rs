//! Compares and combines the versions of an object.

use serde_json::Value;
pub use squall_objects::difference::changed_fields;
pub use squall_objects::pointer::field_path;

/// Returns `desired` with the fields that only `running` has. Servers and controllers add fields to an object, and
/// applying a manifest keeps them.
pub fn overlay(running: &Value, desired: &Value) -> Value {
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
