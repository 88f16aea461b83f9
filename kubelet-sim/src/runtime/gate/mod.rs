//! The gate between the network of a room and that of the cluster, which is the loopback of the machine. A real program and
//! a simulated one so reach each other, and the same faults meet both.
//!
//! `inbound` listens at the pod's address wherever its programs listen. `outbound` connects for them, `datagrams` carries
//! UDP both ways, and `name_server` answers their questions. `packet` has the bytes.

mod datagrams;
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
use squall_process::carried::carrier;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::sync::Notify;
use tokio::task::JoinSet;

use super::network::Network;
use crate::keeper::netlink::{self, Transport};
use datagrams::Datagrams;
use outbound::Outbound;
use packet::Packet;

/// The first of the addresses that stand in for others in a room (RFC 2544: nobody has them).
const STAND_INS: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 0);

/// Opens some TCP sockets in a room. It blocks.
pub type Opener = Arc<dyn Fn() -> io::Result<Vec<OwnedFd>> + Send + Sync>;

/// The gate of a room. Its work and its connections end when it is dropped.
pub struct Gate {
    shared: Arc<Shared>,
    _work: JoinSet<()>,
}

/// Says that a program runs behind a gate, until it is dropped.
pub struct Presence(Arc<Shared>);

struct Shared {
    network: Network,
    address: Ipv4Addr,
    /// Sends packets into the room.
    entering: OwnedFd,
    opener: Opener,
    /// Sockets in the room that no connection has taken yet.
    spare: Mutex<Vec<OwnedFd>>,
    stand_ins: Mutex<StandIns>,
    /// Tells that programs may soon begin or stop to listen.
    stirred: Notify,
    programs: AtomicUsize,
}

impl Gate {
    /// Begins to work with the sockets of a room, in the order in which the keeper makes them.
    pub fn open(network: Network, address: Ipv4Addr, sockets: [OwnedFd; 4], opener: Opener) -> io::Result<Self> {
        let [leaving, entering, relay, directory] = sockets;
        let (spare, stand_ins, stirred, programs) = Default::default();
        let shared = Arc::new(Shared { network, address, entering, opener, spare, stand_ins, stirred, programs });
        let (leaving, relay) =
            (Leaving(Some(UdpSocket::from_std(leaving.into())?)), TcpListener::from_std(relay.into())?);
        let datagrams = Arc::new(Datagrams::new(shared.clone()));
        let mut work = JoinSet::new();
        work.spawn(inbound::mirror(shared.clone(), directory, datagrams.clone()));
        work.spawn(pass_on(leaving, relay, Outbound::new(shared.clone()), datagrams));
        Ok(Self { shared, _work: work })
    }

    /// Notes that a program runs.
    pub fn presence(&self) -> Presence {
        self.shared.programs.fetch_add(1, Ordering::Relaxed);
        self.stir();
        Presence(self.shared.clone())
    }

    /// Has the gate look often for a while where programs listen.
    pub fn stir(&self) {
        self.shared.stirred.notify_one();
    }
}

impl Drop for Presence {
    fn drop(&mut self) {
        self.0.programs.fetch_sub(1, Ordering::Relaxed);
        self.0.stirred.notify_one();
    }
}

/// The socket with the packets that leave a room. It is read as one for datagrams is.
struct Leaving(Option<UdpSocket>);

impl Drop for Leaving {
    fn drop(&mut self) {
        // Closing it waits for the kernel for some milliseconds.
        if let Some((socket, runtime)) = self.0.take().zip(tokio::runtime::Handle::try_current().ok()) {
            runtime.spawn_blocking(move || drop(socket));
        }
    }
}

/// Takes each packet that leaves a room, and each connection that comes of them.
async fn pass_on(leaving: Leaving, relay: TcpListener, mut outbound: Outbound, datagrams: Arc<Datagrams>) {
    let Some(leaving) = &leaving.0 else { return };
    // Its pages are touched only by a pod that sends so much at once.
    let mut bytes = Vec::with_capacity(1 << 16);
    loop {
        bytes.clear();
        tokio::select! {
            _ = leaving.recv_buf(&mut bytes) => {}
            Ok((stream, SocketAddr::V4(from))) = relay.accept() => outbound.accepted(stream, from),
        }
        match Packet::read(&bytes) {
            Some(packet) if packet.transport == Transport::Tcp => outbound.take(&packet),
            Some(packet) => datagrams.take(&packet),
            None => {}
        }
    }
}

impl Shared {
    /// Sends a packet into the room. One that is lost is sent again by its sender, or was a datagram.
    fn send(&self, packet: &[u8]) {
        rustix::net::sendto(&self.entering, packet, SendFlags::empty(), &SocketAddrV4::new(self.address, 0)).ok();
    }
}

/// Returns where something of the cluster listens for an address. A program of the machine that listens at all of its
/// addresses would answer at those of the cluster too, and no pod may reach that.
fn listening(transport: Transport, address: SocketAddr) -> Option<SocketAddr> {
    if !address.ip().is_loopback() {
        return Some(address);
    }
    let directory = netlink::directory().ok()?;
    let is_bound =
        |at: &SocketAddr| netlink::listeners(&directory, transport, at.port()).is_ok_and(|all| all.contains(at));
    [Some(address), carrier(address)].into_iter().flatten().find(is_bound)
}

/// Carries bytes both ways. If one side is reset, so is the other. Returns whether the second one has answered.
async fn carry(mut client: TcpStream, mut server: TcpStream) -> bool {
    // Neither changes what arrives.
    drop(client.set_nodelay(true).and_then(|()| server.set_nodelay(true)));
    let carried = copy_bidirectional(&mut client, &mut server).await;
    if carried.is_err() {
        drop((client.set_zero_linger(), server.set_zero_linger()));
    }
    matches!(carried, Ok((_, 1..)))
}

/// The address that stands in for each address and port outside. The oldest one is used again when all are taken.
#[derive(Default)]
struct StandIns {
    numbers: HashMap<SocketAddrV4, u16>,
    outside: HashMap<u16, SocketAddrV4>,
    last: u16,
}

impl StandIns {
    fn of(&mut self, outside: SocketAddrV4) -> Ipv4Addr {
        let number = self.numbers.get(&outside).copied().unwrap_or_else(|| {
            self.last = self.last.wrapping_add(1);
            self.outside.insert(self.last, outside).map(|before| self.numbers.remove(&before));
            self.numbers.insert(outside, self.last);
            self.last
        });
        Ipv4Addr::from_bits(STAND_INS.to_bits() | u32::from(number))
    }

    fn behind(&self, stand_in: Ipv4Addr) -> Option<SocketAddrV4> {
        self.outside.get(&u16::try_from(stand_in.to_bits() ^ STAND_INS.to_bits()).ok()?).copied()
    }
}
