//! Combines the rules of all routes, and finds the rule and the backends for a request. The proxy and `squall why` both
//! decide with this table. It knows no Services; `table` resolves the backends for the proxy.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use hyper::HeaderMap;
use serde_json::Value;
use squall_collections::Order;

use crate::detect::detect;
use crate::json::{self, list, text};
use crate::nginx_servers::{self, Servers};
use crate::profile::ProfileName;
use crate::routes::{self, Backend, MAX_RULES, MAX_STRING, Request, RouteKind, Rule};

/// The rules of a set of routes.
#[derive(Debug, Default)]
pub struct RuleTable {
    /// In order of precedence.
    entries: Vec<Entry>,
    servers: Servers,
}

/// A rule in a [`RuleTable`].
#[derive(Debug)]
pub struct Entry {
    /// The index of the rule's route among the objects of the table.
    pub route: usize,
    pub rule: Rule,
    /// Where the requests go. Unlike the backends of the rule itself, these include a canary.
    pub shares: Vec<Share>,
    is_for_nginx: bool,
}

/// A backend that gets a share of the requests of an [`Entry`], according to its weight.
#[derive(Debug, Clone)]
pub struct Share {
    /// The index of the route that names the backend. A canary has its own Ingress.
    pub route: usize,
    pub backend: Backend,
}

impl RuleTable {
    /// Combines the routes among `objects`. The other objects, such as classes and Gateways, tell who serves them.
    #[must_use]
    pub fn new(objects: &[Value]) -> Self {
        let related: Vec<&Value> = objects.iter().filter(|object| !is_route(object)).collect();
        let mut routes: Vec<(usize, &Value)> = objects.iter().enumerate().filter(|(_, it)| is_route(it)).collect();
        // Of two equally specific rules, the older wins.
        routes.order_by_key(|(_, route)| {
            (text(route, "/metadata/creationTimestamp"), json::namespace(route), json::name(route))
        });
        let for_nginx: Vec<&Value> = routes.iter().map(|(_, it)| *it).filter(|it| is_for_nginx(it, &related)).collect();
        let regex_hosts = nginx_servers::regex_hosts(&for_nginx);
        let mut entries = Vec::new();
        for (route, object) in routes {
            let is_for_nginx = is_for_nginx(object, &related);
            let rules = match is_for_nginx {
                true => nginx_servers::rules(object, &regex_hosts),
                false => with_listener_hosts(routes::parse(object, "default"), &listener_hosts(object, &related)),
            };
            entries.extend(rules.into_iter().take(MAX_RULES).map(|rule| {
                let shares = rule.backends.iter().map(|backend| Share { route, backend: backend.clone() }).collect();
                Entry { route, rule, shares, is_for_nginx }
            }));
        }
        add_canaries(&mut entries);
        entries.order_by_key(|entry| Reverse(entry.rule.precedence()));
        Self { entries, servers: Servers::of(&for_nginx) }
    }

    /// Returns all rules, the most specific first.
    #[must_use]
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Returns the rules that match a GET request without headers, the winner first. `host` is in lower case, and
    /// `target` is a path with an optional query.
    #[must_use]
    pub fn matching_get(&self, host: &str, target: &str) -> Vec<&Entry> {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let request = Request { host, method: "GET", path, query, headers: &HeaderMap::new() };
        self.matching(&request).map(|(_, entry)| entry).collect()
    }

    /// Returns the rules that match a request, the winner first. Each comes with its index in [`Self::entries`].
    pub(crate) fn matching(&self, request: &Request<'_>) -> impl Iterator<Item = (usize, &Entry)> {
        let server = self.servers.select(request.host);
        self.entries.iter().enumerate().filter(move |(_, Entry { rule, is_for_nginx, .. })| {
            let has_host = if *is_for_nginx { rule.host == server } else { rule.matches_host(request.host) };
            // On its own, a canary gets only the requests that its header selects.
            has_host && (rule.canary.is_none() || !rule.headers.is_empty()) && rule.matches_rest(request)
        })
    }
}

pub(crate) fn is_route(object: &Value) -> bool {
    ["Ingress", "HTTPRoute", "GRPCRoute"].contains(&json::kind(object))
}

fn is_for_nginx(route: &Value, related: &[&Value]) -> bool {
    json::kind(route) == "Ingress"
        && detect(Some(route), &Value::Null, related).is_some_and(|it| it.profile == Some(ProfileName::IngressNginx))
}

/// Returns the host names of the listeners that a route attaches to. An empty name stands for every host.
fn listener_hosts(route: &Value, related: &[&Value]) -> Vec<String> {
    const MAX_LISTENERS: usize = 64;
    let listeners = list(route, "/spec/parentRefs").iter().flat_map(|parent| {
        let gateway = json::parent_gateway(route, parent, related).unwrap_or(&Value::Null);
        let section = json::stated(parent, "/sectionName");
        let listeners = list(gateway, "/spec/listeners").iter();
        listeners.filter(move |listener| section.is_none_or(|section| section == text(listener, "/name")))
    });
    listeners.take(MAX_LISTENERS).map(|listener| text(listener, "/hostname").to_ascii_lowercase()).collect()
}

/// Repeats the rules of a route without host names for each of the `hosts` of its listeners.
fn with_listener_hosts(rules: Vec<Rule>, hosts: &[String]) -> Vec<Rule> {
    if hosts.is_empty() || rules.iter().any(|rule| !rule.host.is_empty()) {
        return rules;
    }
    let repeated = rules.iter().flat_map(|rule| {
        hosts.iter().filter(|host| host.len() <= MAX_STRING).map(|host| Rule { host: host.clone(), ..rule.clone() })
    });
    repeated.take(MAX_RULES).collect()
}

/// Gives each canary its share of the main rule with the same host and path.
fn add_canaries(entries: &mut [Entry]) {
    let key = |rule: &Rule| (rule.host.clone(), rule.path.source().to_owned());
    let canaries = entries.iter().filter_map(|it| {
        let split = it.rule.canary?;
        Some((key(&it.rule), (split, it.shares.first()?.clone())))
    });
    let mut canaries: BTreeMap<_, _> = canaries.collect();
    for main in entries.iter_mut().filter(|it| it.rule.kind == RouteKind::Ingress && it.rule.canary.is_none()) {
        if let Some((split, mut canary)) = canaries.remove(&key(&main.rule))
            && let [own] = &mut *main.shares
        {
            own.backend.weight = split.total.saturating_sub(split.weight);
            canary.backend.weight = split.weight;
            main.shares.push(canary);
        }
    }
}
