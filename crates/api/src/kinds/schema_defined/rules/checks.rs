//! The checks that several kinds share.

use serde_json::Value;
use squall_proto::meta::v1::{Condition, LabelSelector};

use super::super::field_ref::FieldRef;
use crate::field::Errors;
use crate::kinds::label_selector::check_selector;
use crate::kinds::status_rules::validate_conditions;
use crate::names::{self, Rule};

/// The maximum length of a manager name, in bytes.
const MAX_MANAGER_BYTES: usize = 63;

/// Reports a value that is missing or empty. Returns whether the value is present.
pub fn required(field: &FieldRef<'_>, detail: &str, errors: &mut Errors) -> bool {
    let is_missing = match field.value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(entries) => entries.is_empty(),
        _ => false,
    };
    if is_missing {
        errors.required(&field.path, detail);
    }
    !is_missing
}

/// Reports a name that is missing or violates `rule`.
pub fn required_name(field: &FieldRef<'_>, rule: Rule, errors: &mut Errors) {
    if required(field, "", errors) {
        errors.named(&field.path, field.text(), rule);
    }
}

/// Reports an optional name that violates `rule`.
pub fn name(field: &FieldRef<'_>, rule: Rule, errors: &mut Errors) {
    if !field.text().is_empty() {
        errors.named(&field.path, field.text(), rule);
    }
}

/// Reports an optional string that is not in `allowed`.
pub fn one_of(field: &FieldRef<'_>, allowed: &[&str], errors: &mut Errors) {
    if field.is_set() {
        errors.one_of(&field.path, field.text(), allowed);
    }
}

/// Reports a string that is missing or not in `allowed`.
pub fn required_one_of(field: &FieldRef<'_>, allowed: &[&str], errors: &mut Errors) {
    errors.required_one_of(&field.path, field.text(), allowed);
}

/// Reports negative numbers among these fields.
pub fn non_negative(parent: &FieldRef<'_>, fields: &[&str], errors: &mut Errors) {
    for field in fields {
        let field = parent.child(field);
        errors.non_negative(&field.path, field.number());
    }
}

/// Reports a changed value.
pub fn immutable(new: &FieldRef<'_>, old: &FieldRef<'_>, errors: &mut Errors) {
    if new.value != old.value {
        errors.invalid_text(&new.path, new.to_go_string(), "field is immutable");
    }
}

/// Validates a label selector, if there is one. Returns `false` if the selector is invalid.
pub fn selector(field: &FieldRef<'_>, errors: &mut Errors) -> bool {
    field.typed::<LabelSelector>().is_none_or(|selector| check_selector(&selector, &field.path, errors))
}

/// Validates a list of standard conditions.
pub fn conditions(list: &FieldRef<'_>, errors: &mut Errors) {
    validate_conditions(&list.typed::<Vec<Condition>>().unwrap_or_default(), &list.path, errors);
}

/// Validates a path that begins with a domain, such as `example.com/name`.
pub fn domain_path(field: &FieldRef<'_>, errors: &mut Errors) {
    let path = &field.path;
    let text = field.text();
    if !required(field, "", errors) {
        return;
    }
    let Some((domain, rest)) = text.split_once('/').filter(|(domain, rest)| !domain.is_empty() && !rest.is_empty())
    else {
        return errors.invalid(path, &text, "must be a domain-prefixed path (such as \"acme.io/foo\")");
    };
    errors.named(path, domain, names::dns1123_subdomain);
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "/-._~%!$&'()*+,;=:".contains(c);
    if !rest.chars().all(is_allowed) {
        let detail = r"Invalid path (regex used for validation is '[A-Za-z0-9/\-._~%!$&'()*+,;=:]+')";
        errors.invalid(path, &rest, detail);
    }
}

/// Validates the name of the controller that manages an object. The name must be a domain-prefixed path.
pub fn manager(field: &FieldRef<'_>, errors: &mut Errors) {
    if field.is_set() {
        domain_path(field, errors);
        errors.max_bytes(&field.path, field.text().len(), MAX_MANAGER_BYTES);
    }
}
