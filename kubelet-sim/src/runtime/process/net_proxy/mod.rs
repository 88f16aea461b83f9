//! The sandbox network proxy, which connects a sandbox's network to the cluster network on the host's loopback
//! interface. Real and simulated programs can therefore reach each other, and the same faults affect both.
//!
//! - `inbound` listens at the pod's address on the host, on every port that the pod's programs listen on.
//! - `outbound` opens TCP connections on behalf of those programs.
//! - `host_ports` lets a pod with `hostNetwork` reach the host ports at its node's `localhost`.
//! - `datagrams` relays UDP in both directions.
//! - `name_server` responds to the programs' DNS queries.
//! - `packet` parses and builds packets.

mod datagrams;
mod host_ports;
mod inbound;
mod name_server;
mod outbound;
mod packet;

use std::collections::HashMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use rustix::net::SendFlags;
use squall_platform::net::TcpListener;
use squall_sandbox::{Transport, netlink};
use squall_server::ports;
use tokio::net::{TcpSocket, UdpSocket};
use tokio::sync::{Notify, oneshot};
use tokio::task::JoinSet;

use crate::runtime::network::Network;
use datagrams::Datagrams;
use outbound::Outbound;
use packet::Packet;

/// The first alias address. An alias is the address under which a peer outside the sandbox appears inside the sandbox.
/// RFC 2544 reserves this range, so no real host uses it.
const ALIAS_BASE: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 0);
/// The maximum number of ports per pod and protocol.
const MAX_PORTS: usize = 256;

/// Opens a batch of TCP sockets in a sandbox. The call blocks.
pub type Opener = Arc<dyn Fn() -> io::Result<Vec<OwnedFd>> + Send + Sync>;

/// The network proxy of a sandbox. Dropping it stops its tasks and closes its connections.
pub struct NetProxy {
    shared: Arc<Shared>,
    _tasks: JoinSet<()>,
}

/// Counts a program as running behind the proxy until this guard is dropped.
pub struct ProgramGuard(Arc<Shared>);

struct Shared {
    network: Network,
    address: Ipv4Addr,
    /// The socket that injects packets into the sandbox.
    incoming: OwnedFd,
    opener: Opener,
    /// Unused sockets in the sandbox's network namespace.
    spare: Mutex<Vec<OwnedFd>>,
    aliases: Mutex<Aliases>,
    /// Notified when programs may soon start or stop listening.
    poll_soon: Notify,
    /// The callers that wait for the next poll.
    poll_waiters: Mutex<Vec<oneshot::Sender<()>>>,
    programs: AtomicUsize,
}

impl NetProxy {
    /// Starts a proxy with the sockets of a sandbox, in the order in which the supervisor returns them.
    pub fn open(network: Network, address: Ipv4Addr, sockets: [OwnedFd; 4], opener: Opener) -> io::Result<Self> {
        let [outgoing, incoming, relay, sock_diag] = sockets;
        let (spare, aliases, poll_soon, poll_waiters, programs) = Default::default();
        let shared =
            Arc::new(Shared { network, address, incoming, opener, spare, aliases, poll_soon, poll_waiters, programs });
        let outgoing = CaptureSocket(Some(UdpSocket::from_std(outgoing.into())?));
        let relay = tokio::net::TcpListener::from_std(relay.into())?.into();
        let datagrams = Arc::new(Datagrams::new(shared.clone()));
        let mut tasks = JoinSet::new();
        tasks.spawn(inbound::mirror(shared.clone(), sock_diag, datagrams.clone()));
        tasks.spawn(handle_outgoing(outgoing, relay, Outbound::new(shared.clone()), datagrams));
        if shared.network.host_network_address().is_some() {
            tasks.spawn(host_ports::mirror(shared.clone()));
        }
        Ok(Self { shared, _tasks: tasks })
    }

    /// Registers a running program.
    pub fn register_program(&self) -> ProgramGuard {
        self.shared.programs.fetch_add(1, Ordering::Relaxed);
        self.poll_soon();
        ProgramGuard(self.shared.clone())
    }

    /// Makes the proxy poll for listening ports more often for a while.
    pub fn poll_soon(&self) {
        self.shared.poll_soon.notify_one();
    }

    /// Waits until the proxy has seen every port on which a program listens now.
    pub async fn sync_ports(&self) {
        let (waiter, polled) = oneshot::channel();
        self.shared.poll_waiters.lock().push(waiter);
        self.poll_soon();
        // The poll ends the wait by dropping the sender.
        drop(polled.await);
    }
}

impl Drop for ProgramGuard {
    fn drop(&mut self) {
        self.0.programs.fetch_sub(1, Ordering::Relaxed);
        self.0.poll_soon.notify_one();
    }
}

/// The socket that captures the packets leaving a sandbox. It is read like a UDP socket.
struct CaptureSocket(Option<UdpSocket>);

impl Drop for CaptureSocket {
    fn drop(&mut self) {
        // Close the socket on a blocking thread, because closing blocks in the kernel for several milliseconds.
        if let Some((socket, runtime)) = self.0.take().zip(tokio::runtime::Handle::try_current().ok()) {
            runtime.spawn_blocking(move || drop(socket));
        }
    }
}

/// Handles the packets that leave a sandbox, and the relay connections that result from them.
async fn handle_outgoing(
    outgoing: CaptureSocket,
    relay: TcpListener,
    mut outbound: Outbound,
    datagrams: Arc<Datagrams>,
) {
    let Some(outgoing) = &outgoing.0 else { return };
    // This large buffer is cheap, because its pages use memory only if a pod sends that much at once.
    let mut bytes = Vec::with_capacity(1 << 16);
    loop {
        bytes.clear();
        tokio::select! {
            _ = outgoing.recv_buf(&mut bytes) => {}
            Ok((stream, SocketAddr::V4(from))) = relay.accept() => outbound.accepted(stream, from),
        }
        match Packet::read(&bytes) {
            Some(Packet::Tcp(segment)) => outbound.handle(&segment),
            Some(Packet::Udp(datagram)) => datagrams.handle(&datagram),
            None => {}
        }
    }
}

impl Shared {
    /// Returns a new TCP socket in the sandbox's network namespace.
    async fn socket(&self) -> io::Result<TcpSocket> {
        loop {
            if let Some(socket) = self.spare.lock().pop() {
                return Ok(TcpSocket::from_std_stream(socket.into()));
            }
            let opener = self.opener.clone();
            let more = tokio::task::spawn_blocking(move || opener()).await??;
            self.spare.lock().extend(more);
        }
    }

    /// Injects a packet into the sandbox. Errors are ignored, because TCP retransmits and UDP is unreliable.
    fn send(&self, packet: &[u8]) {
        rustix::net::sendto(&self.incoming, packet, SendFlags::empty(), &SocketAddrV4::new(self.address, 0)).ok();
    }
}

/// Returns the socket address at which a cluster address is actually served: the address itself, or one with a
/// substitute port. A socket counts only if it is bound to exactly that address. A host process that is bound to the
/// wildcard address would also respond at cluster addresses, and pods must not reach such a process.
fn bound_address(transport: Transport, address: SocketAddr) -> Option<SocketAddr> {
    if !address.ip().is_loopback() {
        return Some(address);
    }
    if is_edge(address) {
        return None;
    }
    let sock_diag = netlink::open_sock_diag().ok()?;
    let is_bound =
        |at: &SocketAddr| netlink::listeners(&sock_diag, transport, at.port()).is_ok_and(|all| all.contains(at));
    ports::candidates(address).find(is_bound)
}

/// Returns whether an address is that of a cluster's edge. The edge also forwards to endpoints outside the cluster, so
/// it would be a way around [`bound_address`].
fn is_edge(address: SocketAddr) -> bool {
    matches!(address, SocketAddr::V4(address) if matches!(address.ip().octets(), [127, 64..128, 32, 1]))
}

/// Maps external socket addresses to alias addresses. When all aliases are in use, the oldest is reused.
#[derive(Default)]
struct Aliases {
    numbers: HashMap<SocketAddrV4, u16>,
    external: HashMap<u16, SocketAddrV4>,
    last: u16,
}

impl Aliases {
    fn alias_for(&mut self, external: SocketAddrV4) -> Ipv4Addr {
        let number = self.numbers.get(&external).copied().unwrap_or_else(|| {
            self.last = self.last.wrapping_add(1);
            self.external.insert(self.last, external).map(|before| self.numbers.remove(&before));
            self.numbers.insert(external, self.last);
            self.last
        });
        Ipv4Addr::from_bits(ALIAS_BASE.to_bits() | u32::from(number))
    }

    fn resolve(&self, alias: Ipv4Addr) -> Option<SocketAddrV4> {
        self.external.get(&u16::try_from(alias.to_bits() ^ ALIAS_BASE.to_bits()).ok()?).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edge_is_out_of_reach_although_it_listens() {
        let listen = |address: &str| std::net::TcpListener::bind(address).unwrap();
        for (listener, is_reachable) in [(listen("127.127.32.1:0"), false), (listen("127.127.64.2:0"), true)] {
            let address = listener.local_addr().unwrap();
            assert_eq!(bound_address(Transport::Tcp, address).is_some(), is_reachable, "{address}");
        }
    }
}
