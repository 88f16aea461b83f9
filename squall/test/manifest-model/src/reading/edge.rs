//! Reads the settings of the ingress controller or load balancer in front of a Service.

use serde_json::Value;
use squall_edge::{Refusal, Settings};
use squall_workload::object::Object;

use crate::manifests::Manifests;

/// The kinds of object that configure a route's controller or a load balancer.
const RELATED_KINDS: [&str; 9] = [
    "BackendConfig",
    "BackendTrafficPolicy",
    "GCPBackendPolicy",
    "Gateway",
    "GatewayClass",
    "IngressClass",
    "IngressClassParams",
    "Middleware",
    "TargetGroupBinding",
];

/// The objects that describe an *edge*: the ingress controller, gateway or load balancer in front of a Service.
pub struct EdgeObjects<'a> {
    manifests: &'a Manifests,
    related: Vec<&'a Value>,
}

impl<'a> EdgeObjects<'a> {
    pub fn new(manifests: &'a Manifests) -> Self {
        let documents = manifests.accepted().map(|index| manifests.document(index));
        let related = documents.filter(|document| RELATED_KINDS.contains(&document.kind()));
        Self { manifests, related: related.map(|document| &document.json).collect() }
    }

    /// Detects the settings of the edge in front of `service`. `route` is the document index of a route. If `route` is
    /// `None`, the edge is the Service's load balancer.
    pub fn detect(&self, route: Option<usize>, service: &Object) -> Option<Settings> {
        squall_edge::detect(route.map(|index| &self.manifests.document(index).json), &service.json, &self.related)
    }

    /// Returns why a route's controller refuses a backend. `route` is a document index, and `backend` is a JSON
    /// pointer.
    pub fn refusal(&self, route: usize, backend: &str, service: &Object) -> Option<Refusal> {
        squall_edge::refusal(&self.manifests.document(route).json, backend, &service.json, &self.related)
    }
}
