//! Which objects run pods.

use serde_json::Value;

use crate::pod_template::pod_templates;
use crate::target::{Document, Target};

/// The kinds that run pods, including well-known custom kinds.
const KINDS: [&str; 10] = [
    "Deployment",
    "StatefulSet",
    "DaemonSet",
    "ReplicaSet",
    "ReplicationController",
    "Job",
    "CronJob",
    "Pod",
    "Rollout",
    "DeploymentConfig",
];

/// Returns whether objects of a kind run pods.
pub fn is_workload_kind(kind: &str) -> bool {
    KINDS.contains(&kind)
}

/// Returns whether an object runs pods.
pub fn is_workload(document: &Document) -> bool {
    is_workload_kind(document.kind()) || pod_template(document).is_some()
}

/// Returns the object that represents a target: its first workload, or else its first object.
pub fn main_document(target: &Target) -> Option<&Document> {
    target.documents.iter().find(|document| is_workload(document)).or(target.documents.first())
}

/// Returns the pod template of a workload; for a Pod, the object itself.
pub fn pod_template(document: &Document) -> Option<&Value> {
    match document.kind() {
        "Pod" => Some(&document.json),
        "CronJob" => document.json.pointer("/spec/jobTemplate/spec/template"),
        kind if is_workload_kind(kind) => document.json.pointer("/spec/template"),
        _ => pod_templates(document).first().map(|(_, template)| *template),
    }
}

/// Returns the items of the list at a JSON pointer. The slice is empty if there is no such list.
pub fn items<'a>(value: &'a Value, pointer: &str) -> &'a [Value] {
    value.pointer(pointer).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}
