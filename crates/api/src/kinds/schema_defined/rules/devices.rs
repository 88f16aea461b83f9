//! Validates the dynamic resource allocation kinds: DeviceClass, ResourceClaim, ResourceClaimTemplate and
//! ResourceSlice.

use std::collections::{BTreeMap, BTreeSet};

use crate::cel::{Program, Variable};
use squall_proto::core::v1::NodeSelector;
use squall_proto::meta::v1::ObjectMeta;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{immutable, max_length, name, required, required_name};
use crate::field::{Errors, Path};
use crate::kinds::pod_spec::validate_node_selector;
use crate::kinds::pod_spec::volumes::claim::{driver_name, template_metadata};
use crate::names;

const MAX_ITEMS: usize = 32;
const MAX_SUBREQUESTS: usize = 8;
/// The maximum length of an attribute value, in bytes.
const MAX_ATTRIBUTE_BYTES: usize = 64;
const MAX_DEVICES: usize = 128;
const MAX_DEVICES_WITH_ADVANCED_FEATURES: usize = 64;
const MAX_EXPRESSION_BYTES: usize = 10 * 1024;

/// Validates each element of a list, unless there are too many.
fn each<'a>(list: &FieldRef<'a>, max: usize, errors: &mut Errors, mut rule: impl FnMut(&FieldRef<'a>, &mut Errors)) {
    if list.len() > max {
        return errors.too_many(&list.path, list.len(), max);
    }
    list.items().for_each(|item| rule(&item, errors));
}

/// Reports names that occur twice in a list.
fn unique(list: &FieldRef<'_>, errors: &mut Errors) {
    let mut seen = BTreeSet::new();
    for item in list.items() {
        let name = if item.value.is_string() { item.text() } else { item.child("name").text() };
        if !seen.insert(name) {
            errors.duplicate(&item.path, &name);
        }
    }
}

pub(super) fn class(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    selectors(&spec.child("selectors"), errors);
    each(&spec.child("config"), MAX_ITEMS, errors, configuration);
}

fn selectors(list: &FieldRef<'_>, errors: &mut Errors) {
    each(list, MAX_ITEMS, errors, |selector, errors| {
        let cel = selector.child("cel");
        if cel.is_set() {
            let expression = cel.child("expression");
            let text = expression.text();
            max_length(&expression.path, text.len(), MAX_EXPRESSION_BYTES, errors);
            if let Some(problem) = Some(text).filter(|text| text.len() <= MAX_EXPRESSION_BYTES).and_then(problem) {
                errors.invalid(&expression.path, &text, &problem);
            }
        } else {
            errors.required(&cel.path, "");
        }
    });
}

/// Returns the error in a device selector expression, if there is one.
fn problem(text: &str) -> Option<String> {
    match Program::compile(text, vec![Variable::any("device"), Variable::bindings()]) {
        Err(problem) => Some(format!("compilation failed: {problem}")),
        Ok(program) if program.is_condition() || program.is_any() => None,
        Ok(program) => Some(format!("must evaluate to bool or the unknown type, not {}", program.kind())),
    }
}

fn configuration(config: &FieldRef<'_>, errors: &mut Errors) {
    let opaque = config.child("opaque");
    if !opaque.is_set() {
        return errors.required(&opaque.path, "");
    }
    driver_name(opaque.child("driver").text(), &opaque.path.child("driver"), errors);
    let parameters = opaque.child("parameters");
    if !parameters.is_set() {
        errors.required(&parameters.path, "");
    } else if !parameters.value.is_object() {
        errors.invalid(&parameters.path, &"<value omitted>", "must be a valid JSON object");
    }
}

pub(super) fn claim(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    match old {
        Some(old) => immutable(&spec, &old.field("spec"), errors),
        None => devices(&spec.child("devices"), errors),
    }
}

pub(super) fn claim_template(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    if let Some(old) = old {
        return immutable(&spec, &old.field("spec"), errors);
    }
    let metadata: ObjectMeta = spec.child("metadata").typed().unwrap_or_default();
    template_metadata(&metadata, &spec.path.child("metadata"), errors);
    devices(&spec.child("spec").child("devices"), errors);
}

/// The names of a claim's requests, each with the names of its subrequests.
type Requests<'a> = BTreeMap<&'a str, BTreeSet<&'a str>>;

fn devices(devices: &FieldRef<'_>, errors: &mut Errors) {
    let requests = devices.child("requests");
    let names: Requests<'_> = requests
        .items()
        .map(|request| {
            let alternatives = request.child("firstAvailable").items();
            (request.child("name").text(), alternatives.map(|one| one.child("name").text()).collect())
        })
        .collect();
    each(&requests, MAX_ITEMS, errors, request);
    unique(&requests, errors);
    each(&devices.child("constraints"), MAX_ITEMS, errors, |constraint, errors| {
        references(&constraint.child("requests"), &names, errors);
        let [same, distinct] = ["matchAttribute", "distinctAttribute"].map(|name| constraint.child(name));
        match [&same, &distinct].into_iter().find(|attribute| attribute.is_set()) {
            Some(attribute) if !attribute.text().contains('/') => {
                let detail = "a fully qualified name must be a domain and a name separated by a slash";
                errors.invalid(&attribute.path, attribute.value, detail);
            }
            Some(_) => {}
            None => {
                let detail = "exactly one of \"matchAttribute\" or \"distinctAttribute\" is required, but multiple \
                              fields are set";
                errors.required(&constraint.path, detail);
            }
        }
    });
    each(&devices.child("config"), MAX_ITEMS, errors, |config, errors| {
        references(&config.child("requests"), &names, errors);
        configuration(config, errors);
    });
}

fn references(list: &FieldRef<'_>, requests: &Requests<'_>, errors: &mut Errors) {
    let is_known = |text: &str| match text.split_once('/') {
        None => requests.contains_key(text),
        Some((request, one)) => requests.get(request).is_some_and(|alternatives| alternatives.contains(one)),
    };
    each(list, MAX_ITEMS, errors, |reference, errors| {
        reference.text().split('/').for_each(|part| errors.named(&reference.path, part, names::dns1123_label));
        if !is_known(reference.text()) {
            let detail = "must be the name of a request in the claim or the name of a request and a subrequest \
                          separated by '/'";
            errors.invalid(&reference.path, reference.value, detail);
        }
    });
    unique(list, errors);
}

fn request(request: &FieldRef<'_>, errors: &mut Errors) {
    let exactly = request.child("exactly");
    let alternatives = request.child("firstAvailable");
    errors.named(&request.path.child("name"), request.child("name").text(), names::dns1123_label);
    let one = "exactly one of `exactly` or `firstAvailable` is required";
    match (exactly.is_set(), alternatives.len() > 0) {
        (false, false) => errors.required(&request.path, one),
        (true, true) => {
            let value = "null".to_owned();
            errors.invalid_text(&request.path, value, &format!("{one}, but multiple fields are set"));
        }
        (true, false) => device_request(&exactly, errors),
        (false, true) => {
            each(&alternatives, MAX_SUBREQUESTS, errors, |one, errors| {
                errors.named(&one.path.child("name"), one.child("name").text(), names::dns1123_label);
                device_request(one, errors);
            });
            unique(&alternatives, errors);
        }
    }
}

fn device_request(device_request: &FieldRef<'_>, errors: &mut Errors) {
    required_name(&device_request.child("deviceClassName"), names::dns1123_subdomain, errors);
    selectors(&device_request.child("selectors"), errors);
    let mode = device_request.child("allocationMode");
    let count = device_request.child("count");
    match mode.text() {
        "All" if count.number() != 0 => {
            errors.invalid(&count.path, count.value, "must not be specified when allocationMode is 'All'");
        }
        "All" => {}
        "ExactCount" => errors.positive(&count.path, count.number()),
        other => errors.not_supported(&mode.path, &other, &["All", "ExactCount"]),
    }
    for toleration in device_request.child("tolerations").items() {
        name(&toleration.child("key"), names::qualified_name, errors);
        let operator = toleration.child("operator");
        let value = toleration.child("value");
        match operator.text() {
            "Exists" if !value.text().is_empty() => {
                errors.invalid(&value.path, value.value, "must be empty for operator `Exists`");
            }
            "Exists" => {}
            "Equal" => errors.named(&value.path, value.text(), names::label_value),
            other => errors.required_one_of(&operator.path, other, &["Equal", "Exists"]),
        }
        effect(&toleration.child("effect"), errors);
    }
}

fn effect(effect: &FieldRef<'_>, errors: &mut Errors) {
    if !effect.text().is_empty() {
        errors.one_of(&effect.path, effect.text(), &["NoExecute", "NoSchedule", "None"]);
    }
}

pub(super) fn slice(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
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
    each(&devices, max, errors, |device, errors| {
        errors.named(&device.path.child("name"), device.child("name").text(), names::dns1123_label);
        device.child("attributes").entries().for_each(|(_, value)| attribute(&value, errors));
        for taint in device.child("taints").items() {
            errors.named(&taint.path.child("key"), taint.child("key").text(), names::qualified_name);
            if required(&taint.child("effect"), "", errors) {
                effect(&taint.child("effect"), errors);
            }
        }
    });
    unique(&devices, errors);
    unique(&counters, errors);
}

/// Validates that an attribute has exactly one value.
fn attribute(attribute: &FieldRef<'_>, errors: &mut Errors) {
    for value in ["string", "version"].map(|name| attribute.child(name)) {
        if value.text().len() > MAX_ATTRIBUTE_BYTES {
            errors.too_long(&value.path, &format!("may not be more than {MAX_ATTRIBUTE_BYTES} bytes"));
        }
    }
    match attribute.value.as_object().map_or(0, |values| values.values().filter(|value| !value.is_null()).count()) {
        0 => errors.invalid(&attribute.path, &"", "exactly one value must be specified"),
        1 => {}
        _ => errors.invalid(&attribute.path, attribute.value, "exactly one value must be specified"),
    }
}

fn pool(pool: &FieldRef<'_>, errors: &mut Errors) {
    let name = pool.child("name");
    let count = pool.child("resourceSliceCount");
    let generation = pool.child("generation");
    if required(&name, "", errors) {
        max_length(&name.path, name.text().len(), 253, errors);
        name.text().split('/').for_each(|part| errors.named(&name.path, part, names::dns1123_subdomain));
    }
    errors.positive(&count.path, count.number());
    if generation.number() < 0 {
        errors.invalid(&generation.path, generation.value, "must be greater than or equal to zero");
    }
}

/// Validates that a slice selects its nodes in exactly one of four ways.
fn nodes(spec: &FieldRef<'_>, errors: &mut Errors) {
    const EXACTLY_ONE: &str =
        "exactly one of `nodeName`, `nodeSelector`, `allNodes`, `perDeviceNodeSelection` is required";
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
        if selector.node_selector_terms.len() != 1 {
            let path: Path = selector_field.path.child("nodeSelectorTerms");
            errors.invalid(&path, &selector.node_selector_terms, "must have exactly one node selector term");
        }
    }
    for (field, text) in [("allNodes", "`allNodes`"), ("perDeviceNodeSelection", "`perDeviceNodeSelection`")] {
        let flag = spec.child(field);
        if flag.is_true() {
            given.push(text);
        } else if flag.is_set() {
            errors.invalid(&flag.path, flag.value, "must be either unset or set to true");
        }
    }
    match given.as_slice() {
        [] => errors.required(&spec.path, EXACTLY_ONE),
        [_] => {}
        many => {
            let value = format!("{{{}}}", many.join(", "));
            errors.invalid(&spec.path, &value, &format!("{EXACTLY_ONE}, but multiple fields are set"));
        }
    }
}
