//! Merges a configuration into a document, and removes fields from a document.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::fields::{FieldSet, PathElement};
use super::form::{FieldSchema, Granularity, Schema, element_of, value_of};
use super::order::{self, Item};
use super::walk::parts;

/// Merges a configuration into an object. The object's other fields are unchanged.
pub(super) fn merge(object: &mut Map<String, Value>, config: &Map<String, Value>, schema: Schema<'_>) {
    for (name, value) in config {
        let field = schema.field(name);
        match object.get_mut(name) {
            Some(old) => merge_in(old, value, field),
            None => {
                object.insert(name.clone(), value.clone());
            }
        }
    }
}

fn merge_in(old: &mut Value, new: &Value, field: FieldSchema<'_>) {
    // Null sets none of the parts of a value, so it leaves them to their owners.
    if new.is_null() && parts(old, field).is_some_and(|parts| !parts.is_empty()) {
        return;
    }
    match (Granularity::of(field, new), old, new) {
        (Granularity::Fields(schema), Value::Object(old), Value::Object(new)) => merge(old, new, schema),
        (Granularity::Keys(schema), Value::Object(old), Value::Object(new)) => {
            for (key, value) in new {
                merge_in(old.entry(key).or_insert(Value::Null), value, schema);
            }
        }
        (Granularity::Elements(keys, schema), Value::Array(old), Value::Array(new)) => {
            let combine = |old: &Value, new: &Value| {
                let mut both = old.clone();
                merge_in(&mut both, new, FieldSchema::Item(schema));
                both
            };
            *old = merge_list(old, new, |item| element_of(&keys, schema, item), combine);
        }
        (Granularity::Values, Value::Array(old), Value::Array(new)) => {
            *old = merge_list(old, new, value_of, |_, new| new.clone());
        }
        (_, old, new) => *old = new.clone(),
    }
}

/// Merges two lists, matching their items by path element.
fn merge_list(
    old: &[Value],
    new: &[Value],
    element_for: impl Fn(&Value) -> PathElement,
    combine: impl Fn(&Value, &Value) -> Value,
) -> Vec<Value> {
    let elements = |list: &[Value]| list.iter().map(&element_for).collect::<Vec<PathElement>>();
    let before = elements(old);
    let after = elements(new);
    let mut indexes: BTreeMap<&PathElement, usize> = before.iter().zip(0..).collect();
    // An applied item replaces several items with its key, because it cannot be merged with just one of them.
    for repeated in order::duplicates(before.iter().cloned()) {
        indexes.remove(&repeated);
    }
    let value = |item| match item {
        Item::Old(at) => old[at].clone(),
        Item::New(at) => {
            indexes.get(&after[at]).map_or_else(|| new[at].clone(), |old_index| combine(&old[*old_index], &new[at]))
        }
    };
    order::merged(&before, &after).into_iter().map(value).collect()
}

/// Removes the fields in `removed` from an object.
///
/// As in structured-merge-diff, a nested object is removed entirely if `retained` has none of its fields. This also
/// removes its defaults. An object with non-empty lists or maps is kept, because those may have been set before
/// ownership was tracked.
pub(super) fn remove(object: &mut Map<String, Value>, removed: &FieldSet, retained: &FieldSet, schema: Schema<'_>) {
    for (element, set) in removed.children.iter().filter(|(_, set)| !set.is_empty()) {
        let PathElement::Field(name) = element else { continue };
        let field = schema.field(name);
        let Some(value) = object.get_mut(name) else { continue };
        let retained_children = retained.child(element);
        let is_empty = remove_in(value, set, retained_children.unwrap_or(&FieldSet::default()), field);
        if is_empty || (retained_children.is_none() && value.is_object() && has_only_scalars(value, field)) {
            object.remove(name);
        }
    }
}

/// Returns whether a value has only scalar fields, and no non-empty lists or maps. Such a value may consist of defaults
/// only.
fn has_only_scalars(value: &Value, field: FieldSchema<'_>) -> bool {
    match (Granularity::of(field, value), value) {
        (Granularity::Fields(schema), Value::Object(object)) => {
            object.iter().all(|(name, inner)| has_only_scalars(inner, schema.field(name)))
        }
        (_, Value::Object(entries)) => entries.is_empty(),
        (_, Value::Array(items)) => items.is_empty(),
        _ => true,
    }
}

/// Removes fields from a value. Returns whether the value itself must be removed.
fn remove_in(value: &mut Value, removed: &FieldSet, retained: &FieldSet, field: FieldSchema<'_>) -> bool {
    let empty = FieldSet::default();
    match (Granularity::of(field, value), value) {
        (Granularity::Fields(schema), Value::Object(object)) => {
            remove(object, removed, retained, schema);
            removed.member && object.is_empty()
        }
        (Granularity::Keys(schema), Value::Object(entries)) => {
            for (element, set) in &removed.children {
                let PathElement::Field(key) = element else { continue };
                if set.member {
                    entries.remove(key);
                } else if let Some(inner) = entries.get_mut(key) {
                    remove_in(inner, set, retained.child(element).unwrap_or(&empty), schema);
                }
            }
            entries.is_empty()
        }
        (Granularity::Elements(keys, schema), Value::Array(items)) => {
            let mut seen = BTreeSet::new();
            items.retain_mut(|item| {
                let element = element_of(&keys, schema, item);
                let Some(set) = removed.children.get(&element) else { return true };
                let is_first = !seen.contains(&element);
                if let Value::Object(item) = item
                    && !set.member
                    && is_first
                {
                    remove(item, set, retained.child(&element).unwrap_or(&empty), schema);
                }
                seen.insert(element);
                !set.member
            });
            items.is_empty()
        }
        (Granularity::Values, Value::Array(items)) => {
            items.retain(|item| !removed.children.contains_key(&value_of(item)));
            items.is_empty()
        }
        _ => removed.member,
    }
}
