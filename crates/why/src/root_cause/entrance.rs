//! Diagnoses what a request passes before it reaches a route: the class or the Gateway, and its controller.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use squall_api::apps::v1::DaemonSet;
use squall_api::kinds::{OneKind, is_pod_ready};
use squall_api::{Kind, Object};

use super::typo::similar_name;
use super::{edge, gateway, reference, service, wait};
use crate::finding::{Finding, Outlook};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::Snapshot;
use crate::text::{items, listed, string};
use crate::walk::Edge;

/// Returns the IngressClasses or the Gateways that tell which controller serves a route.
pub fn classes(snapshot: &Snapshot, route: &Object) -> Vec<Value> {
    let objects = match route.kind().is_custom() {
        true => gateway::of_route(snapshot, route),
        false => snapshot.all("ingressclasses", ""),
    };
    objects.into_iter().map(Object::to_json).collect()
}

/// Finds why no controller passes the requests for one of `hosts` to a route.
pub fn blocker(snapshot: &Snapshot, route: &Object, hosts: &BTreeSet<&str>, edge: &Edge) -> Option<Finding> {
    let cause = (hosts.iter().find_map(|host| gateway::blocker(snapshot, route, host)))
        .or_else(|| missing_class(snapshot, route).filter(|cause| cause.outlook == Outlook::Stuck))
        .or_else(|| stopped_controller(snapshot, edge))?;
    Some(cause.so(route, "gets no requests without it"))
}

/// Finds a TLS Secret of an Ingress that does not exist.
pub fn missing_certificate(snapshot: &Snapshot, route: &Object) -> Option<Finding> {
    let json = (!snapshot.is_survey()).then(|| route.to_json())?;
    let mut secrets = items(&json["spec"]["tls"])
        .iter()
        .map(|tls| Target::new(Kind::Secret, &route.meta().namespace, string(&tls["secretName"])));
    let missing = secrets.find(|secret| snapshot.find(secret) == Some(None))?;
    Some(reference::absent(snapshot, missing).so(route, "takes its certificate from this Secret"))
}

/// Reads the results of the health checks of a Google Cloud load balancer, which GKE writes to an annotation. They lag
/// behind the pods.
pub fn unhealthy_backends(ingress: &Object) -> Option<Finding> {
    let mut states: BTreeMap<String, String> =
        serde_json::from_str(ingress.meta().annotations.get("ingress.kubernetes.io/backends")?).ok()?;
    let total = states.len();
    states.retain(|_, state| state == "UNHEALTHY");
    (!states.is_empty()).then(|| {
        let message =
            format!("reports that the load balancer's own health check fails for {}", listed(states.keys(), ", "));
        Finding::progressing(Reason::Route, ingress, message)
            .advise("compare the path and the port of that health check with those of the readiness probe")
            .failing(states.len() as f64 / total as f64)
    })
}

/// Finds an IngressClass that does not exist.
pub fn missing_class(snapshot: &Snapshot, ingress: &Object) -> Option<Finding> {
    let json = ingress.to_json();
    let name = json["spec"]["ingressClassName"].as_str()?;
    // With an address, some controller serves the Ingress anyway, or has done so until recently.
    let is_certain = items(&json["status"]["loadBalancer"]["ingress"]).is_empty();
    let classes = snapshot.all("ingressclasses", "");
    let names: Vec<&str> = classes.iter().map(|class| class.meta().name.as_str()).collect();
    let target = Target::new(classes.first().filter(|_| !names.contains(&name))?.kind(), "", name);
    let correct = similar_name(name, names.iter().copied()).map(|meant| {
        Remedy::new(
            format!("use the class {meant}"),
            [Action::merge(ingress, json!({"spec": {"ingressClassName": meant}}))],
        )
        .but("everyone who reaches that controller can then reach the app")
    });
    let advice = format!("install the controller of this class, or use an existing class: {}", names.join(", "));
    Some(Finding::missing(Reason::Route, target).remedies(correct).advise(advice).only_if(is_certain))
}

fn stopped_controller(snapshot: &Snapshot, edge: &Edge) -> Option<Finding> {
    if edge::pods(snapshot, edge).into_iter().any(is_pod_ready) || !snapshot.is_settled() {
        return None;
    }
    let effect = |namespace: &str| format!("is the route's controller in namespace {namespace}, and is down");
    if let Some(target) = &edge.service {
        return Some(service::unreachable(snapshot, target, None)?.so(target.clone(), effect(&target.namespace)));
    }
    let mut workloads =
        [Kind::Deployment, DaemonSet::kind()].into_iter().flat_map(|kind| edge::objects(snapshot, edge, kind));
    workloads.find_map(|it| Some(wait::unavailable(snapshot, it)?.so(it, effect(&it.meta().namespace))))
}
