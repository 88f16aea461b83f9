//! Reads single fields of stored objects without decoding the objects. Selectors and indexes use this.
//!
//! The protobuf field numbers come from the schema. For every kind, a test compares the result with the decoded object.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use squall_api::labels::Labels;
use squall_api::{Error, Kind};
use squall_proto::schema::{self, Message};

/// A field that can be read without decoding the object.
#[derive(Debug)]
pub struct Field {
    /// Name in a field selector.
    pub name: &'static str,
    /// Whether the field is indexed.
    pub indexed: bool,
    numbers: Vec<u32>,
}

/// Lists the fields that are specific to a kind. Each pair holds the field's name and whether it is indexed.
fn kind_fields(kind: Kind) -> &'static [(&'static str, bool)] {
    match kind {
        Kind::Pod => &[("spec.nodeName", true), ("status.phase", true), ("status.podIP", false)],
        Kind::Event => &[
            // Only one field is indexed. That field narrows a lookup enough, and each further index would make every
            // event write more expensive.
            ("involvedObject.kind", false),
            ("involvedObject.namespace", false),
            ("involvedObject.name", true),
            ("involvedObject.uid", false),
            ("reason", false),
            ("type", false),
        ],
        _ => &[],
    }
}

/// The fields that every kind has.
const COMMON_FIELDS: [(&str, bool); 2] = [("metadata.name", false), ("metadata.namespace", false)];

static FIELDS: LazyLock<BTreeMap<Kind, Vec<Field>>> = LazyLock::new(|| {
    let of_kind = |kind: &Kind| {
        let all = COMMON_FIELDS.iter().chain(kind_fields(*kind));
        let field = |(name, indexed): &(&'static str, bool)| {
            Some(Field { name, indexed: *indexed, numbers: field_numbers(kind.info().message, name)? })
        };
        (*kind, all.filter_map(field).collect())
    };
    Kind::ALL.iter().map(of_kind).collect()
});

/// The fields of custom objects. Their metadata has the same field numbers as that of built-in kinds.
static CUSTOM_FIELDS: LazyLock<Vec<Field>> = LazyLock::new(|| {
    let field = |(name, indexed): &(&'static str, bool)| {
        Some(Field { name, indexed: *indexed, numbers: field_numbers(Kind::Pod.info().message, name)? })
    };
    COMMON_FIELDS.iter().filter_map(field).collect()
});

/// Returns the protobuf field numbers along a field path.
fn field_numbers(message: &str, path: &str) -> Option<Vec<u32>> {
    let mut message = Message::find(message);
    let mut found = Vec::new();
    for name in path.split('.') {
        let field = message?.field(name)?;
        found.push(field.number);
        message = match field.kind {
            schema::Kind::Message(index) => schema::MESSAGES.get(index),
            _ => None,
        };
    }
    Some(found)
}

/// Returns all fields of a kind that can be read without decoding.
#[must_use]
pub fn fields(kind: Kind) -> &'static [Field] {
    if kind.is_custom() { &CUSTOM_FIELDS } else { FIELDS.get(&kind).map_or(&[], Vec::as_slice) }
}

/// Finds a field of a kind by its name in a selector.
#[must_use]
pub fn find(kind: Kind, name: &str) -> Option<&'static Field> {
    fields(kind).iter().find(|field| field.name == name)
}

impl Field {
    /// Reads the field's text from a stored object; empty if the field is not set.
    pub fn read<'a>(&self, value: &'a [u8]) -> Result<&'a str, Error> {
        let mut bytes = value;
        for number in &self.numbers {
            match last_field(bytes, *number)? {
                Some(inner) => bytes = inner,
                None => return Ok(""),
            }
        }
        text(bytes)
    }
}

const METADATA: u32 = 1;
/// The field number of a custom object's stored version.
const VERSION: u32 = 3;
const LABELS: u32 = 11;
/// The path of `spec.selector` in a PodDisruptionBudget.
const BUDGET_SELECTOR: [u32; 2] = [2, 2];
const MATCH_LABELS: u32 = 1;
const MAP_KEY: u32 = 1;
const MAP_VALUE: u32 = 2;

/// Reads the API version that a custom object is stored in. It is empty if an earlier Squall release stored the object.
pub fn version(value: &[u8]) -> Result<&str, Error> {
    text(last_field(value, VERSION)?.unwrap_or_default())
}

/// Reads the labels of a stored object.
pub fn labels(value: &[u8]) -> Result<Labels, Error> {
    let mut labels = Labels::new();
    for_each_label(value, |key, value| {
        labels.insert(key.to_owned(), value.to_owned());
    })?;
    Ok(labels)
}

/// Calls `visit` with each label of a stored object.
pub fn for_each_label<'a>(value: &'a [u8], visit: impl FnMut(&'a str, &'a str)) -> Result<(), Error> {
    for_each_entry(value, &[METADATA], LABELS, visit)
}

/// Returns whether `labels` has all the `matchLabels` of a stored PodDisruptionBudget.
pub fn has_budget_labels(value: &[u8], labels: &Labels) -> Result<bool, Error> {
    let mut has_all = true;
    for_each_entry(value, &BUDGET_SELECTOR, MATCH_LABELS, |key, value| {
        has_all &= labels.get(key).is_some_and(|found| found == value);
    })?;
    Ok(has_all)
}

/// Calls `visit` with each entry of the field `map`, in the message at a path of field numbers.
fn for_each_entry<'a>(
    mut message: &'a [u8],
    path: &[u32],
    map: u32,
    mut visit: impl FnMut(&'a str, &'a str),
) -> Result<(), Error> {
    for number in path {
        message = last_field(message, *number)?.unwrap_or_default();
    }
    for_each_field(message, |number, entry| {
        if number == map {
            let half = |number| last_field(entry, number).and_then(|half| text(half.unwrap_or_default()));
            visit(half(MAP_KEY)?, half(MAP_VALUE)?);
        }
        Ok(())
    })
}

/// Returns the content of a length-delimited field, or the last one if the field is repeated.
fn last_field(message: &[u8], field_number: u32) -> Result<Option<&[u8]>, Error> {
    let mut found = None;
    for_each_field(message, |number, content| {
        if number == field_number {
            found = Some(content);
        }
        Ok(())
    })?;
    Ok(found)
}

/// Calls `visit` with the number and the content of each length-delimited field.
fn for_each_field<'a>(
    mut message: &'a [u8],
    mut visit: impl FnMut(u32, &'a [u8]) -> Result<(), Error>,
) -> Result<(), Error> {
    while !message.is_empty() {
        let (number, wire) = decode_key(&mut message).map_err(decode_error)?;
        if wire == WireType::LengthDelimited {
            let length = decode_varint(&mut message).map_err(decode_error)?;
            let length = usize::try_from(length).map_err(decode_error)?;
            let (content, rest) =
                message.split_at_checked(length).ok_or_else(|| decode_error("a field is truncated"))?;
            message = rest;
            visit(number, content)?;
        } else {
            skip_field(wire, number, &mut message, DecodeContext::default()).map_err(decode_error)?;
        }
    }
    Ok(())
}

fn text(bytes: &[u8]) -> Result<&str, Error> {
    std::str::from_utf8(bytes).map_err(decode_error)
}

fn decode_error(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("reading stored data: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use squall_api::Object;
    use squall_api::decode::{FieldValidation, from_json};

    /// Returns an object with this text in this field.
    fn with_text(kind: Kind, path: &str, text: &str) -> Object {
        let mut json = path.split('.').rev().fold(json!(text), |inner, name| json!({ name: inner }));
        json["metadata"]["labels"] = json!({"app": "kubia", "empty": ""});
        json["apiVersion"] = Value::from(kind.info().api_version());
        json["kind"] = Value::from(kind.info().kind);
        from_json(kind, json, FieldValidation::Strict).unwrap().object
    }

    #[test]
    fn scanned_fields_match_decoded_object() {
        for kind in Kind::ALL {
            let fields = fields(*kind);
            assert_eq!(fields.len(), 2 + kind_fields(*kind).len(), "{kind:?}");
            for field in fields {
                let object = with_text(*kind, field.name, "x");
                let stored = object.encode();
                for other in fields {
                    assert_eq!(
                        Some(other.read(&stored).unwrap().to_owned()),
                        object.selectable(other.name),
                        "{}",
                        other.name
                    );
                }
                assert_eq!(labels(&stored).unwrap(), object.meta().labels);
            }
        }
    }

    #[test]
    fn malformed_data_is_an_error() {
        let stored = with_text(Kind::Pod, "spec.nodeName", "node-0").encode();
        for end in 1..stored.len() {
            // Truncated data must not cause a panic. It parses if the cut is at a field boundary, and is an error
            // otherwise.
            let _ = labels(&stored[..end]);
        }
        assert!(labels(&[METADATA as u8 * 8 + 2, 9, 0]).is_err());
        assert!(labels(&[0xff; 12]).is_err());
    }

    #[test]
    fn budget_needs_all_of_its_labels() {
        let labels =
            Labels::from([("app", "web"), ("tier", "")].map(|(key, value)| (key.to_owned(), value.to_owned())));
        for (selector, expected) in [
            (r#"{"matchLabels": {"app": "web", "tier": ""}}"#, true),
            (r#"{"matchLabels": {"app": "db", "tier": ""}}"#, false),
            (r#"{"matchLabels": {"app": "web", "zone": ""}}"#, false),
            (r#"{"matchExpressions": [{"key": "app", "operator": "Exists"}]}"#, true),
            ("null", true),
        ] {
            let json = format!(r#"{{"metadata": {{"labels": {{"own": "x"}}}}, "spec": {{"selector": {selector}}}}}"#);
            let budget = Object::from_json(Kind::PodDisruptionBudget, json.parse().unwrap()).unwrap();
            assert_eq!(has_budget_labels(&budget.encode(), &labels).unwrap(), expected, "{selector}");
        }
    }
}
