//! Formats values as Go prints them. Validation errors show Kubernetes' internal types, with every field under its Go
//! name.

use serde_json::{Map, Value};
use squall_proto::schema::{Field, Kind, MESSAGES, Message, Shape};

/// Formats the value of a field.
pub fn format_field(value: &Value, field: &'static Field) -> String {
    match (field.shape, value) {
        (Shape::List, Value::Array(items)) => {
            format!("[{}]", joined(items.iter().map(|item| format_element(item, field.kind))))
        }
        (Shape::Map, Value::Object(entries)) => {
            let entries = entries.iter().map(|(key, value)| entry(key, &format_element(value, field.kind)));
            format!("{{{}}}", joined(entries))
        }
        _ => format_element(value, field.kind),
    }
}

/// Formats an element of a list or a map, or the value of a field that is neither.
pub fn format_element(value: &Value, kind: Kind) -> String {
    match (kind, value) {
        (Kind::Message(index), Value::Object(fields)) if has_internal_type(&MESSAGES[index]) => {
            format!("{{{}}}", joined(entries(fields, &MESSAGES[index]).into_iter()))
        }
        _ => value.to_string(),
    }
}

/// Returns whether Kubernetes has an internal type for a message. The `meta.v1` types have none.
fn has_internal_type(message: &Message) -> bool {
    !message.custom_json && !message.name.starts_with("meta.v1.")
}

fn joined(parts: impl Iterator<Item = String>) -> String {
    parts.collect::<Vec<_>>().join(",")
}

fn entry(name: &str, value: &str) -> String {
    format!("{}:{value}", Value::from(name))
}

fn entries(fields: &Map<String, Value>, message: &'static Message) -> Vec<String> {
    let mut parts = Vec::new();
    for field in message.fields {
        match (field.kind, fields.get(field.json)) {
            (Kind::Message(index), _) if field.json.is_empty() => parts.extend(entries(fields, &MESSAGES[index])),
            // Go embeds the metadata, whose fields keep their JSON names.
            (_, metadata) if field.json == "metadata" => {
                let metadata = metadata.and_then(Value::as_object).into_iter().flatten();
                parts.extend(metadata.map(|(key, value)| entry(key, &value.to_string())));
            }
            (_, Some(value)) if !value.is_null() => {
                parts.push(entry(&go_name(field.json), &format_field(value, field)));
            }
            _ => parts.push(entry(&go_name(field.json), &zero_value(field))),
        }
    }
    parts
}

fn go_name(json: &str) -> String {
    let mut letters = json.chars();
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
}

fn zero_value(field: &'static Field) -> String {
    match field.kind {
        _ if field.pointer || field.shape != Shape::Single => "null".to_owned(),
        Kind::String | Kind::Bytes => "\"\"".to_owned(),
        Kind::Bool => "false".to_owned(),
        Kind::Int32 | Kind::Int64 | Kind::Double => "0".to_owned(),
        Kind::Message(index) if MESSAGES[index].custom_json => "null".to_owned(),
        kind => format_element(&Value::Object(Map::new()), kind),
    }
}
