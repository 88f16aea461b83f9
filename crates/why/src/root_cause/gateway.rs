//! Diagnoses the attachment of a route to its Gateways.

use serde_json::Value;
use squall_api::{Kind, Object};
use squall_workload::content::routes::GATEWAY_GROUP;
use squall_workload::listeners::{self, Applicant};

use super::wait;
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::text::{items, string};
use crate::url::Url;

/// An entry of a route's `parentRefs` that names a Gateway.
struct Parent {
    gateway: Target,
    reference: Value,
}

/// Returns the existing Gateways of a route.
pub fn of_route<'a>(snapshot: &'a Snapshot, route: &Object) -> Vec<&'a Object> {
    parents(snapshot, route).iter().filter_map(|parent| snapshot.find(&parent.gateway)?).collect()
}

/// Returns whether a route is attached to a listener that gets the requests for `url`. That is assumed for an Ingress,
/// and for a Gateway that is unknown.
pub fn is_attached_for(snapshot: &Snapshot, route: &Object, url: &Url) -> bool {
    let parents = parents(snapshot, route);
    let is_attached = |Parent { gateway, reference }: &Parent| {
        let Some(gateway) = snapshot.find(gateway).flatten().map(Object::to_json) else { return true };
        listeners_for(&gateway, url).into_iter().any(|listener| listeners::is_named(listener, reference))
    };
    parents.is_empty() || parents.iter().any(is_attached)
}

/// Returns the listeners that may get a request. A load balancer before the Gateway may map the port of the URL to
/// another one, or terminate TLS and keep the port.
fn listeners_for<'a>(gateway: &'a Value, url: &Url) -> Vec<&'a Value> {
    let has_port = |listener: &Value| listener["port"] == url.port;
    let fitting = items(&gateway["spec"]["listeners"]).iter().filter(|listener| {
        let has_protocol = match string(&listener["protocol"]) {
            "HTTP" => !url.is_tls || has_port(listener),
            "HTTPS" => url.is_tls,
            other => other.is_empty(),
        };
        has_protocol && listeners::hosts_overlap(string(&listener["hostname"]), &url.host)
    });
    let (on_port, others): (Vec<&Value>, Vec<&Value>) = fitting.partition(|listener| has_port(listener));
    if on_port.is_empty() { others } else { on_port }
}

/// Diagnoses a route that matches `url`, but not on the listener for its scheme and port.
pub fn other_listener(snapshot: &Snapshot, route: &Object, url: &Url) -> Option<Finding> {
    (!is_attached_for(snapshot, route, url)).then(|| {
        let protocol = if url.is_tls { "HTTPS" } else { "HTTP" };
        let message = format!("matches {url}, but is attached to no listener for {protocol} on port {}", url.port);
        Finding::stuck(Reason::Route, route, message)
            .advise("attach it to that listener, or ask for the URL that the Gateway itself receives")
    })
}

/// Finds why no Gateway passes the requests for `host` to a route.
pub fn blocker(snapshot: &Snapshot, route: &Object, host: &str) -> Option<Finding> {
    let parents = parents(snapshot, route);
    wait::worst(parents.iter().map(|parent| parent.blocker(snapshot, route, host)).collect::<Option<Vec<_>>>()?)
}

fn parents(snapshot: &Snapshot, route: &Object) -> Vec<Parent> {
    let json = route.to_json();
    let references = items(&json["spec"]["parentRefs"]).iter().filter(|it| {
        ["", "Gateway"].contains(&string(&it["kind"])) && ["", GATEWAY_GROUP].contains(&string(&it["group"]))
    });
    let parents = references.filter_map(|reference| {
        let kind = snapshot.kind(&format!("Gateway.{GATEWAY_GROUP}"))?;
        let namespace = reference["namespace"].as_str().unwrap_or(&route.meta().namespace);
        Some(Parent { gateway: Target::new(kind, namespace, string(&reference["name"])), reference: reference.clone() })
    });
    parents.collect()
}

impl Parent {
    fn blocker(&self, snapshot: &Snapshot, route: &Object, host: &str) -> Option<Finding> {
        let Some(gateway) = snapshot.find(&self.gateway)? else {
            let advice =
                format!("create it in namespace {}, or correct the route's parentRefs", self.gateway.namespace);
            return Some(Finding::missing(Reason::Route, self.gateway.clone()).advise(advice));
        };
        let (json, namespace) = (gateway.to_json(), &route.meta().namespace);
        let namespace_labels = snapshot.get(Kind::Namespace, "", namespace).map(|it| &it.meta().labels);
        let applicant = Applicant { kind: route.kind().info().kind, namespace, namespace_labels, host };
        if let Some(mut lack) = applicant.missing_listener(&self.reference, &json) {
            lack.extend(self.reference["sectionName"].as_str().map(|name| format!(" (sectionName {name})")));
            let finding = Finding::stuck(Reason::Route, gateway, format!("has no listener {lack}"));
            return Some(
                finding.advise("name a listener whose hostname and allowedRoutes admit the route, or add one"),
            );
        }
        // A programmed Gateway serves its other routes even if one of its listeners is broken.
        let is_programmed =
            items(&json["status"]["conditions"]).iter().any(|it| it["type"] == "Programmed" && it["status"] == "True");
        (!is_programmed).then(|| wait::related(snapshot, gateway))?
    }
}
