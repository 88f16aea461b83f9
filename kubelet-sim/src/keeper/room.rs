//! Makes a room: the namespaces that the containers of a pod share. Its network leads nowhere. Its packets arrive at
//! a socket that the runtime reads, and nothing of it touches the network of the machine.

use std::fs::{self, File};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::os::fd::{AsFd, OwnedFd};

use anyhow::{Context, ensure};
use rustix::mount::{MountPropagationFlags, mount_change};
use rustix::thread::{LinkNameSpaceType, UnshareFlags, move_into_link_name_space};
use socket2::{Domain, Protocol, SockFilter, Socket, Type};

use super::netlink;
use super::wire::{FILES, RoomPlan};

/// Where the connections that leave a room are taken in.
pub const RELAY: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(169, 254, 1, 1), 1);
/// The kinds of namespaces in a room, in the order of its first files.
const SPACES: [&str; 4] = ["net", "uts", "ipc", "mnt"];
/// The beginnings of the kernel parameters that a room has for itself.
const OWN_PARAMETERS: [&str; 5] = ["net.", "kernel.shm", "kernel.msg", "kernel.sem", "fs.mqueue."];
/// The bytes that a connection may have under way. Few, since all packets of a room wait in one queue.
const WINDOW: usize = 64 << 10;
const QUEUE: usize = 4 << 20;

/// Moves this thread to a new room. Returns its namespaces, the socket with the packets that leave it, one that sends packets
/// into it, the relay's listener, and its directory of sockets.
pub fn make(plan: &RoomPlan) -> anyhow::Result<Vec<OwnedFd>> {
    let spaces = UnshareFlags::NEWNET | UnshareFlags::NEWUTS | UnshareFlags::NEWIPC | UnshareFlags::NEWNS;
    unshare(spaces).context("making namespaces")?;
    mount_change("/", MountPropagationFlags::DOWNSTREAM | MountPropagationFlags::REC).context("parting the mounts")?;
    rustix::system::sethostname(plan.host_name.as_bytes()).context("naming the host")?;
    if fs::exists("/proc/sys/net/ipv6")? {
        set("net.ipv6.conf.default.disable_ipv6", "1")?;
    }
    set("net.ipv4.conf.all.route_localnet", "1")?;
    // containerd does the same.
    set("net.ipv4.ip_unprivileged_port_start", "0")?;
    netlink::wire(plan.address, *RELAY.ip()).context("making a network")?;
    plan.sysctls.iter().try_for_each(|(name, value)| set(name, value))?;
    let space = |name: &str| File::open(format!("/proc/thread-self/ns/{name}")).map(OwnedFd::from);
    let mut files = SPACES.into_iter().map(space).collect::<io::Result<Vec<_>>>()?;
    files.extend(sockets().context("opening the sockets of a network")?.map(OwnedFd::from));
    files.push(netlink::directory()?);
    Ok(files)
}

fn set(name: &str, value: &str) -> anyhow::Result<()> {
    let dotted = name.replace('/', ".");
    ensure!(OWN_PARAMETERS.iter().any(|own| dotted.starts_with(own)), "the sysctl {name} is not one of a pod");
    fs::write(format!("/proc/sys/{}", dotted.replace('.', "/")), value).with_context(|| format!("setting {name}"))
}

fn sockets() -> io::Result<[Socket; 3]> {
    let leaving = Socket::new(Domain::PACKET, Type::DGRAM, Some(Protocol::from(i32::from(0x0800_u16.to_be()))))?;
    // Load the type of the packet; keep it if it is for another host, and else drop it.
    let filter = [(0x20, 0, 0xffff_f004), (0x15, 1, 3), (0x06, 0, u32::MAX), (0x06, 0, 0)];
    leaving.attach_filter(&filter.map(|(code, otherwise, value)| SockFilter::new(code, 0, otherwise, value)))?;
    leaving.set_recv_buffer_size(QUEUE)?;
    let entering = Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::from(255)))?;
    let relay = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    relay.set_recv_buffer_size(WINDOW)?;
    relay.set_send_buffer_size(WINDOW)?;
    relay.bind(&SocketAddr::V4(RELAY).into())?;
    relay.listen(1_024)?;
    let all = [leaving, entering, relay];
    all.iter().try_for_each(|socket| socket.set_nonblocking(true))?;
    Ok(all)
}

/// Opens TCP sockets in the network that is the first of these files.
pub fn sockets_in(files: &[OwnedFd]) -> anyhow::Result<Vec<OwnedFd>> {
    move_into_link_name_space(files.first().context("no network")?.as_fd(), Some(LinkNameSpaceType::Network))?;
    (0..FILES).map(|_| Ok(Socket::new(Domain::IPV4, Type::STREAM.nonblocking(), None)?.into())).collect()
}

/// Moves this process to a user namespace of its own, in which it is this user and nobody else exists.
pub fn become_user(user: u32, group: u32) -> anyhow::Result<()> {
    let outside = (rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw());
    unshare(UnshareFlags::NEWUSER).context("making a user namespace")?;
    let maps = [("uid_map", format!("{user} {} 1", outside.0)), ("gid_map", format!("{group} {} 1", outside.1))];
    for (file, text) in [("setgroups", "deny".to_owned())].into_iter().chain(maps) {
        fs::write(format!("/proc/self/{file}"), text).context("entering a user namespace")?;
    }
    Ok(())
}

/// Moves this thread to new namespaces.
#[expect(deprecated, reason = "it is unsound for the table of open files alone, which stays shared")]
pub fn unshare(spaces: UnshareFlags) -> rustix::io::Result<()> {
    rustix::thread::unshare(spaces.difference(UnshareFlags::FILES))
}

/// Returns the first two numbers of the kernel's version.
pub fn linux() -> (u32, u32) {
    let release = rustix::system::uname().release().to_string_lossy().into_owned();
    let mut numbers = release.split(|c: char| !c.is_ascii_digit()).map(|number| number.parse().unwrap_or(0));
    (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0))
}
