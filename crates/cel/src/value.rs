//! The run-time values of expressions.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value as Json;

use crate::ast::Literal;
use crate::library_types::{Access, AccessCheck, Authorizer, CheckState, LibraryValue};
use crate::variable::{AUTHORIZER, REQUEST_RESOURCE};

/// A CEL value.
#[derive(Debug, Clone, Default)]
pub enum Value {
    /// The null value.
    #[default]
    Null,
    /// A boolean.
    Bool(bool),
    /// A signed integer.
    Int(i64),
    /// An unsigned integer.
    Uint(u64),
    /// A floating-point number.
    Double(f64),
    /// A string.
    String(Arc<str>),
    /// Bytes.
    Bytes(Arc<[u8]>),
    /// A duration.
    Duration(SignedDuration),
    /// A timestamp.
    Timestamp(Timestamp),
    /// The name of a type.
    Type(Arc<str>),
    /// A list.
    List(Arc<[Self]>),
    /// A map, or an object with the fields that are set.
    Map(Arc<BTreeMap<Key, Self>>),
    /// An optional value.
    Optional(Option<Arc<Self>>),
    /// A value of a Kubernetes library type, such as a quantity.
    Library(LibraryValue),
}

/// A key of a map.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Key {
    /// A boolean.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// An unsigned integer greater than `i64::MAX`.
    Uint(u64),
    /// A string.
    String(Arc<str>),
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::String(text.into())
    }
}

impl From<&Literal> for Value {
    fn from(literal: &Literal) -> Self {
        match literal {
            Literal::Null => Self::Null,
            Literal::Bool(value) => Self::Bool(*value),
            Literal::Int(value) => Self::Int(*value),
            Literal::Uint(value) => Self::Uint(*value),
            Literal::Double(value) => Self::Double(*value),
            Literal::String(text) => Self::from(text.as_str()),
            Literal::Bytes(bytes) => Self::Bytes(bytes.as_slice().into()),
        }
    }
}

impl From<Key> for Value {
    fn from(key: Key) -> Self {
        match key {
            Key::Bool(value) => Self::Bool(value),
            Key::Int(value) => Self::Int(value),
            Key::Uint(value) => Self::Uint(value),
            Key::String(value) => Self::String(value),
        }
    }
}

impl From<&Json> for Value {
    /// Converts JSON data that has no schema.
    fn from(data: &Json) -> Self {
        match data {
            Json::Null => Self::Null,
            Json::Bool(value) => Self::Bool(*value),
            Json::Number(number) => match (number.as_i64(), number.as_f64()) {
                (Some(value), _) => Self::Int(value),
                (None, value) => value.map_or(Self::Null, Self::Double),
            },
            Json::String(text) => Self::from(text.as_str()),
            Json::Array(items) => Self::List(items.iter().map(Self::from).collect()),
            Json::Object(fields) => {
                let entry = |(name, field): (&String, &Json)| (Key::String(name.as_str().into()), Self::from(field));
                Self::Map(Arc::new(fields.iter().map(entry).collect()))
            }
        }
    }
}

impl Value {
    /// Returns the names and values of the two variables that [`crate::Variable::authorizer`] declares. `authorizer`
    /// checks the permissions of the requesting user. `authorizer.requestResource` is a check whose resource is already
    /// set to that of the request.
    #[must_use]
    pub fn authorizer(authorizer: &Authorizer, request: AccessCheck) -> [(&'static str, Self); 2] {
        let value =
            |state, check| Self::Library(LibraryValue::Access(Arc::new(Access::new(state, check, authorizer.clone()))));
        [
            (AUTHORIZER, value(CheckState::Authorizer, AccessCheck::default())),
            (REQUEST_RESOURCE, value(CheckState::Resource, request)),
        ]
    }

    /// Converts the value to JSON, or returns `None` if any part of it has no JSON form. An empty optional becomes
    /// `null`.
    #[must_use]
    pub fn to_json(&self) -> Option<Json> {
        Some(match self {
            Self::Null | Self::Optional(None) => Json::Null,
            Self::Bool(value) => (*value).into(),
            Self::Int(value) => (*value).into(),
            Self::Uint(value) => (*value).into(),
            Self::Double(value) => (*value).into(),
            Self::String(text) => (**text).into(),
            Self::Bytes(bytes) => BASE64_STANDARD.encode(bytes).into(),
            Self::Duration(duration) => crate::time::display(*duration).into(),
            Self::Timestamp(time) => time.to_string().into(),
            Self::Optional(Some(value)) => value.to_json()?,
            Self::List(items) => items.iter().map(Self::to_json).collect::<Option<Vec<Json>>>()?.into(),
            Self::Map(entries) => {
                let entry = |(key, value): (&Key, &Self)| match key {
                    Key::String(name) => Some((name.to_string(), value.to_json()?)),
                    _ => None,
                };
                Json::Object(entries.iter().map(entry).collect::<Option<_>>()?)
            }
            Self::Type(_) | Self::Library(_) => return None,
        })
    }

    /// Converts the value to a map key. Equal numbers give the same key, regardless of their type.
    pub(crate) fn key(&self) -> Option<Key> {
        match self {
            Self::Bool(value) => Some(Key::Bool(*value)),
            Self::Int(value) => Some(Key::Int(*value)),
            Self::Uint(value) => Some(i64::try_from(*value).map_or(Key::Uint(*value), Key::Int)),
            Self::Double(value) => exact_integer(*value).map(Key::Int),
            Self::String(value) => Some(Key::String(value.clone())),
            _ => None,
        }
    }

    /// Returns the size as CEL's `size` function defines it, or 1 for a value without a size.
    pub(crate) fn size(&self) -> u64 {
        let size = match self {
            Self::String(text) => text.chars().count(),
            Self::Bytes(bytes) => bytes.len(),
            Self::List(items) => items.len(),
            Self::Map(map) => map.len(),
            Self::Optional(Some(inner)) => return inner.size(),
            _ => 1,
        };
        u64::try_from(size).unwrap_or(u64::MAX)
    }

    /// Returns whether this is the zero value of its type, such as 0, an empty string or an empty list.
    pub(crate) fn is_zero(&self) -> bool {
        match self {
            Self::Null | Self::Bool(false) | Self::Optional(None) => true,
            Self::Int(_) | Self::Uint(_) | Self::Double(_) => self.as_double() == Some(0.0),
            Self::String(_) | Self::Bytes(_) | Self::List(_) | Self::Map(_) => self.size() == 0,
            Self::Duration(duration) => duration.is_zero(),
            _ => false,
        }
    }

    /// Returns the name of the value's type, as CEL's `type` function reports it.
    pub(crate) fn type_name(&self) -> Arc<str> {
        match self {
            Self::Null => "null_type",
            Self::Bool(_) => "bool",
            Self::Int(_) => "int",
            Self::Uint(_) => "uint",
            Self::Double(_) => "double",
            Self::String(_) => "string",
            Self::Bytes(_) => "bytes",
            Self::Duration(_) => "google.protobuf.Duration",
            Self::Timestamp(_) => "google.protobuf.Timestamp",
            Self::Type(_) => "type",
            Self::List(_) => "list",
            Self::Map(_) => "map",
            Self::Optional(_) => "optional_type",
            Self::Library(special) => special.type_name(),
        }
        .into()
    }

    /// Compares two values of the same ordered type. Numbers of different types can also be compared.
    pub(crate) fn compare(&self, other: &Self) -> Option<Ordering> {
        match (self, other) {
            (Self::Bool(one), Self::Bool(other)) => Some(one.cmp(other)),
            (Self::String(one), Self::String(other)) => Some(one.cmp(other)),
            (Self::Bytes(one), Self::Bytes(other)) => Some(one.cmp(other)),
            (Self::Duration(one), Self::Duration(other)) => Some(one.cmp(other)),
            (Self::Timestamp(one), Self::Timestamp(other)) => Some(one.cmp(other)),
            (Self::Double(_), _) | (_, Self::Double(_)) => self.as_double()?.partial_cmp(&other.as_double()?),
            _ => Some(self.integer()?.cmp(&other.integer()?)),
        }
    }

    fn integer(&self) -> Option<i128> {
        match self {
            Self::Int(value) => Some((*value).into()),
            Self::Uint(value) => Some((*value).into()),
            _ => None,
        }
    }

    /// Returns a number as a double.
    #[expect(clippy::cast_precision_loss, reason = "matches CEL")]
    pub(crate) fn as_double(&self) -> Option<f64> {
        match self {
            Self::Double(value) => Some(*value),
            other => other.integer().map(|value| value as f64),
        }
    }

    /// Compares two values in a total order that is consistent with equality.
    pub(crate) fn order(&self, other: &Self) -> Ordering {
        if let Some(order) = self.compare(other) {
            return order;
        }
        match (self, other) {
            (Self::List(one), Self::List(other)) => {
                let each = one.iter().zip(other.iter()).map(|(one, other)| one.order(other));
                each.fold(Ordering::Equal, Ordering::then).then(one.len().cmp(&other.len()))
            }
            (Self::Map(one), Self::Map(other)) => {
                let each =
                    one.iter().zip(other.iter()).map(|(one, other)| one.0.cmp(other.0).then(one.1.order(other.1)));
                each.fold(Ordering::Equal, Ordering::then).then(one.len().cmp(&other.len()))
            }
            (Self::Type(one), Self::Type(other)) => one.cmp(other),
            (Self::Optional(Some(one)), Self::Optional(Some(other))) => one.order(other),
            (Self::Optional(one), Self::Optional(other)) => one.is_some().cmp(&other.is_some()),
            (Self::Library(one), Self::Library(other)) => one.cmp(other),
            _ => self.rank().cmp(&other.rank()),
        }
    }

    fn rank(&self) -> u8 {
        match self {
            Self::Null => 0,
            Self::Bool(_) => 1,
            Self::Int(_) | Self::Uint(_) | Self::Double(_) => 2,
            Self::String(_) => 3,
            Self::Bytes(_) => 4,
            Self::Duration(_) => 5,
            Self::Timestamp(_) => 6,
            Self::Type(_) => 7,
            Self::List(_) => 8,
            Self::Map(_) => 9,
            Self::Optional(_) => 10,
            Self::Library(_) => 11,
        }
    }
}

/// Converts a double to an integer, if it has no fractional part and is in range.
#[expect(clippy::cast_possible_truncation, reason = "the range is checked before")]
pub(crate) fn exact_integer(value: f64) -> Option<i64> {
    const LIMIT: f64 = 9_223_372_036_854_775_808.0;
    (value.fract() == 0.0 && (-LIMIT..LIMIT).contains(&value)).then_some(value as i64)
}

/// Structural equality. Numbers of different types can be equal, such as `1` and `1.0`.
impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        let is_number = |value: &Self| value.rank() == 2;
        if is_number(self) && is_number(other) {
            // NaN is not equal to anything.
            return self.compare(other) == Some(Ordering::Equal);
        }
        self.rank() == other.rank() && self.order(other) == Ordering::Equal
    }
}

#[cfg(test)]
mod tests {
    use crate::value::*;

    #[test]
    fn only_numbers_are_equal_across_types() {
        assert_eq!(Value::Int(1), Value::Double(1.0));
        assert_eq!(Value::Uint(u64::MAX), Value::Uint(u64::MAX));
        assert_ne!(Value::Double(f64::NAN), Value::Double(f64::NAN));
        assert_ne!(Value::Int(1), Value::from("1"));
        assert_ne!(Value::Null, Value::Bool(false));
        assert_eq!(Value::Uint(7).key(), Value::Int(7).key());
        assert_eq!(exact_integer(1e300), None);
        assert_eq!(exact_integer(-9.223_372_036_854_776e18), Some(i64::MIN));
    }
}
