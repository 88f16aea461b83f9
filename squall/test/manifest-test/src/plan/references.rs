//! Finds the ConfigMaps, Secrets, claims and service accounts that pods refer to. Creates stubs for the missing ones.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::{Map, Value, json};
use squall_api::core::v1::PodSpec;
use squall_api::manifest;
use squall_collections::CollectMap;
use squall_objects::{ObjectId, Usage, pod_references};

/// The kinds that matter only if pods run real code instead of simulated containers.
pub const PROGRAM_KINDS: [&str; 8] =
    ["ClusterRole", "ClusterRoleBinding", "CronJob", "CustomResourceDefinition", "Job", "Pod", "Role", "RoleBinding"];
/// The objects that every namespace gets from its controllers.
pub const AUTOMATIC: [[&str; 2]; 3] =
    [["ConfigMap", "kube-root-ca.crt"], ["Service", "kubernetes"], ["ServiceAccount", "default"]];

/// The text that replaces an unknown or secret value.
pub const PLACEHOLDER: &str = "assumed";

/// The objects that pods refer to, each with the data keys that the pods need from it.
pub type References = BTreeMap<ObjectId, BTreeSet<String>>;

/// Returns the objects and keys without which the pods of `objects` cannot start. The objects must be valid.
pub fn references_of<'a>(objects: impl IntoIterator<Item = &'a Value>) -> References {
    let mut references = References::new();
    for object in objects {
        let pointer = match object["kind"].as_str() {
            Some("Pod") => "/spec",
            Some("CronJob") => "/spec/jobTemplate/spec/template/spec",
            _ => "/spec/template/spec",
        };
        let Some(Ok(spec)) = object.pointer(pointer).map(PodSpec::deserialize) else { continue };
        for reference in pod_references(&spec) {
            if !reference.is_optional && !matches!(reference.usage, Usage::ImagePull | Usage::Mount { .. }) {
                let keys = references.entry(reference.object(manifest::meta(object, "namespace"))).or_default();
                keys.extend(reference.key.map(str::to_owned));
            }
        }
    }
    references
}

/// Returns a minimal object that satisfies a reference.
pub fn stub(id: &ObjectId, keys: &BTreeSet<String>) -> Value {
    let mut object =
        json!({"apiVersion": "v1", "kind": id.kind, "metadata": {"name": id.name, "namespace": id.namespace}});
    if id.is("PersistentVolumeClaim") {
        object["spec"] = claim_spec();
    }
    with_keys_if_empty(&object, keys)
}

/// If a ConfigMap or Secret has no data, gives it a placeholder value for each of `keys`. A controller or a hook
/// normally fills such an object.
pub fn with_keys_if_empty(object: &Value, keys: &BTreeSet<String>) -> Value {
    let mut object = object.clone();
    let has_data = ["data", "stringData", "binaryData"]
        .iter()
        .any(|field| object[field].as_object().is_some_and(|data| !data.is_empty()));
    if !has_data && !keys.is_empty() {
        let field = if object["kind"] == "Secret" { "stringData" } else { "data" };
        object[field] =
            keys.iter().map(|key| (key.clone(), Value::from(PLACEHOLDER))).collect_map::<Map<_, _>>().into();
    }
    object
}

/// Returns the specification of a claim that the test cluster can provision.
pub fn claim_spec() -> Value {
    json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}})
}
