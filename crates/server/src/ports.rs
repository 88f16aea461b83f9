//! Maps a cluster address, such as that of a pod or an apiserver, to the socket that is really bound.
//!
//! A cluster lives in the loopback range, so a program that listens on all addresses would get its connections. If such
//! a program has a port, or this user may not listen on it, a *substitute* port serves in its place. Objects, flags and
//! certificates keep the original address. Each side asks the kernel when it binds or connects, so no table can go stale.
//!
//! The question is a `bind` that never listens. The other program sees no connection.
//!
//! The pods of a cluster on several hosts have the same problem, because their addresses are local to their host. Only
//! that host can ask its kernel, so the other hosts try the substitute first.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::OnceLock;
use std::time::Duration;

use squall_platform::is_simulated;
use squall_platform::net::{BACKLOG, TcpListener, TcpSocket, TcpStream};
use squall_platform::process::ProcessLocal;

/// The port of every apiserver.
pub const API_PORT: u16 = 6443;
/// The ports that the default cluster and the examples use: those of Services, apiservers, pods, links and kubelets.
pub const COMMON_PORTS: [u16; 6] = [80, 443, API_PORT, 8080, 10_000, 10_250];

/// The first unprivileged port (`ip_unprivileged_port_start` on Linux).
const FIRST_UNPRIVILEGED: u16 = 1_024;
/// Substitutes lie between this port and the last one, where few servers listen. The first substitute of 80 is 40080.
const FIRST_SUBSTITUTE: u32 = 40_000;
const SUBSTITUTE_RANGE: u32 = (1 << 16) - FIRST_SUBSTITUTE;
/// The distance between two substitutes of a port. It is a prime, so that the substitutes of round numbers differ.
const SUBSTITUTE_STEP: u32 = 7_919;
const SUBSTITUTES: u32 = 3;
/// The lowest second byte of a cluster's addresses. Addresses below it, such as 127.0.0.1, are never mapped.
const FIRST_NETWORK: u8 = 63;
/// An address at which nothing listens. Binding it conflicts only with sockets on all addresses.
const UNUSED: Ipv4Addr = Ipv4Addr::new(127, FIRST_NETWORK - 1, 0, 1);
/// Another process may be testing the address that [`hold`] binds, which takes a moment.
const HOLD_ATTEMPTS: usize = 200;
const HOLD_RETRY_DELAY: Duration = Duration::from_millis(5);
/// The lowest third byte of the addresses of nodes and pods. Services lie below it.
const FIRST_NODE: u8 = 64;

/// The first two bytes of the cluster's addresses, if this process belongs to a node.
static NODE_NETWORK: ProcessLocal<OnceLock<[u8; 2]>> = ProcessLocal::new(OnceLock::new);

/// Why a cluster cannot use a port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Obstacle {
    /// Another program has the port on all addresses.
    Taken,
    /// This user may not listen on the port.
    Privileged,
}

impl Obstacle {
    /// Returns what keeps a cluster on this machine from using a port.
    #[must_use]
    pub fn of(port: u16) -> Option<Self> {
        match TcpSocket::bind((UNUSED, port).into()).err()?.kind() {
            ErrorKind::AddrInUse => Some(Self::Taken),
            ErrorKind::PermissionDenied => Some(Self::Privileged),
            // Other errors, such as a lack of file descriptors, are reported by the operation that follows.
            _ => None,
        }
    }
}

/// Returns whether an address is in the part of the loopback range that local clusters use.
#[must_use]
pub const fn is_cluster_address(ip: IpAddr) -> bool {
    matches!(ip, IpAddr::V4(ip) if matches!(ip.octets(), [127, FIRST_NETWORK..=u8::MAX, _, _]))
}

/// Declares that this process belongs to the node with this address. It can then tell the pods of a cluster on several
/// hosts from the hosts themselves, where a server may rightly listen on all addresses.
pub fn set_node_address(node: Ipv4Addr) {
    let [first, second, ..] = node.octets();
    NODE_NETWORK.get_or_init(|| [first, second]);
}

/// Returns whether an address is that of a pod in a cluster on several hosts. The address of a node ends in 1.
fn is_routed_pod(ip: IpAddr) -> bool {
    let IpAddr::V4(ip) = ip else { return false };
    let [first, second, FIRST_NODE..=u8::MAX, 2..=u8::MAX] = ip.octets() else { return false };
    !ip.is_loopback() && !is_simulated() && NODE_NETWORK.get() == Some(&[first, second])
}

/// Returns the sockets that may serve an address, in order of preference.
pub fn candidates(address: SocketAddr) -> impl Iterator<Item = SocketAddr> {
    let port = u32::from(address.port());
    let offset = move |index: u32| port.saturating_add(index.saturating_mul(SUBSTITUTE_STEP)) % SUBSTITUTE_RANGE;
    let substitute = move |index| FIRST_SUBSTITUTE.saturating_add(offset(index));
    let substitutes = (0..substitute_count(address)).filter_map(move |index| u16::try_from(substitute(index)).ok());
    std::iter::once(address).chain(substitutes.map(move |port| SocketAddr::new(address.ip(), port)))
}

fn substitute_count(address: SocketAddr) -> u32 {
    match address.ip() {
        _ if is_simulated() || address.port() == 0 => 0,
        ip if is_cluster_address(ip) => SUBSTITUTES,
        // A client on another host cannot know which ports are taken, so each substitute costs it a round trip.
        ip if is_routed_pod(ip) => 1,
        ip => u32::from(!ip.is_loopback() && !ip.is_unspecified() && address.port() < FIRST_UNPRIVILEGED),
    }
}

/// Returns the address that a new socket for `address` must bind. If no candidate is free, this is `address` itself, so
/// that binding it reports the error.
#[must_use]
pub fn choose(address: SocketAddr) -> SocketAddr {
    if substitute_count(address) == 0 {
        return address;
    }
    // All apiservers of a running cluster use one port, even if the other program has since exited.
    let held = (address.port() == API_PORT).then(|| bound(anchor(address.ip())?)).flatten();
    let chosen = held.or_else(|| candidates(address).find(|candidate| Obstacle::of(candidate.port()).is_none()));
    SocketAddr::new(address.ip(), chosen.unwrap_or(address).port())
}

/// Returns the address that other programs must use for `address`: where its socket is, or else where it will be.
#[must_use]
pub fn locate(address: SocketAddr) -> SocketAddr {
    bound(address).unwrap_or_else(|| choose(address))
}

/// Returns the candidate at which a socket of a cluster listens, or which a member holds.
#[must_use]
pub fn bound(address: SocketAddr) -> Option<SocketAddr> {
    let is_in_use = |candidate| TcpSocket::bind(candidate).is_err_and(|error| error.kind() == ErrorKind::AddrInUse);
    let mut candidates = (substitute_count(address) > 0).then(|| candidates(address))?;
    candidates.find(|candidate| is_in_use(*candidate) && Obstacle::of(candidate.port()).is_none())
}

/// Binds the socket that serves an address.
pub fn bind(address: SocketAddr) -> io::Result<TcpSocket> {
    TcpSocket::bind(choose(address))
}

/// Listens at the socket that serves an address, and logs it if it has a substitute port.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = bind(address)?.listen(BACKLOG)?;
    if let Some(notice) = notice(address, listener.local_addr()?) {
        tracing::info!("{notice}");
    }
    Ok(listener)
}

/// Like [`bind`], for an address at which several processes of a cluster listen.
pub fn bind_shared(address: SocketAddr) -> io::Result<TcpSocket> {
    let chosen = choose(address);
    // The kernel would let this socket share the port of another program that has set `SO_REUSEPORT` too.
    if substitute_count(address) > 0 && Obstacle::of(chosen.port()) == Some(Obstacle::Taken) {
        return Err(rustix::io::Errno::ADDRINUSE.into());
    }
    TcpSocket::bind_shared(chosen)
}

/// Explains why an address is served at another port. Returns `None` if it is served as it is.
#[must_use]
pub fn notice(address: SocketAddr, served_at: SocketAddr) -> Option<String> {
    let port = address.port();
    if port == served_at.port() || port == 0 {
        return None;
    }
    let cause = match Obstacle::of(port) {
        Some(Obstacle::Privileged) => "Ordinary users may not listen on",
        Some(Obstacle::Taken) | None => "Another program has",
    };
    Some(format!("{cause} port {port}: {address} is served at {served_at}"))
}

/// Connects to the socket that serves an address.
///
/// # Errors
/// If the cluster has no such socket, the connection is refused.
pub async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    connect_with(address, TcpStream::connect).await
}

/// Like [`connect`], for a host that may be a name, or an address outside any local cluster.
pub async fn connect_to_host(host: &str, port: u16) -> io::Result<TcpStream> {
    match host.parse::<IpAddr>() {
        Ok(ip) if ip.is_loopback() => connect((ip, port).into()).await,
        _ => TcpStream::connect_to_host(host, port).await,
    }
}

/// Like [`connect`], with a custom connect function.
pub async fn connect_with<S, F>(address: SocketAddr, connect: impl Fn(SocketAddr) -> F) -> io::Result<S>
where
    F: Future<Output = io::Result<S>>,
{
    let mut is_local = substitute_count(address) > 0 && address.ip().is_loopback();
    let mut order = Vec::from_iter(candidates(address));
    if is_routed_pod(address.ip()) {
        is_local = TcpSocket::bind((address.ip(), 0).into()).is_ok();
        if !is_local {
            // If the pod listens on the substitute, another program may have the original port.
            order.reverse();
        }
    }
    let mut refusal = rustix::io::Errno::CONNREFUSED.into();
    for candidate in order {
        if is_local && Obstacle::of(candidate.port()).is_some() {
            continue;
        }
        // A free port may have been taken when the socket was bound, so a refusal is not yet the answer.
        match connect(candidate).await {
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => refusal = error,
            result => return result,
        }
    }
    Err(refusal)
}

/// Returns the address that every member of a cluster holds, for any address in the cluster's `/16`.
#[must_use]
pub fn anchor(in_network: IpAddr) -> Option<SocketAddr> {
    let IpAddr::V4(ip) = in_network else { return None };
    let [127, network, _, _] = ip.octets() else { return None };
    Some(([127, network, 48, 253], API_PORT).into())
}

/// Binds the [`anchor`] of a cluster together with its other members. While one of them lives, no other cluster takes the
/// network, and no other program takes the apiservers' port. The socket never listens, so it answers for no dead member.
#[expect(clippy::disallowed_types, reason = "only real processes hold an address")]
pub async fn hold(anchor: SocketAddr) -> io::Result<impl Sized> {
    let socket = tokio::net::TcpSocket::new_v4()?;
    // With `SO_REUSEADDR`, a socket that does not listen would keep nobody out.
    socket.set_reuseport(true)?;
    for _ in 1..HOLD_ATTEMPTS {
        if socket.bind(choose(anchor)).is_ok() {
            return Ok(socket);
        }
        tokio::time::sleep(HOLD_RETRY_DELAY).await;
    }
    socket.bind(choose(anchor)).map(|()| socket)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ports_of(address: &str) -> Vec<u16> {
        candidates(address.parse().unwrap()).map(|candidate| candidate.port()).collect()
    }

    #[test]
    fn only_cluster_addresses_have_substitutes() {
        for (address, ports) in [
            ("127.64.0.1:80", &[80, 40_080, 47_999, 55_918][..]),
            ("127.63.48.1:6443", &[6443, 46_443, 54_362, 62_281]),
            ("127.200.3.2:65535", &[65_535, 54_463, 62_382, 44_765]),
            ("127.64.0.1:0", &[0]),
            ("127.0.0.1:80", &[80]),
            ("0.0.0.0:443", &[443]),
            ("[::1]:80", &[80]),
            ("10.0.0.1:80", &[80, 40_080]),
            ("10.0.0.1:6443", &[6443]),
        ] {
            assert_eq!(ports_of(address), ports, "{address}");
        }
    }

    #[test]
    fn node_knows_the_pods_of_all_hosts() {
        set_node_address([10, 77, 64, 1].into());
        for (ip, is_pod) in [
            ("10.77.64.2", true),
            ("10.77.90.7", true),
            ("10.77.65.1", false),
            ("10.77.0.9", false),
            ("10.78.64.2", false),
        ] {
            assert_eq!(ports_of(&format!("{ip}:8080")).contains(&48_080), is_pod, "{ip}");
        }
    }

    #[test]
    fn common_ports_share_no_substitute() {
        let all: Vec<u16> = COMMON_PORTS.iter().flat_map(|port| ports_of(&format!("127.64.0.1:{port}"))).collect();
        assert_eq!(all.iter().collect::<std::collections::BTreeSet<_>>().len(), all.len());
    }

    #[tokio::test]
    async fn connect_finds_a_substitute_although_the_port_is_free_again() {
        let address = SocketAddr::from(([127, 63, 0, 77], 81));
        assert_eq!(connect(address).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
        for substitute in candidates(address).skip(1) {
            let _listener = TcpListener::bind(substitute).unwrap();
            assert_eq!(connect(address).await.unwrap().peer_addr().unwrap(), substitute);
            assert_eq!(locate(address), substitute);
        }
    }
}
