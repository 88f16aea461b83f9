//! Relays UDP between a sandbox and the cluster network. For each UDP port of a sandboxed program, the proxy binds the
//! same port at the pod's address on the host, and forwards datagrams in both directions.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::net::{SocketAddr, SocketAddrV4};
use std::sync::Arc;

use parking_lot::Mutex;
use squall_sandbox::Transport;
use tokio::net::UdpSocket;
use tokio::task::JoinSet;

use super::packet::Datagram;
use super::{Ends, MAX_PORTS, Shared, name_server};
use crate::environment::NAME_SERVER;

/// The maximum number of destinations, and of senders, remembered per port.
const MAX_ROUTES: usize = 1_024;

/// The peers of one port.
#[derive(Default)]
struct Peers {
    /// Maps each address that a program sends to onto a pair: the pod that was chosen for it, and the host address at
    /// which that pod's socket is bound.
    chosen: HashMap<SocketAddrV4, (SocketAddr, SocketAddr)>,
    /// The host addresses from which datagrams have arrived. NetworkPolicies do not apply to replies.
    senders: HashSet<SocketAddr>,
}

type Routes = Arc<Mutex<Peers>>;

/// The UDP ports of a sandbox.
pub struct Datagrams {
    shared: Arc<Shared>,
    ports: Mutex<HashMap<u16, Port>>,
}

struct Port {
    socket: Arc<UdpSocket>,
    routes: Routes,
    _reading: JoinSet<()>,
}

impl Datagrams {
    /// Creates a relay without ports.
    pub fn new(shared: Arc<Shared>) -> Self {
        Self { shared, ports: Mutex::default() }
    }

    /// Opens the given ports and closes all others.
    pub fn sync_ports(&self, numbers: &BTreeSet<u16>) {
        self.ports.lock().retain(|port, _| numbers.contains(port));
        numbers.iter().for_each(|port| drop(self.port(*port)));
    }

    /// Forwards a datagram from a program. A datagram is dropped if its destination is unreachable or not allowed.
    pub fn handle(&self, packet: &Datagram<'_>) {
        let pod = self.shared.owner.pod();
        if packet.to == NAME_SERVER
            && let Some(network) = pod
        {
            if !network.allows(Transport::Udp, NAME_SERVER.into()) {
                return;
            }
            let response = name_server::respond(packet.data, &network.table().names, name_server::MAX_UDP_BYTES);
            let reply =
                response.and_then(|data| Datagram { from: packet.to, to: packet.from, data: &data }.to_packet());
            reply.inspect(|bytes| self.shared.send(bytes));
        } else if let Some((socket, routes)) = self.port(packet.from.port())
            && let Some(to) = self.route(&routes, packet.to)
            && !pod.is_some_and(|network| network.is_cut_from(to.ip()))
        {
            rustix::net::sendto(&*socket, packet.data, rustix::net::SendFlags::empty(), &to).ok();
        }
    }

    /// Returns the address to forward a datagram to. As with kube-proxy, the same pod is used while it remains an
    /// endpoint of the Service.
    fn route(&self, routes: &Routes, destination: SocketAddrV4) -> Option<SocketAddr> {
        let external = self.shared.aliases.lock().resolve(*destination.ip());
        if let Some(client) = external {
            return Some(client.outside.into());
        }
        let targets = self.shared.owner.targets(Transport::Udp, destination.into());
        let mut routes = routes.lock();
        let (pod, at) = match routes.chosen.get(&destination).filter(|(pod, _)| targets.contains(pod)) {
            Some(route) => *route,
            None => {
                let pod = fastrand::choice(targets)?;
                (pod, self.shared.owner.bound_address(Transport::Udp, pod)?)
            }
        };
        if !routes.senders.contains(&at) && !self.shared.owner.allows(Transport::Udp, pod) {
            return None;
        }
        if routes.chosen.len() >= MAX_ROUTES && !routes.chosen.contains_key(&destination) {
            routes.chosen.clear();
        }
        routes.chosen.insert(destination, (pod, at));
        Some(at)
    }

    /// Returns the socket and routes of a port, opening the port if necessary.
    fn port(&self, number: u16) -> Option<(Arc<UdpSocket>, Routes)> {
        let mut ports = self.ports.lock();
        if !ports.contains_key(&number) && ports.len() < MAX_PORTS {
            let address = SocketAddr::from((self.shared.address, number));
            let mut choices = squall_server::ports::candidates(address).chain([(self.shared.address, 0).into()]);
            let socket = choices.find_map(|at| std::net::UdpSocket::bind(at).ok())?;
            let socket = Arc::new(socket.set_nonblocking(true).and_then(|()| UdpSocket::from_std(socket)).ok()?);
            let routes = Routes::default();
            let mut reading = JoinSet::new();
            reading.spawn(inject_incoming(self.shared.clone(), socket.clone(), routes.clone(), number));
            ports.insert(number, Port { socket, routes, _reading: reading });
        }
        ports.get(&number).map(|port| (port.socket.clone(), port.routes.clone()))
    }
}

impl Peers {
    /// Records that a datagram has arrived. If it is a response, returns the address that the program sent to.
    fn record_sender(&mut self, sender: SocketAddr) -> Option<SocketAddrV4> {
        if self.senders.len() >= MAX_ROUTES && !self.senders.contains(&sender) {
            self.senders.clear();
        }
        self.senders.insert(sender);
        self.chosen.iter().find(|(_, (_, at))| *at == sender).map(|(destination, _)| *destination)
    }
}

/// Injects the datagrams that arrive at a port into the sandbox. A response appears to come from the address that the
/// program sent to.
async fn inject_incoming(shared: Arc<Shared>, socket: Arc<UdpSocket>, routes: Routes, port: u16) {
    while socket.readable().await.is_ok() {
        let mut data = Vec::with_capacity(1 << 16);
        let Ok((_, SocketAddr::V4(from))) = socket.try_recv_buf_from(&mut data) else { continue };
        let destination = routes.lock().record_sender(from.into());
        // A sender outside the cluster appears under an alias address, so that the program's reply can be routed back
        // to it.
        let ends = Ends { inside: shared.address, outside: from };
        let alias = || SocketAddrV4::new(shared.aliases.lock().alias_for(ends), from.port());
        let source =
            destination.or_else(|| Some(from).filter(|_| shared.owner.is_in_cluster(*from.ip()))).unwrap_or_else(alias);
        let datagram = Datagram { from: source, to: SocketAddrV4::new(shared.address, port), data: &data };
        datagram.to_packet().inspect(|bytes| shared.send(bytes));
        tokio::task::coop::consume_budget().await;
    }
}
