//! The objects of one version of a target, by their identity in a cluster.

use std::collections::{BTreeMap, HashMap};
use std::fmt::{self, Display};

use serde_json::Value;
use squall_api::labels::Labels;
use squall_api::{Kind, manifest};

use super::needs::{self, Need};
use crate::escape::shell_word;
use crate::model::{Model, Object, Service, Workload, text};
use crate::target::Document;

/// What identifies an object in a cluster, whatever its API version.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    /// The API group of a custom kind. It is empty for a built-in kind, some of which have moved between groups.
    pub group: String,
    pub kind: String,
    /// Empty for a cluster-scoped built-in kind.
    pub namespace: String,
    pub name: String,
}

/// An object of a [`Release`].
#[derive(Debug, Clone)]
pub struct Item<'a> {
    pub key: Key,
    /// The index of the document.
    pub index: usize,
    pub document: &'a Document,
    /// The validated object, if the kind is built in and a cluster accepts it.
    pub object: Option<&'a Object>,
}

/// The objects of one version.
#[derive(Debug)]
pub struct Release<'a> {
    pub model: &'a Model,
    /// The item of each document.
    all: Vec<Item<'a>>,
    /// The documents that define each object. A chart may define an object both as a hook and as an ordinary object.
    definitions: BTreeMap<Key, Vec<usize>>,
}

impl Key {
    /// Returns the key of an object of a built-in kind.
    pub fn built_in(kind: &str, namespace: &str, name: &str) -> Self {
        Self { group: String::new(), kind: kind.to_owned(), namespace: namespace.to_owned(), name: name.to_owned() }
    }

    /// Returns the key of an object in JSON form.
    pub fn of(json: &Value, default_namespace: &str) -> Self {
        let kind = text(json, "/kind");
        let group = text(json, "/apiVersion").split_once('/').map_or("", |(group, _)| group);
        let mut infos = Kind::ALL.iter().map(|kind| kind.info());
        let built_in = infos.find(|info| info.kind == kind && (info.group == group || group == "extensions"));
        let namespace = match manifest::meta(json, "namespace") {
            _ if built_in.is_some_and(|info| !info.is_namespaced()) => "",
            "" => default_namespace,
            namespace => namespace,
        };
        let name = match manifest::meta(json, "name") {
            "" => manifest::meta(json, "generateName"),
            name => name,
        };
        let group = if built_in.is_some() { "" } else { group };
        Self { group: group.to_owned(), ..Self::built_in(kind, namespace, name) }
    }

    /// Whether the object has this built-in kind.
    pub fn is(&self, kind: &str) -> bool {
        self.group.is_empty() && self.kind == kind
    }

    /// Returns the arguments that name the object for kubectl, such as `-n shop secret web`, quoted for the shell.
    pub fn kubectl_arguments(&self) -> String {
        let namespace =
            if self.namespace.is_empty() { String::new() } else { format!("-n {} ", shell_word(&self.namespace)) };
        // Neither the kind nor the name may become a flag. A role can be named `--all`.
        let kind = shell_word(self.kind.to_lowercase().trim_start_matches('-'));
        let separator = if self.name.starts_with('-') { '/' } else { ' ' };
        format!("{namespace}{kind}{separator}{}", shell_word(&self.name))
    }
}

impl Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind, self.name)
    }
}

impl<'a> Item<'a> {
    /// Returns the object, with Kubernetes' defaults if its kind is built in.
    pub fn json(&self) -> &'a Value {
        self.object.map_or(&self.document.json, |object| &object.json)
    }

    /// Returns the value of an annotation; empty if it is absent.
    pub fn annotation(&self, name: &str) -> &'a str {
        self.document.json["metadata"]["annotations"][name].as_str().unwrap_or_default().trim()
    }

    /// Whether an annotation is a comma-separated list that contains `value`.
    pub fn lists(&self, annotation: &str, value: &str) -> bool {
        self.annotation(annotation).split(',').any(|item| item.trim().eq_ignore_ascii_case(value))
    }

    /// Returns the JSON pointer of the pod template, if the object had one.
    pub fn template_pointer(&self) -> &'static str {
        match self.key.kind.as_str() {
            "Pod" => "",
            "CronJob" => "/spec/jobTemplate/spec/template",
            _ => "/spec/template",
        }
    }

    /// Returns the pod template; `None` if the object runs no pods.
    pub fn template(&self) -> Option<&'a Value> {
        self.json().pointer(self.template_pointer()).filter(|template| template["spec"]["containers"].is_array())
    }

    /// Returns the labels of the pods; `None` if the object runs no pods.
    pub fn pod_labels(&self) -> Option<Labels> {
        Some(serde_json::from_value(self.template()?["metadata"]["labels"].clone()).unwrap_or_default())
    }

    /// Whether the object was read from a cluster, and so has fields that no manifest set.
    pub fn is_from_cluster(&self) -> bool {
        !manifest::meta(&self.document.json, "uid").is_empty()
    }

    /// Whether the object runs a pod once.
    pub fn is_task(&self) -> bool {
        self.key.is("Job") || self.key.is("Pod")
    }

    /// Returns what the pods refer to.
    pub fn needs(&self) -> Vec<Need> {
        let pointer = format!("{}/spec", self.template_pointer());
        self.template().map(|template| needs::of(&template["spec"], &pointer, &self.key.namespace)).unwrap_or_default()
    }

    /// Returns the entries of a ConfigMap or a Secret.
    pub fn data(&self) -> BTreeMap<&'a str, &'a Value> {
        let maps = ["data", "binaryData", "stringData"].into_iter().filter_map(|field| self.json()[field].as_object());
        maps.flatten().map(|(key, value)| (key.as_str(), value)).collect()
    }

    /// Returns the JSON pointer of an entry of a ConfigMap or a Secret, as the user wrote it.
    pub fn data_pointer(&self, key: &str) -> String {
        let has_key = |field: &&str| self.document.json[field].get(key).is_some();
        format!("/{}/{key}", ["stringData", "binaryData"].into_iter().find(has_key).unwrap_or("data"))
    }
}

impl<'a> Release<'a> {
    pub fn new(model: &'a Model) -> Self {
        let objects: HashMap<usize, &Object> = model.objects.iter().map(|object| (object.document, object)).collect();
        let mut release = Self { model, all: Vec::new(), definitions: BTreeMap::new() };
        for (index, document) in model.target.documents.iter().enumerate() {
            let key = Key::of(&document.json, &model.target.namespace);
            let object = objects.get(&index).copied().filter(|object| key.is(object.kind_name()));
            release.definitions.entry(key.clone()).or_default().push(index);
            release.all.push(Item { key, index, document, object });
        }
        release.definitions.retain(|_, indexes| indexes.iter().any(|index| !model.superseded.contains(index)));
        release
    }

    /// Returns each object once, in the order of the documents.
    pub fn items(&self) -> impl Iterator<Item = &Item<'a>> {
        self.all.iter().filter(|item| !self.model.superseded.contains(&item.index))
    }

    /// Returns the last definition of an object.
    pub fn get(&self, key: &Key) -> Option<&Item<'a>> {
        self.definitions.get(key)?.last().map(|index| &self.all[*index])
    }

    /// Returns all definitions of an object.
    pub fn definitions(&self, key: &Key) -> Vec<&Item<'a>> {
        self.definitions.get(key).into_iter().flatten().map(|index| &self.all[*index]).collect()
    }

    /// Returns the item of a document.
    pub fn item(&self, document: usize) -> &Item<'a> {
        &self.all[document]
    }

    /// Returns the item of a workload.
    pub fn of(&self, workload: &Workload) -> &Item<'a> {
        self.item(workload.object.document)
    }

    /// Returns the Service with a key, if it selects pods by label.
    pub fn service(&self, key: &Key) -> Option<&'a Service> {
        let document = self.get(key)?.index;
        self.model.services.iter().find(|service| service.object.document == document)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_become_neither_commands_nor_flags() {
        for ([kind, namespace, name], expected) in [
            (["Secret", "shop", "web"], "-n shop secret web"),
            (["Role", "a b", "web; id"], "-n 'a b' role 'web; id'"),
            (["ClusterRole", "", "--all"], "clusterrole/--all"),
            (["--server=$(id)", "", "web"], "'server=$(id)' web"),
        ] {
            assert_eq!(Key::built_in(kind, namespace, name).kubectl_arguments(), expected);
        }
    }
}
