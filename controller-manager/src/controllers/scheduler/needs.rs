//! The needs of a pod, read from its spec once: each is compared with many nodes.

use squall_api::core::v1::Pod;
use squall_api::kinds::pod_spec::{Totals, is_sidecar, pod_requests};
use squall_api::quantity::Milli;

use super::room::owner;
use super::storage::Claims;

/// Assumed requests of a container that has none, for comparing nodes (Kubernetes: 100m, 200Mi).
const ASSUMED: [(&str, Milli); 2] = [("cpu", Milli(100)), ("memory", Milli(200 * 1024 * 1024 * 1_000))];

/// A host port that a pod uses: address, protocol, number.
pub type HostPort = (String, String, i32);

/// The needs of a pod.
pub struct Needs<'a> {
    pub pod: &'a Pod,
    /// The uid of its controller; empty without one.
    pub owner: &'a str,
    pub requests: Totals<'a>,
    /// Requested cpu and memory in thousandths, with the assumed requests.
    pub weight: [i128; 2],
    pub ports: Vec<HostPort>,
    /// Its claims, if it is still to be placed.
    pub claims: Claims,
    /// Whether it is known that no placed pod has anti-affinity, so that not all nodes have to be searched for one.
    pub is_welcome: bool,
}

impl<'a> Needs<'a> {
    /// Reads the needs of a pod.
    pub fn of(pod: &'a Pod) -> Self {
        let assumed = pod_requests(&pod.spec, &ASSUMED);
        let weight = ["cpu", "memory"].map(|name| assumed.get(name).map_or(0, |amount| amount.0));
        let requests = pod_requests(&pod.spec, &[]);
        Self {
            pod,
            owner: owner(pod),
            requests,
            weight,
            ports: host_ports(pod).collect(),
            claims: Claims::default(),
            is_welcome: false,
        }
    }
}

/// Returns the host ports of the containers that run all the time.
fn host_ports(pod: &Pod) -> impl Iterator<Item = HostPort> {
    let sidecars = pod.spec.init_containers.iter().filter(|container| is_sidecar(container));
    let ports = pod.spec.containers.iter().chain(sidecars).flat_map(|container| &container.ports);
    ports.filter(|port| port.host_port > 0).map(|port| {
        let address = if port.host_ip.is_empty() { "0.0.0.0" } else { &port.host_ip };
        let protocol = if port.protocol.is_empty() { "TCP" } else { &port.protocol };
        (address.to_owned(), protocol.to_owned(), port.host_port)
    })
}
