//! Finds the fields of a document, and the differences between two documents.

use std::collections::BTreeMap;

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

/// A part of a value that has its own owners: a field, an entry of a map, or an item of a list.
#[derive(Clone, Copy)]
pub(super) struct Part<'a> {
    value: &'a Value,
    schema: FieldSchema<'a>,
    /// Whether the schema declares the part by name.
    is_declared: bool,
    /// How many items of the list have the same key. Such items are owned together.
    count: usize,
}

type Parts<'a> = BTreeMap<PathElement, Part<'a>>;

impl<'a> Part<'a> {
    fn parts(self) -> Option<Parts<'a>> {
        if self.count > 1 { None } else { parts(self.value, self.schema) }
    }
}

/// Returns the parts of a value, or `None` if it is owned as a whole.
pub(super) fn parts<'a>(value: &'a Value, field: FieldSchema<'a>) -> Option<Parts<'a>> {
    let mut found = Parts::new();
    let mut add = |element: PathElement, value: &'a Value, schema: FieldSchema<'a>| {
        let part = found.entry(element).or_insert(Part { value, schema, is_declared: false, count: 0 });
        part.count = part.count.saturating_add(1);
    };
    match (Granularity::of(field, value), value) {
        (Granularity::Fields(schema), Value::Object(object)) => return Some(parts_of_object(object, schema)),
        (Granularity::Keys(schema), Value::Object(entries)) => {
            entries.iter().for_each(|(key, value)| add(PathElement::Field(key.clone()), value, schema));
        }
        (Granularity::Elements(keys, schema), Value::Array(items)) => {
            items.iter().for_each(|item| add(element_of(&keys, schema, item), item, FieldSchema::Item(schema)));
        }
        (Granularity::Values, Value::Array(items)) => {
            items.iter().for_each(|item| add(value_of(item), item, FieldSchema::Item(Schema::None)));
        }
        _ => return None,
    }
    Some(found)
}

fn parts_of_object<'a>(object: &'a Map<String, Value>, schema: Schema<'a>) -> Parts<'a> {
    let part = |(name, value): (&'a String, &'a Value)| {
        let schema = schema.field(name);
        let is_declared = !matches!(schema, FieldSchema::Unknown);
        (PathElement::Field(name.clone()), Part { value, schema, is_declared, count: 1 })
    };
    object.iter().map(part).collect()
}

/// Returns the fields that an applied configuration owns. A declared struct, map or list is not owned itself, unless it
/// is `{}`.
pub(super) fn fields_of(object: &Map<String, Value>, schema: Schema<'_>) -> FieldSet {
    applied_fields(parts_of_object(object, schema))
}

fn applied_fields(parts: Parts<'_>) -> FieldSet {
    let mut fields = FieldSet::default();
    for (element, part) in parts {
        let mut inner = part.parts().map_or_else(FieldSet::leaf, applied_fields);
        inner.member |= !part.is_declared || part.value.as_object().is_some_and(Map::is_empty);
        fields.put(element, inner);
    }
    fields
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
            (Granularity::Keys(values), Value::Object(entries)) => {
                for (key, value) in entries {
                    if let (Granularity::Fields(schema), Value::Object(value)) = (Granularity::of(values, value), value)
                    {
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

/// Returns the difference between two objects. A struct, map or list that appears or disappears counts itself, too.
pub(super) fn difference(old: &Map<String, Value>, new: &Map<String, Value>, schema: Schema<'_>) -> Difference {
    difference_of_parts(parts_of_object(old, schema), parts_of_object(new, schema))
}

fn difference_of_parts(mut old: Parts<'_>, new: Parts<'_>) -> Difference {
    let mut found = Difference::default();
    for (element, after) in new {
        match old.remove(&element) {
            None => found.set.put(element, all_fields(after)),
            Some(before) if before.value == after.value && before.count == after.count => {}
            Some(before) => found.put(&element, difference_in(before, after)),
        }
    }
    for (element, before) in old {
        found.removed.put(element, all_fields(before));
    }
    found
}

fn difference_in(old: Part<'_>, new: Part<'_>) -> Difference {
    let (before, after) = (old.parts().unwrap_or_default(), new.parts().unwrap_or_default());
    let is_leaf = before.is_empty() && after.is_empty();
    let mut found = difference_of_parts(before, after);
    found.set.member = is_leaf || old.count != new.count;
    found
}

fn all_fields(part: Part<'_>) -> FieldSet {
    let inner = part.parts().unwrap_or_default().into_iter();
    FieldSet { member: true, children: inner.map(|(element, part)| (element, all_fields(part))).collect() }
}
