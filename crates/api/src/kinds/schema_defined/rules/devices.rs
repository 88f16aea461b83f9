//! Validates DeviceClasses, ResourceClaims and ResourceClaimTemplates, and has the checks that all kinds of dynamic
//! resource allocation share.

use std::collections::{BTreeMap, BTreeSet};

use crate::cel::{Program, Variable};
use squall_proto::meta::v1::ObjectMeta;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{immutable, name, required, required_name};
use crate::field::{Errors, Path};
use crate::kinds::pod_spec::is_extended;
use crate::kinds::pod_spec::volumes::claim::{driver_name, template_metadata};
use crate::names;

pub(super) const MAX_ITEMS: usize = 32;
const MAX_SUBREQUESTS: usize = 8;
const MAX_BINDING_CONDITIONS: usize = 4;
const MAX_IDENTIFIER_BYTES: usize = 32;
const MAX_PARAMETER_BYTES: usize = 10 * 1024;
const MAX_EXPRESSION_BYTES: usize = 10 * 1024;

/// Validates each element of a list, unless there are too many.
pub(super) fn each<'a>(
    list: &FieldRef<'a>,
    max: usize,
    errors: &mut Errors,
    mut rule: impl FnMut(&FieldRef<'a>, &mut Errors),
) {
    if list.len() > max {
        return errors.too_many(&list.path, list.len(), max);
    }
    list.items().for_each(|item| rule(&item, errors));
}

/// Reports names that occur twice in a list.
pub(super) fn unique(list: &FieldRef<'_>, errors: &mut Errors) {
    unique_by(list, "name", errors);
}

/// Reports the elements of a list that repeat the field `key` of an earlier element. A string is its own key.
pub(super) fn unique_by(list: &FieldRef<'_>, key: &str, errors: &mut Errors) {
    let mut seen = BTreeSet::new();
    for item in list.items() {
        let name = if item.value.is_string() { item.text() } else { item.child(key).text() };
        if !seen.insert(name) {
            errors.duplicate(&item.path, &name);
        }
    }
}

pub(super) fn class(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    selectors(&spec.child("selectors"), errors);
    each(&spec.child("config"), MAX_ITEMS, errors, configuration);
    let resource = spec.child("extendedResourceName");
    if resource.is_set() && !is_extended(resource.text()) {
        errors.invalid(&resource.path, resource.value, "must be a valid extended resource name");
    }
}

fn selectors(list: &FieldRef<'_>, errors: &mut Errors) {
    each(list, MAX_ITEMS, errors, |selector, errors| {
        let cel = selector.child("cel");
        if cel.is_set() {
            let expression = cel.child("expression");
            let text = expression.text();
            errors.max_bytes(&expression.path, text.len(), MAX_EXPRESSION_BYTES);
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

pub(super) fn configuration(config: &FieldRef<'_>, errors: &mut Errors) {
    let opaque = config.child("opaque");
    if !opaque.is_set() {
        return errors.required(&opaque.path, "");
    }
    driver_name(opaque.child("driver").text(), &opaque.path.child("driver"), errors);
    json_object(&opaque.child("parameters"), errors);
}

/// Validates the JSON that a driver defines.
pub(super) fn json_object(parameters: &FieldRef<'_>, errors: &mut Errors) {
    errors.max_bytes(&parameters.path, parameters.value.to_string().len(), MAX_PARAMETER_BYTES);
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
    let metadata: ObjectMeta = spec.child("metadata").typed().unwrap_or_default();
    template_metadata(&metadata, &spec.path.child("metadata"), errors);
    devices(&spec.child("spec").child("devices"), errors);
    if let Some(old) = old {
        immutable(&spec, &old.field("spec"), errors);
    }
}

/// The names of a claim's requests, each with the names of its subrequests.
pub(super) type Requests<'a> = BTreeMap<&'a str, BTreeSet<&'a str>>;

pub(super) fn request_names<'a>(requests: &FieldRef<'a>) -> Requests<'a> {
    let name = |request: &FieldRef<'a>| request.child("name").text();
    requests
        .items()
        .map(|request| (name(&request), request.child("firstAvailable").items().map(|one| name(&one)).collect()))
        .collect()
}

fn devices(devices: &FieldRef<'_>, errors: &mut Errors) {
    let requests = devices.child("requests");
    let names = request_names(&requests);
    each(&requests, MAX_ITEMS, errors, request);
    unique(&requests, errors);
    each(&devices.child("constraints"), MAX_ITEMS, errors, |constraint, errors| {
        references(&constraint.child("requests"), &names, errors);
        let [same, distinct] = ["matchAttribute", "distinctAttribute"].map(|name| constraint.child(name));
        match [&same, &distinct].into_iter().find(|attribute| attribute.is_set()) {
            Some(attribute) if !attribute.text().contains('/') => {
                attribute_name(attribute.text(), &attribute.path, errors);
                let detail = "a fully qualified name must be a domain and a name separated by a slash";
                errors.invalid(&attribute.path, attribute.value, detail);
            }
            Some(attribute) => attribute_name(attribute.text(), &attribute.path, errors),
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

pub(super) fn references(list: &FieldRef<'_>, requests: &Requests<'_>, errors: &mut Errors) {
    each(list, MAX_ITEMS, errors, |name, errors| reference(name, requests, errors));
    unique(list, errors);
}

pub(super) fn reference(name: &FieldRef<'_>, requests: &Requests<'_>, errors: &mut Errors) {
    let text = name.text();
    let is_known = match text.split_once('/') {
        None => requests.contains_key(text),
        Some((request, one)) => requests.get(request).is_some_and(|alternatives| alternatives.contains(one)),
    };
    text.split('/').for_each(|part| errors.named(&name.path, part, names::dns1123_label));
    if !is_known {
        let detail = "must be the name of a request in the claim or the name of a request and a subrequest \
                      separated by '/'";
        errors.invalid(&name.path, &text, detail);
    }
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

pub(super) fn effect(effect: &FieldRef<'_>, errors: &mut Errors) {
    if !effect.text().is_empty() {
        errors.one_of(&effect.path, effect.text(), &["NoExecute", "NoSchedule", "None"]);
    }
}

/// Validates the name of an attribute or capacity, such as `model` or `example.com/model`.
pub(super) fn attribute_name(name: &str, path: &Path, errors: &mut Errors) {
    let identifier = match name.split_once('/') {
        None => name,
        // Kubernetes does not check a name with several slashes.
        Some((_, rest)) if rest.contains('/') => return,
        Some(("", rest)) => {
            errors.invalid(path, &"", "the domain must not be empty");
            rest
        }
        Some((domain, rest)) => {
            driver_name(domain, path, errors);
            rest
        }
    };
    errors.max_bytes(path, identifier.len(), MAX_IDENTIFIER_BYTES);
    if !identifier.starts_with(|c: char| !c.is_ascii_digit())
        || !identifier.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    {
        let detail = "a valid C identifier must start with alphabetic character or '_', followed by a string of \
                      alphanumeric characters or '_' (e.g. 'my_name',  or 'MY_NAME',  or 'MyName', regex used for \
                      validation is '[A-Za-z_][A-Za-z0-9_]*')";
        errors.invalid(path, &identifier, detail);
    }
}

pub(super) fn pool_name(name: &FieldRef<'_>, errors: &mut Errors) {
    if required(name, "", errors) {
        errors.max_bytes(&name.path, name.text().len(), 253);
        name.text().split('/').for_each(|part| errors.named(&name.path, part, names::dns1123_subdomain));
    }
}

/// Validates the conditions that tell the scheduler whether a device is ready or has failed.
pub(super) fn binding_conditions(device: &FieldRef<'_>, errors: &mut Errors) {
    const READY: &str = "bindingConditions";
    const FAILED: &str = "bindingFailureConditions";
    for (field, other) in [(READY, FAILED), (FAILED, READY)] {
        let list = device.child(field);
        each(&list, MAX_BINDING_CONDITIONS, errors, |name, errors| {
            errors.named(&name.path, name.text(), names::qualified_name);
        });
        unique(&list, errors);
        if list.len() == 0 && device.child(other).len() > 0 {
            errors.invalid(&list.path, list.value, &format!("{field} are required to use {other}"));
        }
    }
    let ready: BTreeSet<&str> = device.child(READY).items().map(|name| name.text()).collect();
    for name in device.child(FAILED).items().filter(|name| ready.contains(name.text())) {
        errors.invalid(&name.path, name.value, &format!("{FAILED} must not overlap with {READY}"));
    }
}
