//! Finds the Services that get requests from the apiserver, or through a route such as an Ingress.

use std::collections::{HashMap, HashSet};

use super::manifests::Manifests;
use super::route_references::Reference;

/// How traffic from outside reaches the Services.
#[derive(Debug, Default)]
pub struct Routes {
    /// The backends of Ingresses, HTTPRoutes and GRPCRoutes, by the index of their Service.
    pub references: HashMap<usize, Vec<Reference>>,
    /// The Services that may get requests from the apiserver or through vendor-specific routes. Each entry is a
    /// namespace and a name.
    pub mentioned: HashSet<[String; 2]>,
}

/// Returns the routes to the Services.
pub fn routes(manifests: &Manifests, references: &[Reference]) -> Routes {
    let mut routes = Routes::default();
    for reference in references {
        routes.references.entry(reference.service).or_default().push(reference.clone());
    }
    routes.mentioned.extend(manifests.apiserver_callees().map(|callee| callee.map(str::to_owned)));
    routes.mentioned.extend(manifests.accepted().flat_map(|index| manifests.content(index).mentioned_services.clone()));
    routes
}
