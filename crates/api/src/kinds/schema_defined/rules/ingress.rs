//! Validates Ingresses and IngressClasses.

use std::net::IpAddr;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{domain_path, immutable, name, required, required_name};
use crate::field::{Errors, Path};
use crate::names;

const CLASS_ANNOTATION: &str = "kubernetes.io/ingress.class";
/// Sequences that no path may contain, since servers treat them differently.
const INVALID_PATH_SEQUENCES: [&str; 5] = ["//", "/./", "/../", "%2f", "%2F"];

pub(super) fn ingress(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    let rules = spec.child("rules");
    let default = spec.child("defaultBackend");
    let class = spec.child("ingressClassName");
    if rules.len() == 0 && !default.is_set() {
        errors.invalid(&spec.path, rules.value, "either `defaultBackend` or `rules` must be specified");
    }
    if default.is_set() {
        backend(&default, errors);
    }
    rules.items().for_each(|rule| route(&rule, errors));
    for tls in spec.child("tls").items() {
        tls.child("hosts").items().for_each(|host| host_name(&host, errors));
        name(&tls.child("secretName"), names::dns1123_subdomain, errors);
    }
    if class.is_set() {
        errors.named(&class.path, class.text(), names::dns1123_subdomain);
    }
    if let Some(annotation) = new.metadata.annotations.get(CLASS_ANNOTATION)
        && old.is_none()
        && class.is_set()
        && annotation != class.text()
    {
        let path = Path::new("annotations").child(CLASS_ANNOTATION);
        errors.invalid(&path, annotation, "must match `ingressClassName` when both are specified");
    }
}

fn host_name(host: &FieldRef<'_>, errors: &mut Errors) {
    let rule = if host.text().contains('*') { names::wildcard_subdomain } else { names::dns1123_subdomain };
    errors.named(&host.path, host.text(), rule);
}

fn route(rule: &FieldRef<'_>, errors: &mut Errors) {
    let host = rule.child("host");
    let http = rule.child("http");
    if !host.text().is_empty() {
        if host.text().parse::<IpAddr>().is_ok() {
            errors.invalid(&host.path, host.value, "must be a DNS name, not an IP address");
        }
        host_name(&host, errors);
    }
    if http.is_set() {
        let paths = http.child("paths");
        required(&paths, "", errors);
        paths.items().for_each(|path| http_path(&path, errors));
    }
}

fn http_path(field: &FieldRef<'_>, errors: &mut Errors) {
    let path_type = field.child("pathType");
    let path = field.child("path");
    if !path_type.is_set() {
        return errors.required(&path_type.path, "pathType must be specified");
    }
    let text = path.text();
    let mut invalid = |detail: &str| errors.invalid(&path.path, &text, detail);
    match path_type.text() {
        "Exact" | "Prefix" => {
            if !text.starts_with('/') {
                invalid("must be an absolute path");
            }
            for sequence in INVALID_PATH_SEQUENCES.iter().filter(|sequence| text.contains(**sequence)) {
                invalid(&format!("must not contain '{sequence}'"));
            }
            for end in ["/..", "/."].iter().filter(|end| text.ends_with(**end)) {
                invalid(&format!("cannot end with '{end}'"));
            }
        }
        "ImplementationSpecific" if !text.is_empty() && !text.starts_with('/') => invalid("must be an absolute path"),
        "ImplementationSpecific" => {}
        other => errors.not_supported(&path_type.path, &other, &["Exact", "ImplementationSpecific", "Prefix"]),
    }
    backend(&field.child("backend"), errors);
}

fn backend(field: &FieldRef<'_>, errors: &mut Errors) {
    let resource = field.child("resource");
    let service = field.child("service");
    match (resource.is_set(), service.is_set()) {
        (true, true) => errors.invalid(&field.path, &"", "cannot set both resource and service backends"),
        (true, false) => reference(&resource, errors),
        (false, true) => {
            required_name(&service.child("name"), names::dns1123_label, errors);
            let port = service.child("port");
            let by_name = port.child("name");
            let number = port.child("number");
            match (!by_name.text().is_empty(), number.number() != 0) {
                (true, true) => errors.invalid(&field.path, &"", "cannot set both port name & port number"),
                (true, false) => errors.named(&by_name.path, by_name.text(), names::port_name),
                (false, true) => errors.in_range(&number.path, number.number(), 1..=65_535),
                (false, false) => errors.required(&field.path, "port name or number is required"),
            }
        }
        (false, false) => errors.invalid(&field.path, &"", "resource or service backend is required"),
    }
}

fn reference(field: &FieldRef<'_>, errors: &mut Errors) {
    let group = field.child("apiGroup");
    if group.is_set() {
        errors.named(&group.path, group.text(), names::dns1123_subdomain);
    }
    required_name(&field.child("kind"), names::path_segment, errors);
    required_name(&field.child("name"), names::path_segment, errors);
}

pub(super) fn class(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    let controller = spec.child("controller");
    let parameters = spec.child("parameters");
    if let Some(old) = old {
        immutable(&controller, &old.field("spec").child("controller"), errors);
    }
    errors.max_bytes(&controller.path, controller.text().len(), 250);
    domain_path(&controller, errors);
    if !parameters.is_set() {
        return;
    }
    reference(&parameters, errors);
    let scope = parameters.child("scope");
    let namespace = parameters.child("namespace");
    match (scope.text(), namespace.is_set()) {
        ("Namespace", false) => errors.required(&namespace.path, "`parameters.scope` is set to 'Namespace'"),
        ("Namespace", true) => errors.named(&namespace.path, namespace.text(), names::dns1123_label),
        ("Cluster", true) => errors.forbidden(&namespace.path, "`parameters.scope` is set to 'Cluster'"),
        ("Cluster", false) => {}
        (other, _) => errors.not_supported(&scope.path, &other, &["Cluster", "Namespace"]),
    }
}
