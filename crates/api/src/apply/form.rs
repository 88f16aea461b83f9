//! Determines from the schema how a field is owned: atomically, field by field, or item by item.

use serde_json::{Map, Value};
use squall_proto::schema::{Field, Kind as Type, MESSAGES, Message, Shape};

use super::fields::PathElement;
use crate::kinds::{Kind, Version};
use crate::structural::{self, Parts};

/// The schema of an object.
#[derive(Debug, Clone, Copy)]
pub(super) enum Schema<'a> {
    /// The object has no schema.
    None,
    /// The schema of a built-in message.
    Message(&'static Message),
    /// The schema of a custom resource, whose `metadata` has the standard schema.
    Resource(&'a structural::Schema),
    /// The schema of an object within a custom resource.
    Custom(&'a structural::Schema),
}

/// The schema of a field.
#[derive(Debug, Clone, Copy)]
pub(super) enum FieldSchema<'a> {
    /// The field is not in the object's schema.
    Unknown,
    /// A field of a built-in message.
    Field(&'static Field),
    /// A field of a custom resource.
    Custom(&'a structural::Schema),
    /// An item of a list or a value of a map, with the schema of its fields. Without a schema, it is atomic.
    Item(Schema<'a>),
}

impl<'a> Schema<'a> {
    /// Returns the schema of a kind. `version` is set for a custom kind.
    pub(super) fn of(kind: Kind, version: Option<&'a Version>) -> Self {
        match version {
            Some(version) => Self::Resource(version.schema()),
            None => Message::find(kind.info().message).map_or(Self::None, Self::Message),
        }
    }

    fn within(schema: &'a structural::Schema) -> Self {
        if schema.is_resource() { Self::Resource(schema) } else { Self::Custom(schema) }
    }

    /// Returns the schema of a field.
    pub(super) fn field(self, name: &str) -> FieldSchema<'a> {
        let field_of = |message: &'static Message| message.field(name).map_or(FieldSchema::Unknown, FieldSchema::Field);
        match self {
            Self::None => FieldSchema::Unknown,
            Self::Message(message) => field_of(message),
            // Every kind has the same metadata.
            Self::Resource(_) if name == "metadata" => {
                Message::find(Kind::ConfigMap.info().message).map_or(FieldSchema::Unknown, field_of)
            }
            Self::Resource(schema) | Self::Custom(schema) => {
                schema.field(name).map_or(FieldSchema::Unknown, FieldSchema::Custom)
            }
        }
    }

    /// Returns the default value of a field.
    fn default(self, name: &str) -> Option<&'a Value> {
        match self.field(name) {
            FieldSchema::Custom(field) => field.default_value(),
            _ => None,
        }
    }
}

/// The granularity at which a value is owned.
#[derive(Debug, Clone)]
pub(super) enum Granularity<'a> {
    /// The value is owned as a whole.
    Atomic,
    /// An object whose fields are owned separately.
    Fields(Schema<'a>),
    /// A map whose keys are owned separately, with the schema of its values.
    Keys(FieldSchema<'a>),
    /// An associative list whose items are owned separately. The named key fields identify each item.
    Elements(Vec<&'a str>, Schema<'a>),
    /// A set whose values are owned separately.
    Values,
}

impl<'a> Granularity<'a> {
    /// Returns the form of a field. For a field that is not in the schema, the value determines the form.
    pub(super) fn of(field: FieldSchema<'a>, value: &Value) -> Self {
        match field {
            FieldSchema::Unknown if value.is_object() => Self::Keys(FieldSchema::Unknown),
            FieldSchema::Unknown | FieldSchema::Item(Schema::None) => Self::Atomic,
            FieldSchema::Item(schema) => Self::Fields(schema),
            FieldSchema::Field(field) => Self::of_message(field, value),
            FieldSchema::Custom(_) if value.is_null() => Self::Atomic,
            FieldSchema::Custom(schema) => match schema.parts() {
                Parts::Atomic => Self::Atomic,
                Parts::Fields => Self::Fields(Schema::within(schema)),
                Parts::Keys(values) => Self::Keys(values.map_or(FieldSchema::Unknown, FieldSchema::Custom)),
                Parts::Elements(keys, item) => {
                    Self::Elements(keys.iter().map(String::as_str).collect(), Schema::within(item))
                }
                Parts::Values => Self::Values,
            },
        }
    }

    fn of_message(field: &'static Field, value: &Value) -> Self {
        let message = match field.kind {
            Type::Message(index) => Some(&MESSAGES[index]),
            _ => None,
        };
        // A volume's `claimRef` is the one reference with several writers: a user names the claim, and the binder adds its UID.
        let granular = message.filter(|message| !message.custom_json && (!message.atomic || field.json == "claimRef"));
        let schema = granular.map_or(Schema::None, Schema::Message);
        match field.shape {
            _ if field.atomic || value.is_null() => Self::Atomic,
            Shape::Single => granular.map_or(Self::Atomic, |_| Self::Fields(schema)),
            Shape::Map => Self::Keys(FieldSchema::Item(schema)),
            Shape::List if !field.map_keys.is_empty() => Self::Elements(field.map_keys.to_vec(), schema),
            Shape::List if field.set || field.patch_strategy.contains(&"merge") => Self::Values,
            Shape::List => Self::Atomic,
        }
    }
}

/// Returns the default value of a key field in an associative list. In a built-in kind, a required key defaults
/// to its zero value.
fn default_of(key: &str, schema: Schema<'_>) -> Option<Value> {
    match schema {
        Schema::Custom(_) | Schema::Resource(_) => schema.default(key).cloned(),
        _ if key == "protocol" => Some("TCP".into()),
        Schema::Message(message) => {
            let field = message.field(key).filter(|field| field.required && !field.pointer)?;
            Some(if matches!(field.kind, Type::String) { "".into() } else { 0.into() })
        }
        // The keys of atomic items, such as the name of an image pull secret, are strings.
        Schema::None => Some("".into()),
    }
}

/// Returns the path element for an item of an associative list.
pub(super) fn element_of(keys: &[&str], schema: Schema<'_>, item: &Value) -> PathElement {
    let mut key_values = Map::new();
    for key in keys {
        let given = item.get(key).filter(|value| !value.is_null()).cloned();
        if let Some(value) = given.or_else(|| default_of(key, schema)) {
            key_values.insert((*key).to_owned(), value);
        }
    }
    PathElement::Key(Value::Object(key_values).to_string())
}

/// Returns whether `item` has `key`, or the key has a default.
pub(super) fn has_key(item: &Map<String, Value>, schema: Schema<'_>, key: &str) -> bool {
    item.get(key).is_some_and(|value| !value.is_null()) || default_of(key, schema).is_some()
}

/// Returns the path element for an item of a set.
pub(super) fn value_of(item: &Value) -> PathElement {
    PathElement::Value(item.to_string())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::json;

    use super::super::{Manager, OnConflict, ambiguities, applied};
    use super::*;
    use crate::kinds::{CustomObject, Definition, Object};
    use squall_proto::meta::v1::Time;

    fn version() -> Arc<Version> {
        let text = json!({"type": "string"});
        let port = json!({"type": "object", "required": ["name"],
            "properties": {"name": text, "protocol": {"type": "string", "default": "UDP"}, "number": {"type": "integer"}}});
        let spec = json!({"type": "object", "properties": {
            "ports": {"type": "array", "x-kubernetes-list-type": "map", "items": port,
                "x-kubernetes-list-map-keys": ["name", "protocol"]},
            "tags": {"type": "array", "x-kubernetes-list-type": "set", "items": text},
            "args": {"type": "array", "items": text},
            "whole": {"type": "object", "x-kubernetes-map-type": "atomic", "additionalProperties": text},
            "limits": {"type": "object", "additionalProperties": text}}});
        let schema = json!({"type": "object", "properties": {"spec": spec}});
        let definition = json!({"metadata": {"name": "widgets.example.com"}, "spec": {"group": "example.com",
            "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget", "singular": "widget"},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema}}]}});
        let definition = serde_json::from_value(definition).unwrap();
        Definition::of(&definition, 7).unwrap().version("v1").unwrap().clone()
    }

    /// Applies the specs of two managers in sequence.
    fn apply_both(first: Value, second: Value) -> Result<Value, Vec<String>> {
        let version = version();
        let object = |json: Value| {
            let mut object = CustomObject::from_json(version.kind(), json).unwrap();
            object.attach_version(&version);
            Object::from(object)
        };
        let mut live = object(json!({"metadata": {"name": "w"}}));
        for (name, spec) in [("one", first), ("two", second)] {
            let manager = Manager { name, subresource: "", now: Time { seconds: 0, nanos: 0 } };
            let applied = applied(&live, &json!({"spec": spec}), &manager, OnConflict::Refuse);
            live =
                object(applied.map_err(|conflicts| conflicts.into_iter().map(|found| found.path).collect::<Vec<_>>())?);
        }
        Ok(live.to_json()["spec"].clone())
    }

    #[test]
    fn custom_resource_ownership_follows_list_and_map_types() {
        for (first, second, expected) in [
            (json!({"tags": ["a"]}), json!({"tags": ["b", "a"]}), json!({"tags": ["b", "a"]})),
            (json!({"limits": {"a": "1"}}), json!({"limits": {"b": "2"}}), json!({"limits": {"a": "1", "b": "2"}})),
            (
                json!({"ports": [{"name": "a", "number": 1}]}),
                json!({"ports": [{"name": "b", "number": 2}, {"name": "a", "protocol": "TCP"}]}),
                json!({"ports": [{"name": "a", "number": 1, "protocol": "UDP"},
                    {"name": "b", "number": 2, "protocol": "UDP"}, {"name": "a", "protocol": "TCP"}]}),
            ),
        ] {
            assert_eq!(apply_both(first, second), Ok(expected));
        }
        for (first, second, conflict) in [
            (json!({"args": ["a"]}), json!({"args": ["b"]}), ".spec.args"),
            (json!({"whole": {"a": "1"}}), json!({"whole": {"b": "2"}}), ".spec.whole"),
            (
                json!({"ports": [{"name": "a", "number": 1}]}),
                json!({"ports": [{"name": "a", "protocol": "UDP", "number": 2}]}),
                ".spec.ports[name=\"a\",protocol=\"UDP\"].number",
            ),
        ] {
            assert_eq!(apply_both(first, second), Err(vec![conflict.to_owned()]));
        }
    }

    #[test]
    fn ambiguities_reports_duplicate_items() {
        let version = version();
        let config = json!({"spec": {"tags": ["a", "a"], "args": ["a", "a"], "ports": [{"name": "a"}, {"name": "a"}]}});
        let found = ambiguities(Kind::Custom(version.kind()), Some(&version), &config);
        assert_eq!(found.len(), 2, "{found:?}");
    }
}
