//! Diagnoses Services. A Service waits for a ready pod that has its target port.

use serde_json::{Value, json};
use squall_api::core::v1::{ContainerPort, Pod, Service, ServicePort};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::labels::{Labels, Selector};
use squall_api::{Kind, Object};
use squall_endpoints::members::find_port;
use squall_workload::selection::{has_typo, name_stem};
use squall_workload::service_ports;

use super::wait;
use super::workload::{self, Workload};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, as_service};
use crate::text::string;
use crate::walk::Need;

/// Finds why a call to a Service reaches no pod. Returns `None` if it does reach one.
pub fn unreachable(snapshot: &Snapshot, target: &Target, port: Option<i32>) -> Option<Finding> {
    let Some(service) = snapshot.find(target)? else {
        let message = format!("does not exist in namespace {}", target.namespace);
        let advice = "install what provides this Service, or correct the name that refers to it";
        return Some(Finding::stuck(Reason::Service, target.clone(), message).advise(advice).external());
    };
    match service {
        // A Service with ready pods waits for nothing, so it cannot be part of a deadlock.
        Object::Service(service) if pods(snapshot, service)?.into_iter().any(is_pod_ready) => {
            wrong_port(snapshot, service, port?)
        }
        _ => wait::on(snapshot, service, Need::Call(port)).unless_complete(),
    }
}

/// Diagnoses a Service that is called on `port`.
pub fn of_call(snapshot: &Snapshot, service: &Service, port: Option<i32>) -> Option<Finding> {
    without_endpoints(snapshot, service).or_else(|| wrong_port(snapshot, service, port?))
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
    let selector = Some(Selector::from_map(&service.spec.selector))
        .filter(|selector| !selector.is_everything() && service.spec.r#type != "ExternalName")?;
    let pods = snapshot.pods_matching(&service.metadata.namespace, &selector)?;
    Some(pods.into_iter().filter(|pod| is_pod_active(pod)).collect())
}

/// Returns the Services of a namespace that select pods with these labels.
pub fn selecting<'a>(snapshot: &'a Snapshot, namespace: &str, labels: &Labels) -> impl Iterator<Item = &'a Service> {
    snapshot.all("services", namespace).into_iter().filter_map(as_service).filter(move |it| selects(it, labels))
}

pub fn without_endpoints(snapshot: &Snapshot, service: &Service) -> Option<Finding> {
    let pods = pods(snapshot, service).filter(|pods| !pods.iter().copied().any(is_pod_ready))?;
    let selector = Selector::from_map(&service.spec.selector);

    let workloads = workload::workloads(snapshot, &service.metadata.namespace);
    let servers = workloads.iter().filter(|workload| selector.matches(&pod_labels(workload)));
    let cause = wait::worst(servers.filter_map(|server| wait::unavailable(snapshot, server)))
        .or_else(|| wait::blocker(snapshot, &(*pods.first()?).clone().into()));
    if let Some(cause) = cause {
        return Some(cause.so(Target::of(service), "has no ready endpoint").external());
    }
    let meant = intended_workload(service, &workloads).filter(|it| !selector.matches(&pod_labels(it)));
    let hint =
        meant.map(|it| format!(", and the pods of {} have {}", Target::from(it), Selector::from_map(&pod_labels(it))));
    let message = format!("has no endpoint: no pod matches its selector {selector}{}", hint.unwrap_or_default());
    let finding = Finding::stuck(Reason::Service, Target::of(service), message)
        .remedies(meant.and_then(|workload| select(snapshot, service, workload)));
    Some(finding.advise("deploy the pods of this Service, or correct its selector").external())
}

/// Returns the labels in the pod template of a workload.
pub fn pod_labels(workload: &Object) -> Labels {
    match workload {
        Object::Deployment(deployment) => deployment.spec.template.metadata.labels.clone(),
        _ => serde_json::from_value(workload.to_json()["spec"]["template"]["metadata"]["labels"].take())
            .unwrap_or_default(),
    }
}

pub fn selects(service: &Service, labels: &Labels) -> bool {
    !service.spec.selector.is_empty() && service.spec.selector.iter().all(|(key, value)| labels.get(key) == Some(value))
}

/// Returns the workload that is named like a Service, or else the only one that lacks just one selected label.
fn intended_workload<'a>(service: &Service, workloads: &[&'a Object]) -> Option<&'a Object> {
    let selector = &service.spec.selector;
    let mut close = workloads.iter().filter(|workload| {
        let labels = pod_labels(workload);
        let wrong = selector.iter().filter(|(key, value)| labels.get(*key) != Some(value));
        (selector.len() > 1 && wrong.count() == 1) || has_typo(selector, &labels)
    });
    let name = &service.metadata.name;
    let namesakes = workloads.iter().filter(|workload| name_stem(&workload.meta().name) == name_stem(name));
    let namesake = namesakes.min_by_key(|workload| workload.meta().name != *name);
    namesake.or_else(|| close.next().filter(|_| close.next().is_none())).copied()
}

/// Proposes to give a Service the selector of a Deployment. The Service of a StatefulSet or an operator is left alone,
/// because it may select a role, such as the primary of a database.
fn select(snapshot: &Snapshot, service: &Service, workload: &Object) -> Option<Remedy> {
    let Object::Deployment(deployment) = workload else { return None };
    let labels = &deployment.spec.selector.as_ref().filter(|it| it.match_expressions.is_empty())?.match_labels;
    let owner = Workload::of(snapshot, workload)?;
    let selected = snapshot.pods_matching(&service.metadata.namespace, &Selector::from_map(labels))?;
    let patch = json!([{"op": "replace", "path": "/spec/selector", "value": labels}]);
    let remedy =
        Remedy::new(format!("select the pods of {}", owner.target()), [Action::json_patch(Target::of(service), patch)]);
    // If the pods already have a Service, this one may be waiting for others, such as those of a canary.
    let is_spare = service.metadata.name != deployment.metadata.name
        && selecting(snapshot, &service.metadata.namespace, &pod_labels(workload)).next().is_some();
    (!is_spare && service.metadata.owner_references.is_empty() && selected.iter().all(|pod| owner.owns(pod)))
        .then(|| remedy.but("first make sure that the Service is meant for these pods"))
}

/// Returns the port of a Service with this number. If several protocols share the number, that is the TCP port.
pub fn port(service: &Service, number: i32) -> Option<&ServicePort> {
    service.spec.ports.iter().filter(|port| port.port == number).min_by_key(|port| port.protocol != "TCP")
}

/// Resolves the Service's `port` to the target port on `pod`.
pub fn target_port(service: &Service, pod: &Pod, port: i32) -> Option<i32> {
    if service.spec.cluster_ip == "None" {
        return Some(port);
    }
    find_port(self::port(service, port)?, pod)
}

fn wrong_port(snapshot: &Snapshot, service: &Service, port: i32) -> Option<Finding> {
    let pods = pods(snapshot, service).filter(|_| service.spec.cluster_ip != "None")?;
    match self::port(service, port) {
        Some(own) => unknown_port_name(snapshot, service, own, &pods),
        None => Some(missing_port(service, &port.to_string())),
    }
}

pub fn missing_port(service: &Service, port: &str) -> Finding {
    let ports = service.spec.ports.iter().map(|own| {
        let protocol = if own.protocol == "TCP" { String::new() } else { format!("/{}", own.protocol) };
        let name = if own.name.is_empty() { String::new() } else { format!(" ({})", own.name) };
        format!("{}{protocol}{name}", own.port)
    });
    let message = format!("has no port {port}, only {}", Vec::from_iter(ports).join(", "));
    Finding::stuck(Reason::Service, Target::of(service), message)
        .advise("correct the port in the Service or in its caller")
        .external()
}

/// Diagnoses a named `targetPort` that none of `pods` declares. Such a port has no endpoints.
pub fn unknown_port_name(snapshot: &Snapshot, service: &Service, port: &ServicePort, pods: &[&Pod]) -> Option<Finding> {
    let pod = pods.first().filter(|_| pods.iter().all(|pod| find_port(port, pod).is_none()))?;
    let has_other_protocol = service_ports::resolve(&pod.spec, &port.target_port).is_some();
    let protocol = if has_other_protocol { format!("{} ", port.protocol) } else { String::new() };
    let message = format!(
        "has no endpoint for port {}: no container of {} has a {protocol}port named {}",
        port.port,
        Target::of(*pod),
        port.target_port
    );
    let finding = Finding::stuck(Reason::Service, Target::of(service), message).remedies(
        unused_port(snapshot, pod).filter(|_| !has_other_protocol).and_then(|it| retarget(service, port, it)),
    );
    Some(finding.advise("correct the targetPort, or give that name to the port on which the app listens").external())
}

/// Returns the only port of a pod to which no Service forwards.
pub fn unused_port<'a>(snapshot: &Snapshot, pod: &'a Pod) -> Option<&'a ContainerPort> {
    let services = selecting(snapshot, &pod.metadata.namespace, &pod.metadata.labels);
    service_ports::unused(&pod.spec, services.flat_map(|service| &service.spec.ports))
}

/// Proposes to forward a port of a Service to the container port `meant`.
pub fn retarget(service: &Service, port: &ServicePort, meant: &ContainerPort) -> Option<Remedy> {
    let index = service.spec.ports.iter().position(|own| own == port)?;
    let value = if meant.name.is_empty() { json!(meant.container_port) } else { json!(meant.name) };
    let patch = json!([{"op": "replace", "path": format!("/spec/ports/{index}/targetPort"), "value": value}]);
    let summary = format!("forward port {} to the container's port {}", port.port, meant.container_port);
    Some(
        Remedy::new(summary, [Action::json_patch(Target::of(service), patch)])
            .but("first make sure that the app serves these clients on that port"),
    )
}
