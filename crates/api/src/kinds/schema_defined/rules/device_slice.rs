//! Validates ResourceSlices and their devices.

use squall_proto::core::v1::NodeSelector;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{immutable, name, required, required_name};
use super::device_capacity;
use super::devices::{MAX_ITEMS, attribute_name, binding_conditions, each, effect, pool_name, unique, unique_by};
use crate::field::Errors;
use crate::kinds::pod_spec::validate_node_selector;
use crate::kinds::pod_spec::volumes::claim::driver_name;
use crate::names;

const MAX_ATTRIBUTE_BYTES: usize = 64;
const MAX_DEVICES: usize = 128;
const MAX_DEVICES_WITH_ADVANCED_FEATURES: usize = 64;
const MAX_TAINTS: usize = 16;
const MAX_COUNTER_SETS: usize = 8;
const MAX_COUNTER_SETS_PER_DEVICE: usize = 2;

pub(super) fn validate(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    driver_name(spec.child("driver").text(), &spec.path.child("driver"), errors);
    pool(&spec.child("pool"), errors);
    if let Some(old) = old.map(|old| old.field("spec")) {
        immutable(&spec.child("pool").child("name"), &old.child("pool").child("name"), errors);
        immutable(&spec.child("driver"), &old.child("driver"), errors);
        immutable(&spec.child("nodeName"), &old.child("nodeName"), errors);
    }
    nodes(&spec, errors);
    let devices = spec.child("devices");
    let counters = spec.child("sharedCounters");
    if devices.is_set() && counters.is_set() {
        errors.invalid(&spec.path, &"", "only one of `sharedCounters` or `devices` is allowed");
    }
    let uses_advanced_features =
        |device: &FieldRef<'_>| device.child("taints").len() > 0 || device.child("consumesCounters").len() > 0;
    let max = if devices.items().any(|device| uses_advanced_features(&device)) {
        MAX_DEVICES_WITH_ADVANCED_FEATURES
    } else {
        MAX_DEVICES
    };
    each(&devices, max, errors, |item, errors| device(item, &spec, errors));
    unique(&devices, errors);
    counter_sets(&counters, "name", MAX_COUNTER_SETS, errors);
}

fn device(device: &FieldRef<'_>, spec: &FieldRef<'_>, errors: &mut Errors) {
    errors.named(&device.path.child("name"), device.child("name").text(), names::dns1123_label);
    let [attributes, capacities] = ["attributes", "capacity"].map(|name| device.child(name));
    let count = attributes.len().saturating_add(capacities.len());
    if count > MAX_ITEMS {
        let detail = format!("the total number of attributes and capacities must not exceed {MAX_ITEMS}");
        errors.invalid(&device.path, &count, &detail);
    }
    for (key, value) in attributes.entries() {
        attribute_name(key, &attributes.path, errors);
        attribute(&value, errors);
    }
    for (key, capacity) in capacities.entries() {
        attribute_name(key, &capacities.path, errors);
        device_capacity::validate(&capacity, device, errors);
    }
    each(&device.child("taints"), MAX_TAINTS, errors, |taint, errors| {
        errors.named(&taint.path.child("key"), taint.child("key").text(), names::qualified_name);
        name(&taint.child("value"), names::label_value, errors);
        if required(&taint.child("effect"), "", errors) {
            effect(&taint.child("effect"), errors);
        }
    });
    counter_sets(&device.child("consumesCounters"), "counterSet", MAX_COUNTER_SETS_PER_DEVICE, errors);
    device_nodes(device, spec, errors);
    binding_conditions(device, errors);
}

/// Validates a list of counter sets, which are named by their field `key`.
fn counter_sets(list: &FieldRef<'_>, key: &str, max: usize, errors: &mut Errors) {
    each(list, max, errors, |set, errors| {
        required_name(&set.child(key), names::dns1123_label, errors);
        let counters = set.child("counters");
        required(&counters, "", errors);
        if counters.len() > MAX_ITEMS {
            return errors.too_many(&counters.path, counters.len(), MAX_ITEMS);
        }
        counters.entries().for_each(|(name, _)| errors.named(&counters.path, name, names::dns1123_label));
    });
    if list.len() <= max {
        unique_by(list, key, errors);
    }
}

/// Validates that an attribute has exactly one value.
fn attribute(attribute: &FieldRef<'_>, errors: &mut Errors) {
    let version = attribute.child("version");
    if version.is_set() && !is_semantic_version(version.text()) {
        errors.invalid(&version.path, version.value, "must be a string compatible with semver.org spec 2.0.0");
    }
    for value in ["string", "version"].map(|name| attribute.child(name)) {
        errors.max_bytes(&value.path, value.text().len(), MAX_ATTRIBUTE_BYTES);
    }
    match attribute.value.as_object().map_or(0, |values| values.values().filter(|value| !value.is_null()).count()) {
        0 => errors.invalid(&attribute.path, &"", "exactly one value must be specified"),
        1 => {}
        _ => errors.invalid(&attribute.path, attribute.value, "exactly one value must be specified"),
    }
}

fn is_semantic_version(text: &str) -> bool {
    let is_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    let is_word = |part: &str| !part.is_empty() && part.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    let is_unpadded = |part: &str| is_word(part) && (part == "0" || !part.starts_with('0') || !is_digits(part));
    let (version, build) = text.split_once('+').unwrap_or((text, "0"));
    let (core, pre_release) = version.split_once('-').unwrap_or((version, "0"));
    core.split('.').count() == 3
        && core.split('.').all(|part| is_digits(part) && is_unpadded(part))
        && pre_release.split('.').all(is_unpadded)
        && build.split('.').all(is_word)
}

fn pool(pool: &FieldRef<'_>, errors: &mut Errors) {
    let count = pool.child("resourceSliceCount");
    let generation = pool.child("generation");
    pool_name(&pool.child("name"), errors);
    errors.positive(&count.path, count.number());
    if generation.number() < 0 {
        errors.invalid(&generation.path, generation.value, "must be greater than or equal to zero");
    }
}

/// Validates that a slice selects its nodes in exactly one of four ways.
fn nodes(spec: &FieldRef<'_>, errors: &mut Errors) {
    const EXACTLY_ONE: &str =
        "exactly one of `nodeName`, `nodeSelector`, `allNodes`, `perDeviceNodeSelection` is required";
    let given = node_selections(spec, errors);
    let terms = spec.child("nodeSelector").child("nodeSelectorTerms");
    if spec.child("nodeSelector").is_set() && terms.len() != 1 {
        errors.invalid_text(&terms.path, terms.to_go_string(), "must have exactly one node selector term");
    }
    match given.len() {
        0 => errors.required(&spec.path, EXACTLY_ONE),
        1 => {}
        _ => {
            let value = format!("{{{}}}", given.join(", "));
            errors.invalid(&spec.path, &value, &format!("{EXACTLY_ONE}, but multiple fields are set"));
        }
    }
}

/// Validates that a device selects its nodes if, and only if, the slice leaves that to its devices.
fn device_nodes(device: &FieldRef<'_>, spec: &FieldRef<'_>, errors: &mut Errors) {
    const CONDITION: &str = "`perDeviceNodeSelection` is set to true in the ResourceSlice spec";
    if spec.child("perDeviceNodeSelection").is_true() {
        let detail = format!("exactly one of `nodeName`, `nodeSelector`, or `allNodes` is required when {CONDITION}");
        match node_selections(device, errors).as_slice() {
            [] => errors.required(&device.path, &detail),
            [_] => {}
            many => errors.invalid(&device.path, &format!("{{{}}}", many.join(", ")), &detail),
        }
    } else if ["nodeName", "nodeSelector", "allNodes"].iter().any(|field| device.child(field).is_set()) {
        let detail = format!("`nodeName`, `nodeSelector` and `allNodes` can only be set if {CONDITION}");
        errors.invalid(&device.path, &(), &detail);
    }
}

/// Validates the fields of a slice or device that select nodes, and returns the names of those that are in use.
fn node_selections(spec: &FieldRef<'_>, errors: &mut Errors) -> Vec<&'static str> {
    let mut given = Vec::new();
    let node = spec.child("nodeName");
    if node.is_set() {
        if node.text().is_empty() {
            errors.invalid(&node.path, node.value, "must be either unset or set to a non-empty string");
        } else {
            given.push("`nodeName`");
            name(&node, names::dns1123_subdomain, errors);
        }
    }
    let selector_field = spec.child("nodeSelector");
    if let Some(selector) = selector_field.typed::<NodeSelector>() {
        given.push("`nodeSelector`");
        validate_node_selector(&selector, &selector_field.path, errors);
    }
    for (field, text) in [("allNodes", "`allNodes`"), ("perDeviceNodeSelection", "`perDeviceNodeSelection`")] {
        let flag = spec.child(field);
        if flag.is_true() {
            given.push(text);
        } else if flag.is_set() {
            errors.invalid(&flag.path, flag.value, "must be either unset or set to true");
        }
    }
    given
}
