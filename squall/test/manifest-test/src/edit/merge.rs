//! Merges JSON values as Helm merges the values of a chart.

use serde_json::Value;
use squall_collections::CollectMap;

/// Merges `overrides` into a value as Helm does: mappings are merged, and everything else is replaced.
pub fn merge(value: &mut Value, overrides: &Value) {
    match (value, overrides) {
        (Value::Object(fields), Value::Object(overrides)) => {
            overrides.iter().for_each(|(name, new)| merge(fields.entry(name).or_insert(Value::Null), new));
        }
        (value, _) => value.clone_from(overrides),
    }
}

/// Returns whether `one` and `other` set a common field. If so, the merge order can matter.
pub fn overlap(one: &Value, other: &Value) -> bool {
    let (Value::Object(one), Value::Object(other)) = (one, other) else { return true };
    one.iter().any(|(name, value)| other.get(name).is_some_and(|other| overlap(value, other)))
}

/// Returns the smallest patch that turns `old` into `new` when [`merge`] applies it. A removed field is null.
pub fn merge_patch(old: &Value, new: &Value) -> Value {
    let (Value::Object(old_fields), Value::Object(new_fields)) = (old, new) else { return new.clone() };
    let changed = old_fields.keys().chain(new_fields.keys().filter(|name| !old_fields.contains_key(*name)));
    changed.filter(|name| old[name] != new[name]).map(|name| (name, merge_patch(&old[name], &new[name]))).collect_map()
}
