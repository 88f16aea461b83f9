//! Validates the statuses that have only a few rules.

use std::collections::BTreeSet;

use super::super::field_ref::FieldRef;
use super::checks::{conditions, required};
use crate::field::{Errors, Path};
use crate::kinds::status_rules::{validate_collision_count, validate_load_balancer_ingress};
use crate::names;

const RESIZE_STATUSES: [&str; 5] = [
    "ControllerResizeInProgress",
    "ControllerResizeInfeasible",
    "NodeResizeInProgress",
    "NodeResizeInfeasible",
    "NodeResizePending",
];
const MAX_ATTACHMENT_METADATA_BYTES: usize = 256 * 1024;
const MAX_VOLUME_ERROR_BYTES: usize = 1024;

/// Validates the status of a DaemonSet or StatefulSet, in which every number is a count.
pub(super) fn workload(status: &FieldRef<'_>, old: &FieldRef<'_>, errors: &mut Errors) {
    for (name, count) in status.entries() {
        errors.non_negative(&status.path.child(name), count.number());
    }
    validate_collision_count(status.child("collisionCount").typed(), old.child("collisionCount").typed(), errors);
}

pub(super) fn stateful_set(status: &FieldRef<'_>, old: &FieldRef<'_>, errors: &mut Errors) {
    workload(status, old, errors);
    for (part, whole) in [
        ("readyReplicas", "replicas"),
        ("currentReplicas", "replicas"),
        ("updatedReplicas", "replicas"),
        ("availableReplicas", "replicas"),
        ("availableReplicas", "readyReplicas"),
    ] {
        let part = status.child(part);
        if part.number() > status.child(whole).number() {
            errors.invalid(&part.path, &part.number(), &format!("cannot be greater than status.{whole}"));
        }
    }
}

pub(super) fn ingress(status: &FieldRef<'_>, errors: &mut Errors) {
    for entry in status.child("loadBalancer").child("ingress").items() {
        validate_load_balancer_ingress(entry.child("ip").text(), entry.child("hostname").text(), &entry.path, errors);
    }
}

pub(super) fn claim(status: &FieldRef<'_>, errors: &mut Errors) {
    status.child("capacity").entries().for_each(|(_, amount)| claim_amount(&amount, errors));
    let resizes = status.child("allocatedResourceStatuses");
    for (resource, resize) in resizes.entries() {
        claim_resource(resource, &resizes.path, errors);
        if !RESIZE_STATUSES.contains(&resize.text()) {
            errors.not_supported(&resizes.path, &resource, &RESIZE_STATUSES);
        }
    }
    let allocated = status.child("allocatedResources");
    for (resource, amount) in allocated.entries() {
        if claim_resource(resource, &allocated.path, errors) {
            claim_amount(&amount, errors);
        }
    }
}

fn claim_amount(amount: &FieldRef<'_>, errors: &mut Errors) {
    if amount.amount().0 < 0 {
        errors.invalid(&amount.path, amount.value, "must be a valid resource quantity");
    }
}

/// Validates the name of a claim's resource, and returns whether it is valid.
fn claim_resource(name: &str, path: &Path, errors: &mut Errors) -> bool {
    if !names::qualified_name(name).is_empty() {
        errors.named(path, name, names::qualified_name);
        return false;
    }
    let is_valid = name == "storage" || (name.contains('/') && !name.contains("kubernetes.io/"));
    if !is_valid {
        errors.not_supported(path, &name, &["storage"]);
    }
    is_valid
}

pub(super) fn attachment(status: &FieldRef<'_>, errors: &mut Errors) {
    let metadata = status.child("attachmentMetadata");
    let bytes = metadata.entries().map(|(key, value)| key.len().saturating_add(value.text().len())).sum();
    errors.max_bytes(&metadata.path, bytes, MAX_ATTACHMENT_METADATA_BYTES);
    for error in ["attachError", "detachError"].map(|name| status.child(name)) {
        let [message, code] = ["message", "errorCode"].map(|name| error.child(name));
        errors.max_bytes(&message.path, message.text().len(), MAX_VOLUME_ERROR_BYTES);
        errors.in_range(&code.path, code.number(), 0..=i32::MAX.into());
    }
}

pub(super) fn flow_control(status: &FieldRef<'_>, errors: &mut Errors) {
    let mut seen = BTreeSet::new();
    for name in status.child("conditions").items().map(|condition| condition.child("type")) {
        if !seen.insert(name.text()) {
            errors.duplicate(&name.path, &name.text());
        }
        required(&name, "", errors);
    }
}

pub(super) fn policy(status: &FieldRef<'_>, errors: &mut Errors) {
    for warning in status.child("typeChecking").child("expressionWarnings").items() {
        required(&warning.child("warning"), "", errors);
        let field = warning.child("fieldRef");
        if field.text().trim().is_empty() {
            errors.required(&field.path, "");
        }
    }
    conditions(&status.child("conditions"), errors);
}
