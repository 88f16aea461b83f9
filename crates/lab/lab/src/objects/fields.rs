//! Flattens an object into the fields that are compared.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Change;
use super::aliases::Aliases;

/// Stands for a timestamp or a message. Only the presence of such a field is recorded.
pub const OPAQUE: &str = "\0";
/// Incidental fields, which are not compared. They record history, scheduler placement or the identity of the cluster.
const INCIDENTAL_FIELDS: [&str; 12] = [
    "ca.crt",
    "collisionCount",
    "deletionGracePeriodSeconds",
    "deprecated.daemonset.template.generation",
    "generation",
    "kubectl.kubernetes.io/last-applied-configuration",
    "nodeName",
    "nodePort",
    "observedGeneration",
    "pod-template-generation",
    "resourceVersion",
    "volume.kubernetes.io/selected-node",
];
/// Name prefixes of further incidental fields and list items.
const INCIDENTAL_PREFIXES: [&str; 2] = ["deployment.kubernetes.io/", "kube-api-access-"];

/// The keys that lead to a field. A key may contain dots.
pub type Path = Vec<String>;
/// The flattened values of an object.
pub type Fields = BTreeMap<Path, String>;

/// Returns the fields of the changed object.
pub fn of(change: &Change, aliases: &Aliases) -> Fields {
    let mut fields = Fields::new();
    flatten(&normalize(change), &[], aliases, &mut fields);
    fields
}

/// Formats a path, such as `.spec.size`.
pub fn dotted(path: &[String]) -> String {
    path.iter().flat_map(|key| [".", key]).collect()
}

/// Returns a copy of the object in which run-specific values are replaced by comparable ones. For example, the deletion
/// timestamp becomes `isBeingDeleted`.
fn normalize(change: &Change) -> Value {
    let mut object = Value::clone(&change.object);
    let generation = object["metadata"]["generation"].clone();
    let status = object["status"].clone();
    match change.kind.info().kind {
        "Node" => object["status"] = Value::Null,
        "Pod" => object["status"] = status["phase"].clone(),
        _ if status["observedGeneration"].is_number() => {
            object["status"]["isOfThisGeneration"] = (status["observedGeneration"] == generation).into();
        }
        _ => {}
    }
    object["metadata"]["isBeingDeleted"] = (!change.meta("deletionTimestamp").is_empty()).into();
    object
}

/// Returns whether `path` leads into user data, where fields named `message` or `generation` must be compared.
fn is_content(path: &[String]) -> bool {
    path.first().is_some_and(|key| key == "data" || key == "spec")
}

fn is_incidental(path: &[String], name: &str) -> bool {
    INCIDENTAL_FIELDS.contains(&name) && !(name == "generation" && is_content(path))
        || INCIDENTAL_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

fn is_message(path: &[String]) -> bool {
    !is_content(path) && path.last().is_some_and(|key| key == "message")
}

/// Replaces loopback addresses in `text`, because each cluster has its own address range.
fn without_addresses(text: &str) -> String {
    let mut replaced = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("127.") {
        replaced.extend([before, "ADDRESS"]);
        rest = after.trim_start_matches(|it: char| it.is_ascii_digit() || it == '.');
    }
    replaced + rest
}

/// Returns whether `text` starts like a timestamp, such as `2026-01-31T`.
fn is_time(text: &str) -> bool {
    matches!(text.as_bytes(), [b'1' | b'2', _, _, _, b'-', _, _, b'-', _, _, b'T' | b' ', ..])
}

fn flatten(value: &Value, path: &[String], aliases: &Aliases, fields: &mut Fields) {
    let mut flatten_child = |name: &str, value: &Value| {
        if !is_incidental(path, name) {
            flatten(value, &[path, &[aliases.apply_to(name)]].concat(), aliases, fields);
        }
    };
    let key = |item: &Value| item["type"].as_str().or(item["name"].as_str()).map(str::to_owned);
    let text = match value {
        Value::Null => return,
        Value::Object(all) => return all.iter().for_each(|(name, value)| flatten_child(name, value)),
        Value::Array(items) => {
            let keys: BTreeSet<String> = items.iter().filter_map(key).map(|key| aliases.apply_to(&key)).collect();
            if keys.len() == items.len() {
                return items.iter().for_each(|item| flatten_child(&key(item).unwrap_or_default(), item));
            }
            // Sort the items, because their order only reflects timing.
            let mut items: Vec<String> = items.iter().map(|item| joined(item, aliases)).collect();
            items.sort();
            format!("[{}]", items.join(", "))
        }
        Value::String(text) if is_time(text) || is_message(path) => OPAQUE.to_owned(),
        Value::String(text) => aliases.apply_to(&without_addresses(text)),
        other => other.to_string(),
    };
    fields.insert(path.to_owned(), text);
}

fn joined(item: &Value, aliases: &Aliases) -> String {
    let mut fields = Fields::new();
    flatten(item, &[], aliases, &mut fields);
    fields.retain(|_, text| text != OPAQUE);
    let texts = fields
        .iter()
        .map(|(path, text)| if path.is_empty() { text.clone() } else { format!("{}={text}", dotted(path)) });
    texts.collect::<Vec<_>>().join(" ")
}
