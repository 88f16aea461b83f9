//! Validates the `storage.k8s.io` kinds: storage classes, CSI drivers and volume attachments.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use squall_proto::resource::Quantity;

use super::super::object::KeptObject;
use super::super::place::Place;
use super::checks::{at_most, immutable, non_negative, one_of, required, selector};
use super::volumes::volume_spec;
use crate::field::Errors;
use crate::kinds::pod_spec::volumes::claim::driver_name;
use crate::names;

const MOST_PARAMETERS: usize = 512;
const MOST_BYTES: usize = 256 * 1024;
const IMMUTABLE: &str = "field is immutable";

pub(super) fn class(new: &KeptObject, old: Option<&KeptObject>, errors: &mut Errors) {
    if let Some(old) = old {
        for field in ["parameters", "provisioner", "reclaimPolicy", "volumeBindingMode"] {
            immutable(&new.place(field), &old.place(field), errors);
        }
        return;
    }
    provisioner(&new.place("provisioner"), errors);
    parameters(&new.place("parameters"), errors);
    let policy = new.place("reclaimPolicy");
    if !policy.text().is_empty() {
        one_of(&policy, &["Delete", "Retain"], errors);
    }
    one_of(&new.place("volumeBindingMode"), &["Immediate", "WaitForFirstConsumer"], errors);
    new.place("allowedTopologies").items().for_each(|term| topology(&term, errors));
}

fn topology(term: &Place<'_>, errors: &mut Errors) {
    let mut keys = BTreeSet::new();
    for expression in term.child("matchLabelExpressions").items() {
        let (key, values) = (expression.child("key"), expression.child("values"));
        required(&values, "", errors);
        let mut seen = BTreeSet::new();
        for value in values.items().filter(|value| !seen.insert(value.text())) {
            errors.duplicate(&value.path, value.value);
        }
        errors.named(&key.path, key.text(), names::qualified_name);
        if !keys.insert(key.text()) {
            errors.duplicate(&key.path, key.value);
        }
    }
}

fn provisioner(place: &Place<'_>, errors: &mut Errors) {
    if required(place, "", errors) {
        let name = place.text().to_lowercase();
        for problem in names::qualified_name(&name) {
            errors.invalid(&place.path, &name, &problem);
        }
    }
}

fn parameters(place: &Place<'_>, errors: &mut Errors) {
    if place.len() > MOST_PARAMETERS {
        return at_most(&place.path, place.len(), MOST_PARAMETERS, errors);
    }
    let entries = place.entries();
    let bytes = entries.map(|(key, value)| key.len().saturating_add(value.text().len())).sum();
    if place.entries().any(|(key, _)| key.is_empty()) {
        errors.invalid(&place.path, &"", "field can not be empty.");
    }
    at_most(&place.path, bytes, MOST_BYTES, errors);
}

pub(super) fn attributes(new: &KeptObject, old: Option<&KeptObject>, errors: &mut Errors) {
    let (driver, values) = (new.place("driverName"), new.place("parameters"));
    if let Some(old) = old {
        for place in [&driver, &values] {
            let field = place.path.to_string();
            if *place.value != *old.place(&field).value {
                errors.forbidden(&place.path, &format!("updates to {field} are forbidden."));
            }
        }
    }
    provisioner(&driver, errors);
    parameters(&values, errors);
    required(&values, "must contain at least one key/value pair", errors);
}

pub(super) fn attachment(new: &KeptObject, old: Option<&KeptObject>, errors: &mut Errors) {
    let spec = new.place("spec");
    driver_name(spec.child("attacher").text(), &spec.path.child("attacher"), errors);
    let source = spec.child("source");
    let (inline, volume) = (source.child("inlineVolumeSpec"), source.child("persistentVolumeName"));
    let one = "must specify exactly one of inlineVolumeSpec and persistentVolumeName";
    match (inline.is_set(), volume.is_set()) {
        (false, false) => errors.required(&source.path, one),
        (true, true) => errors.forbidden(&source.path, one),
        (false, true) => drop(required(&volume, "must specify non empty persistentVolumeName", errors)),
        (true, false) => volume_spec(&inline, true, errors),
    }
    errors.named(&spec.path.child("nodeName"), spec.child("nodeName").text(), names::dns1123_subdomain);
    if volume.is_set() {
        errors.named(&volume.path, volume.text(), names::dns1123_subdomain);
    }
    if let Some(old) = old
        && *spec.value != *old.place("spec").value
    {
        errors.invalid_text(&spec.path, spec.in_go(), IMMUTABLE);
    }
}

pub(super) fn node(new: &KeptObject, old: Option<&KeptObject>, errors: &mut Errors) {
    let drivers = new.place("spec").child("drivers");
    let mut seen = BTreeSet::new();
    for driver in drivers.items() {
        let (name, id) = (driver.child("name"), driver.child("nodeID"));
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
    let fixed = |driver: &Place<'_>| {
        let mut fields = driver.value.clone();
        if let Value::Object(fields) = &mut fields {
            fields.remove("allocatable");
        }
        fields
    };
    let by_name: BTreeMap<&str, Place<'_>> =
        drivers.items().map(|driver| (driver.child("name").text(), driver)).collect();
    for before in old.place("spec").child("drivers").items() {
        let same = by_name.get(before.child("name").text());
        if let Some(same) = same.filter(|same| fixed(same) != fixed(&before)) {
            errors.invalid_text(&drivers.path, same.in_go(), IMMUTABLE);
        }
    }
}

pub(super) fn driver(new: &KeptObject, old: Option<&KeptObject>, errors: &mut Errors) {
    let spec = new.place("spec");
    one_of(&spec.child("fsGroupPolicy"), &["File", "None", "ReadWriteOnceWithFSType"], errors);
    let tokens = spec.child("tokenRequests");
    let mut audiences = BTreeSet::new();
    for token in tokens.items() {
        let (audience, seconds) = (token.child("audience"), token.child("expirationSeconds"));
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
    if let Some(old) = old.map(|old| old.place("spec")) {
        // Kubernetes misspells the field name in this error.
        let attach = spec.child("attachRequired").shown_at(spec.path.child("attachedRequired"));
        immutable(&attach, &old.child("attachRequired"), errors);
        immutable(&modes, &old.child("volumeLifecycleModes"), errors);
    }
}

pub(super) fn capacity(new: &KeptObject, old: Option<&KeptObject>, errors: &mut Errors) {
    let (topology, class, size) = (new.place("nodeTopology"), new.place("storageClassName"), new.place("capacity"));
    if let Some(old) = old {
        immutable(&topology, &old.place("nodeTopology"), errors);
        return immutable(&class, &old.place("storageClassName"), errors);
    }
    selector(&topology, errors);
    errors.named(&class.path, class.text(), names::dns1123_subdomain);
    if let Some(size_amount) = size.typed::<Quantity>() {
        errors.quantity(&size.path, &size_amount);
    }
}
