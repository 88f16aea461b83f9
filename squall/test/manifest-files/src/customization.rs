//! The settings with which Flux or Argo CD builds a directory. Both tools write them into the directory's kustomization.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};
use squall_api::manifest;
use squall_collections::CollectMap;

/// In these kustomization fields, a new list item replaces an existing item of the same name.
const NAMED_LISTS: [&str; 2] = ["images", "replicas"];

/// What a Flux `Kustomization` or an Argo CD `Application` changes in the directory that it applies.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Customization {
    /// The fields to add to the kustomization.
    fields: Map<String, Value>,
    /// The variables that Flux substitutes after the build; `None` if it substitutes nothing.
    pub variables: Option<BTreeMap<String, String>>,
    /// The keys of the sources of variables, even the encrypted ones; `None` if a source is not in the manifests.
    pub variable_names: Option<BTreeSet<String>>,
}

impl Customization {
    /// Returns whether Flux or Argo CD applies the directory unchanged.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Sets a field of the kustomization, unless the value is empty.
    pub fn set(&mut self, field: &str, value: Value) {
        let is_empty = value.as_array().is_some_and(Vec::is_empty) || value.as_object().is_some_and(Map::is_empty);
        if !(is_empty || value.is_null() || value == "") {
            self.fields.insert(field.to_owned(), value);
        }
    }

    /// Returns the value of a string field, or the empty string if the field is not set.
    #[must_use]
    pub fn text(&self, field: &str) -> &str {
        self.fields.get(field).and_then(Value::as_str).unwrap_or_default()
    }

    /// Returns the original name of each object that a JSON patch renames to `name`.
    pub fn names_patched_to(&self, name: &str) -> impl Iterator<Item = &str> {
        let renames = move |patch: &&Value| {
            let Some(Ok(Value::Array(steps))) = patch["patch"].as_str().map(manifest::parse) else { return false };
            steps.iter().any(|step| step["path"] == "/metadata/name" && step["value"] == name)
        };
        let patches = self.fields.get("patches").and_then(Value::as_array).into_iter().flatten();
        patches.filter(renames).filter_map(|patch| patch["target"]["name"].as_str())
    }

    /// Adds the fields to the content of a kustomization file.
    pub fn apply(&self, kustomization: &mut Value) {
        let Some(own) = kustomization.as_object_mut() else { return };
        for (field, added) in &self.fields {
            match (own.entry(field).or_insert(Value::Null), added) {
                (list, Value::Array(added)) if NAMED_LISTS.contains(&field.as_str()) => {
                    *list = replace_by_name(list.as_array().cloned().unwrap_or_default(), added).into();
                }
                (Value::Array(list), Value::Array(added)) => {
                    let is_new = |item: &&Value| !item.is_string() || !list.contains(item);
                    let added: Vec<Value> = added.iter().filter(is_new).cloned().collect();
                    list.extend(added);
                }
                (Value::Object(entries), Value::Object(added)) => entries.extend(added.clone()),
                (value, _) => value.clone_from(added),
            }
        }
    }
}

/// Adds items to `list`, replacing those of the same name. As in `kustomize edit set image`, a field set to `*` keeps
/// its value from the replaced item.
fn replace_by_name(mut list: Vec<Value>, added: &[Value]) -> Vec<Value> {
    for item in added {
        let index = list.iter().position(|old| old["name"] == item["name"]).unwrap_or(list.len());
        let old = if index < list.len() { list.remove(index) } else { Value::Null };
        let fields = item.as_object().into_iter().flatten();
        let fields = fields.filter_map(|(key, new)| Some((key, if new == "*" { old.get(key)? } else { new }.clone())));
        list.insert(index, fields.collect_map());
    }
    list
}
