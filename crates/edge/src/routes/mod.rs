//! Parses Ingresses, HTTPRoutes and GRPCRoutes into one form, the [`Rule`].

mod filter;
mod gateway;
mod ingress;
mod pattern;
mod rule;

use std::collections::BTreeSet;

use serde_json::Value;

pub(crate) use filter::Filter;
pub(crate) use ingress::aliases;
pub use ingress::uses_regex;
pub(crate) use rule::Request;
pub use rule::{Backend, BackendPort, Canary, RouteKind, Rule};

use crate::json;

/// The limit on the rules of one object. Hosts and matches multiply, so a small object could otherwise have millions.
pub(crate) const MAX_RULES: usize = 4_096;
/// The limit on the bytes of a string in a route. Each rule has its own copy of the strings that apply to it.
pub(crate) const MAX_STRING: usize = 4_096;

/// Returns the rules of a route, or none for an object of another kind. `namespace` applies if the object has none.
#[must_use]
pub fn parse(object: &Value, namespace: &str) -> Vec<Rule> {
    parse_with(object, namespace, &BTreeSet::new())
}

/// Like [`parse`], but an Ingress has regular expressions as the paths of `regex_hosts`.
pub(crate) fn parse_with(object: &Value, namespace: &str, regex_hosts: &BTreeSet<&str>) -> Vec<Rule> {
    let namespace = json::stated(object, "/metadata/namespace").unwrap_or(namespace);
    let name = json::name(object);
    match json::kind(object) {
        // Without the string, such as a host, a rule would match more requests. So the whole route is ignored.
        "Ingress" | "HTTPRoute" | "GRPCRoute" if object.get("spec").is_some_and(has_long_string) => {
            tracing::warn!(namespace, name, "ignoring a route that has a string of more than {MAX_STRING} bytes");
            Vec::new()
        }
        "Ingress" => {
            for key in ingress::long_annotations(object) {
                tracing::warn!(namespace, name, key, "ignoring an annotation of more than {MAX_STRING} bytes");
            }
            ingress::rules(object, namespace, regex_hosts).take(MAX_RULES).collect()
        }
        "HTTPRoute" => gateway::rules(object, namespace, RouteKind::Http).take(MAX_RULES).collect(),
        "GRPCRoute" => gateway::rules(object, namespace, RouteKind::Grpc).take(MAX_RULES).collect(),
        _ => Vec::new(),
    }
}

fn has_long_string(value: &Value) -> bool {
    match value {
        Value::String(text) => text.len() > MAX_STRING,
        Value::Array(items) => items.iter().any(has_long_string),
        Value::Object(fields) => fields.values().any(has_long_string),
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}

#[cfg(test)]
mod tests;
