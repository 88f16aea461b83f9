//! Migration from client-side to server-side apply (`lastAppliedManager` and `lastAppliedUpdater` in Kubernetes).
//!
//! Client-side apply stores its last configuration in an annotation. The `kubectl` manager may take over those fields
//! without a conflict.

use serde_json::{Map, Value};

use super::entries::Manager;
use super::fields::Fields;
use super::form::Schema;
use super::walk::{difference, fields_of};
use crate::annotations::MAX_ANNOTATIONS_BYTES;
use crate::kinds::Object;

const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Returns whether `manager` takes over from the last-applied annotation.
fn continues(manager: &Manager<'_>) -> bool {
    manager.name == "kubectl" && manager.subresource != "scale"
}

/// Returns the fields that `manager` may change regardless of their owners: those in the last-applied annotation whose
/// values have not changed since. `stripped` removes the fields that cannot be owned.
pub(super) fn own_before(
    live: &Object,
    before: &Map<String, Value>,
    manager: &Manager<'_>,
    schema: Schema<'_>,
    stripped: impl FnOnce(Map<String, Value>) -> Map<String, Value>,
) -> Fields {
    let text = live.meta().annotations.get(LAST_APPLIED).filter(|_| continues(manager));
    let Some(Ok(Value::Object(last))) = text.map(|text| serde_json::from_str(text)) else { return Fields::default() };
    if last.get("apiVersion").and_then(Value::as_str) != Some(&live.kind().info().api_version()) {
        return Fields::default();
    }
    let last = stripped(last);
    // The other fields of the object also show up as changed, but they are not in the configuration.
    let changed = difference(&last, before, schema);
    fields_of(&last, schema).without(&changed.set).without(&changed.removed)
}

/// Updates the last-applied annotation of an applied object, for clients that still use client-side apply.
pub(super) fn keep(object: &mut Value, config: &Value, manager: &Manager<'_>) {
    let annotations = object.pointer_mut("/metadata/annotations").and_then(Value::as_object_mut);
    let Some(annotations) = annotations.filter(|_| continues(manager)) else { return };
    let is_kept = annotations.get(LAST_APPLIED).and_then(Value::as_str).is_some_and(|text| !text.is_empty());
    if !is_kept {
        return;
    }
    let mut config = config.clone();
    if let Some(Value::Object(own)) = config.pointer_mut("/metadata/annotations") {
        own.remove(LAST_APPLIED);
    }
    annotations.insert(LAST_APPLIED.to_owned(), format!("{config}\n").into());
    let lengths = annotations.iter().map(|(key, value)| key.len().saturating_add(value.as_str().map_or(0, str::len)));
    if lengths.fold(0, usize::saturating_add) > MAX_ANNOTATIONS_BYTES {
        annotations.remove(LAST_APPLIED);
    }
}
