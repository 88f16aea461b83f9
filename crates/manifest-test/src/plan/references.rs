//! The ConfigMaps, Secrets, claims and service accounts that pods refer to, and stand-ins for those that are missing.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};
use squall_api::manifest;

use crate::model::{Object, items};

/// The objects that every namespace gets from its controllers.
pub const AUTOMATIC: [[&str; 2]; 3] =
    [["ConfigMap", "kube-root-ca.crt"], ["Service", "kubernetes"], ["ServiceAccount", "default"]];

/// The value of a key whose real value is unknown or secret.
pub const PLACEHOLDER: &str = "assumed";

/// An object that a pod refers to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    pub kind: &'static str,
    namespace: String,
    pub name: String,
}

/// The objects that pods refer to, each with the data keys that the pods need from it.
pub type References = BTreeMap<Reference, BTreeSet<String>>;

/// Adds the non-optional references of an object's pods.
pub fn collect_references(object: &Value, references: &mut References) {
    fn walk(value: &Value, namespace: &str, references: &mut References) {
        let fields = value.as_object().into_iter().flatten();
        for (field, child) in fields.clone().filter(|(_, child)| child["optional"] != true) {
            let (kind, name) = match field.as_str() {
                "configMap" | "configMapKeyRef" | "configMapRef" => ("ConfigMap", &child["name"]),
                "secret" | "secretKeyRef" | "secretRef" => {
                    ("Secret", child.get("secretName").unwrap_or(&child["name"]))
                }
                "persistentVolumeClaim" => ("PersistentVolumeClaim", &child["claimName"]),
                "serviceAccountName" => ("ServiceAccount", child),
                _ => continue,
            };
            let Some(name) = name.as_str().filter(|name| !name.is_empty()) else { continue };
            let keys = items(child, "/items").chain([child]).filter_map(|item| item["key"].as_str());
            let reference = Reference { kind, namespace: namespace.to_owned(), name: name.to_owned() };
            references.entry(reference).or_default().extend(keys.map(str::to_owned));
        }
        fields.map(|(_, child)| child).chain(items(value, "")).for_each(|child| walk(child, namespace, references));
    }
    let namespace = manifest::meta(object, "namespace");
    if !namespace.is_empty() {
        walk(&object["spec"], namespace, references);
    }
}

impl Reference {
    /// Returns a reference to an object.
    pub fn to(object: &Object) -> Self {
        Self { kind: object.kind_name(), namespace: object.namespace.clone(), name: object.name.clone() }
    }

    /// Returns a reference to a claim in JSON form.
    pub fn to_claim(claim: &Value) -> Self {
        let [namespace, name] = ["namespace", "name"].map(|field| manifest::meta(claim, field).to_owned());
        Self { kind: "PersistentVolumeClaim", namespace, name }
    }

    /// Returns a minimal object that satisfies the reference.
    pub fn stub(&self, keys: &BTreeSet<String>) -> Value {
        let mut object = json!({"apiVersion": "v1", "kind": self.kind, "metadata": {"name": self.name, "namespace": self.namespace}});
        if self.kind == "PersistentVolumeClaim" {
            object["spec"] = claim_spec();
        }
        with_keys_if_empty(&object, keys)
    }
}

/// Adds placeholder values for `keys` to a ConfigMap or Secret without data. A controller or a hook normally fills such
/// an object.
pub fn with_keys_if_empty(object: &Value, keys: &BTreeSet<String>) -> Value {
    let mut object = object.clone();
    let has_data = ["data", "stringData", "binaryData"]
        .iter()
        .any(|field| object[field].as_object().is_some_and(|data| !data.is_empty()));
    if !has_data && !keys.is_empty() {
        let field = if object["kind"] == "Secret" { "stringData" } else { "data" };
        object[field] = keys.iter().map(|key| (key.clone(), Value::from(PLACEHOLDER))).collect::<Map<_, _>>().into();
    }
    object
}

/// Returns the specification of a claim that the test cluster can provision.
pub fn claim_spec() -> Value {
    json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}})
}
