//! Validates admission policies and their bindings.

use std::collections::BTreeSet;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{one_of, required, required_name, required_one_of, selector};
use super::webhooks::{FAILURE_POLICIES, compiles, match_conditions, match_resources};
use crate::field::Errors;
use crate::names;
use crate::policy_expressions::{ResultType, Scope};

const MUTATING_OPERATIONS: [&str; 4] = ["*", "CONNECT", "CREATE", "UPDATE"];
const MAX_AUDIT_ANNOTATIONS: usize = 20;
const MAX_VALUE_EXPRESSION_BYTES: usize = 5 * 1024;

/// Validates the fields that validating and mutating policies share.
fn policy(spec: &FieldRef<'_>, errors: &mut Errors) {
    one_of(&spec.child("failurePolicy"), &FAILURE_POLICIES, errors);
    let parameters = spec.child("paramKind");
    if parameters.is_set() {
        parameter_kind(&parameters, errors);
    }
    let constraints = spec.child("matchConstraints");
    if constraints.is_set() {
        match_resources(&constraints, errors);
        required(&constraints.child("resourceRules"), "", errors);
    } else {
        errors.required(&constraints.path, "");
    }
}

fn variables(spec: &FieldRef<'_>, scope: Scope, errors: &mut Errors) {
    for variable in spec.child("variables").items() {
        let name = variable.child("name");
        let expression = variable.child("expression");
        if name.text().trim().is_empty() {
            errors.required(&name.path, "name is not specified");
        } else if !is_identifier(name.text()) {
            errors.invalid(&name.path, name.value, "must be a valid CEL identifier");
        }
        if expression.text().trim().is_empty() {
            errors.required(&expression.path, "expression is not specified");
        } else {
            compiles(&expression, scope, ResultType::Any, errors);
        }
    }
}

/// Returns the CEL environment of a policy's expressions.
fn scope_of(spec: &FieldRef<'_>) -> Scope {
    Scope::Policy { has_params: spec.child("paramKind").is_set() }
}

fn is_identifier(name: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '_';
    name.chars().all(is_allowed) && !name.starts_with(|c: char| c.is_ascii_digit()) && !crate::cel::is_reserved(name)
}

fn parameter_kind(field: &FieldRef<'_>, errors: &mut Errors) {
    let api_version = field.child("apiVersion");
    let kind = field.child("kind");
    let path = &api_version.path;
    let text = api_version.text();
    let parts: Vec<&str> = text.split('/').collect();
    let mut joined = |value: &str, problems: Vec<String>| {
        if !problems.is_empty() {
            errors.invalid(path, &value, &problems.join(","));
        }
    };
    match parts.as_slice() {
        [""] => errors.required(path, ""),
        [version] => joined(version, names::dns1035_label(version)),
        [group, version] => {
            if !group.is_empty() {
                joined(group, names::dns1123_subdomain(group));
            }
            if version.is_empty() {
                errors.invalid(path, &text, "version must be specified");
            } else {
                joined(version, names::dns1035_label(version));
            }
        }
        _ => errors.invalid(path, &text, &format!("unexpected GroupVersion string: {text}")),
    }
    if required(&kind, "", errors) {
        let problems = names::dns1035_label(&kind.text().to_lowercase());
        if !problems.is_empty() {
            let detail = format!("may have mixed case, but should otherwise match: {}", problems.join(","));
            errors.invalid(&kind.path, kind.value, &detail);
        }
    }
}

pub(super) fn validating(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    let scope = scope_of(&spec);
    policy(&spec, errors);
    match_conditions(&spec.child("matchConditions"), scope, errors);
    variables(&spec, scope, errors);
    let validations = spec.child("validations");
    let annotations = spec.child("auditAnnotations");
    if validations.len() == 0 && annotations.len() == 0 {
        let detail = "validations or auditAnnotations must contain at least one item";
        errors.required(&validations.path, detail);
        return errors.required(&annotations.path, detail);
    }
    validations.items().for_each(|item| validation(&item, scope, errors));
    if annotations.len() > MAX_AUDIT_ANNOTATIONS {
        let detail = format!("must not have more than {MAX_AUDIT_ANNOTATIONS} auditAnnotations");
        errors.invalid(&annotations.path, annotations.value, &detail);
    }
    let mut seen = BTreeSet::new();
    for annotation in annotations.items() {
        let key = annotation.child("key");
        let value = annotation.child("valueExpression");
        let full = format!("{}/{}", new.metadata.name, key.text());
        errors.named(&key.path, &full, names::qualified_name);
        let length = value.text().trim().len();
        if length == 0 {
            errors.required(&value.path, "valueExpression is not specified");
        } else if length > MAX_VALUE_EXPRESSION_BYTES {
            errors.required(&value.path, &format!("must not exceed {MAX_VALUE_EXPRESSION_BYTES} bytes in length"));
        } else {
            compiles(&value, scope, ResultType::Any, errors);
        }
        if !seen.insert(key.text()) {
            errors.duplicate(&key.path, &key.text());
        }
    }
}

fn validation(field: &FieldRef<'_>, scope: Scope, errors: &mut Errors) {
    let [expression, message, message_expression] =
        ["expression", "message", "messageExpression"].map(|name| field.child(name));
    if expression.text().trim().is_empty() {
        errors.required(&expression.path, "expression is not specified");
    } else {
        compiles(&expression, scope, ResultType::Condition, errors);
    }
    let is_blank = |field: &FieldRef<'_>| !field.text().is_empty() && field.text().trim().is_empty();
    if is_blank(&message_expression) {
        errors.invalid(&message_expression.path, message_expression.value, "must be non-empty if specified");
    } else if !message_expression.text().is_empty() {
        compiles(&message_expression, scope, ResultType::Text, errors);
    }
    if is_blank(&message) {
        errors.invalid(&message.path, message.value, "must be non-empty if specified");
    } else if message.text().trim().contains(['\n', '\r']) {
        errors.invalid(&message.path, message.value, "must not contain line breaks");
    }
    one_of(&field.child("reason"), &["Forbidden", "Invalid", "RequestEntityTooLarge"], errors);
}

pub(super) fn mutating(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    let scope = scope_of(&spec);
    policy(&spec, errors);
    mutating_operations(&spec.child("matchConstraints"), errors);
    match_conditions(&spec.child("matchConditions"), scope, errors);
    variables(&spec, scope, errors);
    let mutations = spec.child("mutations");
    required(&mutations, "mutations must contain at least one item", errors);
    mutations.items().for_each(|item| mutation(&item, scope, errors));
    required_one_of(&spec.child("reinvocationPolicy"), &["IfNeeded", "Never"], errors);
}

fn mutating_operations(field: &FieldRef<'_>, errors: &mut Errors) {
    let rules = field.child("resourceRules");
    for operation in rules.items().flat_map(|rule| rule.child("operations").items()) {
        errors.one_of(&rules.path.child("operations"), operation.text(), &MUTATING_OPERATIONS);
    }
}

fn mutation(field: &FieldRef<'_>, scope: Scope, errors: &mut Errors) {
    const TYPES: [(&str, &str); 2] = [("ApplyConfiguration", "applyConfiguration"), ("JSONPatch", "jsonPatch")];
    let patch_type = field.child("patchType");
    let Some((name, own_field)) = TYPES.iter().find(|(name, _)| *name == patch_type.text()) else {
        return errors.required_one_of(&patch_type.path, patch_type.text(), &TYPES.map(|(name, _)| name));
    };
    let patch = field.child(own_field);
    if !patch.is_set() {
        errors.required(&patch.path, &format!("must be specified when patchType is {name}"));
    } else if patch.child("expression").text().trim().is_empty() {
        errors.required(&patch.path.child("expression"), "");
    } else {
        compiles(&patch.child("expression"), scope, ResultType::Any, errors);
    }
    for (_, other) in TYPES.iter().filter(|(_, field_name)| field_name != own_field) {
        let patch = field.child(other);
        if patch.is_set() {
            let detail = format!("must not be specified when patchType is {name}");
            errors.invalid(&patch.path, &format!("{{{other}}}"), &detail);
        }
    }
}

/// Validates the fields that validating and mutating policy bindings share.
fn binding(spec: &FieldRef<'_>, errors: &mut Errors) {
    required_name(&spec.child("policyName"), names::dns1123_subdomain, errors);
    let parameters = spec.child("paramRef");
    if parameters.is_set() {
        parameter_reference(&parameters, errors);
    }
    match_resources(&spec.child("matchResources"), errors);
}

fn parameter_reference(field: &FieldRef<'_>, errors: &mut Errors) {
    const EXCLUSIVE: &str = "name and selector are mutually exclusive";
    let name = field.child("name");
    let selector_field = field.child("selector");
    let is_named = !name.text().is_empty();
    if is_named {
        errors.named(&name.path, name.text(), names::path_segment);
        if selector_field.is_set() {
            errors.forbidden(&name.path, EXCLUSIVE);
        }
    }
    selector(&selector_field, errors);
    match (is_named, selector_field.is_set()) {
        (true, true) => errors.forbidden(&selector_field.path, EXCLUSIVE),
        (false, false) => errors.required(&field.path, "one of name or selector must be specified"),
        _ => {}
    }
    required_one_of(&field.child("parameterNotFoundAction"), &["Deny", "Allow"], errors);
}

pub(super) fn validating_binding(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    binding(&spec, errors);
    let actions = spec.child("validationActions");
    let mut seen = BTreeSet::new();
    for action in actions.items() {
        errors.one_of(&action.path, action.text(), &["Audit", "Deny", "Warn"]);
        if !seen.insert(action.text()) {
            errors.duplicate(&action.path, action.value);
        }
    }
    if seen.contains("Deny") && seen.contains("Warn") {
        let detail = "must not contain both Deny and Warn (repeating the same validation failure information in the \
                      API response and headers serves no purpose)";
        errors.invalid(&actions.path, actions.value, detail);
    }
    required(&actions, "at least one validation action is required", errors);
}

pub(super) fn mutating_binding(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    binding(&spec, errors);
    mutating_operations(&spec.child("matchResources"), errors);
}
