//! Flattens an object into the fields that are compared. Only [`assigned`] leaves any out.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Change;
use super::aliases::Aliases;
use super::assigned::{self, Rule, Treatment};

/// Stands for a time or a message in a status. Only the presence of such a field is recorded.
pub const OPAQUE: &str = "\0";

/// The keys that lead to a field. A key may contain dots.
pub type Path = Vec<String>;
/// The flattened values of an object.
pub type Fields = BTreeMap<Path, String>;

/// Returns the fields of the changed object.
pub fn of(change: &Change, aliases: &Aliases) -> Fields {
    of_value(&normalize(change), change, aliases)
}

/// Returns the fields of a value that is derived from the changed object.
pub(super) fn of_value(value: &Value, change: &Change, aliases: &Aliases) -> Fields {
    let kind = change.kind.info().kind;
    let mut fields = Fields::new();
    let flattener = Flattener { change, aliases, rules: assigned::rules(kind) };
    flattener.flatten(value, &mut Path::new(), aliases.schema_of(kind), &mut fields);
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
        // Each cluster has its own keys.
        "ConfigMap" if change.meta("name") == "kube-root-ca.crt" => object["data"] = Value::Null,
        "Secret" if object["type"] == "kubernetes.io/service-account-token" && object["data"].is_object() => {
            ["ca.crt", "token"].into_iter().for_each(|key| object["data"][key] = Value::Null);
        }
        _ if status["observedGeneration"].is_number() => {
            object["status"]["isOfThisGeneration"] = (status["observedGeneration"] == generation).into();
        }
        _ => {}
    }
    object["metadata"]["isBeingDeleted"] = (!change.meta("deletionTimestamp").is_empty()).into();
    object
}

struct Flattener<'a> {
    change: &'a Change,
    aliases: &'a Aliases,
    rules: Vec<&'static Rule>,
}

impl Flattener<'_> {
    /// Adds the fields of the value at `path`. `schema` is that of the value if its kind is a custom one.
    fn flatten(&self, value: &Value, path: &mut Path, schema: &Value, fields: &mut Fields) {
        let is_reported_time = || path.first().is_some_and(|key| key == "status") && schema["format"] == "date-time";
        let text = match (self.treatment(path), value) {
            (Some(Treatment::Ignored), _) | (_, Value::Null) => return,
            (Some(Treatment::Opaque), _) => OPAQUE.to_owned(),
            (_, Value::String(_)) if is_reported_time() => OPAQUE.to_owned(),
            // An empty selector selects everything, and a missing one nothing. An empty `spec` means nothing special.
            (_, Value::Object(all)) if !all.is_empty() || path.len() <= 1 => {
                for (key, value) in all {
                    let schema = schema["properties"].get(key).unwrap_or(&schema["additionalProperties"]);
                    path.push(self.aliases.apply_to(key));
                    self.flatten(value, path, schema, fields);
                    path.pop();
                }
                return;
            }
            (_, Value::Array(items)) if !items.is_empty() => {
                return self.flatten_list(items, path, &schema["items"], fields);
            }
            // Only in a custom kind can one field have either type.
            (_, Value::String(text)) if self.change.kind.is_custom() && reads_as_other_type(text) => value.to_string(),
            (_, Value::String(text)) => self.aliases.apply_to(text),
            (_, other) => other.to_string(),
        };
        fields.insert(path.clone(), text);
    }

    /// Adds the items of a list under their names, or else under their positions. The names in order are a field too.
    fn flatten_list(&self, items: &[Value], path: &mut Path, schema: &Value, fields: &mut Fields) {
        let is_kept = |item: &&Value| {
            let name = item["name"].as_str().or(item["key"].as_str());
            name.is_none_or(|name| {
                self.treatment(&[&path[..], &[name.to_owned()]].concat()) != Some(Treatment::Ignored)
            })
        };
        let mut items = Vec::from_iter(items.iter().filter(is_kept));
        let is_ordered = self.treatment(path) != Some(Treatment::Unordered);
        let mut flatten_item = |key: String, item: &Value, fields: &mut Fields| {
            path.push(key);
            self.flatten(item, path, schema, fields);
            path.pop();
        };
        let name = |item: &&Value| item["type"].as_str().or(item["name"].as_str()).map(|it| self.aliases.apply_to(it));
        let names = Vec::from_iter(items.iter().filter_map(name));
        if BTreeSet::from_iter(&names).len() == items.len() {
            names.iter().zip(items).for_each(|(name, item)| flatten_item(name.clone(), item, fields));
            fields.extend((is_ordered && names.len() > 1).then(|| (path.clone(), format!("[{}]", names.join(", ")))));
            return;
        }
        if !is_ordered {
            items.sort_by_cached_key(|item| {
                let mut own = Fields::new();
                flatten_item(String::new(), item, &mut own);
                own
            });
        }
        items.into_iter().enumerate().for_each(|(index, item)| flatten_item(index.to_string(), item, fields));
    }

    fn treatment(&self, path: &[String]) -> Option<Treatment> {
        let (_, keys, treatment) = self.rules.iter().find(|(_, keys, _)| assigned::matches(keys, path))?;
        match treatment {
            Treatment::IgnoredUnlessChosen if self.change.chosen.contains(keys.last()?) => None,
            Treatment::IgnoredUnlessChosen => Some(Treatment::Ignored),
            Treatment::Ignored | Treatment::Opaque | Treatment::Unordered => Some(*treatment),
        }
    }
}

fn reads_as_other_type(text: &str) -> bool {
    text.parse::<serde_json::Number>().is_ok() || ["true", "false", "{}", "[]"].contains(&text)
}
