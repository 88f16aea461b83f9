//! The conditions that approve or deny a CertificateSigningRequest. The `approval` subresource writes them.

use serde_json::Value;

use super::object::SchemaDefinedObject;

/// The types of these conditions.
pub(super) const DECISIONS: [&str; 2] = ["Approved", "Denied"];

/// Returns the conditions of a request.
pub(super) fn conditions(request: &SchemaDefinedObject) -> impl Iterator<Item = &Value> {
    request.at("status.conditions").and_then(Value::as_array).into_iter().flatten()
}

/// Returns the conditions of a request mutably.
pub(super) fn conditions_mut(request: &mut SchemaDefinedObject) -> impl Iterator<Item = &mut Value> {
    request
        .fields
        .get_mut("status")
        .and_then(|status| status.get_mut("conditions")?.as_array_mut())
        .into_iter()
        .flatten()
}

/// Undoes the changes of a status update to the existing decisions. Validation rejects added and removed decisions.
pub(super) fn restore_decisions(request: &mut SchemaDefinedObject, old: &SchemaDefinedObject) {
    for name in DECISIONS {
        let stored = conditions(old).filter(|condition| condition["type"] == name);
        for (condition, stored) in conditions_mut(request).filter(|condition| condition["type"] == name).zip(stored) {
            condition.clone_from(stored);
        }
    }
}
