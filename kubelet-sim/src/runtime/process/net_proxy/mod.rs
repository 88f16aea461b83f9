//! The sandbox network proxy, which connects a sandbox's network to the cluster network on the host's loopback
//! interface. Real and simulated programs can therefore reach each other, and the same faults affect both.
//!
//! - `owner` decides what the programs can reach: those of a pod, or those of a client of the cluster.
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
mod owner;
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
use squall_sandbox::netlink::Route;
use tokio::net::{TcpSocket, UdpSocket};
use tokio::sync::{Notify, oneshot};
use tokio::task::JoinSet;

use datagrams::Datagrams;
use outbound::Outbound;
pub use owner::Owner;
use packet::Packet;

/// The alias addresses. An alias is the address under which a peer outside the sandbox appears inside the sandbox.
/// RFC 2544 reserves this range, so no real host uses it.
pub const ALIASES: Route = Route { network: Ipv4Addr::new(198, 18, 0, 0), prefix_len: 16 };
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
    owner: Owner,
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
    pub fn open(owner: Owner, address: Ipv4Addr, sockets: [OwnedFd; 4], opener: Opener) -> io::Result<Self> {
        let [outgoing, incoming, relay, sock_diag] = sockets;
        let (spare, aliases, poll_soon, poll_waiters, programs) = Default::default();
        let shared =
            Arc::new(Shared { owner, address, incoming, opener, spare, aliases, poll_soon, poll_waiters, programs });
        let outgoing = CaptureSocket(Some(UdpSocket::from_std(outgoing.into())?));
        let relay = tokio::net::TcpListener::from_std(relay.into())?.into();
        let datagrams = Arc::new(Datagrams::new(shared.clone()));
        let mut tasks = JoinSet::new();
        tasks.spawn(inbound::mirror(shared.clone(), sock_diag, datagrams.clone()));
        tasks.spawn(handle_outgoing(outgoing, relay, Outbound::new(shared.clone()), datagrams));
        if shared.owner.host_network_address().is_some() {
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

/// An address outside a sandbox, and the address inside it that talks to it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Ends {
    inside: Ipv4Addr,
    outside: SocketAddrV4,
}

/// Maps external socket addresses to alias addresses. When all aliases are in use, the oldest is reused.
#[derive(Default)]
struct Aliases {
    numbers: HashMap<Ends, u16>,
    external: HashMap<u16, Ends>,
    last: u16,
}

impl Aliases {
    fn alias_for(&mut self, external: Ends) -> Ipv4Addr {
        let number = self.numbers.get(&external).copied().unwrap_or_else(|| {
            self.last = self.last.wrapping_add(1);
            self.external.insert(self.last, external).map(|before| self.numbers.remove(&before));
            self.numbers.insert(external, self.last);
            self.last
        });
        Ipv4Addr::from_bits(ALIASES.network.to_bits() | u32::from(number))
    }

    fn resolve(&self, alias: Ipv4Addr) -> Option<Ends> {
        self.external.get(&u16::try_from(alias.to_bits() ^ ALIASES.network.to_bits()).ok()?).copied()
    }
}
