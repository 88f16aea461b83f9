//! Sets the server-managed fields of an object before it is stored.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use squall_proto::json::normalize;

use super::defaults;
use super::field_ref::at;
use super::object::SchemaDefinedObject;

const STATUS: &str = "status";
/// The annotation in which Kubernetes counts the changes to a DaemonSet's template.
const TEMPLATE_GENERATION: &str = "deprecated.daemonset.template.generation";
/// The labels that associate pods with their Job. The first name of each pair is the legacy name.
const JOB_NAME_LABELS: [&str; 2] = ["job-name", "batch.kubernetes.io/job-name"];
const JOB_UID_LABELS: [&str; 2] = ["controller-uid", "batch.kubernetes.io/controller-uid"];
/// The kinds whose status updates cannot change labels, annotations or finalizers in Kubernetes.
const STATUS_ONLY_KINDS: [&str; 7] = [
    "APIService",
    "FlowSchema",
    "PriorityLevelConfiguration",
    "ResourceClaim",
    "ServiceCIDR",
    "ValidatingAdmissionPolicy",
    "VolumeAttachment",
];

/// Prepares a new object: clears its status and sets its generation to 1.
pub(super) fn create(object: &mut SchemaDefinedObject) {
    let description = object.kind().description();
    // The controller that creates a VolumeAttachment may already know its status.
    if description.status && description.kind != "VolumeAttachment" {
        object.fields.remove(STATUS);
        restore_form(object);
    }
    if description.generation {
        object.metadata.generation = 1;
    }
    match description.kind {
        "APIService" if at(&object.fields, "spec.service").is_none() => mark_available(object),
        "Job" => generate_job_selector(object),
        "DaemonSet" => set_template_generation(object, 1),
        "StatefulSet" => drop_max_unavailable(object, None),
        "PersistentVolumeClaim" => normalize_data_source(object),
        _ => {}
    }
}

/// Sets the `Available` condition of a new APIService that the apiserver serves itself.
fn mark_available(service: &mut SchemaDefinedObject) {
    let conditions = serde_json::json!([{
        "type": "Available", "status": "True", "lastTransitionTime": service.metadata.creation_timestamp,
        "reason": "Local", "message": "Local APIServices are always available",
    }]);
    set_conditions(service, conditions);
}

/// Adds back the empty fields that Go always serializes, such as `status: {}`, and applies the defaults.
fn restore_form(object: &mut SchemaDefinedObject) {
    let message = object.kind().message();
    // This cannot fail, because every value already has the right type.
    drop(normalize(&mut object.fields, message));
    defaults::fill(&mut object.fields, message);
}

/// Prepares an updated object: keeps the old status, and increments the generation if the spec has changed.
pub(super) fn update(object: &mut SchemaDefinedObject, old: &SchemaDefinedObject) {
    let description = object.kind().description();
    if description.kind == "CertificateSigningRequest" {
        // As in Kubernetes, an update cannot change the spec or status of a signing request.
        object.fields.clone_from(&old.fields);
        return;
    }
    if description.status {
        copy_field(STATUS, &old.fields, &mut object.fields);
    }
    if description.kind == "StatefulSet" {
        drop_max_unavailable(object, Some(old));
    }
    if description.kind == "DaemonSet" {
        let before = template_generation(&old.metadata.annotations).unwrap_or(1);
        let template = |object: &SchemaDefinedObject| at(&object.fields, "spec.template").cloned();
        let is_new = template(object) != template(old);
        set_template_generation(object, before.saturating_add(i64::from(is_new)));
    }
    if description.generation && description.kind != "PriorityClass" && object.fields != old.fields {
        object.metadata.generation = old.metadata.generation.saturating_add(1);
    }
}

/// Prepares a status update: everything except the status keeps its old value.
pub(super) fn update_status(object: &mut SchemaDefinedObject, old: &SchemaDefinedObject) {
    let mut fields = old.fields.clone();
    copy_field(STATUS, &object.fields, &mut fields);
    object.fields = fields;
    if object.kind().name() == "CertificateSigningRequest" {
        restore_approval_conditions(object, old);
    }
    if STATUS_ONLY_KINDS.contains(&object.kind().name()) {
        let managed_fields = std::mem::take(&mut object.metadata.managed_fields);
        object.metadata = old.metadata.clone();
        object.metadata.managed_fields = managed_fields;
        object.metadata.resource_version.clear();
    }
}

/// The conditions that approve or deny a certificate. They are written through the `approval` subresource.
const APPROVAL_CONDITIONS: [&str; 2] = ["Approved", "Denied"];

/// Prepares an update of the `approval` subresource, which changes only the conditions.
pub(super) fn approve(request: &mut SchemaDefinedObject, old: &SchemaDefinedObject) {
    let conditions = at(&request.fields, "status.conditions").cloned().unwrap_or_default();
    request.fields.clone_from(&old.fields);
    set_conditions(request, conditions);
}

/// Restores the approval conditions from the old object, because a status update may not change them.
fn restore_approval_conditions(request: &mut SchemaDefinedObject, old: &SchemaDefinedObject) {
    let conditions = |object: &SchemaDefinedObject, are_decisions: bool| {
        let list = at(&object.fields, "status.conditions").and_then(Value::as_array).cloned().unwrap_or_default();
        let is_decision = |condition: &Value| APPROVAL_CONDITIONS.iter().any(|decision| condition["type"] == *decision);
        list.into_iter().filter(move |condition| is_decision(condition) == are_decisions)
    };
    let merged: Vec<Value> = conditions(old, true).chain(conditions(request, false)).collect();
    set_conditions(request, merged.into());
}

fn set_conditions(request: &mut SchemaDefinedObject, conditions: Value) {
    let Some(status) = map_at(&mut request.fields, &[STATUS]) else { return };
    match conditions.as_array().is_none_or(Vec::is_empty) {
        true => drop(status.remove("conditions")),
        false => drop(status.insert("conditions".to_owned(), conditions)),
    }
}

fn copy_field(name: &str, from: &Map<String, Value>, to: &mut Map<String, Value>) {
    match from.get(name) {
        Some(value) => drop(to.insert(name.to_owned(), value.clone())),
        None => drop(to.remove(name)),
    }
}

fn template_generation(annotations: &BTreeMap<String, String>) -> Option<i64> {
    annotations.get(TEMPLATE_GENERATION)?.parse().ok()
}

fn set_template_generation(object: &mut SchemaDefinedObject, generation: i64) {
    object.metadata.annotations.insert(TEMPLATE_GENERATION.to_owned(), generation.to_string());
}

/// Returns the map at a path of field names, creating it if necessary.
fn map_at<'a>(fields: &'a mut Map<String, Value>, path: &[&str]) -> Option<&'a mut Map<String, Value>> {
    path.iter().try_fold(fields, |fields, name| {
        let value = fields.entry(*name).or_insert(Value::Null);
        if value.is_null() {
            *value = Value::Object(Map::new());
        }
        value.as_object_mut()
    })
}

/// As in Kubernetes, generates the pod labels and the selector of a Job unless `manualSelector` is set.
fn generate_job_selector(job: &mut SchemaDefinedObject) {
    if at(&job.fields, "spec.manualSelector") == Some(&Value::Bool(true)) {
        return;
    }
    let name = Value::from(job.metadata.name.as_str());
    let uid = Value::from(job.metadata.uid.as_str());
    let [_, uid_label] = JOB_UID_LABELS;
    if let Some(labels) = map_at(&mut job.fields, &["spec", "template", "metadata", "labels"]) {
        let generated =
            JOB_NAME_LABELS.map(|key| (key, &name)).into_iter().chain(JOB_UID_LABELS.map(|key| (key, &uid)));
        for (key, value) in generated {
            labels.entry(key).or_insert_with(|| value.clone());
        }
    }
    if let Some(labels) = map_at(&mut job.fields, &["spec", "selector", "matchLabels"]) {
        labels.entry(uid_label).or_insert(uid);
    }
}

/// Drops `maxUnavailable` unless the old object already had it, as Kubernetes 1.36 does.
fn drop_max_unavailable(set: &mut SchemaDefinedObject, old: Option<&SchemaDefinedObject>) {
    const FIELD: &str = "spec.updateStrategy.rollingUpdate.maxUnavailable";
    if old.is_none_or(|old| at(&old.fields, FIELD).is_none())
        && at(&set.fields, FIELD).is_some()
        && let Some(rolling) = map_at(&mut set.fields, &["spec", "updateStrategy", "rollingUpdate"])
    {
        rolling.remove("maxUnavailable");
    }
}

/// Keeps a claim's legacy `dataSource` and its `dataSourceRef` in sync, as Kubernetes does.
fn normalize_data_source(claim: &mut SchemaDefinedObject) {
    let Some(spec) = map_at(&mut claim.fields, &["spec"]) else { return };
    let old = spec.get("dataSource").cloned();
    let new = spec.get("dataSourceRef").cloned();
    match (old, new) {
        (Some(old), None) => drop(spec.insert("dataSourceRef".to_owned(), old)),
        (None, Some(new)) if new.get("namespace").and_then(Value::as_str).unwrap_or_default().is_empty() => {
            spec.insert("dataSource".to_owned(), new);
        }
        _ => {}
    }
}
