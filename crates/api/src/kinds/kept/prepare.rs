//! Sets the server-managed fields of an object before it is stored.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use squall_proto::json::tidy;

use super::defaults;
use super::object::KeptObject;
use super::place::at;

const STATUS: &str = "status";
/// Kubernetes: the annotation in which a DaemonSet counts the changes of its template.
const TEMPLATE_GENERATION: &str = "deprecated.daemonset.template.generation";
/// The labels that associate pods with their Job. The first name of each pair is the legacy name.
const JOB_NAMES: [&str; 2] = ["job-name", "batch.kubernetes.io/job-name"];
const JOB_UIDS: [&str; 2] = ["controller-uid", "batch.kubernetes.io/controller-uid"];
/// The kinds whose status updates cannot change labels, annotations or finalizers in Kubernetes.
const ONLY_STATUS: [&str; 6] = [
    "FlowSchema",
    "PriorityLevelConfiguration",
    "ResourceClaim",
    "ServiceCIDR",
    "ValidatingAdmissionPolicy",
    "VolumeAttachment",
];

/// Prepares a new object: clears its status and sets its generation to 1.
pub(super) fn create(object: &mut KeptObject) {
    let kept = object.kind().description();
    // The controller that creates a VolumeAttachment may already know its status.
    if kept.status && kept.kind != "VolumeAttachment" {
        object.fields.remove(STATUS);
        restore_form(object);
    }
    if kept.generation {
        object.metadata.generation = 1;
    }
    match kept.kind {
        "Job" => select_pods(object),
        "DaemonSet" => count_template(object, 1),
        "StatefulSet" => forget_unavailable(object, None),
        "PersistentVolumeClaim" => name_source(object),
        _ => {}
    }
}

/// Restores the empty fields that Go serializes, and applies the defaults.
fn restore_form(object: &mut KeptObject) {
    let message = object.kind().message();
    // This cannot fail, because every value already has the right type.
    drop(tidy(&mut object.fields, message));
    defaults::fill(&mut object.fields, message);
}

/// Prepares an updated object: keeps the old status, and increments the generation if the spec has changed.
pub(super) fn update(object: &mut KeptObject, old: &KeptObject) {
    let kept = object.kind().description();
    if kept.kind == "CertificateSigningRequest" {
        // As in Kubernetes, the signing request cannot be changed.
        object.fields.clone_from(&old.fields);
        return;
    }
    if kept.status {
        take(STATUS, &old.fields, &mut object.fields);
    }
    if kept.kind == "StatefulSet" {
        forget_unavailable(object, Some(old));
    }
    if kept.kind == "DaemonSet" {
        let before = template_generation(&old.metadata.annotations).unwrap_or(1);
        let template = |object: &KeptObject| at(&object.fields, "spec.template").cloned();
        let is_new = template(object) != template(old);
        count_template(object, before.saturating_add(i64::from(is_new)));
    }
    if kept.generation && kept.kind != "PriorityClass" && object.fields != old.fields {
        object.metadata.generation = old.metadata.generation.saturating_add(1);
    }
}

/// Prepares a status update: everything except the status keeps its old value.
pub(super) fn update_status(object: &mut KeptObject, old: &KeptObject) {
    let mut fields = old.fields.clone();
    take(STATUS, &object.fields, &mut fields);
    object.fields = fields;
    if object.kind().name() == "CertificateSigningRequest" {
        keep_decisions(object, old);
    }
    if ONLY_STATUS.contains(&object.kind().name()) {
        let managed_fields = std::mem::take(&mut object.metadata.managed_fields);
        object.metadata = old.metadata.clone();
        object.metadata.managed_fields = managed_fields;
        object.metadata.resource_version.clear();
    }
}

/// The conditions that approve or deny a certificate. They are written through the `approval` subresource.
const DECISIONS: [&str; 2] = ["Approved", "Denied"];

/// Prepares an update of the `approval` subresource, which changes only the conditions.
pub(super) fn approve(request: &mut KeptObject, old: &KeptObject) {
    let conditions = at(&request.fields, "status.conditions").cloned().unwrap_or_default();
    request.fields.clone_from(&old.fields);
    set_conditions(request, conditions);
}

/// Restores the approval conditions from the old object, because a status update may not change them.
fn keep_decisions(request: &mut KeptObject, old: &KeptObject) {
    let conditions = |object: &KeptObject, are_decisions: bool| {
        let list = at(&object.fields, "status.conditions").and_then(Value::as_array).cloned().unwrap_or_default();
        let is_decision = |condition: &Value| DECISIONS.iter().any(|decision| condition["type"] == *decision);
        list.into_iter().filter(move |condition| is_decision(condition) == are_decisions)
    };
    let kept: Vec<Value> = conditions(old, true).chain(conditions(request, false)).collect();
    set_conditions(request, kept.into());
}

fn set_conditions(request: &mut KeptObject, conditions: Value) {
    let Some(status) = map_at(&mut request.fields, &[STATUS]) else { return };
    match conditions.as_array().is_none_or(Vec::is_empty) {
        true => drop(status.remove("conditions")),
        false => drop(status.insert("conditions".to_owned(), conditions)),
    }
}

fn take(name: &str, from: &Map<String, Value>, to: &mut Map<String, Value>) {
    match from.get(name) {
        Some(value) => drop(to.insert(name.to_owned(), value.clone())),
        None => drop(to.remove(name)),
    }
}

fn template_generation(annotations: &BTreeMap<String, String>) -> Option<i64> {
    annotations.get(TEMPLATE_GENERATION)?.parse().ok()
}

fn count_template(object: &mut KeptObject, generation: i64) {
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
fn select_pods(job: &mut KeptObject) {
    if at(&job.fields, "spec.manualSelector") == Some(&Value::Bool(true)) {
        return;
    }
    let (name, uid) = (Value::from(job.metadata.name.as_str()), Value::from(job.metadata.uid.as_str()));
    let [_, selected] = JOB_UIDS;
    if let Some(labels) = map_at(&mut job.fields, &["spec", "template", "metadata", "labels"]) {
        let wanted = JOB_NAMES.map(|key| (key, &name)).into_iter().chain(JOB_UIDS.map(|key| (key, &uid)));
        for (key, value) in wanted {
            labels.entry(key).or_insert_with(|| value.clone());
        }
    }
    if let Some(labels) = map_at(&mut job.fields, &["spec", "selector", "matchLabels"]) {
        labels.entry(selected).or_insert(uid);
    }
}

/// Drops `maxUnavailable` unless the old object already had it, as Kubernetes 1.36 does.
fn forget_unavailable(set: &mut KeptObject, old: Option<&KeptObject>) {
    const PLACE: &str = "spec.updateStrategy.rollingUpdate.maxUnavailable";
    if old.is_none_or(|old| at(&old.fields, PLACE).is_none())
        && at(&set.fields, PLACE).is_some()
        && let Some(rolling) = map_at(&mut set.fields, &["spec", "updateStrategy", "rollingUpdate"])
    {
        rolling.remove("maxUnavailable");
    }
}

/// Keeps a claim's legacy `dataSource` and its `dataSourceRef` in sync, as Kubernetes does.
fn name_source(claim: &mut KeptObject) {
    let Some(spec) = map_at(&mut claim.fields, &["spec"]) else { return };
    let (old, new) = (spec.get("dataSource").cloned(), spec.get("dataSourceRef").cloned());
    match (old, new) {
        (Some(old), None) => drop(spec.insert("dataSourceRef".to_owned(), old)),
        (None, Some(new)) if new.get("namespace").and_then(Value::as_str).unwrap_or_default().is_empty() => {
            spec.insert("dataSource".to_owned(), new);
        }
        _ => {}
    }
}
