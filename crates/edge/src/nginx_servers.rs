//! How ingress-nginx groups the rules of its Ingresses. Each host is a *server*. A request goes to one server, and
//! never to a rule of another, even if no path of its own server matches.
//!
//! Source: `createServers` in `internal/ingress/controller/controller.go` of kubernetes/ingress-nginx, and
//! `enforceRegexModifier` in its `template/template.go`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::json::{list, text};
use crate::routes::{self, MAX_RULES, MAX_STRING, Rule};

/// Maps the name and each alias of a server to its name.
#[derive(Debug, Default)]
pub struct Servers(BTreeMap<String, String>);

impl Servers {
    pub fn of(ingresses: &[&Value]) -> Self {
        let mut names = BTreeMap::new();
        for ingress in ingresses {
            names.extend(hosts(ingress).map(|host| (host.to_owned(), host.to_owned())));
            if let Some(host) = hosts(ingress).next() {
                // A host takes precedence over an alias of the same name.
                for alias in routes::aliases(ingress) {
                    names.entry(alias).or_insert_with(|| host.to_owned());
                }
            }
        }
        Self(names)
    }

    /// Returns the name of the server for the host of a request. The server for all unknown hosts has an empty name.
    pub fn select(&self, host: &str) -> &str {
        let by_wildcard = || self.0.get(&format!("*.{}", host.split_once('.')?.1));
        self.0.get(host).or_else(by_wildcard).map_or("", String::as_str)
    }
}

/// Returns the hosts whose paths are regular expressions. The annotation of one Ingress applies to its whole hosts.
pub fn regex_hosts<'a>(ingresses: &[&'a Value]) -> BTreeSet<&'a str> {
    ingresses.iter().copied().filter(|ingress| routes::uses_regex(ingress)).flat_map(hosts).collect()
}

/// Returns the rules of an Ingress. Its default backend serves only its own hosts, unless it has no other rule.
pub fn rules(ingress: &Value, regex_hosts: &BTreeSet<&str>) -> Vec<Rule> {
    let mut rules = routes::parse_with(ingress, "default", regex_hosts);
    if let Some(default) = rules.pop_if(|rule| rule.is_default && hosts(ingress).count() > 0) {
        let hosts: BTreeSet<&str> = hosts(ingress).filter(|host| !host.is_empty()).collect();
        rules.extend(hosts.into_iter().map(|host| Rule { host: host.to_owned(), ..default.clone() }));
    }
    rules
}

fn hosts(ingress: &Value) -> impl Iterator<Item = &str> {
    let hosts = list(ingress, "/spec/rules").iter().take(MAX_RULES).map(|rule| text(rule, "/host"));
    hosts.filter(|host| host.len() <= MAX_STRING)
}
