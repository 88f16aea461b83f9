//! A minimal netlink client that configures a sandbox's network and lists listening sockets.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::{AsFd, OwnedFd};

use rustix::net::{AddressFamily, Protocol, RecvFlags, SendFlags, SocketFlags, SocketType, netlink};

use crate::transport::Transport;

// Message types, message flags and attribute types from linux/netlink.h, rtnetlink.h, if_link.h and sock_diag.h.
const ERROR: u16 = 2;
const DONE: u16 = 3;
const NEW_LINK: u16 = 16;
const NEW_ADDRESS: u16 = 20;
const DELETE_ADDRESS: u16 = 21;
const NEW_ROUTE: u16 = 24;
const DELETE_ROUTE: u16 = 25;
const NEW_RULE: u16 = 32;
const SOCKETS: u16 = 20;
const CHANGE: u16 = 0x5;
const CREATE: u16 = 0x605;
const LIST: u16 = 0x301;
const NAME: u16 = 3;
const MTU: u16 = 4;
const LINK_INFO: u16 = 18;
const QUEUES: [u16; 2] = [31, 32];
const IPV4: u8 = 2;
const IPV6: u8 = 10;

/// The kernel's routing table of local addresses, and the table for packets from `localhost`.
const LOCAL_TABLE: u8 = 255;
const LOCALHOST_TABLE: u8 = 100;

const HEADER_LEN: usize = 16;
/// The interface indexes in a sandbox: loopback, the pod's veth device, and that device's peer.
const LOOPBACK: u32 = 1;
const POD_DEVICE: u32 = 100;
const PEER_DEVICE: u32 = 101;
const UP: u32 = 0x1;
const WITHOUT_ARP: u32 = 0x80;
/// The MTU. Larger datagrams are dropped.
const DEVICE_MTU: u32 = 16 << 10;

impl Transport {
    /// Returns the IP protocol number.
    const fn number(self) -> u8 {
        match self {
            Self::Tcp => 6,
            Self::Udp => 17,
        }
    }
}

/// A range of addresses that the programs in a sandbox can send to.
#[derive(Debug, Clone, Copy)]
pub struct Route {
    /// The first address.
    pub network: Ipv4Addr,
    /// The number of leading bits that the addresses share.
    pub prefix_len: u8,
}

impl Route {
    /// The route to all addresses.
    pub(crate) const DEFAULT: Self = Self { network: Ipv4Addr::UNSPECIFIED, prefix_len: 0 };
}

/// Configures this thread's network namespace. Assigns the address of the pod and the address of the relay (the
/// listener for outgoing connections), and sends the traffic for `routes` to an unused veth peer. Only `127.0.0.0/16` stays
/// local, because the rest of the loopback range holds cluster addresses.
pub(crate) fn configure_network(pod: Ipv4Addr, relay: Ipv4Addr, routes: &[Route]) -> io::Result<()> {
    let socket = open(None)?;
    let request = |kind, flags, body: Vec<u8>| exchange(&socket, kind, flags, &body, &mut |_| {});
    let peer = attribute(1, &device(PEER_DEVICE, "node"));
    let pair = attribute(LINK_INFO, &[attribute(1, b"veth"), attribute(2, &peer)].concat());
    request(NEW_LINK, CREATE, [device(POD_DEVICE, "eth0"), pair].concat())?;
    for (index, flags) in [(LOOPBACK, UP), (PEER_DEVICE, UP | WITHOUT_ARP), (POD_DEVICE, UP | WITHOUT_ARP)] {
        request(NEW_LINK, CHANGE, link(index, flags))?;
    }
    request(DELETE_ADDRESS, CHANGE, address(LOOPBACK, Ipv4Addr::LOCALHOST, 8))?;
    for (index, local, prefix) in [(LOOPBACK, Ipv4Addr::LOCALHOST, 16), (LOOPBACK, relay, 32), (POD_DEVICE, pod, 32)] {
        request(NEW_ADDRESS, CREATE, address(index, local, prefix))?;
    }
    routes.iter().try_for_each(|Route { network, prefix_len }| {
        // Main table, link scope, through the pod's device, with the pod's address as the source.
        let route = vec![IPV4, *prefix_len, 0, 0, 254, 3, 253, 1, 0, 0, 0, 0];
        let (device, source) = (attribute(4, &POD_DEVICE.to_ne_bytes()), attribute(7, &pod.octets()));
        request(NEW_ROUTE, CREATE, [route, attribute(1, &network.octets()), device, source].concat())
    })
}

/// Brings up the loopback device of this thread's network namespace.
pub(crate) fn enable_loopback() -> io::Result<()> {
    exchange(open(None)?, NEW_LINK, CHANGE, &link(LOOPBACK, UP), &mut |_| {})
}

/// Assigns the node's address in this thread's network namespace. The address is a local destination only for packets
/// from `localhost`. Other packets still leave the sandbox, and reach the node's own ports.
///
/// Fails with [`io::ErrorKind::Unsupported`] if the kernel has no policy routing.
pub(crate) fn add_node_address(node: Ipv4Addr) -> io::Result<()> {
    let socket = open(None)?;
    let request = |kind, flags, body: Vec<u8>| exchange(&socket, kind, flags, &body, &mut |_| {});
    // ip rule add from 127.0.0.1/32 lookup 100
    let rule = vec![IPV4, 0, 32, 0, LOCALHOST_TABLE, 0, 0, 1, 0, 0, 0, 0];
    request(NEW_RULE, CREATE, [rule, attribute(2, &Ipv4Addr::LOCALHOST.octets())].concat())?;
    request(NEW_ADDRESS, CREATE, address(LOOPBACK, node, 32))?;
    // local NODE/32 dev lo table TABLE proto kernel scope host
    let local_route = |table: u8| {
        let route = vec![IPV4, 32, 0, 0, table, 2, 254, 2, 0, 0, 0, 0];
        [route, attribute(1, &node.octets()), attribute(4, &LOOPBACK.to_ne_bytes())].concat()
    };
    request(DELETE_ROUTE, CHANGE, local_route(LOCAL_TABLE))?;
    request(NEW_ROUTE, CREATE, local_route(LOCALHOST_TABLE))
}

/// Opens a `sock_diag` socket for this thread's network namespace.
pub fn open_sock_diag() -> io::Result<OwnedFd> {
    open(Some(netlink::SOCK_DIAG))
}

/// Returns the addresses of the listening TCP sockets or bound UDP sockets on `port`, or on all ports if `port` is 0.
pub fn listeners(sock_diag: impl AsFd, transport: Transport, port: u16) -> io::Result<Vec<SocketAddr>> {
    let states: u32 = if transport == Transport::Tcp { 1 << 10 } else { u32::MAX };
    let mut found = Vec::new();
    for family in [IPV4, IPV6] {
        let mut request =
            [&[family, transport.number(), 0, 0][..], &states.to_ne_bytes(), &port.to_be_bytes()].concat();
        request.resize(56, 0);
        exchange(&sock_diag, SOCKETS, LIST, &request, &mut |entry| found.extend(bound_to(entry)))?;
    }
    Ok(found)
}

/// Reads the local address of a socket (`inet_diag_msg`).
fn bound_to(entry: &[u8]) -> Option<SocketAddr> {
    let address = match *entry.first()? {
        IPV4 => IpAddr::from(field::<4>(entry, 8)?),
        _ => Ipv6Addr::from(field::<16>(entry, 8)?).to_canonical(),
    };
    Some(SocketAddr::new(address, u16::from_be_bytes(field(entry, 4)?)))
}

/// Returns the `N` bytes at `offset`.
fn field<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}

fn open(protocol: Option<Protocol>) -> io::Result<OwnedFd> {
    Ok(rustix::net::socket_with(AddressFamily::NETLINK, SocketType::RAW, SocketFlags::CLOEXEC, protocol)?)
}

/// Sends a request and calls `each` for every response message.
fn exchange(socket: impl AsFd, kind: u16, flags: u16, body: &[u8], each: &mut dyn FnMut(&[u8])) -> io::Result<()> {
    let length = u32::try_from(body.len().saturating_add(HEADER_LEN)).map_err(io::Error::other)?;
    let request = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), &flags.to_ne_bytes(), &[0; 8], body].concat();
    rustix::net::send(&socket, &request, SendFlags::empty())?;
    let mut buffer = [0; 8 << 10];
    loop {
        let (length, _) = rustix::net::recv(&socket, &mut buffer, RecvFlags::empty())?;
        let mut rest = buffer.get(..length).unwrap_or_default();
        while let Some((length, kind)) = field(rest, 0).map(u32::from_ne_bytes).zip(field(rest, 4)) {
            let length = usize::try_from(length).map_err(io::Error::other)?;
            let response = rest.get(HEADER_LEN..length).ok_or(io::ErrorKind::InvalidData)?;
            if matches!(u16::from_ne_bytes(kind), ERROR | DONE) {
                let code = field(response, 0).map_or(0, i32::from_ne_bytes);
                return if code == 0 { Ok(()) } else { Err(io::Error::from_raw_os_error(code.saturating_neg())) };
            }
            each(response);
            rest = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
        }
    }
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let length = u16::try_from(value.len().saturating_add(4)).unwrap_or(u16::MAX);
    let mut bytes = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

/// Builds an `ifinfomsg` that sets `flags`.
fn link(index: u32, flags: u32) -> Vec<u8> {
    [0, index, flags, flags].map(u32::to_ne_bytes).concat()
}

fn device(index: u32, name: &str) -> Vec<u8> {
    let queues = QUEUES.map(|kind| attribute(kind, &1_u32.to_ne_bytes())).concat();
    [link(index, 0), attribute(NAME, name.as_bytes()), attribute(MTU, &DEVICE_MTU.to_ne_bytes()), queues].concat()
}

/// Builds an `ifaddrmsg` that uses the address as both the local and the peer address.
fn address(index: u32, local: Ipv4Addr, prefix: u8) -> Vec<u8> {
    let head = [[IPV4, prefix, 0, 0], index.to_ne_bytes()].concat();
    [head, attribute(2, &local.octets()), attribute(1, &local.octets())].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listeners_reports_sockets_until_closed() {
        let tcp = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let udp = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        let sockets = [(Transport::Tcp, tcp.local_addr().unwrap()), (Transport::Udp, udp.local_addr().unwrap())];
        let sock_diag = open_sock_diag().unwrap();
        let found = |port: fn(SocketAddr) -> u16| {
            sockets.map(|(transport, at)| listeners(&sock_diag, transport, port(at)).unwrap().contains(&at))
        };
        assert_eq!((found(|at| at.port()), found(|_| 0), found(|_| 1)), ([true; 2], [true; 2], [false; 2]));
        drop((tcp, udp));
        assert_eq!(found(|_| 0), [false; 2]);
    }
}
