//! Reads Ingresses, Gateway API routes, ReferenceGrants and vendor-specific routes.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;
use squall_edge::routes::{self, Rule};

use super::json::{field, items, text};
use crate::knowledge::INFRASTRUCTURE;

/// The API group of Gateway API.
pub const GATEWAY_GROUP: &str = "gateway.networking.k8s.io";

/// An Ingress, or a route of Gateway API.
#[derive(Debug, Clone)]
pub struct Route {
    /// The rules that match HTTP requests. A route for another protocol has none.
    pub rules: Vec<Rule>,
    /// The Services that the route names.
    pub services: Vec<RoutedService>,
    /// The host names.
    pub hosts: Vec<String>,
    /// `ingressClassName`.
    pub class: Option<String>,
    /// The namespace of each Gateway that the route is attached to; `None` means the route's namespace.
    pub gateway_namespaces: Vec<Option<String>>,
    /// Maps a rule's JSON pointer to its retry count. Rules without `retry` are absent.
    pub retries: BTreeMap<String, u32>,
}

/// A Service that a route names.
#[derive(Debug, Clone)]
pub struct RoutedService {
    /// The JSON pointer of the name.
    pub pointer: String,
    /// The namespace of the Service.
    pub namespace: String,
    /// The name of the Service.
    pub name: String,
}

/// The `spec` of a ReferenceGrant.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct ReferenceGrant {
    from: Vec<GrantedObjects>,
    to: Vec<GrantedObjects>,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
struct GrantedObjects {
    kind: String,
    namespace: Option<String>,
    name: Option<String>,
}

impl Route {
    pub fn read(json: &Value, namespace: &str) -> Self {
        let rules = || items(json, "/spec/rules");
        let hosts = items(json, "/spec/hostnames").chain(rules().map(|rule| &rule["host"]));
        let retries = rules().enumerate().filter(|(_, rule)| rule["retry"].is_object()).filter_map(|(index, rule)| {
            let attempts = rule["retry"]["attempts"].as_u64().unwrap_or(1);
            Some((format!("/spec/rules/{index}"), attempts.try_into().ok()?))
        });
        Self {
            rules: routes::parse(json, namespace),
            services: services(json, namespace),
            hosts: hosts.filter_map(Value::as_str).map(str::to_owned).collect(),
            class: field(json, "/spec/ingressClassName"),
            gateway_namespaces: items(json, "/spec/parentRefs").map(|parent| field(parent, "/namespace")).collect(),
            retries: retries.collect(),
        }
    }
}

impl ReferenceGrant {
    /// Whether routes of `kind` in `namespace` may refer to `service`. That Service is in the grant's own namespace.
    pub fn allows(&self, kind: &str, namespace: &str, service: &str) -> bool {
        let is_service = |to: &GrantedObjects| {
            to.kind == "Service" && to.name.as_ref().is_none_or(|name| name.is_empty() || name == service)
        };
        self.from.iter().any(|from| from.kind == kind && from.namespace.as_deref() == Some(namespace))
            && self.to.iter().any(is_service)
    }
}

fn services(json: &Value, namespace: &str) -> Vec<RoutedService> {
    let (list, inner) = match json["kind"] == "Ingress" {
        true => ("/http/paths", "/backend/service"),
        false => ("/backendRefs", ""),
    };
    let in_rules = items(json, "/spec/rules").enumerate().flat_map(|(rule, fields)| {
        (0..items(fields, list).len()).map(move |index| format!("/spec/rules/{rule}{list}/{index}{inner}"))
    });
    let found = in_rules.chain(["/spec/defaultBackend/service".to_owned()]).filter_map(|pointer| {
        let backend = json.pointer(&pointer).filter(|backend| ["", "Service"].contains(&text(backend, "/kind")))?;
        Some(RoutedService {
            pointer: format!("{pointer}/name"),
            namespace: backend["namespace"].as_str().unwrap_or(namespace).to_owned(),
            name: field(backend, "/name"),
        })
    });
    found.collect()
}

/// Returns the namespace and the name of each Service that a vendor-specific route may send requests to.
pub fn mentioned_services(json: &Value, namespace: &str) -> Vec<[String; 2]> {
    let mut names = Vec::new();
    if INFRASTRUCTURE.route_kinds.contains(text(json, "/kind")) {
        collect_names(&json["spec"], &mut names);
    }
    let namespace = Some(text(json, "/spec/service/namespace")).filter(|name| !name.is_empty()).unwrap_or(namespace);
    names.into_iter().map(|name| [namespace, name].map(str::to_owned)).collect()
}

/// Collects the possible Service names in a route's spec.
fn collect_names<'a>(value: &'a Value, names: &mut Vec<&'a str>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| collect_names(item, names)),
        Value::Object(fields) => {
            names.extend(["name", "host"].iter().filter_map(|field| fields.get(*field)?.as_str()?.split('.').next()));
            fields.values().for_each(|field| collect_names(field, names));
        }
        _ => {}
    }
}
