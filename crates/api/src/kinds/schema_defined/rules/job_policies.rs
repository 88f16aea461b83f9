//! Validates the pod failure, success and pod replacement policies of a Job.

use std::collections::BTreeSet;

use serde_json::Value;

use super::super::field_ref::FieldRef;
use super::checks::required;
use super::indexes::{self, is_indexed};
use crate::field::Errors;
use crate::names;

const ACTIONS: [&str; 4] = ["Count", "FailIndex", "FailJob", "Ignore"];
const STATUSES: [&str; 3] = ["False", "True", "Unknown"];
const MAX_RULES: usize = 20;
const MAX_PATTERNS: usize = 20;
const MAX_EXIT_CODES: usize = 255;
const MAX_INDEXES_BYTES: usize = 64 * 1024;

/// Validates the policies in a Job's spec.
pub(super) fn validate(spec: &FieldRef<'_>, errors: &mut Errors) {
    let failure = spec.child("podFailurePolicy");
    if failure.is_set() {
        let rules = failure.child("rules");
        bounded_items(&rules, MAX_RULES, errors).iter().for_each(|rule| failure_rule(spec, rule, errors));
    }
    let success = spec.child("successPolicy");
    if success.is_set() {
        if is_indexed(spec) {
            let rules = success.child("rules");
            required(&rules, "at least one rules must be specified when the successPolicy is specified", errors);
            bounded_items(&rules, MAX_RULES, errors).iter().for_each(|rule| success_rule(spec, rule, errors));
        } else {
            errors.invalid(&success.path, success.value, "requires indexed completion mode");
        }
    }
    let replacement = spec.child("podReplacementPolicy");
    if replacement.is_set() {
        let allowed = if failure.is_set() { &["Failed"][..] } else { &["Failed", "TerminatingOrFailed"] };
        errors.one_of(&replacement.path, replacement.text(), allowed);
    }
}

/// Returns the elements of a list. If there are more than `max`, reports an error and returns no elements.
fn bounded_items<'a>(list: &FieldRef<'a>, max: usize, errors: &mut Errors) -> Vec<FieldRef<'a>> {
    if list.len() > max {
        errors.too_many(&list.path, list.len(), max);
        return Vec::new();
    }
    list.items().collect()
}

/// Formats the allowed values as Go does.
fn valid_values(values: &[&str]) -> String {
    format!("valid values: [{}]", values.iter().map(|value| format!("{value:?}")).collect::<Vec<_>>().join(" "))
}

fn failure_rule(spec: &FieldRef<'_>, rule: &FieldRef<'_>, errors: &mut Errors) {
    let action = rule.child("action");
    match action.text() {
        "" => errors.required(&action.path, &valid_values(&ACTIONS)),
        "FailIndex" if !spec.child("backoffLimitPerIndex").is_set() => {
            errors.invalid(&action.path, action.value, "requires the backoffLimitPerIndex to be set");
        }
        text => errors.one_of(&action.path, text, &ACTIONS),
    }
    let codes = rule.child("onExitCodes");
    let conditions = rule.child("onPodConditions");
    if codes.is_set() {
        exit_codes(spec, &codes, errors);
    }
    for pattern in bounded_items(&conditions, MAX_PATTERNS, errors) {
        errors.named(&pattern.path.child("type"), pattern.child("type").text(), names::qualified_name);
        let status = pattern.child("status");
        match status.text() {
            "" => errors.required(&status.path, &valid_values(&STATUSES)),
            text => errors.one_of(&status.path, text, &STATUSES),
        }
    }
    match (codes.is_set(), conditions.len() > 0) {
        (true, true) => {
            let detail = "specifying both OnExitCodes and OnPodConditions is not supported";
            errors.invalid_whole(&rule.path, detail);
        }
        (false, false) => {
            let detail = "specifying one of OnExitCodes and OnPodConditions is required";
            errors.invalid_whole(&rule.path, detail);
        }
        _ => {}
    }
}

fn exit_codes(spec: &FieldRef<'_>, codes: &FieldRef<'_>, errors: &mut Errors) {
    const OPERATORS: [&str; 2] = ["In", "NotIn"];
    let operator = codes.child("operator");
    match operator.text() {
        "" => errors.required(&operator.path, &valid_values(&OPERATORS)),
        text => errors.one_of(&operator.path, text, &OPERATORS),
    }
    let pod = spec.child("template").child("spec");
    let containers = pod.child("containers").items().chain(pod.child("initContainers").items());
    let container = codes.child("containerName");
    if container.is_set() && !containers.map(|container| container.child("name").text()).any(|n| n == container.text())
    {
        let detail = "must be one of the container or initContainer names in the pod template";
        errors.invalid(&container.path, container.value, detail);
    }
    let values = codes.child("values");
    if values.len() == 0 {
        errors.invalid(&values.path, values.value, "at least one value is required");
    }
    let mut seen = BTreeSet::new();
    for value in bounded_items(&values, MAX_EXIT_CODES, errors) {
        if operator.text() == "In" && value.number() == 0 {
            errors.invalid(&value.path, value.value, "must not be 0 for the In operator");
        }
        if !seen.insert(value.number()) {
            errors.duplicate(&value.path, value.value);
        }
    }
    let numbers: Vec<i64> = values.items().map(|value| value.number()).collect();
    if !numbers.is_sorted() {
        errors.invalid(&values.path, values.value, "must be ordered");
    }
}

fn success_rule(spec: &FieldRef<'_>, rule: &FieldRef<'_>, errors: &mut Errors) {
    let count = rule.child("succeededCount");
    let succeeded = rule.child("succeededIndexes");
    let completions = spec.child("completions").number();
    if !count.is_set() && !succeeded.is_set() {
        errors.required(&rule.path, "at least one of succeededCount or succeededIndexes must be specified");
    }
    let mut total = 0;
    if let Value::String(text) = succeeded.value {
        errors.max_bytes(&succeeded.path, text.len(), MAX_INDEXES_BYTES);
        match indexes::count(text, completions) {
            Ok(found) => total = found,
            Err(problem) => {
                let detail = format!("error parsing succeededIndexes: {problem}");
                errors.invalid(&succeeded.path, succeeded.value, &detail);
            }
        }
    }
    errors.non_negative(&count.path, count.number());
    let mut limit = |max: i64, counted: &str| {
        if count.number() > max {
            let detail = format!("must be less than or equal to {max} (the number of {counted})");
            errors.invalid(&count.path, count.value, &detail);
        }
    };
    limit(completions, "specified completions");
    if succeeded.is_set() {
        limit(total, "indexes in the specified succeededIndexes field");
    }
}
