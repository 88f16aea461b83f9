//! Finds routes, and asks the [`RuleTable`] of the edge proxy which of their rules gets a request.

use std::collections::BTreeMap;

use serde_json::Value;
use squall_api::{Kind, Object, spelling};
use squall_edge::rule_table::{Entry, RuleTable};
use squall_workload::content::routes::GATEWAY_GROUP;

use super::gateway;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::text::printable;
use crate::url::Url;

/// Some routes, with their combined rules.
pub struct Routes<'a> {
    /// The entries of `table` refer to these by their index.
    pub objects: Vec<&'a Object>,
    pub table: RuleTable,
}

pub fn is_route(kind: Kind) -> bool {
    matches!(
        (kind.info().group, kind.info().kind),
        ("networking.k8s.io", "Ingress") | (GATEWAY_GROUP, "HTTPRoute" | "GRPCRoute")
    )
}

pub fn kinds(snapshot: &Snapshot) -> impl Iterator<Item = Kind> {
    let custom = snapshot.custom_kinds().iter().map(|served| served.kind);
    Kind::from_user_name("ingresses").into_iter().chain(custom.filter(|kind| is_route(*kind)))
}

/// Returns the routes of a namespace, or of all namespaces if `namespace` is empty.
pub fn all<'a>(snapshot: &'a Snapshot, namespace: &str) -> Vec<&'a Object> {
    kinds(snapshot).filter_map(|kind| snapshot.list(kind, namespace)).flatten().collect()
}

/// Returns the route that gets a request for `url`. Searches all namespaces, or `namespace` if the user may read no
/// others. The error says what comes closest.
pub fn serving<'a>(snapshot: &'a Snapshot, namespace: &str, url: &Url) -> Result<&'a Object, String> {
    let objects = kinds(snapshot).flat_map(|kind| snapshot.labeled(kind, namespace, ""));
    let routes = Routes::new(snapshot, objects.collect());
    let matching = routes.table.matching_get(&url.host, &url.target);
    let mut candidates = matching.iter().map(|entry| routes.objects[entry.route]);
    // A route on another listener is the closest miss, and its diagnosis says so.
    let attached = candidates.clone().find(|route| gateway::is_attached_for(snapshot, route, url));
    attached.or_else(|| candidates.next()).ok_or_else(|| printable(&routes.describe_miss(url)))
}

impl<'a> Routes<'a> {
    pub fn new(snapshot: &Snapshot, objects: Vec<&'a Object>) -> Self {
        let has_ingress = objects.iter().any(|route| !route.kind().is_custom());
        let classes = if has_ingress { snapshot.all("ingressclasses", "") } else { Vec::new() };
        let custom = objects.iter().filter(|route| route.kind().is_custom());
        let gateways = custom.flat_map(|route| gateway::of_route(snapshot, route));
        let related: BTreeMap<Target, &Object> = gateways.chain(classes).map(|it| (it.into(), it)).collect();
        let routes = objects.iter().map(|route| route.to_json());
        let json: Vec<Value> = routes.chain(related.into_values().map(Object::to_json)).collect();
        Self { table: RuleTable::new(&json), objects }
    }

    fn describe_miss(&self, url: &Url) -> String {
        let entries = self.table.entries();
        let of_host = || entries.iter().filter(|entry| entry.rule.host == url.host);
        let with_route = |entry: &Entry, path: &str| format!("{path} ({})", Target::from(self.objects[entry.route]));
        if let Some(pattern) = of_host().find_map(|entry| Some(with_route(entry, entry.rule.unsupported_path()?))) {
            return format!("cannot tell whether the pattern {pattern} matches {url}; name that route instead");
        }
        let paths = Vec::from_iter(of_host().filter_map(|it| Some(with_route(it, it.rule.sample_path.as_ref()?))));
        let hint = match spelling::nearest(&url.host, entries.iter().map(|entry| entry.rule.host.as_str())) {
            _ if !paths.is_empty() => format!("; this host has rules for {}", paths.join(", ")),
            Some(host) => format!("; did you mean {host}?"),
            None => String::new(),
        };
        format!("no Ingress, HTTPRoute or GRPCRoute matches {url}{hint}")
    }
}
