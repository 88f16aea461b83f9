//! The ports that a pod reserves on its node.

use squall_api::core::v1::PodSpec;
use squall_api::kinds::pod_spec::is_sidecar;

const ANY_ADDRESS: &str = "0.0.0.0";

/// A port of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct HostPort<'a> {
    /// The port number.
    pub number: i32,
    protocol: &'a str,
    address: &'a str,
}

impl HostPort<'_> {
    /// Returns whether two pods with these ports cannot share a node. The address 0.0.0.0 conflicts with every address.
    #[must_use]
    pub fn conflicts_with(&self, other: &HostPort<'_>) -> bool {
        self.number == other.number
            && self.protocol == other.protocol
            && (self.address == other.address || self.address == ANY_ADDRESS || other.address == ANY_ADDRESS)
    }
}

/// Returns the host ports of a pod's regular and sidecar containers.
pub fn of(spec: &PodSpec) -> impl Iterator<Item = HostPort<'_>> {
    let sidecars = spec.init_containers.iter().filter(|container| is_sidecar(container));
    let ports = spec.containers.iter().chain(sidecars).flat_map(|container| &container.ports);
    ports.filter(|port| port.host_port > 0).map(|port| HostPort {
        number: port.host_port,
        protocol: if port.protocol.is_empty() { "TCP" } else { &port.protocol },
        address: if port.host_ip.is_empty() { ANY_ADDRESS } else { &port.host_ip },
    })
}
