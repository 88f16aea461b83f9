//! Validates admission webhooks, and the request matching rules that admission policies share with them.

use std::collections::BTreeSet;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{one_of, required, selector};
use crate::field::{Errors, Path};
use crate::names;
use crate::policy_expressions::{ResultType, Scope, check};

pub(super) const FAILURE_POLICIES: [&str; 2] = ["Fail", "Ignore"];
const MATCH_POLICIES: [&str; 2] = ["Equivalent", "Exact"];
const NO_SIDE_EFFECTS: [&str; 2] = ["None", "NoneOnDryRun"];
const OPERATIONS: [&str; 5] = ["*", "CONNECT", "CREATE", "DELETE", "UPDATE"];
const REVIEW_VERSIONS: [&str; 2] = ["v1", "v1beta1"];
const MAX_MATCH_CONDITIONS: usize = 64;
const URL_FORM: &str = "; desired format: https://host[/path]";

pub(super) fn configuration(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let mut seen = BTreeSet::new();
    for hook in new.field("webhooks").items() {
        webhook(&hook, errors);
        review_versions(&hook.child("admissionReviewVersions"), errors);
        let name = hook.child("name");
        if !name.text().is_empty() && !seen.insert(name.text()) {
            errors.duplicate(&name.path, name.value);
        }
    }
}

fn webhook(hook: &FieldRef<'_>, errors: &mut Errors) {
    full_name(&hook.child("name"), errors);
    hook.child("rules").items().for_each(|item| rule(&item, errors));
    one_of(&hook.child("failurePolicy"), &FAILURE_POLICIES, errors);
    one_of(&hook.child("matchPolicy"), &MATCH_POLICIES, errors);
    let effects = hook.child("sideEffects");
    if effects.is_set() {
        errors.one_of(&effects.path, effects.text(), &NO_SIDE_EFFECTS);
    } else {
        errors.required(&effects.path, "must specify one of None, NoneOnDryRun");
    }
    let seconds = hook.child("timeoutSeconds");
    if seconds.is_set() && !(1..=30).contains(&seconds.number()) {
        errors.invalid(&seconds.path, seconds.value, "the timeout value must be between 1 and 30 seconds");
    }
    selector(&hook.child("namespaceSelector"), errors);
    selector(&hook.child("objectSelector"), errors);
    one_of(&hook.child("reinvocationPolicy"), &["IfNeeded", "Never"], errors);
    client(&hook.child("clientConfig"), errors);
    match_conditions(&hook.child("matchConditions"), Scope::Webhook, errors);
}

/// Validates a name with at least three segments, such as `hook.example.com`.
fn full_name(name: &FieldRef<'_>, errors: &mut Errors) {
    if !required(name, "", errors) {
        return;
    }
    let problems = names::dns1123_subdomain(name.text());
    if !problems.is_empty() {
        errors.invalid(&name.path, name.value, &problems.join(","));
    } else if name.text().split('.').count() < 3 {
        errors.invalid(&name.path, name.value, "should be a domain with at least three segments separated by dots");
    }
}

fn client(config: &FieldRef<'_>, errors: &mut Errors) {
    let url = config.child("url");
    let service = config.child("service");
    match (url.is_set(), service.is_set()) {
        (true, false) => address(url.text(), &url.path, errors),
        (false, true) => {
            // Kubernetes swaps these two field names in its errors.
            for (field, reported) in [("namespace", "name"), ("name", "namespace")] {
                if service.child(field).text().is_empty() {
                    errors.required(&service.path.child(reported), "");
                }
            }
            let port = service.child("port");
            if !(1..=65_535).contains(&port.number()) {
                let detail = "port is not valid: must be between 1 and 65535, inclusive";
                errors.invalid(&port.path, port.value, detail);
            }
            let path = service.child("path");
            service_path(&path, errors);
        }
        _ => errors.required(&config.path, "exactly one of url or service is required"),
    }
}

/// The maximum length of a service path, in bytes. Kubernetes has no such limit. Squall needs one because each invalid
/// segment causes an error that repeats the whole path.
const MAX_PATH_BYTES: usize = 4_096;

/// Validates a service path, whose segments must be DNS names.
fn service_path(path: &FieldRef<'_>, errors: &mut Errors) {
    let text = path.text();
    let mut letters = text.chars();
    let first = letters.next();
    if text.is_empty() || text == "/" {
        return;
    }
    if text.len() > MAX_PATH_BYTES {
        return errors.too_long(&path.path, &format!("may not be more than {MAX_PATH_BYTES} bytes"));
    }
    if first != Some('/') {
        errors.invalid(&path.path, &text, "must start with a '/'");
    }
    // Kubernetes skips the first character, even if it is not a slash.
    let segments = letters.as_str();
    for (index, segment) in segments.strip_suffix('/').unwrap_or(segments).split('/').enumerate() {
        if segment.is_empty() {
            errors.invalid(&path.path, &text, &format!("segment[{index}] may not be empty"));
            continue;
        }
        for problem in names::dns1123_subdomain(segment) {
            errors.invalid(&path.path, &text, &format!("segment[{index}]: {problem}"));
        }
    }
}

fn address(url: &str, path: &Path, errors: &mut Errors) {
    let (scheme, rest) = url.split_once("://").unwrap_or(("", url));
    if scheme != "https" {
        errors.invalid(path, &scheme, &format!("'https' is the only allowed URL scheme{URL_FORM}"));
    }
    let (before, fragment) = rest.split_once('#').unwrap_or((rest, ""));
    let (before, query) = before.split_once('?').unwrap_or((before, ""));
    let authority = before.split('/').next().unwrap_or_default();
    let (user, host) = authority.rsplit_once('@').unwrap_or(("", authority));
    if host.is_empty() || scheme.is_empty() {
        errors.invalid(path, &"", &format!("host must be specified{URL_FORM}"));
    }
    for (value, what) in [(user, "user information is"), (fragment, "fragments are"), (query, "query parameters are")] {
        if !value.is_empty() {
            errors.invalid(path, &value, &format!("{what} not permitted in the URL"));
        }
    }
}

fn review_versions(versions: &FieldRef<'_>, errors: &mut Errors) {
    if !required(versions, "must specify one of v1, v1beta1", errors) {
        return;
    }
    let mut seen = BTreeSet::new();
    for version in versions.items() {
        if seen.insert(version.text()) {
            errors.named(&version.path, version.text(), names::dns1035_label);
        } else {
            errors.invalid(&version.path, version.value, "duplicate version");
        }
    }
    if !REVIEW_VERSIONS.iter().any(|known| seen.contains(known)) {
        errors.invalid(&versions.path, versions.value, "must include at least one of v1, v1beta1");
    }
}

/// Validates a rule that matches operations on resources.
fn rule(rule: &FieldRef<'_>, errors: &mut Errors) {
    let operations = rule.child("operations");
    required(&operations, "", errors);
    exclusive_wildcard(&operations, "operations", errors);
    operations.items().for_each(|operation| errors.one_of(&operation.path, operation.text(), &OPERATIONS));
    let groups = rule.child("apiGroups");
    let versions = rule.child("apiVersions");
    required(&groups, "", errors);
    exclusive_wildcard(&groups, "API groups", errors);
    required(&versions, "", errors);
    exclusive_wildcard(&versions, "API versions", errors);
    for version in versions.items() {
        required(&version, "", errors);
    }
    resources(&rule.child("resources"), errors);
    one_of(&rule.child("scope"), &["*", "Cluster", "Namespaced"], errors);
}

/// Reports a list that contains other values together with `*`.
fn exclusive_wildcard(list: &FieldRef<'_>, others: &str, errors: &mut Errors) {
    if list.len() > 1 && list.items().any(|value| value.text() == "*") {
        errors.invalid(&list.path, list.value, &format!("if '*' is present, must not specify other {others}"));
    }
}

fn resources(list: &FieldRef<'_>, errors: &mut Errors) {
    required(list, "", errors);
    let mut with_all_subresources = BTreeSet::new();
    let mut of_all_resources = BTreeSet::new();
    let mut has_plain_resource = false;
    for resource in list.items() {
        let text = resource.text();
        if text.is_empty() {
            errors.required(&resource.path, "");
            continue;
        }
        let Some((parent, subresource)) = text.split_once('/') else {
            has_plain_resource = text != "*";
            continue;
        };
        for (present, found) in [
            (format!("{parent}/*"), with_all_subresources.contains(parent)),
            (format!("*/{subresource}"), of_all_resources.contains(subresource)),
        ] {
            if found {
                let detail = format!("if '{present}' is present, must not specify {text}");
                errors.invalid(&resource.path, resource.value, &detail);
            }
        }
        if subresource == "*" {
            with_all_subresources.insert(parent);
        }
        if parent == "*" {
            of_all_resources.insert(subresource);
        }
    }
    let has = |text: &str| list.items().any(|resource| resource.text() == text);
    if list.len() > 1 && has("*/*") {
        errors.invalid(&list.path, list.value, "if '*/*' is present, must not specify other resources");
    }
    if has("*") && has_plain_resource {
        let detail = "if '*' is present, must not specify other resources without subresources";
        errors.invalid(&list.path, list.value, detail);
    }
}

/// Validates the `MatchResources` of a policy or binding.
pub(super) fn match_resources(field: &FieldRef<'_>, errors: &mut Errors) {
    if !field.is_set() {
        return;
    }
    one_of(&field.child("matchPolicy"), &MATCH_POLICIES, errors);
    selector(&field.child("namespaceSelector"), errors);
    selector(&field.child("objectSelector"), errors);
    for list in ["resourceRules", "excludeResourceRules"].map(|name| field.child(name)) {
        for item in list.items() {
            let mut seen = BTreeSet::new();
            for name in item.child("resourceNames").items() {
                errors.named(&name.path, name.text(), names::path_segment);
                if !seen.insert(name.text()) {
                    errors.duplicate(&name.path, name.value);
                }
            }
            rule(&item, errors);
        }
    }
}

/// Reports an expression that cannot be compiled.
pub(super) fn compiles(expression: &FieldRef<'_>, scope: Scope, result_type: ResultType, errors: &mut Errors) {
    if let Err(problem) = check(expression.text(), scope, result_type) {
        errors.invalid(&expression.path, expression.value, &problem);
    }
}

/// Validates the CEL conditions that select requests.
pub(super) fn match_conditions(list: &FieldRef<'_>, scope: Scope, errors: &mut Errors) {
    if list.len() > MAX_MATCH_CONDITIONS {
        errors.too_many(&list.path, list.len(), MAX_MATCH_CONDITIONS);
    }
    let mut seen = BTreeSet::new();
    for condition in list.items() {
        let expression = condition.child("expression");
        let name = condition.child("name");
        if expression.text().trim().is_empty() {
            errors.required(&expression.path, "");
        } else {
            compiles(&expression, scope, ResultType::Condition, errors);
        }
        if required(&name, "", errors) {
            errors.named(&name.path, name.text(), names::qualified_name);
        }
        if !name.text().is_empty() && !seen.insert(name.text()) {
            errors.duplicate(&name.path, name.value);
        }
    }
}
