//! Finds changes that make a Service unreachable from outside the cluster.

use std::collections::BTreeSet;

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::upgrade_case::{UpgradeCase, describe_changes};
use crate::upgrade::Fate;
use crate::upgrade::release::{Item, Key};
use squall_manifest_model::{Details, RoutedService};

const SIDE_BY_SIDE: &str = "If users still arrive there, serve the old and the new address side by side until DNS and \
                            the clients have moved.";

/// Reports a route whose backend the upgrade deletes.
pub fn lost_backends(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let findings = transition.new.items().filter_map(|route| {
        backends(route).into_iter().find_map(|(pointer, service)| {
            let old = transition.old.get(&service).filter(|old| transition.fate(old) == Fate::Deleted)?;
            let finding =
                case.finding(RULE, route, &pointer, None, format!("{} its backend, {service}", case.deletes(old)));
            let text = "Point the route to a Service that exists after the upgrade.";
            Some(finding.caused_by(format!("{}/backend", service.name)).with_decision(text, Vec::new()))
        })
    });
    findings.collect()
}

/// Returns the Services that an Ingress or a route sends requests to, each with the JSON pointer of its name.
fn backends(route: &Item<'_>) -> Vec<(String, Key)> {
    let backend = |service: &RoutedService| {
        (service.pointer.clone(), Key::built_in("Service", &service.namespace, &service.name))
    };
    route.content.route().into_iter().flat_map(|route| &route.services).map(backend).collect()
}

/// Reports a host name that loses its last route, although its app seems to remain. The app is assumed to remain if the
/// route's Service still exists, or if the upgrade adds a Service.
pub fn lost_hosts(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let served: BTreeSet<&str> = transition.new.items().flat_map(hosts).collect();
    let has_new_service =
        transition.new.items().any(|new| new.key.is("Service") && transition.old.get(&new.key).is_none());
    let findings = transition.old.items().filter_map(|old| {
        let host = hosts(old).into_iter().find(|host| !served.contains(host))?;
        backends(old).iter().find(|(_, service)| has_new_service || transition.new.get(service).is_some())?;
        let finding = match transition.new.get(&old.key) {
            Some(new) => case.finding(RULE, new, "/spec", None, format!("no route serves {host} anymore")),
            None if transition.removes(old) => {
                let message = format!("{} the only route for {host}", case.deletes(old));
                case.finding(RULE, old, "/metadata/name", None, message)
            }
            None => return None,
        };
        Some(finding.caused_by("host").advice_if(true).with_decision(SIDE_BY_SIDE, Vec::new()))
    });
    findings.collect()
}

fn hosts<'a>(route: &Item<'a>) -> Vec<&'a str> {
    route.content.route().into_iter().flat_map(|route| &route.hosts).map(String::as_str).collect()
}

/// Reports a Service that gives up its load balancer, and an Ingress that moves to another controller.
pub fn lost_addresses(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let findings = case.transition.new.items().filter_map(|new| {
        let old = case.transition.old.get(&new.key)?;
        let field = match (&old.content.details, &new.content.details) {
            (Details::Route(old), Details::Route(new)) if old.class.as_ref()? != new.class.as_ref()? => {
                "/spec/ingressClassName"
            }
            (Details::Service(old), Details::Service(new))
                if old.r#type == "LoadBalancer" && new.r#type != old.r#type =>
            {
                "/spec/type"
            }
            _ => return None,
        };
        let finding = case.finding(RULE, new, field, None, "it loses its public address".to_owned());
        let finding = Finding { details: describe_changes(old, new, &[field.to_owned()]), ..finding };
        Some(finding.caused_by("public-address").advice_if(true).with_decision(SIDE_BY_SIDE, Vec::new()))
    });
    findings.collect()
}
