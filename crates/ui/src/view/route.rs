//! The displayed fields of Ingresses, HTTPRoutes and GRPCRoutes: which Service gets which share of the requests.

use std::collections::BTreeMap;

use serde_json::Value;
use squall_collections::Order;
use squall_edge::routes::{self, Canary, RouteKind};

use super::ClusterView;
use super::untyped::text;

/// One rule of an Ingress, an HTTPRoute or a GRPCRoute.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Route {
    /// The kind of the object that has the rule.
    pub kind: RouteKind,
    /// The namespace of the object.
    pub namespace: String,
    /// The name of the object.
    pub name: String,
    /// The host, and a path that matches.
    pub address: String,
    /// The method and the headers that a request needs.
    pub conditions: Vec<String>,
    /// The Services that share the requests.
    pub shares: Vec<Share>,
    canary: Option<Canary>,
}

/// A Service behind a [`Route`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Share {
    /// The namespace of the Service.
    pub namespace: String,
    /// The name of the Service.
    pub service: String,
    /// The share of the requests, relative to the route's other Services.
    pub weight: u32,
    /// Whether the share comes from a canary Ingress.
    pub is_canary: bool,
}

impl Route {
    /// Extracts the rules of an object that lead to a Service.
    #[must_use]
    pub fn all_of(object: &Value) -> Vec<Self> {
        let namespace = text(object, "/metadata/namespace");
        let route = |rule: routes::Rule| {
            let host = if rule.host.is_empty() { "*" } else { &rule.host };
            let headers = rule.sample_headers.iter().map(|(name, value)| format!("{name}: {value}"));
            let shares = rule.backends.into_iter().map(|backend| Share {
                namespace: backend.namespace,
                service: backend.service,
                weight: backend.weight,
                is_canary: rule.canary.is_some(),
            });
            Self {
                kind: rule.kind,
                namespace: namespace.to_owned(),
                name: text(object, "/metadata/name").to_owned(),
                address: format!("{host}{}", rule.sample_path.as_deref().unwrap_or("/…")),
                conditions: rule.sample_method.into_iter().chain(headers).collect(),
                shares: shares.collect(),
                canary: rule.canary,
            }
        };
        routes::parse(object, namespace).into_iter().filter(|rule| !rule.backends.is_empty()).map(route).collect()
    }

    /// Returns the percentage of the requests that each share gets, with up to two decimals.
    #[must_use]
    pub fn percentages(&self) -> Vec<f64> {
        let total = self.shares.iter().map(|share| f64::from(share.weight)).sum::<f64>().max(1.0);
        self.shares.iter().map(|share| (f64::from(share.weight) / total * 10_000.0).round() / 100.0).collect()
    }
}

impl ClusterView {
    /// Returns all routes, starting with those that split their requests. As in ingress-nginx, a canary Ingress takes
    /// its weight from the Ingress with the same address, and is a route of its own only for its header.
    #[must_use]
    pub fn effective_routes(&self) -> Vec<Route> {
        let all = || self.routes.values().flatten();
        let canaries: BTreeMap<&str, (Canary, &Share)> =
            all().filter_map(|route| Some((route.address.as_str(), (route.canary?, route.shares.first()?)))).collect();
        let mut routes: Vec<Route> =
            all().filter(|route| route.canary.is_none() || !route.conditions.is_empty()).cloned().collect();
        for main in routes.iter_mut().filter(|route| route.kind == RouteKind::Ingress && route.canary.is_none()) {
            if let (Some(&(canary, share)), [own]) = (canaries.get(main.address.as_str()), main.shares.as_mut_slice()) {
                own.weight = canary.total.saturating_sub(canary.weight);
                main.shares.push(Share { weight: canary.weight, ..share.clone() });
            }
        }
        routes.order_by_key(|route| route.shares.len() == 1);
        routes
    }
}
