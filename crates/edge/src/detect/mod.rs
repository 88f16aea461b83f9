//! Finds out which edge stands in front of a Service, from classes, annotations and related objects.

mod class;
mod cloud;
mod proxies;
mod refusal;

use serde_json::Value;

use class::Product;
pub use class::ingress_class;
pub(crate) use class::{Class, class_of};
pub use refusal::{Refusal, refusal};

use crate::settings::Settings;

/// Returns the edge through which `route` reaches `service`. Without a route, returns the load balancer that the
/// Service itself asks for. `related` may hold any other objects of the same cluster. Returns `None` if the objects do
/// not identify an edge.
#[must_use]
pub fn detect(route: Option<&Value>, service: &Value, related: &[&Value]) -> Option<Settings> {
    let Some(route) = route else {
        return cloud::of_service(service, related);
    };
    let product = match class_of(route, related) {
        Class::Known(product) => product,
        Class::Foreign => return None,
        Class::Unset | Class::Unknown => match class::hinted_by(route) {
            Some(product) => product,
            None if cloud::has_ingress_neg(service) => Product::Gce,
            None => return cloud::of_target_group_binding(service, related),
        },
    };
    Some(match product {
        Product::Nginx => proxies::nginx(route),
        Product::Envoy => proxies::envoy(route, related),
        Product::Istio => proxies::istio(),
        Product::Traefik => proxies::traefik(route, service, related),
        Product::Alb => cloud::alb(route, service, related),
        Product::Nlb => cloud::nlb(service, related),
        Product::Gce => cloud::gce(Some(route), service, related),
    })
}

#[cfg(test)]
mod tests;
