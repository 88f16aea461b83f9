//! Validates APIServices.

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{name, required};
use crate::field::{Errors, Path};
use crate::names;

/// The priority fields, each with its maximum.
const PRIORITIES: [(&str, i64); 2] = [("groupPriorityMinimum", 20_000), ("versionPriority", 1_000)];

pub(super) fn validate(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    let group = spec.child("group");
    let version = spec.child("version");
    let expected = format!("{}.{}", version.text(), group.text());
    for (field, actual) in [("generateName", &new.metadata.generate_name), ("name", &new.metadata.name)] {
        if !actual.is_empty() && *actual != expected && names::path_segment(actual).is_empty() {
            let detail = format!("must be `spec.version+\".\"+spec.group`: {expected:?}");
            errors.invalid(&Path::new("metadata").child(field), actual, &detail);
        }
    }
    if version.text() != "v1" {
        required(&group, "only v1 may have an empty group and it better be legacy kube", errors);
    }
    name(&group, names::dns1123_subdomain, errors);
    errors.named(&version.path, version.text(), names::dns1035_label);
    for (field, max) in PRIORITIES {
        let priority = spec.child(field);
        if !(1..=max).contains(&priority.number()) {
            errors.invalid(&priority.path, &priority.number(), &format!("must be positive and less than {max}"));
        }
    }
    backend(&spec, errors);
}

pub(super) fn validate_status(new: &SchemaDefinedObject, errors: &mut Errors) {
    for condition in new.field("status").child("conditions").items() {
        let status = condition.child("status");
        errors.one_of(&status.path, status.text(), &["True", "False", "Unknown"]);
    }
}

fn backend(spec: &FieldRef<'_>, errors: &mut Errors) {
    let service = spec.child("service");
    let bundle = spec.child("caBundle");
    let insecure = spec.child("insecureSkipTLSVerify");
    // Four base64 characters encode three bytes.
    let bundle_bytes = bundle.text().trim_end_matches('=').len().saturating_mul(3) / 4;
    if !service.is_set() {
        if bundle_bytes > 0 {
            errors.invalid(&bundle.path, &format!("{bundle_bytes} bytes"), "local APIServices may not have a caBundle");
        }
        if insecure.is_true() {
            errors.invalid(&insecure.path, &true, "local APIServices may not have insecureSkipTLSVerify");
        }
        return;
    }
    required(&service.child("namespace"), "", errors);
    required(&service.child("name"), "", errors);
    let port = service.child("port");
    if !(1..=65_535).contains(&port.number()) {
        errors.invalid(&port.path, &port.number(), "port is not valid: must be between 1 and 65535, inclusive");
    }
    if insecure.is_true() && bundle_bytes > 0 {
        errors.invalid(&insecure.path, &true, "may not be true if caBundle is present");
    }
}
