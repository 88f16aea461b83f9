//! The address layout of a cluster. Each cluster gets its own /16 of the loopback range, `127.C.0.0/16`, so clusters do
//! not collide.
//!
//! - `127.C.0.0/20`: Services.
//! - `127.C.16.0/20`: the external addresses of Services.
//! - `127.C.32.1`: the edge, which routes requests by Ingress and Gateway API objects.
//! - `127.C.47.1`: the link proxy's gateway to the nodes, if the cluster has links (proxied connections that faults can
//!   break).
//! - `127.C.48.0/24`: the API servers. Any running API server also responds at the shared address `127.C.48.254`.
//!   Every member holds `127.C.48.253`, and a launcher holds `127.C.48.0` while it creates the cluster.
//! - `127.C.64.0/24` and up: one /24 per node and its pods.
//!
//! If the nodes do not fit there, they get addresses in the upper half of the loopback range instead. Only every
//! sixteenth network has a range in the upper half. These four networks are called wide.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use serde::{Deserialize, Serialize};
use squall_server::flags::Ipv4Net;
use squall_server::ports;

/// The port of every apiserver. [`ports`] maps it to a substitute if another program has it.
pub const PORT: u16 = ports::API_PORT;
/// The last byte of the address that all API servers share. The address of an individual API server never ends in this
/// byte.
const SHARED_LAST_BYTE: u8 = 254;
/// The range of second bytes that clusters use.
const NETWORKS: std::ops::Range<u8> = 64..128;
/// The third byte of the first node's address.
const FIRST_NODE: usize = 64;
/// Every sixteenth network is wide.
const WIDE_INTERVAL: u8 = 16;
/// The second byte of the node addresses of the first wide network. The next constant is the distance to the node
/// addresses of the next wide network.
const FIRST_WIDE: u8 = 128;
const WIDE_DISTANCE: u8 = 32;

/// The network of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Network(u8);

impl Network {
    /// The network of every simulated cluster. It is wide, so it fits any number of nodes.
    pub const SIMULATED: Self = Self(NETWORKS.start);

    /// The network of a cluster that is started by hand. No other cluster uses it.
    pub const BY_HAND: Self = Self(NETWORKS.start - 1);

    /// Returns the networks that clusters use.
    pub fn all() -> impl Iterator<Item = Self> {
        NETWORKS.map(Self)
    }

    /// Returns whether the network has an extra address range for many nodes.
    pub fn is_wide(self) -> bool {
        self.0.is_multiple_of(WIDE_INTERVAL)
    }

    /// Returns the name of the file that is locked to reserve the network.
    pub fn lock_name(self) -> String {
        format!("127.{}.lock", self.0)
    }

    /// Returns the network that an apiserver's URL (`https://127.91.48.1:6443`) belongs to.
    pub fn of_apiserver(url: &str) -> Option<Self> {
        let host = url.strip_prefix("https://")?.rsplit_once(':')?.0;
        let [127, second, 48, _] = host.parse::<Ipv4Addr>().ok()?.octets() else { return None };
        NETWORKS.contains(&second).then_some(Self(second))
    }

    /// Returns the IP address of an apiserver.
    pub fn apiserver_ip(self, index: usize) -> Ipv4Addr {
        Ipv4Addr::new(127, self.0, 48, u8::try_from(index + 1).unwrap_or(u8::MAX))
    }

    /// Returns the address and port of an apiserver.
    pub fn apiserver(self, index: usize) -> String {
        format!("{}:{PORT}", self.apiserver_ip(index))
    }

    /// Returns the shared address, at which any running API server responds. `port` is [`PORT`] for a direct
    /// connection. Connections through the link proxy use other ports.
    pub fn any_apiserver(self, port: u16) -> SocketAddr {
        (Ipv4Addr::new(127, self.0, 48, SHARED_LAST_BYTE), port).into()
    }

    /// Returns the address that every member holds.
    pub fn anchor(self) -> Option<SocketAddr> {
        ports::anchor(self.apiserver_ip(0).into())
    }

    /// Returns the address that a launcher holds while it creates a cluster.
    pub fn claim_address(self) -> SocketAddr {
        (Ipv4Addr::new(127, self.0, 48, 0), PORT).into()
    }

    /// Returns the address of the link proxy's gateway to the nodes. `port` identifies the member that connects.
    pub fn gateway(self, port: u16) -> SocketAddr {
        (Ipv4Addr::new(127, self.0, 47, 1), port).into()
    }

    /// Returns the index of the node that has this address, or whose pod has it.
    pub fn node_of(self, address: IpAddr) -> Option<usize> {
        match address {
            IpAddr::V4(address) => match address.octets() {
                [127, second, third, _] if second == self.0 => usize::from(third).checked_sub(FIRST_NODE),
                _ => None,
            },
            IpAddr::V6(_) => None,
        }
    }

    /// Returns the index of the API server that has this address. Returns `None` for the shared address.
    pub fn apiserver_of(self, address: IpAddr) -> Option<usize> {
        (0..usize::from(SHARED_LAST_BYTE - 1)).find(|index| self.apiserver_ip(*index) == address)
    }

    /// Returns all address ranges of the cluster.
    pub fn ranges(self) -> Vec<Ipv4Net> {
        let range = |second, prefix_len| Ipv4Net::new_assert(Ipv4Addr::new(127, second, 0, 0), prefix_len);
        [range(self.0, 16)].into_iter().chain(self.is_wide().then(|| range(self.first_wide_byte(), 11))).collect()
    }

    /// Returns the address range of services.
    pub fn services(self) -> String {
        format!("127.{}.0.0/20", self.0)
    }

    /// Returns the address of the `kubernetes` service.
    pub fn kubernetes_service(self) -> String {
        format!("127.{}.0.1", self.0)
    }

    /// Returns the address range of a node and its pods, in a cluster with `nodes` nodes.
    pub fn node(self, index: usize, nodes: usize) -> String {
        let [second, third] = self.node_prefix(index, nodes);
        format!("127.{second}.{third}.0/24")
    }

    /// Returns the address of a node itself.
    pub fn node_address(self, index: usize, nodes: usize) -> String {
        let [second, third] = self.node_prefix(index, nodes);
        format!("127.{second}.{third}.1")
    }

    /// Returns the second and the third byte of a node's addresses.
    fn node_prefix(self, index: usize, nodes: usize) -> [usize; 2] {
        if nodes <= MAX_NODES {
            return [self.0.into(), FIRST_NODE + index];
        }
        [usize::from(self.first_wide_byte()) + index / 256, index % 256]
    }

    /// Returns the second byte of the first address in the extra range of a wide network.
    const fn first_wide_byte(self) -> u8 {
        FIRST_WIDE + (self.0 - NETWORKS.start) / WIDE_INTERVAL * WIDE_DISTANCE
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "127.{}.0.0/16", self.0)
    }
}

/// The maximum number of nodes that have their own processes.
pub const MAX_NODES: usize = 256 - FIRST_NODE;
/// Maximum number of nodes that share a process.
pub const MAX_MULTI_NODES: usize = 8_000;
/// Maximum number of apiservers in a cluster at a time.
pub const MAX_APISERVERS: usize = 9;
/// Maximum number of apiservers over the lifetime of a cluster. The limit exists because the number of a removed
/// apiserver is never reused.
pub const MAX_EVER_APISERVERS: usize = 200;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn network_is_derived_from_apiserver_url() {
        let network = Network(91);
        assert_eq!(Network::of_apiserver(&format!("https://{}", network.apiserver(2))), Some(network));
        for other in ["https://10.0.0.1:6443", "https://127.91.64.1:6443", "https://127.1.48.1:6443", "127.91.48.1", ""]
        {
            assert_eq!(Network::of_apiserver(other), None, "{other}");
        }
    }

    #[test]
    fn shared_address_differs_from_individual_addresses() {
        let shared = Network(91).any_apiserver(PORT).to_string();
        assert_eq!(shared, "127.91.48.254:6443");
        assert!((0..MAX_EVER_APISERVERS).all(|index| Network(91).apiserver(index) != shared));
    }

    #[test]
    fn wide_networks_use_upper_loopback_range() {
        assert_eq!(
            (Network(91).node(2, 3), Network(91).node_address(2, 3)),
            ("127.91.66.0/24".into(), "127.91.66.1".into())
        );
        let wide: Vec<Network> = Network::all().filter(|network| network.is_wide()).collect();
        let ends =
            |network: &Network| [network.node(0, MAX_MULTI_NODES), network.node(MAX_MULTI_NODES - 1, MAX_MULTI_NODES)];
        assert_eq!(ends(&wide[0]), ["127.128.0.0/24", "127.159.63.0/24"]);
        assert_eq!(ends(&wide[3]), ["127.224.0.0/24", "127.255.63.0/24"]);
        assert_eq!(wide.len(), 4);
    }

    #[test]
    fn ranges_have_the_nodes_of_only_their_own_cluster() {
        for network in Network::all() {
            let nodes = if network.is_wide() { MAX_MULTI_NODES } else { MAX_NODES };
            for address in [network.kubernetes_service(), network.node_address(nodes - 1, nodes)] {
                let address: Ipv4Addr = address.parse().unwrap();
                let owners = Network::all().filter(|it| it.ranges().iter().any(|range| range.contains(&address)));
                assert_eq!(Vec::from_iter(owners), [network]);
            }
        }
    }

    #[test]
    fn node_of_maps_addresses_to_nodes() {
        let network = Network(91);
        for (address, node) in [
            ("127.91.64.1", Some(0)),
            ("127.91.66.250", Some(2)),
            ("127.91.48.1", None),
            ("127.90.64.1", None),
            ("::1", None),
        ] {
            assert_eq!(network.node_of(address.parse().unwrap()), node, "{address}");
        }
    }
}
