//! Decides what the programs of a sandbox can reach, which depends on whom the sandbox belongs to.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use squall_platform::net::{TcpSocket, TcpStream};
use squall_sandbox::{Transport, netlink};
use squall_server::flags::Ipv4Net;
use squall_server::links::LinkStream;
use squall_server::ports;

use crate::runtime::network::Network;

/// Whom a sandbox belongs to.
pub enum Owner {
    /// A pod. It has a name server, and is subject to NetworkPolicies and to the faults of its node.
    Pod(Box<Network>),
    /// A client of the cluster with these address ranges. It reaches them as it would from the host.
    Client(Vec<Ipv4Net>),
}

impl Owner {
    /// Returns the network of the pod, if the owner is one.
    pub fn pod(&self) -> Option<&Network> {
        match self {
            Self::Pod(network) => Some(network),
            Self::Client(_) => None,
        }
    }

    /// See [`Network::host_network_address`].
    pub fn host_network_address(&self) -> Option<Ipv4Addr> {
        self.pod()?.host_network_address()
    }

    /// See [`Network::allows`].
    pub fn allows(&self, transport: Transport, target: SocketAddr) -> bool {
        self.pod().is_none_or(|network| network.allows(transport, target))
    }

    /// See [`Network::targets`]. The connections of a client to a Service go to that Service's proxy.
    pub fn targets(&self, transport: Transport, address: SocketAddr) -> Vec<SocketAddr> {
        match self {
            Self::Pod(network) => network.targets(transport, address),
            Self::Client(_) => {
                Vec::from_iter(matches!(address, SocketAddr::V4(at) if self.is_in_cluster(*at.ip())).then_some(address))
            }
        }
    }

    /// Returns whether the programs can send to an address directly.
    pub fn is_in_cluster(&self, address: Ipv4Addr) -> bool {
        match self {
            Self::Pod(network) => network.is_in_node_network(address),
            Self::Client(ranges) => ranges.iter().any(|range| range.contains(&address)),
        }
    }

    /// Returns the socket address at which a cluster address is actually served: the address itself, or one with a
    /// substitute port. A socket counts only if it is bound to exactly that address. A host process that is bound to the
    /// wildcard address would also respond at cluster addresses, and a sandbox must not reach such a process.
    pub fn bound_address(&self, transport: Transport, address: SocketAddr) -> Option<SocketAddr> {
        if !address.ip().is_loopback() {
            return Some(address);
        }
        if self.pod().is_some() && is_edge(address) {
            return None;
        }
        let sock_diag = netlink::open_sock_diag().ok()?;
        let is_bound =
            |at: &SocketAddr| netlink::listeners(&sock_diag, transport, at.port()).is_ok_and(|all| all.contains(at));
        ports::candidates(address).find(is_bound)
    }

    /// Connects from an address in the sandbox to one of the [`Self::targets`].
    pub async fn connect(&self, from: IpAddr, target: SocketAddr) -> io::Result<LinkStream> {
        let address = self.bound_address(Transport::Tcp, target).ok_or(io::ErrorKind::ConnectionRefused)?;
        match self {
            Self::Pod(network) => network.dialer().connect(Some(from), address).await,
            Self::Client(_) if from == Ipv4Addr::LOCALHOST => Ok(TcpStream::connect(address).await?.into()),
            // Apiservers and Services tell some of their clients apart by the source address.
            Self::Client(_) => Ok(TcpSocket::bind((from, 0).into())?.connect(address).await?.into()),
        }
    }
}

/// Returns whether an address is that of a cluster's edge. The edge also forwards to endpoints outside the cluster, so
/// it would be a pod's way around [`Owner::bound_address`].
fn is_edge(address: SocketAddr) -> bool {
    matches!(address, SocketAddr::V4(address) if matches!(address.ip().octets(), [127, 64..128, 32, 1]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edge_is_out_of_reach_for_pods_although_it_listens() {
        let owners = [Owner::Pod(Box::new(Network::for_test())), Owner::Client(Vec::new())];
        for (address, expected) in [("127.127.32.1:0", [false, true]), ("127.127.64.2:0", [true, true])] {
            let listener = std::net::TcpListener::bind(address).unwrap();
            let is_reachable =
                |owner: &Owner| owner.bound_address(Transport::Tcp, listener.local_addr().unwrap()).is_some();
            assert_eq!(owners.each_ref().map(is_reachable), expected, "{address}");
        }
    }
}
