//! Table cells of schema-defined kinds (built-in kinds that are held as JSON). Each column is defined by a template
//! with placeholders in braces.
//!
//! For example, `{.spec.type}` is the value of a field, and `{count .spec.taints}` is the result of a function.
//! `{.spec.class|none}` prints `none` if the value is missing.

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;
use squall_proto::format_rfc3339_seconds;
use squall_proto::meta::v1::Time;

use super::object::SchemaDefinedObject;
use super::summaries;
use super::value_text::plain;
use crate::labels::Selector;
use crate::table::or_none;
use crate::{age, table};

/// The annotations that mark a class as the default.
const DEFAULT_CLASS_ANNOTATIONS: [&str; 3] = [
    "storageclass.kubernetes.io/is-default-class",
    "storageclass.beta.kubernetes.io/is-default-class",
    "ingressclass.kubernetes.io/is-default-class",
];

/// Returns the name cell.
pub(super) fn name(object: &SchemaDefinedObject) -> String {
    format!("{}{}", object.metadata.name, if is_default_class(object) { " (default)" } else { "" })
}

/// Returns whether the object is a default class, such as the default `StorageClass`.
pub(super) fn is_default_class(object: &SchemaDefinedObject) -> bool {
    let is_marked = |key: &&str| object.metadata.annotations.get(*key).is_some_and(|value| value == "true");
    object.kind().name().ends_with("Class") && DEFAULT_CLASS_ANNOTATIONS.iter().any(is_marked)
}

/// Returns the text of a cell.
pub(super) fn text(object: &SchemaDefinedObject, cell: &str, now: Timestamp) -> String {
    let mut text = String::new();
    for part in cell.split_inclusive(['{', '}']) {
        match part.strip_suffix('}') {
            Some(placeholder) => text.push_str(&expand(object, placeholder, now)),
            None => text.push_str(part.trim_end_matches('{')),
        }
    }
    text
}

fn expand(object: &SchemaDefinedObject, placeholder: &str, now: Timestamp) -> String {
    let (call, fallback) = placeholder.split_once('|').unwrap_or((placeholder, ""));
    let (function, path) = if call.starts_with('.') { ("", call) } else { call.split_once(' ').unwrap_or((call, "")) };
    let value = object.at(path);
    let text = match function {
        "" => value.map(plain).unwrap_or_default(),
        "age" => time(object, path).map(|time| age::since(&time, now)).unwrap_or_default(),
        "time" => time(object, path).map(|time| format_rfc3339_seconds(time.timestamp())).unwrap_or_default(),
        "seconds" => value.and_then(Value::as_i64).map(age::human).unwrap_or_default(),
        "count" => value.and_then(Value::as_array).map_or(0, Vec::len).to_string(),
        "join" => list(value).collect::<Vec<&str>>().join(","),
        "names" => field_of_each(value, "name").collect::<Vec<&str>>().join(","),
        "images" => field_of_each(value, "image").collect::<Vec<&str>>().join(","),
        "labels" => table::pairs(&value.and_then(|labels| Deserialize::deserialize(labels).ok()).unwrap_or_default()),
        "selector" => selector(value),
        "bool" => match value {
            Some(Value::Bool(true)) => "True".to_owned(),
            Some(Value::Bool(false)) => "False".to_owned(),
            _ => "<unset>".to_owned(),
        },
        "modes" => access_modes(value),
        function => summaries::text(object, function, path, now),
    };
    if text.is_empty() { fallback.to_owned() } else { text }
}

/// Returns the strings in a list.
pub(super) fn list(value: Option<&Value>) -> impl Iterator<Item = &str> {
    value.and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str)
}

/// Returns a field of each element of a list.
fn field_of_each<'a>(value: Option<&'a Value>, field: &'a str) -> impl Iterator<Item = &'a str> {
    let items = value.and_then(Value::as_array).into_iter().flatten();
    items.map(move |item| item.get(field).and_then(Value::as_str).unwrap_or_default())
}

fn time(object: &SchemaDefinedObject, path: &str) -> Option<Time> {
    match path {
        ".metadata.creationTimestamp" => Some(object.metadata.creation_timestamp),
        path => Time::deserialize(object.at(path)?).ok(),
    }
}

fn selector(value: Option<&Value>) -> String {
    let selector = value.and_then(|selector| Option::deserialize(selector).ok()?);
    or_none(&Selector::from_label_selector(selector.as_ref()).unwrap_or_default().to_string())
}

/// Abbreviates the access modes of a volume, in Kubernetes' fixed order.
fn access_modes(value: Option<&Value>) -> String {
    let has = |mode: &str| list(value).any(|found| found == mode);
    let modes =
        [("ReadWriteOnce", "RWO"), ("ReadOnlyMany", "ROX"), ("ReadWriteMany", "RWX"), ("ReadWriteOncePod", "RWOP")];
    modes.iter().filter(|(mode, _)| has(mode)).map(|(_, short)| *short).collect::<Vec<&str>>().join(",")
}
