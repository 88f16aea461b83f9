//! Finds the Ingresses that the apiserver's validation accepts, but that their controller does not serve.

use serde_json::Value;

use super::class::{Class, Product, annotated_class, class_of, hinted_by};
use super::cloud::{alb_target_type, has_node_port};
use crate::json::{kind, text};

/// The values of the class annotation that select GKE's controller.
const GKE_CLASSES: [&str; 3] = ["gce", "gce-internal", "gce-regional-external"];

/// Why a controller does not serve a backend of an Ingress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refusal {
    /// GKE ignores an Ingress that has this class only in `ingressClassName`.
    ClassField(String),
    /// The instance targets of AWS need a node port, and the Service has none.
    NoNodePort,
    /// The webhook of ingress-nginx accepts this path only with the type `ImplementationSpecific`.
    PathType(String),
}

/// Returns why the controller of `route` does not serve the backend at the JSON pointer `backend`, which leads to
/// `service`. Annotations alone do not identify the controller here, so a route of an unknown class is never refused.
#[must_use]
pub fn refusal(route: &Value, backend: &str, service: &Value, related: &[&Value]) -> Option<Refusal> {
    let ("Ingress", Class::Known(product)) = (kind(route), class_of(route, related)) else { return None };
    match product {
        Product::Gce => {
            let class = text(route, "/spec/ingressClassName");
            let is_ignored = GKE_CLASSES.contains(&class) && annotated_class(route).is_none();
            is_ignored.then(|| Refusal::ClassField(class.to_owned()))
        }
        Product::Alb => {
            let needs_node_port = alb_target_type(route, service, related) == Some("instance");
            (needs_node_port && !has_node_port(service)).then_some(Refusal::NoNodePort)
        }
        // F5's controller also calls its class `nginx`, but has other annotations.
        Product::Nginx if hinted_by(route) == Some(Product::Nginx) => {
            let entry = route.pointer(backend.strip_suffix("/backend")?)?;
            let path = text(entry, "/path");
            let is_plain = path.chars().all(|c| c.is_ascii_alphanumeric() || "/_-.".contains(c));
            let is_checked = ["Exact", "Prefix"].contains(&text(entry, "/pathType"));
            (is_checked && !is_plain).then(|| Refusal::PathType(path.to_owned()))
        }
        Product::Nginx | Product::Envoy | Product::Istio | Product::Traefik | Product::Nlb => None,
    }
}
