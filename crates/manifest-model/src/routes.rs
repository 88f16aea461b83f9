//! Finds the Services that requests from outside reach: through a route of any kind, or from the apiserver.

use std::collections::{HashMap, HashSet};

use serde_json::Value;

use super::manifests::Manifests;
use super::profile::knowledge::INFRASTRUCTURE;
use super::route_references::Reference;

/// How traffic from outside reaches the Services.
#[derive(Debug, Default)]
pub struct Routes {
    /// The backends of Ingresses, HTTPRoutes and GRPCRoutes, by the index of their Service.
    pub references: HashMap<usize, Vec<Reference>>,
    /// The namespaces and names of the Services that other kinds of routes, or the apiserver, may send requests to.
    pub mentioned: HashSet<[String; 2]>,
}

/// Returns the routes to the Services.
pub fn routes(manifests: &Manifests, references: &[Reference]) -> Routes {
    let mut routes = Routes::default();
    for reference in references {
        routes.references.entry(reference.service).or_default().push(reference.clone());
    }
    routes.mentioned.extend(manifests.apiserver_callees().map(|callee| callee.map(str::to_owned)));
    let apis = manifests.objects_of("APIService").map(|object| manifests.document(object.document));
    for document in manifests.custom.iter().map(|index| manifests.document(*index)).chain(apis) {
        let mut names = Vec::new();
        if INFRASTRUCTURE.route_kinds.contains(document.kind()) {
            collect_names(&document.json["spec"], &mut names);
        }
        let namespace = Some(document.text("/spec/service/namespace")).filter(|name| !name.is_empty());
        let namespace = namespace.unwrap_or(document.namespace_or(&manifests.target.namespace));
        routes.mentioned.extend(names.into_iter().map(|name| [namespace, name].map(str::to_owned)));
    }
    routes
}

/// Collects the strings in a route's spec that may be Service names.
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
