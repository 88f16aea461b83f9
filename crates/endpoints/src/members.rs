//! Converts the pods behind a Service to endpoints, grouped by their ports.

use std::collections::BTreeMap;

use squall_api::core::v1::{ObjectReference, Pod, Service, ServicePort};
use squall_api::discovery::v1::{Endpoint, EndpointConditions, EndpointPort};
use squall_api::kinds::pod_spec::is_sidecar;
use squall_api::kinds::{is_pod_ready, is_pod_terminal};

/// Endpoints with the same ports.
#[derive(Debug, Clone, PartialEq)]
pub struct Group {
    pub ports: Vec<EndpointPort>,
    pub endpoints: Vec<Endpoint>,
}

/// Returns the endpoints of the non-terminal pods that have an IP address, grouped by ports. A named port can have a
/// different number in each pod.
pub fn groups<'a>(service: &Service, pods: impl Iterator<Item = &'a Pod>) -> Vec<Group> {
    let mut groups: BTreeMap<Vec<(String, i32)>, Group> = BTreeMap::new();
    for pod in pods.filter(|pod| !pod.status.pod_ip.is_empty() && !is_pod_terminal(pod)) {
        let ports: Vec<EndpointPort> = service.spec.ports.iter().filter_map(|port| endpoint_port(port, pod)).collect();
        let port_key = |port: &EndpointPort| (port.name.clone().unwrap_or_default(), port.port.unwrap_or(0));
        let group = groups
            .entry(ports.iter().map(port_key).collect())
            .or_insert_with(|| Group { ports, endpoints: Vec::new() });
        group.endpoints.push(endpoint(service, pod));
    }
    groups.into_values().collect()
}

/// Returns the container port that a service port targets in a pod; `None` if the pod has no port of that name and
/// protocol (Kubernetes: `FindPort`).
pub fn find_port(port: &ServicePort, pod: &Pod) -> Option<i32> {
    let named = |name: &str| {
        let sidecars = pod.spec.init_containers.iter().filter(|container| is_sidecar(container));
        let mut ports = pod.spec.containers.iter().chain(sidecars).flat_map(|container| &container.ports);
        ports
            .find(|container_port| container_port.name == name && container_port.protocol == port.protocol)
            .map(|container_port| container_port.container_port)
    };
    match port.target_port.as_str() {
        Some(name) => named(name),
        None => port.target_port.as_int().filter(|number| *number != 0).or(Some(port.port)),
    }
}

/// Returns the pod's `spec.hostname` if its `spec.subdomain` is the name of this Service.
pub fn hostname(service: &Service, pod: &Pod) -> Option<String> {
    let is_in_subdomain = !pod.spec.hostname.is_empty()
        && pod.spec.subdomain == service.metadata.name
        && pod.metadata.namespace == service.metadata.namespace;
    is_in_subdomain.then(|| pod.spec.hostname.clone())
}

fn endpoint_port(port: &ServicePort, pod: &Pod) -> Option<EndpointPort> {
    Some(EndpointPort {
        name: Some(port.name.clone()),
        protocol: Some(port.protocol.clone()),
        port: Some(find_port(port, pod)?),
        app_protocol: port.app_protocol.clone(),
    })
}

fn endpoint(service: &Service, pod: &Pod) -> Endpoint {
    let serving = is_pod_ready(pod);
    let terminating = pod.metadata.deletion_timestamp.is_some();
    Endpoint {
        addresses: vec![pod.status.pod_ip.clone()],
        conditions: EndpointConditions {
            ready: Some(service.spec.publish_not_ready_addresses || (serving && !terminating)),
            serving: Some(serving),
            terminating: Some(terminating),
        },
        node_name: Some(pod.spec.node_name.clone()),
        target_ref: Some(reference(pod)),
        hostname: hostname(service, pod),
        ..Endpoint::default()
    }
}

/// Returns the reference to a pod that an endpoint carries.
pub fn reference(pod: &Pod) -> ObjectReference {
    ObjectReference {
        kind: "Pod".to_owned(),
        namespace: pod.metadata.namespace.clone(),
        name: pod.metadata.name.clone(),
        uid: pod.metadata.uid.clone(),
        ..ObjectReference::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn named_port_resolves_in_containers_and_sidecars() {
        let pod: Pod = serde_json::from_value(json!({"spec": {
            "containers": [{"ports": [{"name": "http", "protocol": "TCP", "containerPort": 1}, {"name": "dns", "protocol": "TCP", "containerPort": 2}]}],
            "initContainers": [
                {"ports": [{"name": "setup", "protocol": "TCP", "containerPort": 3}]},
                {"restartPolicy": "Always", "ports": [
                    {"name": "http", "protocol": "TCP", "containerPort": 4},
                    {"name": "proxy", "protocol": "TCP", "containerPort": 5},
                    {"name": "dns", "protocol": "UDP", "containerPort": 6}]}]}}))
        .unwrap();
        for (target_port, protocol, expected) in [
            (json!("http"), "TCP", Some(1)),
            (json!("proxy"), "TCP", Some(5)),
            (json!("setup"), "TCP", None),
            (json!("dns"), "UDP", Some(6)),
            (json!("http"), "UDP", None),
            (json!(8080), "TCP", Some(8080)),
            (Value::Null, "TCP", Some(80)),
        ] {
            let port = json!({"port": 80, "protocol": protocol, "targetPort": target_port});
            let port: ServicePort = serde_json::from_value(port).unwrap();
            assert_eq!(find_port(&port, &pod), expected, "{target_port} {protocol}");
        }
    }

    #[test]
    fn hostname_requires_matching_subdomain() {
        let mut service = Service::default();
        service.metadata.name = "db".to_owned();
        for (name, subdomain, expected) in
            [("db-0", "db", Some("db-0")), ("db-0", "other", None), ("", "db", None), ("db-0", "", None)]
        {
            let spec = json!({"spec": {"hostname": name, "subdomain": subdomain}});
            let pod: Pod = serde_json::from_value(spec).unwrap();
            assert_eq!(hostname(&service, &pod).as_deref(), expected, "{name} {subdomain}");
        }
    }
}
