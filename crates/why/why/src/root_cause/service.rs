//! Diagnoses Services and Ingresses. A Service waits for a ready pod, and a load balancer or an Ingress waits for an
//! address.

use serde_json::Value;
use squall_api::core::v1::{Pod, Service};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::labels::{Labels, Selector};
use squall_api::{Kind, Object};

use super::finding::Finding;
use super::time_limits::RETRY_SECONDS;
use super::workload::containers;
use super::{graph, operator, reference};
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::text::{items, string};

/// How long a cloud may take to create a load balancer.
const PROVISIONING_SECONDS: i64 = 600;

/// Finds why a call to a Service reaches no pod. Returns `None` if it does reach one.
pub fn unreachable(snapshot: &Snapshot, target: &Target, port: Option<i32>) -> Option<Finding> {
    let Some(Object::Service(service)) = snapshot.find(target)? else {
        let message = format!("does not exist in namespace {}", target.namespace);
        let advice = "install what provides this Service, or correct the name that refers to it";
        return Some(Finding::stuck(Reason::Service, target.clone(), message).advise(advice).external());
    };
    graph::enter(snapshot, target.clone(), || {
        without_endpoints(snapshot, service).or_else(|| wrong_port(snapshot, service, port?))
    })
}

/// Like [`unreachable()`], for the `service` field of a webhook or an APIService.
pub fn unreachable_reference(snapshot: &Snapshot, reference: &Value) -> Option<Finding> {
    let port = reference["port"].as_i64().and_then(|port| port.try_into().ok());
    unreachable(snapshot, &referenced(reference), port)
}

pub fn referenced(reference: &Value) -> Target {
    Target::new(Kind::Service, string(&reference["namespace"]), string(&reference["name"]))
}

/// Returns the active pods that a Service selects. Returns `None` if the Service has no selector, or the pods cannot be
/// read.
pub fn pods<'a>(snapshot: &'a Snapshot, service: &Service) -> Option<Vec<&'a Pod>> {
    let selector = Some(Selector::from_map(&service.spec.selector)).filter(|selector| !selector.is_everything())?;
    let pods = snapshot.pods(&service.metadata.namespace, &selector.to_string(), "")?;
    Some(pods.into_iter().filter(|pod| is_pod_active(pod)).collect())
}

pub fn without_endpoints(snapshot: &Snapshot, service: &Service) -> Option<Finding> {
    let pods = pods(snapshot, service).filter(|pods| !pods.iter().copied().any(is_pod_ready))?;
    let selector = Selector::from_map(&service.spec.selector);
    let labels = |workload: &Object| -> Labels {
        serde_json::from_value(workload.to_json()["spec"]["template"]["metadata"]["labels"].take()).unwrap_or_default()
    };
    let workloads = operator::workloads(snapshot, &service.metadata.namespace);
    let servers = workloads.iter().filter(|workload| selector.matches(&labels(workload)));
    let cause = graph::worst(servers.filter_map(|server| operator::unavailable(snapshot, server)))
        .or_else(|| graph::blocker(snapshot, &(*pods.first()?).clone().into()));
    if let Some(cause) = cause {
        return Some(cause.so(Target::of(service), "has no ready endpoint").external());
    }
    let namesake = workloads.iter().find(|workload| workload.meta().name == service.metadata.name).map(|workload| {
        format!(", and the pods of {} have {}", Target::from(*workload), Selector::from_map(&labels(workload)))
    });
    let message = format!("has no endpoint: no pod matches its selector {selector}{}", namesake.unwrap_or_default());
    let finding = Finding::stuck(Reason::Service, Target::of(service), message);
    Some(finding.advise("deploy the pods of this Service, or correct its selector").external())
}

/// Resolves the Service's `port` to the target port on `pod`.
pub fn target_port(service: &Service, pod: &Pod, port: i32) -> Option<i32> {
    if service.spec.cluster_ip == "None" {
        return Some(port);
    }
    let target = &service.spec.ports.iter().find(|own| own.port == port)?.target_port;
    let mut declared = containers(&pod.spec).flat_map(|container| &container.ports);
    target.as_int().or_else(|| Some(declared.find(|own| target.as_str() == Some(&own.name))?.container_port))
}

fn wrong_port(snapshot: &Snapshot, service: &Service, port: i32) -> Option<Finding> {
    if target_port(service, pods(snapshot, service)?.first()?, port).is_some() {
        return None;
    }
    let ports: Vec<String> = service.spec.ports.iter().map(|own| own.port.to_string()).collect();
    let message = match ports.contains(&port.to_string()) {
        true => format!("forwards port {port} to a named targetPort that its pods do not have"),
        false => format!("has no port {port}, only {}", ports.join(", ")),
    };
    let finding = Finding::stuck(Reason::Service, Target::of(service), message);
    Some(finding.advise("correct the port in the Service or in its caller").external())
}

/// Diagnoses an Ingress, or a Service of the type `LoadBalancer`, that has no address.
pub fn without_address(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let json = object.to_json();
    let spec = &json["spec"];
    let message = match object.kind() {
        _ if !items(&json["status"]["loadBalancer"]["ingress"]).is_empty() => return None,
        Kind::Service if spec["type"] != "LoadBalancer" || !items(&spec["externalIPs"]).is_empty() => return None,
        Kind::Service => "has the type LoadBalancer, but no load balancer controller has given it an address",
        _ => "has no address in status.loadBalancer, because no ingress controller has published one",
    };
    let class = spec["loadBalancerClass"].as_str().or(spec["ingressClassName"].as_str());
    let class = match class.or(json["metadata"]["annotations"]["kubernetes.io/ingress.class"].as_str()) {
        Some(class) => format!(" (class {class})"),
        None if object.kind() == Kind::Service => String::new(),
        None => "; it has no ingressClassName, without which most controllers ignore it".to_owned(),
    };
    let warning = reference::last_warning(snapshot, object);
    let allowed = if warning.is_some() { RETRY_SECONDS } else { PROVISIONING_SECONDS };
    let finding = Finding::stuck(Reason::Address, object, format!("{message}{class}"))
        .advise("install or configure the controller that assigns the address, or expose the pods in another way");
    Some(finding.because(warning).only_if(snapshot.age(object) > allowed).external())
}
