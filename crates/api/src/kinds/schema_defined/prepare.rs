//! Sets the server-managed fields of an object before it is stored.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use squall_proto::json::normalize;

use super::defaults::TEMPLATE_GENERATION;
use super::field_ref::at;
use super::object::SchemaDefinedObject;
use super::{approval, defaults, device_id};

const STATUS: &str = "status";
/// The labels that associate pods with their Job. The first name of each pair is the legacy name.
const JOB_NAME_LABELS: [&str; 2] = ["job-name", "batch.kubernetes.io/job-name"];
const JOB_UID_LABELS: [&str; 2] = ["controller-uid", "batch.kubernetes.io/controller-uid"];
/// The kinds whose status updates cannot change labels, annotations or finalizers in Kubernetes.
pub const STATUS_ONLY_KINDS: [&str; 7] = [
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
    if description.status {
        object.fields.remove(STATUS);
        restore_form(object);
    }
    if description.generation {
        object.metadata.generation = 1;
    }
    match description.kind {
        "APIService" if at(&object.fields, "spec.service").is_none() => mark_available(object),
        "Job" => generate_job_selector(object),
        "DaemonSet" => {
            let given = template_generation(&object.metadata.annotations).unwrap_or(1);
            set_template_generation(object, given.max(1));
        }
        "PersistentVolumeClaim" => normalize_data_source(object, None),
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
    if description.kind == "PersistentVolumeClaim" {
        normalize_data_source(object, Some(old));
    }
    if description.kind == "DaemonSet" {
        let before = template_generation(&old.metadata.annotations).unwrap_or(1);
        let template = |object: &SchemaDefinedObject| at(&object.fields, "spec.template").cloned();
        let is_new = template(object) != template(old);
        set_template_generation(object, before.saturating_add(i64::from(is_new)));
    }
    // In Kubernetes, a CSIDriver has no generation until it changes, and that of a PriorityClass stays 1.
    let counts_changes =
        description.kind == "CSIDriver" || (description.generation && description.kind != "PriorityClass");
    if counts_changes && object.fields != old.fields {
        object.metadata.generation = old.metadata.generation.saturating_add(1);
    }
}

/// Prepares a status update: everything except the status keeps its old value.
pub(super) fn update_status(object: &mut SchemaDefinedObject, old: &SchemaDefinedObject) {
    // The spec is discarded, so it needs no defaults.
    object.fields.retain(|name, _| name == STATUS);
    let message = object.kind().message();
    defaults::fill(&mut object.fields, message);
    if object.kind().name() == "DaemonSet" {
        set_template_generation(object, template_generation(&old.metadata.annotations).unwrap_or(1));
    }
    let mut fields = old.fields.clone();
    copy_field(STATUS, &object.fields, &mut fields);
    object.fields = fields;
    defaults::fill_top_level(object);
    if object.kind().name() == "CertificateSigningRequest" {
        approval::restore_decisions(object, old);
    }
    if object.kind().name() == "ResourceClaim" {
        drop_deallocated_devices(object, old);
    }
    if STATUS_ONLY_KINDS.contains(&object.kind().name()) {
        let managed_fields = std::mem::take(&mut object.metadata.managed_fields);
        object.metadata = old.metadata.clone();
        object.metadata.managed_fields = managed_fields;
        object.metadata.resource_version.clear();
    }
}

/// Prepares an update of the `approval` subresource, which changes only the conditions.
pub(super) fn approve(request: &mut SchemaDefinedObject, old: &SchemaDefinedObject) {
    let conditions = at(&request.fields, "status.conditions").cloned().unwrap_or_default();
    request.fields.clone_from(&old.fields);
    set_conditions(request, conditions);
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
    // A Job without labels gets those of its template, which now has some.
    defaults::fill_top_level(job);
}

/// Drops the data sources of a claim that Kubernetes ignores, and keeps `dataSource` and `dataSourceRef` in sync.
fn normalize_data_source(claim: &mut SchemaDefinedObject, old: Option<&SchemaDefinedObject>) {
    let Some(spec) = map_at(&mut claim.fields, &["spec"]) else { return };
    let had_source = old.is_some_and(|old| old.at("spec.dataSourceRef").is_some());
    let is_local = |source: &Value| source["namespace"].as_str().is_none_or(str::is_empty);
    let is_claim_or_snapshot = |source: &Value| {
        matches!(
            (source["apiGroup"].as_str().unwrap_or_default(), source["kind"].as_str()),
            ("", Some("PersistentVolumeClaim")) | ("snapshot.storage.k8s.io", Some("VolumeSnapshot"))
        )
    };
    // The feature gate `CrossNamespaceVolumeDataSource` is off by default.
    let reference = spec.remove("dataSourceRef").filter(|source| had_source || is_local(source));
    let legacy =
        spec.remove("dataSource").filter(|source| had_source || reference.is_some() || is_claim_or_snapshot(source));
    let reference = reference.or_else(|| legacy.clone());
    let mut legacy = legacy.or_else(|| reference.clone().filter(is_local));
    if let Some(Value::Object(fields)) = &mut legacy {
        fields.remove("namespace");
    }
    spec.extend(legacy.map(|source| ("dataSource".to_owned(), source)));
    spec.extend(reference.map(|source| ("dataSourceRef".to_owned(), source)));
}

/// Drops the statuses of the devices that an update removes from the allocation of a ResourceClaim.
fn drop_deallocated_devices(claim: &mut SchemaDefinedObject, old: &SchemaDefinedObject) {
    let allocated = device_id::allocated(claim);
    let mut deallocated = device_id::allocated(old);
    deallocated.retain(|device| !allocated.contains(device));
    let Some(status) = map_at(&mut claim.fields, &[STATUS]) else { return };
    let Some(devices) = status.get_mut("devices").and_then(Value::as_array_mut) else { return };
    devices.retain(|device| !deallocated.contains(&device_id::of(device)));
    if devices.is_empty() {
        status.remove("devices");
    }
}
