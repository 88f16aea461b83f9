//! Finds the entry of a workload: the Service port through which users reach it. Metrics and health ports have no
//! users.

use std::collections::{HashMap, HashSet};

use serde_json::Value;
use squall_api::core::v1::{Container, Probe, ServicePort};
use squall_api::intstr::IntOrString;

use super::fact::{Evidence, Fact};
use super::knowledge::{IMAGES, INFRASTRUCTURE, NAMES, PORTS};
use super::known_images;
use crate::model::{Model, Reference, Service, Workload, references, repository_name, text};
use crate::target::Document;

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

/// How traffic from outside reaches the Services.
#[derive(Debug, Default)]
pub struct Routes {
    /// The backends of Ingresses, HTTPRoutes and GRPCRoutes, by the index of their Service.
    references: HashMap<usize, Vec<Reference>>,
    /// The namespaces and names of the Services that other kinds of routes, or the apiserver, may send requests to.
    mentioned: HashSet<[String; 2]>,
}

/// Returns the routes to the Services.
pub fn routes(model: &Model) -> Routes {
    let mut routes = Routes::default();
    for reference in references(model) {
        routes.references.entry(reference.service).or_default().push(reference);
    }
    for webhook in &model.webhooks {
        let service = &webhook.json["clientConfig"]["service"];
        routes.mentioned.insert([text(service, "/namespace"), text(service, "/name")].map(str::to_owned));
    }
    for document in model.custom.iter().map(|index| model.document(*index)).chain(model.api_services()) {
        let mut names = Vec::new();
        if INFRASTRUCTURE.route_kinds.contains(document.kind()) {
            collect_names(&document.json["spec"], &mut names);
        }
        let namespace = Some(document.text("/spec/service/namespace")).filter(|name| !name.is_empty());
        let namespace = namespace.unwrap_or(document.namespace_or(&model.target.namespace));
        routes.mentioned.extend(names.into_iter().map(|name| [namespace, name].map(str::to_owned)));
    }
    routes
}

impl Model {
    /// Whether the apiserver sends requests to a Service, for an admission webhook or an aggregated API.
    #[must_use]
    pub fn is_called_by_apiserver(&self, service: &Service) -> bool {
        let webhooks = self.webhooks.iter().map(|webhook| &webhook.json["clientConfig"]["service"]);
        let apis = self.api_services();
        webhooks
            .chain(apis.map(|api| &api.json["spec"]["service"]))
            .any(|called| called["namespace"] == service.object.namespace && called["name"] == service.object.name)
    }

    fn api_services(&self) -> impl Iterator<Item = &Document> {
        self.objects_of("APIService").map(|object| self.document(object.document))
    }
}

/// Collects the strings in a route's spec that may be Service names.
fn collect_names<'a>(value: &'a Value, names: &mut Vec<&'a str>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| collect_names(item, names)),
        Value::Object(fields) => {
            names.extend(["name", "host"].iter().filter_map(|field| fields.get(*field)?.as_str()?.split('.').next()));
            fields.values().for_each(|field| collect_names(field, names));
        }
        _ => {}
    }
}

/// Returns the best candidate for the entry of a workload. Exposed ports are preferred, and a headless Service is the
/// last choice. Without a candidate, returns the weakest of the reasons for which the ports have no users.
pub fn entry(model: &Model, workload: &Workload, routes: &Routes) -> Result<Entry, Fact<bool>> {
    let mut objections = Vec::new();
    let mut candidates = Vec::new();
    for index in &workload.services {
        let service = &model.services[*index];
        let name = Some(service.object.name.as_str());
        // The preview Service of a Rollout is for testers. The stable one is for users, unless pods split the traffic.
        if workload.rollout().is_some_and(|rollout| rollout.preview_service() == name) {
            continue;
        }
        let is_secondary = workload.rollout().is_some_and(|it| (it.stable_service() == name) != it.switches_service());
        let references = routes.references.get(index).map_or(&[][..], Vec::as_slice);
        let is_mentioned = routes.mentioned.contains(&[service.object.namespace.clone(), service.object.name.clone()]);
        for (port_index, port) in service.spec.ports.iter().enumerate().filter(|(_, port)| port.protocol == "TCP") {
            let route = references.iter().find(|reference| reference.port_index == Some(port_index));
            let is_routed = route.is_some();
            let is_balanced = service.spec.r#type == "LoadBalancer" && service.spec.ports.len() == 1;
            let objection = objection(workload, service, port).filter(|_| !is_routed && !is_balanced);
            let is_operational = objection.is_some();
            let objection = objection.filter(|_| workload.facts.users != Some(true)).or_else(|| {
                let reason = format!("the Service {} seems to select it by mistake", service.object.name);
                model.is_intruder(service, port, workload).then(|| Fact::guessed(false, reason))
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
            // A named port that this workload lacks may belong to another workload behind the same Service.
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
    candidates.into_iter().min_by_key(|(rank, _)| *rank).map(|(_, entry)| entry).ok_or_else(|| {
        let weakest = objections.into_iter().min_by_key(|objection| objection.evidence);
        weakest.unwrap_or_else(|| Fact::declared(false, "no Service sends TCP traffic to its pods"))
    })
}

/// Returns why a port of a Service has no users; `None` if it may have some.
fn objection(workload: &Workload, service: &Service, port: &ServicePort) -> Option<Fact<bool>> {
    let number = workload.resolve_port(&port.target_port);
    let container = number.and_then(|number| workload.owner_of_port(number)).unwrap_or(&workload.pod().containers[0]);
    let (image, name) = (repository_name(&container.image), &service.object.name);
    if service.is_headless() && service.spec.publish_not_ready_addresses {
        return Some(Fact::declared(false, format!("the Service {name} only lets its pods find each other")));
    }
    if known_images::is_one_of(&container.image, &IMAGES.exporters) {
        return Some(Fact::of_image(false, format!("the image {image} only exports metrics")));
    }
    let declared = container.ports.iter().find(|own| Some(own.container_port) == number && port.name.is_empty());
    let mut names = [&*port.name].into_iter().chain(port.target_port.as_str()).chain(declared.map(|own| &*own.name));
    let reason = (names.find(|name| is_operational_port(name)).map(|name| format!("its port is named {name}")))
        .or_else(|| NAMES.metrics_service_suffixes.suffix_of(name).map(|_| format!("its Service is named {name}")))
        .or_else(|| NAMES.exporter_suffixes.suffix_of(image).map(|end| format!("its image name ends with {end}")))?;
    Some(Fact::guessed(false, reason))
}

/// Returns whether the app listens on the port of its entry. A Service that points to a port is no evidence, because
/// chart templates give one to every app.
pub fn listens(workload: &Workload, entry: &Entry) -> Fact<bool> {
    let Some(port) = entry.container_port else {
        return Fact::declared(false, format!("no container declares a port named {}", entry.port.target_port));
    };
    let owner = workload.owner_of_port(port);
    let container = owner.unwrap_or_else(|| workload.container());
    let name = &container.name;
    let is_probed = probes(container).filter_map(probe_port).any(|one| workload.resolve_port(&one) == Some(port));
    let usual = known_images::find(&container.image).map(|known| &known.ports);
    let exposed = workload.inspections.get(name).map(|image| &image.ports).or(usual);
    if workload.measured(name).is_some_and(|measured| measured.protocol.is_some()) {
        Fact::new(true, Evidence::Measured, format!("container {name} has responded"))
    } else if is_probed {
        Fact::declared(true, format!("container {name} is probed on port {port}"))
    } else if owner.is_some() {
        Fact::declared(true, format!("container {name} declares port {port}"))
    } else if workload.facts.users == Some(true) {
        Fact::stated(true, "users")
    } else if exposed.is_some_and(|ports| ports.contains(&port)) {
        Fact::of_image(true, format!("the image {} serves on port {port}", repository_name(&container.image)))
    } else {
        Fact::guessed(true, format!("only a Service points to port {port}"))
    }
}

/// Whether the name of a port shows that the port is used for metrics, health checks or debugging.
#[must_use]
pub fn is_operational_port(name: &str) -> bool {
    name.split('-').any(|part| {
        let part = part.trim_start_matches("https").trim_start_matches("http");
        PORTS.operational_names.contains(part)
    })
}

/// Returns the probes of a container.
pub fn probes(container: &Container) -> impl Iterator<Item = &Probe> {
    [&container.readiness_probe, &container.liveness_probe, &container.startup_probe]
        .into_iter()
        .filter_map(Option::as_deref)
}

/// Returns the port that a probe connects to; `None` for an `exec` probe.
#[must_use]
pub fn probe_port(probe: &Probe) -> Option<IntOrString> {
    let handler = &probe.handler;
    let http = handler.http_get.as_ref().map(|http| http.port.clone());
    let tcp = handler.tcp_socket.as_ref().map(|tcp| tcp.port.clone());
    http.or(tcp).or_else(|| handler.grpc.as_ref().map(|grpc| IntOrString::int(grpc.port)))
}

impl Workload {
    /// Returns the number of a port of its pods; `None` for a name that no container declares.
    #[must_use]
    pub fn resolve_port(&self, port: &IntOrString) -> Option<i32> {
        let Some(name) = port.as_str() else { return port.as_int() };
        let mut declared = self.running_containers().flat_map(|container| &container.ports);
        declared.find(|declared| declared.name == name).map(|declared| declared.container_port)
    }

    /// Returns the container that declares a port, or else the container whose probes use the port.
    #[must_use]
    pub fn owner_of_port(&self, number: i32) -> Option<&Container> {
        let declares = |container: &&Container| container.ports.iter().any(|port| port.container_port == number);
        let probes_it =
            |container: &&Container| probes(container).filter_map(probe_port).any(|port| port.as_int() == Some(number));
        self.running_containers().find(declares).or_else(|| self.running_containers().find(probes_it))
    }
}
