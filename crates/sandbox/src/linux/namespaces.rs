//! Creates a pod sandbox: the namespaces that the containers of a pod share. The sandbox network is isolated from the
//! host network. Outgoing packets arrive at a socket that the runtime reads.

use std::fs::{self, File};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::os::fd::{AsFd, OwnedFd};

use anyhow::{Context, ensure};
use rustix::mount::{MountPropagationFlags, mount_change};
use rustix::thread::{LinkNameSpaceType, UnshareFlags, move_into_link_name_space};
use socket2::{Domain, Protocol, SockFilter, Socket, Type};

use super::netlink::{self, Route};
use super::wire::{MAX_FDS, Network, SandboxSpec};

/// The address of the relay, a listener inside the sandbox. The runtime redirects all outgoing TCP connections to it,
/// and forwards them to their destinations.
pub const RELAY: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(169, 254, 1, 1), 1);
/// The namespaces of a sandbox, in the order in which [`create`] returns their descriptors.
const NAMESPACES: [&str; 4] = ["net", "uts", "ipc", "mnt"];
/// The prefixes of the sysctls that are namespaced.
const NAMESPACED_SYSCTLS: [&str; 5] = ["net.", "kernel.shm", "kernel.msg", "kernel.sem", "fs.mqueue."];
/// The socket buffer size of a relayed connection. It is small because all packets of a sandbox share one queue, whose
/// size is the next constant.
const RELAY_BUFFER_BYTES: usize = 64 << 10;
const PACKET_QUEUE_BYTES: usize = 4 << 20;

/// Moves this thread into a new sandbox. Returns the namespace descriptors, followed by the socket that captures
/// outgoing packets, the socket that injects packets, the relay listener, and a `sock_diag` socket.
pub(crate) fn create(spec: &SandboxSpec) -> anyhow::Result<Vec<OwnedFd>> {
    let mut fds = enter_new(Network::Sandbox)?;
    rustix::system::sethostname(spec.host_name.as_bytes()).context("setting the host name")?;
    // Let programs listen on ports below 1024, as containerd does.
    set_sysctl("net.ipv4.ip_unprivileged_port_start", "0")?;
    configure_network(spec.address, &[Route::DEFAULT])?;
    spec.node_address.into_iter().try_for_each(allow_binding)?;
    spec.sysctls.iter().try_for_each(|(name, value)| set_sysctl(name, value))?;
    fds.extend(proxy_sockets()?);
    Ok(fds)
}

/// Gives this thread's new network namespace an address, and lets the packets for `routes` leave it.
pub(crate) fn configure_network(address: Ipv4Addr, routes: &[Route]) -> anyhow::Result<()> {
    if fs::exists("/proc/sys/net/ipv6")? {
        set_sysctl("net.ipv6.conf.default.disable_ipv6", "1")?;
    }
    set_sysctl("net.ipv4.conf.all.route_localnet", "1")?;
    netlink::configure_network(address, *RELAY.ip(), routes).context("configuring the network")
}

/// Opens the sockets with which a proxy serves this thread's network namespace, in the order that [`create`] describes.
pub(crate) fn proxy_sockets() -> anyhow::Result<[OwnedFd; 4]> {
    let [outgoing, incoming, relay] = sockets().context("opening the sandbox's sockets")?.map(OwnedFd::from);
    Ok([outgoing, incoming, relay, netlink::open_sock_diag()?])
}

/// Moves this thread into a new sandbox, and returns its namespaces. Its network has only a loopback device, so a
/// connection to any other address fails at once.
pub(crate) fn create_for_client(network: Network) -> anyhow::Result<Vec<OwnedFd>> {
    let fds = enter_new(network)?;
    if network == Network::Sandbox {
        netlink::enable_loopback().context("configuring the network")?;
    }
    Ok(fds)
}

/// Returns the names of the namespaces of a sandbox.
pub(crate) fn names(network: Network) -> &'static [&'static str] {
    match network {
        Network::Sandbox => &NAMESPACES,
        Network::Host => &NAMESPACES[1..],
    }
}

fn enter_new(network: Network) -> anyhow::Result<Vec<OwnedFd>> {
    let mut flags = UnshareFlags::NEWUTS | UnshareFlags::NEWIPC | UnshareFlags::NEWNS;
    flags.set(UnshareFlags::NEWNET, network == Network::Sandbox);
    unshare(flags).context("creating namespaces")?;
    mount_change("/", MountPropagationFlags::DOWNSTREAM | MountPropagationFlags::REC)
        .context("disabling mount propagation to the host")?;
    names(network).iter().map(|name| Ok(File::open(format!("/proc/thread-self/ns/{name}"))?.into())).collect()
}

/// Lets programs bind the address of their node.
fn allow_binding(node: Ipv4Addr) -> anyhow::Result<()> {
    match netlink::add_node_address(node) {
        // Few programs bind that address, and they report the failure themselves.
        Err(error) if error.kind() == io::ErrorKind::Unsupported => Ok(()),
        Err(error) => Err(error).context("assigning the node's address"),
        Ok(()) => set_sysctl("net.ipv4.ip_nonlocal_bind", "1"),
    }
}

fn set_sysctl(name: &str, value: &str) -> anyhow::Result<()> {
    let dotted = name.replace('/', ".");
    ensure!(NAMESPACED_SYSCTLS.iter().any(|prefix| dotted.starts_with(prefix)), "the sysctl {name} is not namespaced");
    fs::write(format!("/proc/sys/{}", dotted.replace('.', "/")), value).with_context(|| format!("setting {name}"))
}

fn sockets() -> io::Result<[Socket; 3]> {
    let outgoing = Socket::new(Domain::PACKET, Type::DGRAM, Some(Protocol::from(i32::from(0x0800_u16.to_be()))))?;
    // A BPF filter: load the packet type, accept packets that are addressed to another host, and drop the rest.
    let filter = [(0x20, 0, 0xffff_f004), (0x15, 1, 3), (0x06, 0, u32::MAX), (0x06, 0, 0)];
    outgoing.attach_filter(&filter.map(|(code, otherwise, value)| SockFilter::new(code, 0, otherwise, value)))?;
    outgoing.set_recv_buffer_size(PACKET_QUEUE_BYTES)?;
    let incoming = Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::from(255)))?;
    let relay = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    relay.set_recv_buffer_size(RELAY_BUFFER_BYTES)?;
    relay.set_send_buffer_size(RELAY_BUFFER_BYTES)?;
    relay.bind(&SocketAddr::V4(RELAY).into())?;
    relay.listen(1_024)?;
    let all = [outgoing, incoming, relay];
    all.iter().try_for_each(|socket| socket.set_nonblocking(true))?;
    Ok(all)
}

/// Opens TCP sockets in the network namespace given by the first descriptor in `fds`.
pub(crate) fn sockets_in(fds: &[OwnedFd]) -> anyhow::Result<Vec<OwnedFd>> {
    move_into_link_name_space(
        fds.first().context("the request has no network namespace")?.as_fd(),
        Some(LinkNameSpaceType::Network),
    )?;
    (0..MAX_FDS).map(|_| Ok(Socket::new(Domain::IPV4, Type::STREAM.nonblocking(), None)?.into())).collect()
}

/// Moves this thread to new namespaces.
#[expect(deprecated, reason = "only unsharing the file descriptor table is unsound, and that flag is removed")]
pub(crate) fn unshare(flags: UnshareFlags) -> rustix::io::Result<()> {
    rustix::thread::unshare(flags.difference(UnshareFlags::FILES))
}

/// Returns the major and minor version of the kernel.
pub(crate) fn kernel_version() -> (u32, u32) {
    let release = rustix::system::uname().release().to_string_lossy().into_owned();
    let mut numbers = release.split(|c: char| !c.is_ascii_digit()).map(|number| number.parse().unwrap_or(0));
    (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0))
}
