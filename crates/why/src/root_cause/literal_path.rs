//! Finds a path of an Ingress that is written as a pattern, but that ingress-nginx takes literally.
//!
//! Source: <https://github.com/kubernetes/ingress-nginx/blob/main/docs/user-guide/ingress-path-matching.md>

use std::collections::BTreeSet;

use serde_json::Value;
use squall_api::Object;
use squall_edge::routes::{self, Rule};

use crate::finding::Finding;
use crate::reason::Reason;
use crate::snapshot::Snapshot;
use crate::text::{items, string};

/// Examines `rules`, which are some or all of the rules of `route`. `classes` are the IngressClasses of the cluster.
pub fn find(snapshot: &Snapshot, route: &Object, classes: &[Value], rules: &[Rule]) -> Option<Finding> {
    let (json, namespace) = (route.to_json(), &route.meta().namespace);
    let class = squall_edge::ingress_class(&json, &Vec::from_iter(classes))?;
    if class["spec"]["controller"] != "k8s.io/ingress-nginx" || routes::uses_regex(&json) {
        return None;
    }
    // A chart for several controllers may list `/*` beside `/` or a default backend.
    let all = routes::parse(&json, namespace);
    let reachable: BTreeSet<_> = all.iter().filter(|rule| pattern(&json, rule).is_none()).map(service).collect();
    let unreachable = rules.iter().filter(|rule| !reachable.contains(&service(rule)));
    let mut patterns = unreachable.filter_map(|rule| Some((&rule.host, pattern(&json, rule)?))).peekable();
    patterns.peek()?;
    // The annotation of one Ingress applies to all paths of its hosts.
    let others = snapshot.labeled(route.kind(), namespace, "").iter().map(Object::to_json);
    let others: Vec<Value> = others.filter(routes::uses_regex).collect();
    let regex_hosts: BTreeSet<&str> =
        others.iter().flat_map(|other| items(&other["spec"]["rules"])).map(|rule| string(&rule["host"])).collect();
    let (_, path) = patterns.find(|(host, _)| !regex_hosts.contains(host.as_str()))?;
    let message = format!("has the path {path}, which ingress-nginx takes literally and not as a pattern");
    Some(Finding::stuck(Reason::Route, route, message).advise(
        "write a plain prefix, or set the annotation nginx.ingress.kubernetes.io/use-regex to \"true\", \
         which applies to all paths of this host",
    ))
}

/// Returns the path of a rule if it has a wildcard or a group.
fn pattern<'a>(ingress: &'a Value, rule: &Rule) -> Option<&'a str> {
    let entry = ingress.pointer(rule.backends.first()?.pointer.strip_suffix("/backend")?)?;
    entry["path"].as_str().filter(|path| path.contains(['*', '(']))
}

fn service(rule: &Rule) -> Option<&str> {
    rule.backends.first().map(|backend| backend.service.as_str())
}
