//! UDP relaying. For each UDP port of a program, the proxy binds the same port at the pod's address and forwards
//! datagrams in both directions.

use std::collections::{BTreeSet, HashMap};
use std::net::{SocketAddr, SocketAddrV4};
use std::sync::Arc;

use parking_lot::Mutex;
use squall_process::carried::carrier;
use tokio::net::UdpSocket;
use tokio::task::JoinSet;

use super::inbound::PORTS;
use super::packet::{Packet, datagram};
use super::{Shared, listening, name_server};
use crate::environment::NAME_SERVER;
use crate::keeper::netlink::Transport;

/// The maximum number of destinations remembered per port.
const ROUTES: usize = 1_024;

/// Maps each destination of a program to the chosen pod and the address at which that pod is bound.
type Routes = Arc<Mutex<HashMap<SocketAddrV4, (SocketAddr, SocketAddr)>>>;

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
    pub fn keep(&self, wanted: &BTreeSet<u16>) {
        self.ports.lock().retain(|port, _| wanted.contains(port));
        wanted.iter().for_each(|port| drop(self.port(*port)));
    }

    /// Forwards a datagram from a program. A datagram without a reachable destination is dropped.
    pub fn take(&self, packet: &Packet<'_>) {
        let network = &self.shared.network;
        if packet.to == NAME_SERVER {
            let answer = name_server::answer(packet.data(), &network.table().names, name_server::DATAGRAM);
            answer.inspect(|answer| self.shared.send(&datagram(packet.to, packet.from, answer)));
        } else if let Some((socket, routes)) = self.port(packet.from.port())
            && let Some(to) = self.route(&routes, packet.to)
            && !network.is_cut_from(to.ip())
        {
            rustix::net::sendto(&*socket, packet.data(), rustix::net::SendFlags::empty(), &to).ok();
        }
    }

    /// Returns the destination of a datagram. As with kube-proxy, the same pod is used while it remains an endpoint of
    /// the Service.
    fn route(&self, routes: &Routes, asked: SocketAddrV4) -> Option<SocketAddr> {
        let behind = self.shared.stand_ins.lock().behind(*asked.ip());
        if let Some(client) = behind {
            return Some(client.into());
        }
        let (targets, mut routes) = (self.shared.network.targets(Transport::Udp, asked.into()), routes.lock());
        if let Some((_, at)) = routes.get(&asked).filter(|(pod, _)| targets.contains(pod)) {
            return Some(*at);
        }
        let pod = fastrand::choice(targets)?;
        let at = listening(Transport::Udp, pod)?;
        if routes.len() >= ROUTES {
            routes.clear();
        }
        routes.insert(asked, (pod, at));
        Some(at)
    }

    /// Returns the socket and routes of a port, opening the port if necessary.
    fn port(&self, number: u16) -> Option<(Arc<UdpSocket>, Routes)> {
        let mut ports = self.ports.lock();
        if !ports.contains_key(&number) && ports.len() < PORTS {
            let address = SocketAddr::from((self.shared.address, number));
            let mut choices = [Some(address), carrier(address), Some((self.shared.address, 0).into())].into_iter();
            let socket = choices.find_map(|at| std::net::UdpSocket::bind(at?).ok())?;
            let socket = Arc::new(socket.set_nonblocking(true).and_then(|()| UdpSocket::from_std(socket)).ok()?);
            let (routes, mut reading) = (Routes::default(), JoinSet::new());
            reading.spawn(read(self.shared.clone(), socket.clone(), routes.clone(), number));
            ports.insert(number, Port { socket, routes, _reading: reading });
        }
        ports.get(&number).map(|port| (port.socket.clone(), port.routes.clone()))
    }
}

/// Injects the datagrams that arrive at a port into the sandbox. A response appears to come from the address that the
/// program sent to.
async fn read(shared: Arc<Shared>, socket: Arc<UdpSocket>, routes: Routes, port: u16) {
    while socket.readable().await.is_ok() {
        let mut data = Vec::with_capacity(1 << 16);
        let Ok((_, SocketAddr::V4(from))) = socket.try_recv_buf_from(&mut data) else { continue };
        let asked = routes.lock().iter().find(|(_, (_, at))| *at == from.into()).map(|(asked, _)| *asked);
        // A sender outside the cluster can only be replied to through an alias.
        let stand_in = || SocketAddrV4::new(shared.stand_ins.lock().of(from), from.port());
        let seen = asked.or_else(|| Some(from).filter(|_| shared.network.is_near(*from.ip()))).unwrap_or_else(stand_in);
        shared.send(&datagram(seen, SocketAddrV4::new(shared.address, port), &data));
        tokio::task::coop::consume_budget().await;
    }
}
