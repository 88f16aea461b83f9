//! Allocation of cluster IPs and node ports to services.

use std::collections::{HashMap, HashSet};
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;

use squall_api::core::v1::Service;
use squall_api::field::{Errors, Path};
use squall_api::{Error, Kind};
use squall_server::flags::Ipv4Net;

use crate::keys;

const NODE_PORTS: RangeInclusive<i32> = 30_000..=32_767;
/// The number of random picks. If none of them is free, every candidate is tried in order.
const RANDOM_ATTEMPTS: usize = 64;

/// The address range of services.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Range {
    base: u32,
    bits: u32,
}

impl Range {
    /// Parses a range such as `127.64.0.0/20`.
    pub fn parse(text: &str) -> Result<Self, String> {
        Self::from_cidr(
            text.parse().map_err(|_| format!("invalid address range {text:?}: expected a CIDR like 127.64.0.0/20"))?,
        )
    }

    /// Creates a range from a CIDR, which must contain between 4 and 2^20 addresses.
    pub fn from_cidr(cidr: Ipv4Net) -> Result<Self, String> {
        match cidr.prefix_len() {
            12..=30 => Ok(Self { base: cidr.network().to_bits(), bits: cidr.hostmask().to_bits().count_ones() }),
            _ => Err(format!("the address range {cidr} is too large or too small; use a prefix of 12 to 30")),
        }
    }

    /// Returns the address at this offset in the range. Offset 1 belongs to the `kubernetes` service.
    #[must_use]
    pub fn address(&self, number: u32) -> Ipv4Addr {
        Ipv4Addr::from(self.base.saturating_add(number))
    }

    /// Returns the offsets available to services: all except the first and the last.
    fn offsets(&self) -> std::ops::Range<u32> {
        1..(1_u32 << self.bits).saturating_sub(1)
    }

    /// Returns whether `address` can be a pod IP. A cluster owns a /16 network, which starts with the service range.
    /// The upper three quarters of that network are divided into one /24 per node. The node has the address `.1` of its
    /// /24, and its pods have the higher addresses.
    #[must_use]
    pub fn may_be_pod(&self, address: Ipv4Addr) -> bool {
        let [_, _, third, last] = address.octets();
        u32::from(address) >> 16 == self.base >> 16 && third >= 64 && last > 1
    }

    fn contains(&self, address: Ipv4Addr) -> bool {
        u32::from(address).checked_sub(self.base).is_some_and(|offset| self.offsets().contains(&offset))
    }
}

impl std::fmt::Display for Range {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.address(0), Ipv4Addr::BITS.saturating_sub(self.bits))
    }
}

/// A service's reservation of a cluster IP or a node port. It is represented by a store key that only one service can
/// own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claim {
    /// Store key, from `keys::service_address` or `keys::node_port`.
    pub key: String,
    /// The value to report if another service already owns the key.
    pub value: ClaimedValue,
}

/// The field and value to report when a claim is rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClaimedValue {
    /// The cluster IP.
    Address(String),
    /// The index of the port in `spec.ports`, and its node port.
    NodePort(usize, i32),
    /// `spec.healthCheckNodePort`.
    HealthCheckPort(i32),
}

impl Claim {
    /// Returns Kubernetes' error for a rejected claim.
    #[must_use]
    pub fn error(&self, service: &str) -> Error {
        let mut errors = Errors::default();
        let spec = Path::new("spec");
        match &self.value {
            ClaimedValue::Address(address) => {
                let detail = format!("failed to allocate IP {address}: provided IP is already allocated");
                errors.invalid(&spec.child("clusterIPs"), &[address], &detail);
            }
            ClaimedValue::HealthCheckPort(port) => {
                return health_port_error(*port, "provided port is already allocated");
            }
            ClaimedValue::NodePort(index, port) => {
                errors.invalid(
                    &spec.child("ports").index(*index).child("nodePort"),
                    port,
                    "provided port is already allocated",
                );
            }
        }
        Error::invalid(Kind::Service, service, &errors)
    }
}

/// Rejects a new health check port that is outside the range, or is also a node port of the service. The port of `old`
/// stays valid, because earlier releases accepted any port and an update cannot change it.
pub fn check_health_port(service: &Service, old: Option<&Service>) -> Result<(), Error> {
    let port = service.spec.health_check_node_port;
    let is_shared = |service: &Service| service.spec.ports.iter().any(|other| other.node_port == port);
    let old = old.filter(|old| old.spec.health_check_node_port == port);
    if port != 0 && old.is_none() && !NODE_PORTS.contains(&port) {
        let cause = "provided port is not in the valid range. The range of valid ports is 30000-32767";
        return Err(health_port_error(port, cause));
    }
    if port != 0 && is_shared(service) && !old.is_some_and(is_shared) {
        return Err(health_port_error(port, "provided port is already allocated"));
    }
    Ok(())
}

/// Kubernetes reports an unavailable health check port as an internal error.
fn health_port_error(port: i32, cause: &str) -> Error {
    Error::internal(format!("failed to allocate requested HealthCheck NodePort {port}: {cause}"))
}

/// Returns the claims of a service.
#[must_use]
pub fn claims(service: &Service) -> Vec<Claim> {
    let spec = &service.spec;
    let address = (!matches!(spec.cluster_ip.as_str(), "" | "None")).then(|| Claim {
        key: keys::service_address(&spec.cluster_ip),
        value: ClaimedValue::Address(spec.cluster_ip.clone()),
    });
    // Ports with different protocols may share a node port.
    let mut seen = HashSet::from([0]);
    let ports = spec.ports.iter().enumerate().filter(|(_, port)| seen.insert(port.node_port));
    let ports = ports.map(|(index, port)| Claim {
        key: keys::node_port(port.node_port),
        value: ClaimedValue::NodePort(index, port.node_port),
    });
    let health = Some(spec.health_check_node_port)
        .filter(|port| *port != 0 && spec.ports.iter().all(|other| other.node_port != *port));
    let health = health.map(|port| Claim { key: keys::node_port(port), value: ClaimedValue::HealthCheckPort(port) });
    address.into_iter().chain(ports).chain(health).collect()
}

/// Allocates the cluster IP and node ports that a service needs but does not specify. `taken` reports whether the store
/// key of an address or port is already claimed.
pub fn allocate_addresses(
    service: &mut Service,
    range: Range,
    seed: u64,
    taken: impl Fn(&str) -> bool,
) -> Result<(), Error> {
    let mut random = fastrand::Rng::with_seed(seed);
    let name = service.metadata.name.clone();
    let spec = &mut service.spec;
    if spec.r#type == "ExternalName" {
        spec.cluster_ip.clear();
        spec.cluster_ips.clear();
        return Ok(());
    }
    if spec.cluster_ip.is_empty() {
        // Kubernetes: the lower part of the range is reserved for addresses that users choose.
        let offsets = range.offsets();
        let lower = offsets.end.div_ceil(16).clamp(2, 256);
        let pick = |random: &mut fastrand::Rng| range.address(random.u32(lower..offsets.end)).to_string();
        let free = |address: &String| !taken(&keys::service_address(address));
        let found = (0..RANDOM_ATTEMPTS).map(|_| pick(&mut random)).find(free);
        let found = found.or_else(|| (2..offsets.end).map(|number| range.address(number).to_string()).find(free));
        spec.cluster_ip = found
            .ok_or_else(|| Error::internal(format!("failed to allocate a serviceIP for {name}: range is full")))?;
        spec.cluster_ips = vec![spec.cluster_ip.clone()];
    } else if spec.cluster_ip != "None" && !spec.cluster_ip.parse().is_ok_and(|address| range.contains(address)) {
        let mut errors = Errors::default();
        let detail = format!(
            "failed to allocate IP {}: the provided IP ({}) is not in the valid range. The range of valid IPs is {}/{}",
            spec.cluster_ip,
            spec.cluster_ip,
            range.address(0),
            32_u32.saturating_sub(range.bits)
        );
        errors.invalid(&Path::new("spec").child("clusterIPs"), &spec.cluster_ips, &detail);
        return Err(Error::invalid(Kind::Service, &name, &errors));
    }
    allocate_node_ports(service, &mut random, taken)
}

fn allocate_node_ports(
    service: &mut Service,
    random: &mut fastrand::Rng,
    taken: impl Fn(&str) -> bool,
) -> Result<(), Error> {
    let spec = &mut service.spec;
    let needs_node_ports = match spec.r#type.as_str() {
        "NodePort" => true,
        "LoadBalancer" => spec.allocate_load_balancer_node_ports.unwrap_or(true),
        _ => {
            spec.ports.iter_mut().for_each(|port| port.node_port = 0);
            false
        }
    };
    let mut chosen: HashSet<i32> = spec.ports.iter().map(|port| port.node_port).collect();
    let health_port = spec.health_check_node_port;
    chosen.insert(health_port);
    let mut allocate = || {
        let free = |number: &i32| !chosen.contains(number) && !taken(&keys::node_port(*number));
        let found = (0..RANDOM_ATTEMPTS)
            .map(|_| random.i32(NODE_PORTS))
            .find(free)
            .or_else(|| NODE_PORTS.into_iter().find(free));
        chosen.extend(found);
        found.ok_or_else(|| Error::internal("failed to allocate a nodePort: range is full"))
    };
    // As in Kubernetes, ports that differ only in their protocol get the same node port.
    let mut by_port: HashMap<i32, i32> =
        spec.ports.iter().filter(|port| port.node_port != 0).map(|port| (port.port, port.node_port)).collect();
    for port in spec.ports.iter_mut().filter(|port| needs_node_ports && port.node_port == 0) {
        port.node_port = by_port.get(&port.port).copied().map_or_else(&mut allocate, Ok)?;
        by_port.insert(port.port, port.node_port);
    }
    if spec.r#type == "LoadBalancer" && spec.external_traffic_policy == "Local" && health_port == 0 {
        spec.health_check_node_port = allocate()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::Resource;
    use squall_api::core::v1::ServicePort;

    #[test]
    fn may_be_pod_accepts_only_pod_subnets() {
        let range = Range::parse("127.91.0.0/20").unwrap();
        for (address, may_be) in [
            ("127.91.64.2", true),
            ("127.91.255.254", true),
            ("127.91.64.1", false),
            ("127.91.48.1", false),
            ("127.91.47.1", false),
            ("127.91.0.1", false),
            ("127.92.64.2", false),
            ("127.0.0.1", false),
            ("10.0.0.5", false),
            ("169.254.169.254", false),
        ] {
            assert_eq!(range.may_be_pod(address.parse().unwrap()), may_be, "{address}");
        }
    }

    fn service(kind: &str) -> Service {
        let mut service = Service::default();
        service.spec.r#type = kind.to_owned();
        service.spec.ports.push(ServicePort { port: 80, ..ServicePort::default() });
        service.set_defaults();
        service
    }

    #[test]
    fn allocation_uses_free_addresses_until_range_is_full() {
        let range = Range::parse("127.64.0.0/28").unwrap();
        let mut seen = Vec::new();
        for seed in 0..13 {
            let mut service = service("NodePort");
            allocate_addresses(&mut service, range, seed, |key| seen.contains(&key.to_owned())).unwrap();
            seen.extend(claims(&service).into_iter().map(|claim| claim.key));
        }
        seen.sort();
        seen.dedup();
        assert_eq!(seen.len(), 26, "13 addresses and 13 ports, all different");
        let error =
            allocate_addresses(&mut service("ClusterIP"), range, 0, |key| seen.contains(&key.to_owned())).unwrap_err();
        assert!(error.to_string().contains("range is full"));
    }

    #[test]
    fn protocols_share_a_node_port_and_health_check_gets_its_own() {
        let mut service = service("LoadBalancer");
        service.spec.external_traffic_policy = "Local".to_owned();
        service.spec.ports.push(ServicePort { port: 80, protocol: "UDP".to_owned(), ..ServicePort::default() });
        allocate_addresses(&mut service, Range::parse("127.64.0.0/20").unwrap(), 0, |_| false).unwrap();
        let spec = &service.spec;
        assert_eq!(spec.ports[0].node_port, spec.ports[1].node_port);
        assert!(NODE_PORTS.contains(&spec.health_check_node_port));
        assert_ne!(spec.health_check_node_port, spec.ports[0].node_port);
        assert_eq!(claims(&service).len(), 3);
    }

    #[test]
    fn stored_health_check_port_stays_valid() {
        for port in [8_099, 30_001] {
            let mut stored = service("LoadBalancer");
            stored.spec.ports[0].node_port = 30_001;
            stored.spec.health_check_node_port = port;
            assert!(check_health_port(&stored, None).is_err(), "{port}");
            check_health_port(&stored, Some(&stored)).unwrap();
            allocate_addresses(&mut stored, Range::parse("127.64.0.0/20").unwrap(), 0, |_| false).unwrap();
        }
    }

    #[test]
    fn explicit_cluster_ip_must_be_in_range() {
        let range = Range::parse("127.64.0.0/20").unwrap();
        let mut named = service("ClusterIP");
        named.spec.cluster_ip = "10.0.0.1".to_owned();
        assert!(allocate_addresses(&mut named, range, 0, |_| false).unwrap_err().to_string().contains("127.64.0.0/20"));
        named.spec.cluster_ip = "None".to_owned();
        allocate_addresses(&mut named, range, 0, |_| false).unwrap();
        assert!(claims(&named).is_empty());
        for bad in ["", "1.2.3.4", "1.2.3.4/33", "x/8", "1.2.3.4/1"] {
            assert!(Range::parse(bad).is_err(), "{bad}");
        }
    }
}
