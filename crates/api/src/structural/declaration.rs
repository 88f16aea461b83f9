//! Builds the CEL declaration of a schema. A declaration holds the types of the values, and the sizes that Kubernetes
//! uses to estimate the cost of a rule. The Kubernetes equivalent is `SchemaDeclType` in
//! `k8s.io/apiserver/pkg/cel/common`.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{ListType, Schema, Type};
use crate::cel::{Declaration, Field, ListKind, Shape, escape};

/// The maximum request size in Kubernetes, in bytes. It bounds the size of every value.
pub(super) const MAX_REQUEST_BYTES: u64 = 3 * 1024 * 1024;
/// The maximum length of a string in a request, excluding its quotes.
const MAX_STRING_BYTES: u64 = MAX_REQUEST_BYTES - 2;

/// Returns the declaration for the values of a schema, or `None` if rules cannot access them.
pub(super) fn declare(schema: &Schema, is_resource: bool) -> Option<Arc<Declaration>> {
    let (shape, max_size, min_bytes) = match schema.types.as_slice() {
        [Type::Integer, Type::String] => {
            let max_size = schema.limits.max_length.map_or(MAX_STRING_BYTES, |length| length.saturating_mul(4));
            (Shape::IntOrString, max_size, 1)
        }
        [Type::Boolean] => (Shape::Bool, 0, 4),
        [Type::Integer] => (Shape::Int, 0, 1),
        [Type::Number] => (Shape::Double, 0, 1),
        [Type::String] => string_declaration(schema),
        [Type::Array] => {
            let element = schema.items.as_deref().and_then(|items| declare(items, items.is_resource))?;
            let capacity = MAX_STRING_BYTES.checked_div(element.least_bytes.saturating_add(1)).unwrap_or(0);
            let max_size = schema.limits.max_items.unwrap_or(capacity);
            (Shape::List(element, kind(&schema.list)), max_size, 2)
        }
        [Type::Object] => return object(schema, is_resource),
        _ => return None,
    };
    Some(Arc::new(Declaration { shape, most: max_size, least_bytes: min_bytes }))
}

fn kind(list: &ListType) -> ListKind {
    match list {
        ListType::Atomic => ListKind::Atomic,
        ListType::Set => ListKind::Set,
        ListType::Map(keys) => ListKind::Map(keys.clone()),
    }
}

fn string_declaration(schema: &Schema) -> (Shape, u64, u64) {
    let length = schema.limits.max_length;
    match schema.limits.format.as_str() {
        "byte" => (Shape::Bytes, length.unwrap_or(MAX_STRING_BYTES), 2),
        "duration" => (Shape::Duration, 32, 3),
        "date" => (Shape::Timestamp, 12, 12),
        "date-time" => (Shape::Timestamp, 32, 21),
        _ => {
            let values = schema.limits.values.iter().filter_map(|value| value.as_str()).map(str::len);
            let longest = values.max().map(|longest| u64::try_from(longest).unwrap_or(u64::MAX));
            // A character takes up to four bytes.
            let max_size = length.map(|length| length.saturating_mul(4)).or(longest).unwrap_or(MAX_STRING_BYTES);
            (Shape::String, max_size, 2)
        }
    }
}

fn object(schema: &Schema, is_resource: bool) -> Option<Arc<Declaration>> {
    if let Some(more) = schema.additional.as_ref().and_then(|more| more.schema.as_deref()).filter(|_| !is_resource) {
        let value = declare(more, more.is_resource)?;
        let capacity = MAX_STRING_BYTES.checked_div(value.least_bytes.saturating_add(6)).unwrap_or(0);
        let max_size = schema.limits.max_properties.unwrap_or(capacity);
        return Some(Arc::new(Declaration { shape: Shape::Map(value), most: max_size, least_bytes: 2 }));
    }
    let mut fields = BTreeMap::new();
    let mut min_bytes = 2_u64;
    for (name, field) in &schema.properties {
        let Some(declaration) = declare(field, field.is_resource) else { continue };
        if field.default.is_none() && schema.limits.required.contains(name) {
            let name = u64::try_from(name.len()).unwrap_or(u64::MAX);
            min_bytes = min_bytes.saturating_add(name).saturating_add(declaration.least_bytes).saturating_add(4);
        }
        add(&mut fields, name, declaration);
    }
    if is_resource && !declares_identity_fields(schema) {
        add_identity_fields(&mut fields);
    }
    Some(Arc::new(Declaration { shape: Shape::Object(fields), most: 0, least_bytes: min_bytes }))
}

fn add(fields: &mut BTreeMap<Arc<str>, Field>, name: &str, declaration: Arc<Declaration>) {
    if let Some(escaped) = escape(name) {
        fields.insert(escaped.into(), Field { name: name.to_owned(), declaration });
    }
}

/// Returns whether the schema of a resource declares `apiVersion`, `kind`, `metadata.name` and `metadata.generateName`.
fn declares_identity_fields(schema: &Schema) -> bool {
    let is_text = |path: &[&str]| schema.at(path).is_some_and(|field| field.types == [Type::String]);
    is_text(&["kind"])
        && is_text(&["apiVersion"])
        && is_text(&["metadata", "name"])
        && is_text(&["metadata", "generateName"])
}

/// Adds the fields of a resource that Kubernetes always exposes to rules, regardless of the schema.
fn add_identity_fields(fields: &mut BTreeMap<Arc<str>, Field>) {
    let string = Arc::new(Declaration { shape: Shape::String, most: MAX_STRING_BYTES, least_bytes: 2 });
    let mut metadata = BTreeMap::new();
    add(&mut metadata, "name", string.clone());
    add(&mut metadata, "generateName", string.clone());
    let metadata = Declaration { shape: Shape::Object(metadata), most: 0, least_bytes: 2 };
    add(fields, "metadata", Arc::new(metadata));
    add(fields, "apiVersion", string.clone());
    add(fields, "kind", string);
}
