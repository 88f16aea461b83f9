//! A cursor into an object's JSON that tracks the field path, for validation rules.

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use squall_proto::schema::{Field, Kind, MESSAGES, Message};

use super::go_form;
use crate::field::Path;
use crate::quantity::{self, Milli, Quantity};

/// Returns the value at a path of field names such as `.spec.replicas`.
pub fn at<'a>(fields: &'a Map<String, Value>, path: &str) -> Option<&'a Value> {
    let mut names = path.trim_start_matches('.').split('.');
    let first = fields.get(names.next()?)?;
    names.try_fold(first, |value, name| value.get(name))
}

/// A value and its field path. A missing value is null.
#[derive(Debug, Clone)]
pub struct FieldRef<'a> {
    /// The value.
    pub value: &'a Value,
    /// The field path to report in errors.
    pub path: Path,
    /// The field in the schema, or `None` for an entry of a map without a message type.
    field: Option<&'static Field>,
    /// Whether the value is an element of the field's list or map.
    is_element: bool,
}

impl<'a> FieldRef<'a> {
    /// Returns a top-level field of an object.
    pub fn root(fields: &'a Map<String, Value>, message: &'static Message, name: &str) -> Self {
        let value = fields.get(name).unwrap_or(&Value::Null);
        Self { value, path: Path::new(name), field: message.field(name), is_element: false }
    }

    /// Overrides the reported path, for fields that Kubernetes reports under another name.
    pub fn reported_at(self, path: Path) -> Self {
        Self { path, ..self }
    }

    /// Returns a field of the value.
    pub fn child(&self, name: &str) -> Self {
        let message = match self.field.map(|field| field.kind) {
            Some(Kind::Message(index)) => Some(&MESSAGES[index]),
            _ => None,
        };
        Self {
            value: self.value.get(name).unwrap_or(&Value::Null),
            path: self.path.child(name),
            field: message.and_then(|message| message.field(name)),
            is_element: false,
        }
    }

    /// Returns the elements of a list.
    pub fn items(&self) -> impl Iterator<Item = Self> + use<'a> {
        let path = self.path.clone();
        let field = self.field;
        let items = self.value.as_array().map(Vec::as_slice).unwrap_or_default();
        let item = move |(index, value)| Self { value, path: path.index(index), field, is_element: true };
        items.iter().enumerate().map(item)
    }

    /// Returns the entries of a map, each with its key.
    pub fn entries(&self) -> impl Iterator<Item = (&'a str, Self)> + use<'a> {
        let path = self.path.clone();
        let field = self.field;
        let entries = self.value.as_object().into_iter().flatten();
        entries.map(move |(key, value)| (key.as_str(), Self { value, path: path.key(key), field, is_element: true }))
    }

    /// Returns the number of elements of a list or a map.
    pub fn len(&self) -> usize {
        match self.value {
            Value::Array(items) => items.len(),
            Value::Object(entries) => entries.len(),
            _ => 0,
        }
    }

    /// Formats the value as Go prints it.
    pub fn to_go_string(&self) -> String {
        match self.field {
            Some(field) if self.is_element => go_form::format_element(self.value, field.kind),
            Some(field) => go_form::format_field(self.value, field),
            None => self.value.to_string(),
        }
    }

    /// Whether there is a value.
    pub fn is_set(&self) -> bool {
        !self.value.is_null()
    }

    /// Returns the value as a string, or an empty string.
    pub fn text(&self) -> &'a str {
        self.value.as_str().unwrap_or_default()
    }

    /// Returns the value as an integer, or 0.
    pub fn number(&self) -> i64 {
        self.value.as_i64().unwrap_or_default()
    }

    /// Returns the value as a quantity, or 0.
    pub fn amount(&self) -> Milli {
        self.typed::<Quantity>().as_ref().and_then(quantity::parse).unwrap_or_default()
    }

    /// Returns whether the value is true.
    pub fn is_true(&self) -> bool {
        *self.value == Value::Bool(true)
    }

    /// Deserializes the value, or returns `None` if it is unset or has another type.
    pub fn typed<T: DeserializeOwned>(&self) -> Option<T> {
        if self.is_set() { T::deserialize(self.value).ok() } else { None }
    }
}
