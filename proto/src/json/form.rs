//! Normalizes JSON to the form that Go serializes, which includes some empty fields and omits others.

use serde_json::Value;

use super::{Fields, special};
use crate::schema::{Field, KEPT, Kind, MESSAGES, Message, Shape};

/// The maximum number of JSON objects nested within one API object.
pub const MAX_OBJECTS: usize = 100_000;

/// Rejects values that contain too many objects. A two-byte `{}` can take much more memory once it is typed or
/// normalized.
pub fn check_objects<'a>(values: impl IntoIterator<Item = &'a Value>) -> Result<(), String> {
    if values.into_iter().map(count_objects).fold(0, usize::saturating_add) > MAX_OBJECTS {
        return Err(format!("must contain at most {MAX_OBJECTS} objects"));
    }
    Ok(())
}

fn count_objects(json: &Value) -> usize {
    match json {
        Value::Object(fields) => fields.values().map(count_objects).fold(1, usize::saturating_add),
        Value::Array(items) => items.iter().map(count_objects).fold(0, usize::saturating_add),
        _ => 0,
    }
}

/// Normalizes the fields of an object to Go's form, and drops the metadata and unknown fields. The error names the
/// field whose value does not have the schema's type.
pub fn normalize(fields: &mut Fields, message: &'static Message) -> Result<(), String> {
    check_objects(fields.values())?;
    normalize_message(fields, message)?;
    fields.remove("metadata");
    Ok(())
}

fn normalize_message(fields: &mut Fields, message: &'static Message) -> Result<(), String> {
    fields.retain(|name, _| message.field(name).is_some());
    normalize_known_fields(fields, message)
}

fn normalize_known_fields(fields: &mut Fields, message: &'static Message) -> Result<(), String> {
    for field in message.fields {
        if let (true, Kind::Message(index)) = (field.json.is_empty(), field.kind) {
            normalize_known_fields(fields, &MESSAGES[index])?;
            continue;
        }
        let value = fields.remove(field.json).unwrap_or_default();
        let value = normalize_field(value, field).map_err(|problem| format!("{}: {problem}", field.json))?;
        if let Some(value) = value {
            fields.insert(field.json.to_owned(), value);
        }
    }
    Ok(())
}

/// Returns the value as Go serializes it, or `None` if Go omits it.
fn normalize_field(value: Value, field: &'static Field) -> Result<Option<Value>, String> {
    let empty = field.required.then_some(Value::Null);
    Ok(match (field.shape, value) {
        (Shape::Single, Value::Null) if field.pointer => empty,
        (Shape::Single, value) => {
            let value = if value.is_null() { zero(field.kind)? } else { normalize_value(value, field.kind)? };
            let is_skipped = !field.pointer && !field.required && is_omitted(&value, field.kind);
            (!is_skipped).then_some(value)
        }
        (Shape::List, Value::Array(items)) if !items.is_empty() => {
            let items = items.into_iter().map(|item| normalize_value(item, field.kind));
            Some(Value::Array(items.collect::<Result<_, _>>()?))
        }
        (Shape::Map, Value::Object(entries)) if !entries.is_empty() => {
            let entries = entries.into_iter().map(|(key, value)| Ok((key, normalize_value(value, field.kind)?)));
            Some(Value::Object(entries.collect::<Result<_, String>>()?))
        }
        (Shape::List | Shape::Map, _) => empty,
    })
}

/// Returns whether Go omits a value: empty scalars and times are omitted, but structs are not.
fn is_omitted(value: &Value, kind: Kind) -> bool {
    match kind {
        Kind::Message(index) => special::is_time(&MESSAGES[index]) && value.is_null(),
        _ => match value {
            Value::String(text) => text.is_empty(),
            Value::Number(number) => number.as_f64() == Some(0.0),
            other => *other == Value::Bool(false),
        },
    }
}

/// Returns the zero value of a non-pointer field.
fn zero(kind: Kind) -> Result<Value, String> {
    Ok(match kind {
        Kind::String | Kind::Bytes => "".into(),
        Kind::Bool => false.into(),
        Kind::Int32 | Kind::Int64 | Kind::Double => 0.into(),
        Kind::Message(index) if MESSAGES[index].custom_json => {
            special::from_protobuf(&MESSAGES[index], &[]).unwrap_or(Ok(Value::Null))?
        }
        Kind::Message(_) => normalize_value(Value::Object(Fields::new()), kind)?,
    })
}

fn normalize_value(value: Value, kind: Kind) -> Result<Value, String> {
    let Kind::Message(index) = kind else { return Ok(value) };
    let message = &MESSAGES[index];
    if message.custom_json {
        // A time or quantity has many spellings, so convert it to the canonical one.
        return match special::to_protobuf(message, &value) {
            Some(bytes) => special::from_protobuf(message, &bytes?).unwrap_or(Ok(value)),
            None => Ok(value),
        };
    }
    let Value::Object(mut fields) = value else { return Err(format!("{value} is not an object")) };
    normalize_message(&mut fields, message)?;
    // An embedded object, such as a claim template in a StatefulSet, includes its kind.
    if let Some(description) = KEPT.iter().find(|description| description.message == index) {
        fields.insert("apiVersion".to_owned(), description.api_version().into());
        fields.insert("kind".to_owned(), description.kind.into());
    }
    Ok(Value::Object(fields))
}
