//! Finds the fields of a document, and the differences between two documents.

use std::collections::{BTreeMap, HashSet};

use serde_json::{Map, Value};

use super::fields::{FieldSet, PathElement};
use super::form::{FieldSchema, Granularity, Schema, element_of, has_key, value_of};
use super::order::duplicates;
use crate::kinds::{Kind, Version};

/// The difference between two documents.
#[derive(Debug, Default)]
pub(super) struct Difference {
    /// The fields that were added or changed.
    pub(super) set: FieldSet,
    /// The fields that were removed.
    pub(super) removed: FieldSet,
}

impl Difference {
    fn put(&mut self, element: &PathElement, inner: Self) {
        self.set.put(element.clone(), inner.set);
        self.removed.put(element.clone(), inner.removed);
    }
}

/// Returns the fields of an object.
pub(super) fn fields_of(object: &Map<String, Value>, schema: Schema<'_>) -> FieldSet {
    let mut fields = FieldSet::default();
    for (name, value) in object {
        let field = schema.field(name);
        fields.put(PathElement::Field(name.clone()), fields_in(value, field));
    }
    fields
}

fn fields_in(value: &Value, field: FieldSchema<'_>) -> FieldSet {
    let mut fields = FieldSet::default();
    match (Granularity::of(field, value), value) {
        (Granularity::Fields(schema), Value::Object(object)) if !object.is_empty() => return fields_of(object, schema),
        (Granularity::Keys(schema), Value::Object(entries)) if !entries.is_empty() => {
            for (key, value) in entries {
                fields.put(PathElement::Field(key.clone()), fields_under_key(value, schema));
            }
        }
        (Granularity::Elements(keys, schema), Value::Array(items)) => {
            for item in items {
                fields.put(element_of(&keys, schema, item), fields_of_element(item, schema));
            }
        }
        (Granularity::Values, Value::Array(items)) => {
            items.iter().for_each(|item| fields.put(value_of(item), FieldSet::leaf()));
        }
        _ => return FieldSet::leaf(),
    }
    fields
}

fn fields_under_key(value: &Value, schema: Schema<'_>) -> FieldSet {
    let inner = value.as_object().filter(|_| schema.is_some()).map(|object| fields_of(object, schema));
    FieldSet::leaf().union(&inner.unwrap_or_default())
}

fn fields_of_element(item: &Value, schema: Schema<'_>) -> FieldSet {
    let inner = item.as_object().map(|object| fields_of(object, schema)).unwrap_or_default();
    FieldSet::leaf().union(&inner)
}

/// Returns an error message for each list item in `config` that cannot be identified uniquely. The messages are those
/// of Kubernetes, such as `.spec.ports: duplicate entries for key [port=80,protocol="TCP"]`.
#[must_use]
pub fn ambiguities(kind: Kind, version: Option<&Version>, config: &Value) -> Vec<String> {
    let mut found = Vec::new();
    if let Value::Object(config) = config {
        collect_ambiguities(config, Schema::of(kind, version), "", &mut found);
    }
    found
}

fn collect_ambiguities(object: &Map<String, Value>, schema: Schema<'_>, path: &str, found: &mut Vec<String>) {
    for (name, value) in object {
        let field = schema.field(name);
        let path = format!("{path}.{name}");
        match (Granularity::of(field, value), value) {
            (Granularity::Fields(schema), Value::Object(object)) => collect_ambiguities(object, schema, &path, found),
            (Granularity::Keys(schema), Value::Object(entries)) if schema.is_some() => {
                for (key, value) in entries {
                    if let Value::Object(value) = value {
                        collect_ambiguities(value, schema, &format!("{path}.{key}"), found);
                    }
                }
            }
            (Granularity::Elements(keys, schema), Value::Array(items)) => {
                let problems = items.iter().map(|item| identity_error(&keys, schema, item));
                let named: Vec<&Value> = identified(items, problems, &path, found).collect();
                collect_duplicates(named.iter().map(|item| element_of(&keys, schema, item)), &path, found);
                for item in named {
                    if let Value::Object(inner) = item {
                        let path = format!("{path}{}", element_of(&keys, schema, item).display());
                        collect_ambiguities(inner, schema, &path, found);
                    }
                }
            }
            (Granularity::Values, Value::Array(items)) => {
                let problems = items.iter().map(|item| item.is_null().then(|| NULL_VALUE.to_owned()));
                let values = identified(items, problems, &path, found);
                collect_duplicates(values.map(value_of), &path, found);
            }
            _ => {}
        }
    }
}

const NULL_VALUE: &str = "associative list without keys has an element that's an explicit null";

/// Returns the error for an item of an associative list that `keys` cannot identify.
fn identity_error(keys: &[&str], schema: Schema<'_>, item: &Value) -> Option<String> {
    match item {
        Value::Null => Some("associative list with keys may not have a null element".to_owned()),
        Value::Object(item) if keys.iter().any(|key| has_key(item, schema, key)) => None,
        Value::Object(_) => Some(format!(
            "associative list with keys has an element that omits all key fields [{}] (and doesn't have default \
             values for any key fields)",
            keys.iter().map(|key| format!("{key:?}")).collect::<Vec<_>>().join(" ")
        )),
        _ => Some("associative list with keys may not have non-map elements".to_owned()),
    }
}

/// Returns the items without a problem, and adds a message for each other item to `found`.
fn identified<'a>(
    items: &'a [Value],
    problems: impl Iterator<Item = Option<String>>,
    path: &str,
    found: &mut Vec<String>,
) -> std::vec::IntoIter<&'a Value> {
    let mut valid = Vec::with_capacity(items.len());
    for (index, (item, problem)) in items.iter().zip(problems).enumerate() {
        match problem {
            None => valid.push(item),
            Some(problem) => found.push(format!("{path}: element {index}: {problem}")),
        }
    }
    valid.into_iter()
}

fn collect_duplicates(elements: impl Iterator<Item = PathElement>, path: &str, found: &mut Vec<String>) {
    let repeated = duplicates(elements).into_iter();
    found.extend(repeated.map(|step| format!("{path}: duplicate entries for key {}", step.display())));
}

/// Returns the difference between two objects.
pub(super) fn difference(old: &Map<String, Value>, new: &Map<String, Value>, schema: Schema<'_>) -> Difference {
    let mut found = Difference::default();
    for (name, value) in new {
        let field = schema.field(name);
        let inner = match old.get(name) {
            None if is_absent(value) => Difference::default(),
            None => Difference { set: fields_in(value, field), removed: FieldSet::default() },
            Some(before) => difference_in(before, value, field),
        };
        found.put(&PathElement::Field(name.clone()), inner);
    }
    for (name, value) in old.iter().filter(|(name, value)| !new.contains_key(*name) && !is_absent(value)) {
        let field = schema.field(name);
        found.removed.put(PathElement::Field(name.clone()), fields_in(value, field));
    }
    found
}

/// Returns whether a value counts as absent. That is true for null, an empty list or map, and an object that contains
/// only such values.
fn is_absent(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Object(object) => object.values().all(is_absent),
        Value::Array(items) => items.is_empty(),
        _ => false,
    }
}

fn difference_in(old: &Value, new: &Value, field: FieldSchema<'_>) -> Difference {
    if old == new {
        return Difference::default();
    }
    match (Granularity::of(field, new), old, new) {
        (Granularity::Fields(schema), Value::Object(old), Value::Object(new)) => difference(old, new, schema),
        (Granularity::Keys(schema), Value::Object(old), Value::Object(new)) => {
            let mut found = Difference::default();
            for (key, value) in new.iter().filter(|(key, value)| old.get(*key) != Some(value)) {
                found.set.put(PathElement::Field(key.clone()), fields_under_key(value, schema));
            }
            for (key, value) in old.iter().filter(|(key, _)| !new.contains_key(*key)) {
                found.removed.put(PathElement::Field(key.clone()), fields_under_key(value, schema));
            }
            found
        }
        (Granularity::Elements(keys, schema), Value::Array(old), Value::Array(new)) => {
            list_difference(old, new, &keys, schema)
        }
        (Granularity::Values, Value::Array(old), Value::Array(new)) => {
            let mut found = Difference::default();
            let before: HashSet<&Value> = old.iter().collect();
            let after: HashSet<&Value> = new.iter().collect();
            after.difference(&before).for_each(|item| found.set.put(value_of(item), FieldSet::leaf()));
            before.difference(&after).for_each(|item| found.removed.put(value_of(item), FieldSet::leaf()));
            found
        }
        _ => Difference { set: FieldSet::leaf(), removed: FieldSet::default() },
    }
}

fn list_difference(old: &[Value], new: &[Value], keys: &[&str], schema: Schema<'_>) -> Difference {
    let mut found = Difference::default();
    let before = by_element(old, keys, schema);
    let after = by_element(new, keys, schema);
    for item in new {
        let element = element_of(keys, schema, item);
        match before.get(&element) {
            None => found.set.put(element, fields_of_element(item, schema)),
            Some(before) => {
                if let (Some(before), Some(after)) = (before.as_object(), item.as_object()) {
                    found.put(&element, difference(before, after, schema));
                }
            }
        }
    }
    for item in old {
        let element = element_of(keys, schema, item);
        if !after.contains_key(&element) {
            found.removed.put(element, fields_of_element(item, schema));
        }
    }
    found
}

/// Indexes a list by path element. The first of several duplicates wins.
fn by_element<'a>(list: &'a [Value], keys: &[&str], schema: Schema<'_>) -> BTreeMap<PathElement, &'a Value> {
    let mut items = BTreeMap::new();
    for item in list {
        items.entry(element_of(keys, schema, item)).or_insert(item);
    }
    items
}
