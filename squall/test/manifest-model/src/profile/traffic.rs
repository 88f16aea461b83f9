//! Finds the entry of a workload: the Service port through which users reach it. Metrics and health ports have no
//! users.

use squall_api::core::v1::ServicePort;
use squall_collections::Order;
use squall_workload::fact::Fact;
use squall_workload::knowledge::NAMES;
use squall_workload::known_images;
use squall_workload::port_names::is_operational_port;

use super::service_selection::Intrusions;
use crate::links::{LinkedWorkload, Service};
use crate::route_references::{Reference, Routes};

/// Where users reach a workload.
#[derive(Debug, Clone, PartialEq)]
pub struct Entry {
    /// The index of the Service.
    pub service: usize,
    /// The index of the port in the Service.
    pub port_index: usize,
    /// The Service port.
    pub port: ServicePort,
    /// The port of the pod; `None` if `targetPort` is a name that no container declares.
    pub container_port: Option<i32>,
    /// The host name of the route in front of the Service; empty without one.
    pub host: String,
    /// The path of the requests.
    pub path: String,
    /// Whether an Ingress, a route, a load balancer or the apiserver sends requests to the Service.
    pub is_exposed: bool,
}

/// Returns the Service port that most likely serves the workload's users. Ports that are [exposed](Entry::is_exposed)
/// are preferred, and a headless Service is the last choice.
///
/// A `choice` above zero selects a further Service that leads to another port of the pods, if there is one.
///
/// If no port has users, the error says why. Of several reasons, it gives the one with the weakest evidence.
pub fn entry(
    services: &[Service],
    workload: &LinkedWorkload,
    intrusions: &Intrusions,
    routes: &Routes,
    choice: usize,
) -> Result<Entry, Fact<bool>> {
    let mut objections = Vec::new();
    let mut candidates = Vec::new();
    for index in &workload.services {
        let service = &services[*index];
        let name = Some(service.object.name.as_str());
        // The preview Service of a Rollout is for testers, and the stable Service is for users. The exception is a
        // canary without a traffic router: its users need a Service that selects both versions.
        if workload.rollout().is_some_and(|rollout| rollout.preview_service() == name) {
            continue;
        }
        let is_secondary = workload.rollout().is_some_and(|it| (it.stable_service() == name) != it.switches_service());
        let references = routes.backends(*index).as_slice();
        let is_mentioned = routes.mentioned.contains(&[service.object.namespace.clone(), service.object.name.clone()]);
        for (port_index, port) in service.spec.ports.iter().enumerate().filter(|(_, port)| port.protocol == "TCP") {
            let route = references.iter().find(|reference| reference.port_index == Some(port_index));
            let is_routed = route.is_some();
            let is_balanced = service.spec.r#type == "LoadBalancer" && service.spec.ports.len() == 1;
            let objection = objection(workload, service, port).filter(|_| !is_routed && !is_balanced);
            let is_operational = objection.is_some();
            let objection = objection.filter(|_| workload.facts.users != Some(true)).or_else(|| {
                let reason = format!("the Service {} seems to select it by mistake", service.object.name);
                intrusions.contains(service, port).then(|| Fact::guessed(false, reason))
            });
            if let Some(objection) = objection {
                objections.push(objection);
                continue;
            }
            let is_external = ["LoadBalancer", "NodePort"].contains(&service.spec.r#type.as_str());
            let (host, path) =
                route.or(references.first()).map_or_else(|| (String::new(), "/".to_owned()), Reference::request);
            let entry = Entry {
                service: *index,
                port_index,
                port: port.clone(),
                container_port: workload.resolve_port(&port.target_port),
                host,
                path,
                is_exposed: !references.is_empty() || is_mentioned || is_external,
            };
            // If this workload lacks the named port, the port may belong to another workload behind the same Service.
            if entry.container_port.is_some() || service.workloads.len() == 1 {
                let rank = [
                    is_operational,
                    !is_routed,
                    entry.container_port.is_none(),
                    !is_external,
                    !entry.is_exposed,
                    service.is_headless(),
                    is_secondary,
                ];
                candidates.push((rank, entry));
            }
        }
    }
    candidates.order_by_key(|(rank, _)| *rank);
    let mut entries: Vec<Entry> = Vec::new();
    for (_, entry) in candidates {
        let is_another =
            entries.iter().all(|it| it.service != entry.service && it.container_port != entry.container_port);
        let is_usable = entry.container_port.is_some() && !services[entry.service].is_headless();
        entries.extend((entries.is_empty() || (is_another && is_usable)).then_some(entry));
    }
    entries.get(choice).or(entries.first()).cloned().ok_or_else(|| {
        let weakest = objections.into_iter().min_by_key(|objection| objection.evidence);
        weakest.unwrap_or_else(|| Fact::declared(false, "no Service sends TCP traffic to its pods"))
    })
}

/// Returns why a port of a Service has no users; `None` if it may have some.
fn objection(workload: &LinkedWorkload, service: &Service, port: &ServicePort) -> Option<Fact<bool>> {
    let number = workload.resolve_port(&port.target_port);
    let container = number.and_then(|number| workload.owner_of_port(number)).unwrap_or(&workload.pod().containers[0]);
    let name = &service.object.name;
    if service.is_headless() && service.spec.publish_not_ready_addresses {
        return Some(Fact::declared(false, format!("the Service {name} only lets its pods find each other")));
    }
    if let Some(fact) = known_images::fact(&container.image, "only exports metrics", |known| known.is_exporter) {
        return Some(fact.implies(false));
    }
    let declared = container.ports.iter().find(|own| Some(own.container_port) == number && port.name.is_empty());
    let mut names = [&*port.name].into_iter().chain(port.target_port.as_str()).chain(declared.map(|own| &*own.name));
    let reason = (names.find(|name| is_operational_port(name)).map(|name| format!("its port is named {name}")))
        .or_else(|| NAMES.metrics_service_suffixes.suffix_of(name).map(|_| format!("its Service is named {name}")))?;
    Some(Fact::guessed(false, reason))
}
