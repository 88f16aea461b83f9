//! Validates the `storage.k8s.io` kinds: storage classes, CSI drivers and volume attachments.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use squall_proto::resource::Quantity;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{immutable, non_negative, one_of, required, selector};
use super::volumes::volume_spec;
use crate::field::Errors;
use crate::kinds::pod_spec::volumes::claim::driver_name;
use crate::names;

const MAX_PARAMETERS: usize = 512;
const MAX_PARAMETER_BYTES: usize = 256 * 1024;
const IMMUTABLE: &str = "field is immutable";

pub(super) fn class(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    if let Some(old) = old {
        for field in ["parameters", "provisioner", "reclaimPolicy", "volumeBindingMode"] {
            immutable(&new.field(field), &old.field(field), errors);
        }
    }
    provisioner(&new.field("provisioner"), errors);
    parameters(&new.field("parameters"), errors);
    let policy = new.field("reclaimPolicy");
    if !policy.text().is_empty() {
        one_of(&policy, &["Delete", "Retain"], errors);
    }
    one_of(&new.field("volumeBindingMode"), &["Immediate", "WaitForFirstConsumer"], errors);
    // Kubernetes counts even the first empty term as a duplicate.
    let mut seen = BTreeSet::from([BTreeMap::new()]);
    for term in new.field("allowedTopologies").items() {
        if !seen.insert(topology(&term, errors)) {
            errors.duplicate(&term.path.child("matchLabelExpressions"), &"");
        }
    }
}

/// Validates a topology term, and returns its values by key.
fn topology<'a>(term: &FieldRef<'a>, errors: &mut Errors) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
    let mut keys = BTreeMap::new();
    for expression in term.child("matchLabelExpressions").items() {
        let key = expression.child("key");
        let values = expression.child("values");
        required(&values, "", errors);
        let mut seen = BTreeSet::new();
        for value in values.items().filter(|value| !seen.insert(value.text())) {
            errors.duplicate(&value.path, value.value);
        }
        errors.named(&key.path, key.text(), names::qualified_name);
        if keys.insert(key.text(), seen).is_some() {
            errors.duplicate(&key.path, key.value);
        }
    }
    keys
}

fn provisioner(field: &FieldRef<'_>, errors: &mut Errors) {
    if required(field, "", errors) {
        let name = field.text().to_lowercase();
        for problem in names::qualified_name(&name) {
            errors.invalid(&field.path, &name, &problem);
        }
    }
}

fn parameters(field: &FieldRef<'_>, errors: &mut Errors) {
    if field.len() > MAX_PARAMETERS {
        return errors.max_bytes(&field.path, field.len(), MAX_PARAMETERS);
    }
    let entries = field.entries();
    let bytes = entries.map(|(key, value)| key.len().saturating_add(value.text().len())).sum();
    if field.entries().any(|(key, _)| key.is_empty()) {
        errors.invalid(&field.path, &"", "field can not be empty.");
    }
    errors.max_bytes(&field.path, bytes, MAX_PARAMETER_BYTES);
}

pub(super) fn attributes(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let driver = new.field("driverName");
    let values = new.field("parameters");
    if let Some(old) = old {
        for field in [&driver, &values] {
            let field_name = field.path.to_string();
            if *field.value != *old.field(&field_name).value {
                errors.forbidden(&field.path, &format!("updates to {field_name} are forbidden."));
            }
        }
    }
    provisioner(&driver, errors);
    parameters(&values, errors);
    required(&values, "must contain at least one key/value pair", errors);
}

pub(super) fn attachment(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    driver_name(spec.child("attacher").text(), &spec.path.child("attacher"), errors);
    let source = spec.child("source");
    let inline = source.child("inlineVolumeSpec");
    let volume = source.child("persistentVolumeName");
    let exactly_one = "must specify exactly one of inlineVolumeSpec and persistentVolumeName";
    match (inline.is_set(), volume.is_set()) {
        (false, false) => errors.required(&source.path, exactly_one),
        (true, true) => errors.forbidden(&source.path, exactly_one),
        (false, true) => drop(required(&volume, "must specify non empty persistentVolumeName", errors)),
        (true, false) => volume_spec(&inline, true, errors),
    }
    errors.named(&spec.path.child("nodeName"), spec.child("nodeName").text(), names::dns1123_subdomain);
    if volume.is_set() {
        errors.named(&volume.path, volume.text(), names::dns1123_subdomain);
    }
    if let Some(old) = old
        && *spec.value != *old.field("spec").value
    {
        errors.invalid_text(&spec.path, spec.to_go_string(), IMMUTABLE);
    }
}

pub(super) fn node(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let drivers = new.field("spec").child("drivers");
    let mut seen = BTreeSet::new();
    for driver in drivers.items() {
        let name = driver.child("name");
        let id = driver.child("nodeID");
        driver_name(name.text(), &name.path, errors);
        required(&id, "", errors);
        if id.text().len() > 256 {
            errors.invalid(&id.path, id.value, "must be 256 characters or less");
        }
        non_negative(&driver.child("allocatable"), &["count"], errors);
        if !seen.insert(name.text()) {
            errors.duplicate(&name.path, name.value);
        }
        let mut keys = BTreeSet::new();
        for key in driver.child("topologyKeys").items() {
            if key.text().is_empty() {
                errors.required(&driver.path, "");
            }
            if !keys.insert(key.text()) {
                errors.duplicate(&driver.path, key.value);
            }
            errors.named(&driver.path, key.text(), names::qualified_name);
        }
    }
    let Some(old) = old else { return };
    // The node's allocatable volume count may change.
    let immutable_part = |driver: &FieldRef<'_>| {
        let mut fields = driver.value.clone();
        if let Value::Object(fields) = &mut fields {
            fields.remove("allocatable");
        }
        fields
    };
    let by_name: BTreeMap<&str, FieldRef<'_>> =
        drivers.items().map(|driver| (driver.child("name").text(), driver)).collect();
    for before in old.field("spec").child("drivers").items() {
        let same = by_name.get(before.child("name").text());
        if let Some(same) = same.filter(|same| immutable_part(same) != immutable_part(&before)) {
            errors.invalid_text(&drivers.path, same.to_go_string(), IMMUTABLE);
        }
    }
}

pub(super) fn driver(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    one_of(&spec.child("fsGroupPolicy"), &["File", "None", "ReadWriteOnceWithFSType"], errors);
    let tokens = spec.child("tokenRequests");
    let mut audiences = BTreeSet::new();
    for token in tokens.items() {
        let audience = token.child("audience");
        let seconds = token.child("expirationSeconds");
        if !audiences.insert(audience.text()) {
            errors.duplicate(&audience.path, &audience.text());
        } else if seconds.is_set() && seconds.number() < 600 {
            errors.invalid(&seconds.path, seconds.value, "may not specify a duration less than 10 minutes");
        } else if seconds.number() > 1 << 32 {
            errors.invalid(&seconds.path, seconds.value, "may not specify a duration larger than 2^32 seconds");
        }
    }
    let modes = spec.child("volumeLifecycleModes");
    for mode in modes.items() {
        errors.one_of(&modes.path, mode.text(), &["Persistent", "Ephemeral"]);
    }
    let period = spec.child("nodeAllocatableUpdatePeriodSeconds");
    if period.is_set() && period.number() < 10 {
        errors.invalid(&period.path, period.value, "must be greater than or equal to 10 seconds");
    }
    let in_secrets = spec.child("serviceAccountTokenInSecrets");
    if in_secrets.is_set() && tokens.len() == 0 {
        let detail = "serviceAccountTokenInSecrets is set but no tokenRequests are specified";
        errors.invalid(&in_secrets.path, in_secrets.value, detail);
    }
    if let Some(old) = old.map(|old| old.field("spec")) {
        // Kubernetes misspells the field name in this error.
        let attach = spec.child("attachRequired").reported_at(spec.path.child("attachedRequired"));
        immutable(&attach, &old.child("attachRequired"), errors);
        immutable(&modes, &old.child("volumeLifecycleModes"), errors);
    }
}

pub(super) fn capacity(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let topology = new.field("nodeTopology");
    let class = new.field("storageClassName");
    let size = new.field("capacity");
    if let Some(old) = old {
        immutable(&topology, &old.field("nodeTopology"), errors);
        immutable(&class, &old.field("storageClassName"), errors);
    }
    selector(&topology, errors);
    errors.named(&class.path, class.text(), names::dns1123_subdomain);
    if let Some(size_amount) = size.typed::<Quantity>() {
        errors.quantity(&size.path, &size_amount);
    }
}
