//! Converts JSON data with a schema to CEL values, and implements equality and concatenation for Kubernetes' list
//! types.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value as Json;

use crate::time;
use crate::types::{Declaration, ListKind, Shape};
use crate::value::{Key, Value, exact_integer};

impl Declaration {
    /// Converts JSON data to a CEL value. As in Kubernetes, null and undeclared fields are omitted.
    #[must_use]
    pub fn value(&self, data: &Json) -> Value {
        match (&self.shape, data) {
            (Shape::Double, Json::Number(number)) => number.as_f64().map_or(Value::Null, Value::Double),
            (_, Json::Number(number)) => match (number.as_i64(), number.as_f64()) {
                (Some(value), _) => Value::Int(value),
                (None, Some(value)) => exact_integer(value).map_or(Value::Double(value), Value::Int),
                (None, None) => Value::Null,
            },
            (Shape::List(element, _), Json::Array(items)) => {
                Value::List(items.iter().map(|item| element.value(item)).collect())
            }
            (Shape::Map(value), Json::Object(fields)) => {
                let entry = |(name, field): (&String, &Json)| (Key::String(name.as_str().into()), value.value(field));
                Value::Map(Arc::new(fields.iter().map(entry).collect()))
            }
            (Shape::Object(declared), Json::Object(fields)) => {
                let is_set = |data: &&Json| !data.is_null();
                let entry = |(name, field): (&Arc<str>, &crate::types::Field)| {
                    let data = fields.get(&field.name).filter(is_set)?;
                    Some((Key::String(name.clone()), field.declaration.value(data)))
                };
                Value::Map(Arc::new(declared.iter().filter_map(entry).collect()))
            }
            (shape, Json::String(text)) => string_value(shape, text),
            (_, Json::Bool(value)) => Value::Bool(*value),
            // Schema validation has already rejected data that does not match its declared type.
            _ => Value::Null,
        }
    }

    /// Returns whether two values of this type are equal. The order of elements is ignored in `set` and `map` lists.
    pub(crate) fn equal(&self, one: &Value, other: &Value) -> bool {
        match (&self.shape, one, other) {
            (Shape::List(element, kind), Value::List(one), Value::List(other)) if one.len() == other.len() => {
                let pairs = |one: &[&Value], other: &[&Value]| {
                    one.iter().zip(other).all(|(one, other)| element.equal(one, other))
                };
                pairs(&ordered(one, kind), &ordered(other, kind))
            }
            (Shape::Map(value), Value::Map(one), Value::Map(other)) => same_entries(one, other, |_| Some(value)),
            (Shape::Object(fields), Value::Map(one), Value::Map(other)) => same_entries(one, other, |key| match key {
                Key::String(name) => fields.get(name).map(|field| &field.declaration),
                _ => None,
            }),
            _ => one == other,
        }
    }

    /// Concatenates two lists. As in Kubernetes, a `set` list skips duplicates, and in a `map` list an element replaces
    /// the existing element with the same keys.
    pub(crate) fn concat(&self, one: &[Value], other: &[Value]) -> Vec<Value> {
        let kind = if let Shape::List(_, kind) = &self.shape { kind } else { &ListKind::Atomic };
        if *kind == ListKind::Atomic {
            return one.iter().chain(other).cloned().collect();
        }
        let mut all: Vec<Value> = one.to_vec();
        let mut positions: BTreeMap<Vec<Ordered>, usize> =
            one.iter().enumerate().map(|(position, item)| (identity(item, kind), position)).collect();
        for item in other {
            let identity = identity(item, kind);
            match positions.get(&identity).and_then(|position| all.get_mut(*position)) {
                Some(existing) => *existing = item.clone(),
                None => {
                    positions.insert(identity, all.len());
                    all.push(item.clone());
                }
            }
        }
        all
    }
}

fn string_value(shape: &Shape, text: &str) -> Value {
    let special = match shape {
        Shape::Bytes => BASE64_STANDARD.decode(text).ok().map(|bytes| Value::Bytes(bytes.into())),
        Shape::Duration => time::duration(text).map(Value::Duration),
        Shape::Timestamp => time::timestamp(text).or_else(|| time::date(text)).map(Value::Timestamp),
        _ => None,
    };
    special.unwrap_or_else(|| Value::from(text))
}

fn same_entries<'a>(
    one: &BTreeMap<Key, Value>,
    other: &BTreeMap<Key, Value>,
    declared: impl Fn(&Key) -> Option<&'a Arc<Declaration>>,
) -> bool {
    one.len() == other.len()
        && one.iter().zip(other).all(|((key, one), (other_key, other))| {
            let equal = || declared(key).map_or_else(|| one == other, |declared| declared.equal(one, other));
            key == other_key && equal()
        })
}

/// Returns the elements of a list, sorted by identity if the list type is unordered.
fn ordered<'a>(items: &'a [Value], kind: &ListKind) -> Vec<&'a Value> {
    let mut items: Vec<&Value> = items.iter().collect();
    if *kind != ListKind::Atomic {
        items.sort_by_cached_key(|item| identity(item, kind));
    }
    items
}

/// A value with a total order.
#[derive(Clone)]
struct Ordered(Value);

impl PartialEq for Ordered {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Ordered {}

impl PartialOrd for Ordered {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Ordered {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.order(&other.0)
    }
}

/// Returns the values that identify an element within its list.
fn identity(item: &Value, kind: &ListKind) -> Vec<Ordered> {
    match (kind, item) {
        (ListKind::Map(keys), Value::Map(fields)) => {
            let field = |key: &String| {
                let name = crate::types::escape(key).unwrap_or_default();
                Ordered(fields.get(&Key::String(name.into())).cloned().unwrap_or(Value::Null))
            };
            keys.iter().map(field).collect()
        }
        _ => vec![Ordered(item.clone())],
    }
}
