//! Migration from client-side to server-side apply (`lastAppliedManager` and `lastAppliedUpdater` in Kubernetes).
//!
//! Client-side apply stores its last configuration in an annotation. The `kubectl` manager may take over those fields
//! without a conflict.

use serde_json::{Map, Value};

use super::entries::Manager;
use super::fields::FieldSet;
use super::form::Schema;
use super::walk::{difference, fields_of};
use crate::annotations::MAX_ANNOTATIONS_BYTES;
use crate::kinds::Object;

const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Returns whether `manager` takes over from the last-applied annotation.
fn inherits_last_applied(manager: &Manager<'_>) -> bool {
    manager.name == "kubectl" && manager.subresource != "scale"
}

/// Returns the fields that `manager` may change regardless of their owners. These are the fields in the last-applied
/// annotation whose values have not changed since. `stripped` is a function that removes the fields that cannot be
/// owned.
pub(super) fn inherited_fields(
    live: &Object,
    before: &Map<String, Value>,
    manager: &Manager<'_>,
    schema: Schema<'_>,
    stripped: impl FnOnce(Map<String, Value>) -> Map<String, Value>,
) -> FieldSet {
    let text = live.meta().annotations.get(LAST_APPLIED).filter(|_| inherits_last_applied(manager));
    let Some(Ok(Value::Object(last))) = text.map(|text| serde_json::from_str(text)) else { return FieldSet::default() };
    if last.get("apiVersion").and_then(Value::as_str) != Some(&live.kind().info().api_version()) {
        return FieldSet::default();
    }
    let last = stripped(last);
    // `changed` also contains fields that are not in the last-applied configuration. Subtracting them has no effect.
    let changed = difference(&last, before, schema);
    fields_of(&last, schema).without(&changed.set).without(&changed.removed)
}

/// Updates the last-applied annotation of an applied object, for clients that still use client-side apply.
pub(super) fn update_annotation(object: &mut Value, config: &Value, manager: &Manager<'_>) {
    let annotations = object.pointer_mut("/metadata/annotations").and_then(Value::as_object_mut);
    let Some(annotations) = annotations.filter(|_| inherits_last_applied(manager)) else { return };
    let has_annotation = annotations.get(LAST_APPLIED).and_then(Value::as_str).is_some_and(|text| !text.is_empty());
    if !has_annotation {
        return;
    }
    let mut config = config.clone();
    if let Some(Value::Object(config_annotations)) = config.pointer_mut("/metadata/annotations") {
        config_annotations.remove(LAST_APPLIED);
    }
    annotations.insert(LAST_APPLIED.to_owned(), format!("{config}\n").into());
    let lengths = annotations.iter().map(|(key, value)| key.len().saturating_add(value.as_str().map_or(0, str::len)));
    if lengths.fold(0, usize::saturating_add) > MAX_ANNOTATIONS_BYTES {
        annotations.remove(LAST_APPLIED);
    }
}
