//! Computes the routing table (Service ports, node ports and host ports). Performs no I/O.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use squall_api::core::v1::{Node, Pod, Service, ServicePort};
use squall_api::discovery::v1::EndpointSlice;
use squall_api::event_record::ObjectId;
use squall_api::kinds::is_pod_active;
use squall_client::Cache;
use squall_endpoints::SERVICE_NAME_LABEL;
use squall_endpoints::backends::{self, Backend};
use squall_proto::squall::cri::v1 as cri;

use super::addresses::PodRange;
use super::hints::{self, HintedBackends};

/// A Service port or host port and the pods that it routes to.
#[derive(Clone)]
pub struct Route {
    /// The Service or pod that declares the port.
    pub object: ObjectId,
    /// The addresses that clients connect to (frontends), and the pod addresses that receive the traffic (backends).
    pub port: cri::ServicePort,
}

/// A node whose ports this process serves.
pub struct ServedNode {
    pub name: String,
    /// The address range of the node and its pods.
    pub range: PodRange,
    pub zone: Option<String>,
}

impl ServedNode {
    /// Describes a node, with the zone that it has in `nodes`.
    pub fn new(name: &str, range: PodRange, nodes: &Cache<Node>) -> Self {
        Self { name: name.to_owned(), range, zone: nodes.get("", name).and_then(|node| hints::zone(&node).cloned()) }
    }

    fn endpoint(&self, port: i32) -> cri::Endpoint {
        endpoint(&self.range.node().to_string(), port)
    }
}

/// Returns whether a pod uses host ports.
pub fn has_host_ports(pod: &Pod) -> bool {
    pod.spec.containers.iter().flat_map(|container| &container.ports).any(|port| port.host_port != 0)
}

/// Returns the routes for a pod's `hostPort`s. The host listens only at the node's address or at `127.0.0.1`. A port at
/// `127.0.0.1` has two routes: one for the pods in its node's network, and one for the host.
pub fn host_ports(pod: &Pod) -> Vec<Route> {
    let address = pod.status.pod_ip.as_str();
    if address.is_empty() || !is_pod_active(pod) {
        return Vec::new();
    }
    let ports = pod.spec.containers.iter().flat_map(|container| &container.ports);
    let is_of_node = |host: &str| matches!(host, "" | "0.0.0.0" | "::" | "127.0.0.1") || host == pod.status.host_ip;
    let ports = ports.filter(|port| port.host_port != 0 && is_of_node(&port.host_ip));
    let named = ports.flat_map(|port| {
        let host = if port.host_ip == "127.0.0.1" { &port.host_ip } else { &pod.status.host_ip };
        let port = cri::ServicePort {
            name: format!("pod/{}/{}:{}", pod.metadata.namespace, pod.metadata.name, port.host_port),
            frontends: vec![endpoint(host, port.host_port)],
            backends: vec![endpoint(address, port.container_port)],
            client_affinity: false,
            udp: port.protocol == "UDP",
            client_nodes: Vec::new(),
        };
        let for_node = (*host != pod.status.host_ip)
            .then(|| cri::ServicePort { client_nodes: vec![pod.status.host_ip.clone()], ..port.clone() });
        for_node.into_iter().chain([port]).map(move |port| Route { object: ObjectId::of(pod), port })
    });
    named.collect()
}

/// Returns the routes for every port of every Service, as served by `nodes`.
pub fn service_routes(services: &[Arc<Service>], slices: &[Arc<EndpointSlice>], nodes: &[ServedNode]) -> Vec<Route> {
    let mut routes = Vec::new();
    let by_service = slices_by_service(slices);
    for service in services.iter().filter(|service| !matches!(service.spec.cluster_ip.as_str(), "" | "None")) {
        let namespace = service.metadata.namespace.as_str();
        let name = service.metadata.name.as_str();
        let slices = by_service.get(&(namespace, name)).map_or(&[][..], Vec::as_slice);
        for port in &service.spec.ports {
            let entries = entries(service, port, slices, nodes).into_iter().filter(|entry| !entry.frontends.is_empty());
            routes.extend(entries.map(|entry| {
                let name = format!("service/{namespace}/{name}:{}", port.port);
                let client_affinity = service.spec.session_affinity == "ClientIP";
                let port = cri::ServicePort { name, client_affinity, udp: port.protocol == "UDP", ..entry };
                Route { object: ObjectId::of(&**service), port }
            }));
        }
    }
    routes
}

/// Groups slices by the namespace and name of their Service.
pub fn slices_by_service(slices: &[Arc<EndpointSlice>]) -> HashMap<(&str, &str), Vec<&Arc<EndpointSlice>>> {
    let mut by_service: HashMap<_, Vec<_>> = HashMap::new();
    for slice in slices {
        let name = slice.metadata.labels.get(SERVICE_NAME_LABEL).map_or("", String::as_str);
        by_service.entry((slice.metadata.namespace.as_str(), name)).or_default().push(slice);
    }
    by_service
}

fn endpoint(address: &str, port: i32) -> cri::Endpoint {
    cri::Endpoint { address: address.to_owned(), port: u32::try_from(port).unwrap_or(0) }
}

/// Returns the table entries of a Service port, each with frontends that share the same backends. With a `Local`
/// traffic policy, the backends are the endpoints on the node that receives the traffic. Otherwise hints apply.
fn entries(
    service: &Service,
    port: &ServicePort,
    slices: &[&Arc<EndpointSlice>],
    nodes: &[ServedNode],
) -> Vec<cri::ServicePort> {
    let spec = &service.spec;
    let entry = |frontends, backends| cri::ServicePort { frontends, backends, ..cri::ServicePort::default() };
    let listed = backends::listed(slices.iter().map(|slice| &***slice), &port.name);
    let all_backends = addresses_in_use(&listed, None);
    let backends_on = |node: &ServedNode| addresses_in_use(&listed, Some(&node.name));
    let local_backends = || -> Vec<_> { nodes.iter().flat_map(backends_on).collect() };
    let cluster = endpoint(&spec.cluster_ip, port.port);
    let external = service.status.load_balancer.ingress.iter().map(|ingress| endpoint(&ingress.ip, port.port));
    let node_port = |node: &ServedNode| (port.node_port != 0).then(|| node.endpoint(port.node_port));
    let mut shared = Vec::new();
    let mut entries = Vec::new();
    if spec.internal_traffic_policy.as_deref() == Some("Local") {
        let mut local_backends = local_backends();
        if local_backends.is_empty() && !all_backends.is_empty() {
            // The runtimes of all nodes share the cluster IP. A node without a local pod must refuse the connection, or
            // another node would respond instead. So route to port 0, where nothing listens.
            local_backends.extend(nodes.first().map(|node| node.endpoint(0)));
        }
        entries.push(entry(vec![cluster], local_backends));
    } else {
        shared.push(cluster);
    }
    let is_external_local = spec.external_traffic_policy == "Local";
    if is_external_local {
        // Like a load balancer, skip the nodes that have no local pod.
        entries.push(entry(external.collect(), local_backends()));
        entries.extend(nodes.iter().filter_map(|node| Some(entry(vec![node_port(node)?], backends_on(node)))));
    } else {
        shared.extend(external);
    }
    let mut groups = group_by_hints(&listed, nodes, &all_backends);
    let node_ports = |group: &NodeGroup<'_>| -> Vec<_> {
        group.nodes.iter().filter(|_| !is_external_local).filter_map(|node| node_port(node)).collect()
    };
    if groups.len() == 1
        && let Some(group) = groups.pop()
    {
        shared.extend(node_ports(&group));
        entries.push(entry(shared, group.backends));
        return entries;
    }
    for group in groups {
        entries.push(entry(node_ports(&group), group.backends.clone()));
        let client_nodes = group.nodes.iter().map(|node| node.range.node().to_string()).collect();
        entries.push(cri::ServicePort { client_nodes, ..entry(shared.clone(), group.backends) });
    }
    // A client on the host belongs to none of the groups.
    entries.push(entry(shared, all_backends));
    entries
}

/// Nodes that use the same backends.
struct NodeGroup<'a> {
    nodes: Vec<&'a ServedNode>,
    backends: Vec<cri::Endpoint>,
}

/// Groups nodes by the backends that they prefer.
fn group_by_hints<'a>(listed: &[Backend<'a>], nodes: &'a [ServedNode], all: &[cri::Endpoint]) -> Vec<NodeGroup<'a>> {
    let ready = listed.iter().copied().filter(Backend::is_ready);
    let ready = ready.flat_map(|one| addresses(one).map(move |address| (one.endpoint.hints.as_ref(), address)));
    let Some(hinted) = HintedBackends::new(ready) else {
        return vec![NodeGroup { nodes: nodes.iter().collect(), backends: all.to_vec() }];
    };
    let mut by_scope: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for node in nodes {
        by_scope.entry(hinted.scope_of(&node.name, node.zone.as_deref())).or_default().push(node);
    }
    let groups = by_scope.into_iter().map(|(scope, nodes)| NodeGroup {
        nodes,
        backends: scope.map_or_else(|| all.to_vec(), |scope| hinted.backends(scope)),
    });
    groups.collect()
}

fn addresses_in_use(listed: &[Backend<'_>], local_to: Option<&str>) -> Vec<cri::Endpoint> {
    backends::in_use(listed, local_to).into_iter().flat_map(addresses).collect()
}

fn addresses(backend: Backend<'_>) -> impl Iterator<Item = cri::Endpoint> {
    backend.endpoint.addresses.iter().map(move |address| endpoint(address, backend.port))
}

#[cfg(test)]
mod tests {
    use squall_api::discovery::v1::{Endpoint, EndpointConditions, EndpointPort};

    use super::*;

    fn slice(endpoints: &[(&str, bool, bool)]) -> Arc<EndpointSlice> {
        let mut slice = EndpointSlice::default();
        slice.ports.push(EndpointPort { name: Some(String::new()), port: Some(8080), ..EndpointPort::default() });
        slice.endpoints.extend(endpoints.iter().map(|(address, ready, terminating)| Endpoint {
            addresses: vec![(*address).to_owned()],
            conditions: EndpointConditions {
                ready: Some(*ready),
                serving: Some(true),
                terminating: Some(*terminating),
            },
            ..Endpoint::default()
        }));
        Arc::new(slice)
    }

    #[test]
    fn host_port_routes_to_its_pod() {
        let mut pod = Pod::default();
        pod.status.pod_ip = "127.64.64.2".to_owned();
        pod.status.host_ip = "127.64.64.1".to_owned();
        pod.spec.containers.push(
            serde_json::from_str(
                r#"{"name": "a", "ports": [{"containerPort": 80, "hostPort": 8000}, {"containerPort": 81},
                {"containerPort": 53, "hostPort": 53, "protocol": "UDP"}]}"#,
            )
            .unwrap(),
        );
        let found = host_ports(&pod);
        assert_eq!(found.iter().map(|route| route.port.udp).collect::<Vec<_>>(), [false, true]);
        assert_eq!(
            (&found[0].port.frontends, &found[0].port.backends),
            (&vec![endpoint("127.64.64.1", 8000)], &vec![endpoint("127.64.64.2", 80)])
        );
        pod.spec.containers[0].ports[0].host_ip = "127.0.0.1".to_owned();
        pod.spec.containers[0].ports[2].host_ip = "192.0.2.1".to_owned();
        let found = host_ports(&pod);
        assert!(found.iter().all(|route| route.port.frontends == [endpoint("127.0.0.1", 8000)]));
        let clients: Vec<String> = found.iter().map(|route| route.port.client_nodes.concat()).collect();
        assert_eq!(clients, ["127.64.64.1", ""], "the host listens for the route without client nodes");
        "Failed".clone_into(&mut pod.status.phase);
        assert!(host_ports(&pod).is_empty());
    }

    #[test]
    fn backends_are_matched_by_port_name() {
        let slice = |address: &str, name: &str, port: i32| {
            let mut slice = (*slice(&[(address, true, false)])).clone();
            slice.ports =
                vec![EndpointPort { name: Some(name.to_owned()), port: Some(port), ..EndpointPort::default() }];
            Arc::new(slice)
        };
        let http = slice("a", "http", 8080);
        let admin = slice("b", "admin", 9090);
        let found = |name| -> Vec<(String, u32)> {
            let in_use = addresses_in_use(&backends::listed([&*http, &*admin], name), None);
            in_use.into_iter().map(|backend| (backend.address, backend.port)).collect()
        };
        assert_eq!(found("http"), [("a".to_owned(), 8080)]);
        assert_eq!(found("admin"), [("b".to_owned(), 9090)]);
        assert_eq!(found(""), []);
    }

    #[test]
    fn terminating_endpoints_are_used_only_without_ready_ones() {
        let addresses = |slice: Arc<EndpointSlice>| -> Vec<String> {
            addresses_in_use(&backends::listed([&*slice], ""), None)
                .into_iter()
                .map(|backend| format!("{}:{}", backend.address, backend.port))
                .collect()
        };
        assert_eq!(addresses(slice(&[("a", true, false), ("b", false, true)])), ["a:8080"]);
        assert_eq!(addresses(slice(&[("b", false, true)])), ["b:8080"]);
        assert!(addresses(slice(&[("c", false, false)])).is_empty());
    }

    /// Returns the backends for a frontend. Node `one` has a ready and a terminating pod; node `two` only has a
    /// terminating pod.
    fn backends_for(spec: &str, port: i32, address: &str, served: &[&str]) -> Vec<String> {
        let mut service: Service = serde_json::from_str(spec).unwrap();
        service.metadata.name = "s".to_owned();
        service.spec.cluster_ip = "127.64.0.9".to_owned();
        service.status.load_balancer = serde_json::from_str(r#"{"ingress": [{"ip": "127.64.1.1"}]}"#).unwrap();
        let endpoints = [("a", true, false), ("b", false, true), ("c", false, true)];
        let mut slice = (*slice(&endpoints)).clone();
        slice.metadata.labels.insert(SERVICE_NAME_LABEL.to_owned(), "s".to_owned());
        for (endpoint, node) in slice.endpoints.iter_mut().zip(["one", "one", "two"]) {
            endpoint.node_name = Some(node.to_owned());
        }
        let nodes: Vec<ServedNode> =
            [("one", "127.64.64.0/24"), ("two", "127.64.65.0/24"), ("three", "127.64.66.0/24")]
                .into_iter()
                .filter(|(name, _)| served.contains(name))
                .map(|(name, range)| ServedNode {
                    name: name.to_owned(),
                    zone: None,
                    range: PodRange::from_cidr(range.parse().unwrap()).unwrap(),
                })
                .collect();
        let routes = service_routes(&[Arc::new(service)], &[Arc::new(slice)], &nodes);
        let mut matching = routes.iter().filter(|route| route.port.frontends.contains(&endpoint(address, port)));
        let found = matching.next().map(|route| route.port.backends.clone()).unwrap_or_default();
        assert!(matching.next().is_none(), "a frontend has only one route");
        found.into_iter().map(|backend| format!("{}:{}", backend.address, backend.port)).collect()
    }

    #[test]
    fn traffic_policies_keep_traffic_on_its_node() {
        let spec = |internal: &str, external: &str| {
            format!(
                r#"{{"spec": {{"internalTrafficPolicy": "{internal}", "externalTrafficPolicy": "{external}",
                    "ports": [{{"port": 80, "nodePort": 30080}}]}}}}"#
            )
        };
        let one = "127.64.64.1";
        let two = "127.64.65.1";
        let three = "127.64.66.1";
        let all = ["one", "two", "three"];
        for (internal, external, port, address, served, expected) in [
            ("Cluster", "Cluster", 30_080, three, &all[..], &["a:8080"][..]),
            ("Cluster", "Cluster", 80, "127.64.0.9", &["two"], &["a:8080"]),
            ("Cluster", "Local", 30_080, one, &all, &["a:8080"]),
            // If all pods of a node are terminating, they still receive traffic.
            ("Cluster", "Local", 30_080, two, &all, &["c:8080"]),
            ("Cluster", "Local", 30_080, three, &all, &[]),
            ("Cluster", "Local", 80, "127.64.0.9", &["three"], &["a:8080"]),
            ("Cluster", "Local", 80, "127.64.1.1", &["three"], &[]),
            ("Cluster", "Local", 80, "127.64.1.1", &all, &["a:8080", "c:8080"]),
            ("Local", "Cluster", 80, "127.64.0.9", &["one"], &["a:8080"]),
            ("Local", "Cluster", 80, "127.64.0.9", &["two"], &["c:8080"]),
            // Nothing listens on port 0, so the connection is refused.
            ("Local", "Cluster", 80, "127.64.0.9", &["three"], &["127.64.66.1:0"]),
            ("Local", "Cluster", 30_080, three, &["three"], &["a:8080"]),
        ] {
            let found = backends_for(&spec(internal, external), port, address, served);
            assert_eq!(found, expected, "{internal} {external} {address}:{port} at {served:?}");
        }
    }

    #[test]
    fn nodes_prefer_hinted_backends_and_fall_back() {
        use serde_json::{from_value, json};
        let node = |index: usize| ServedNode {
            name: format!("n{index}"),
            range: PodRange::from_cidr(format!("127.64.{index}.0/24").parse().unwrap()).unwrap(),
            zone: ["east", "east", "west", "north"].get(index).map(|zone| (*zone).to_owned()),
        };
        let service = json!({"spec": {"clusterIP": "ip", "ports": [{"port": 80, "nodePort": 30080}]}});
        let services: [Arc<Service>; 1] = [Arc::new(from_value(service).unwrap())];
        let zone = |zone: &str| json!({"forZones": [{"name": zone}]});
        let both = |zone: &str, node: &str| json!({"forZones": [{"name": zone}], "forNodes": [{"name": node}]});
        // The hints of the backends a, b and c, and the backends that each node uses.
        for (hints, expected) in [
            ([zone("east"), zone("east"), zone("west")], ["ab", "ab", "c", "abc", "abc"]),
            ([both("east", "n0"), both("east", "n9"), both("west", "n2")], ["a", "ab", "c", "abc", "abc"]),
            ([both("east", "n0"), zone("east"), both("west", "n2")], ["ab", "ab", "c", "abc", "abc"]),
            ([zone("east"), json!(null), zone("west")], ["abc"; 5]),
        ] {
            let mut slice = slice(&[("a", true, false), ("b", true, false), ("c", true, false), ("d", false, true)]);
            for (endpoint, hints) in Arc::make_mut(&mut slice).endpoints.iter_mut().zip(&hints) {
                endpoint.hints = from_value(hints.clone()).unwrap();
            }
            for (index, expected) in expected.into_iter().enumerate() {
                let address = format!("127.64.{index}.1");
                for served in [vec![node(index)], (0..5).map(node).collect()] {
                    let mut routes = service_routes(&services, std::slice::from_ref(&slice), &served);
                    routes.retain(|route| {
                        route.port.client_nodes.is_empty() || route.port.client_nodes.contains(&address)
                    });
                    for frontend in [endpoint("ip", 80), endpoint(&address, 30_080)] {
                        let route = routes.iter().find(|route| route.port.frontends.contains(&frontend)).unwrap();
                        let found: String =
                            route.port.backends.iter().map(|backend| backend.address.as_str()).collect();
                        assert_eq!(found, expected, "{hints:?} at {frontend:?} of {} nodes", served.len());
                    }
                }
            }
        }
    }
}
