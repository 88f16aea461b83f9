//! Gives a program the network of a sandbox, and leaves its user, its files and its process ID as they are.
//!
//! The process that will execute the program calls [`enter`]. That first starts a *proxy*, which stays in the host's
//! network and calls [`attach`]. No supervisor stands between the program and its parent, so signals and the exit code
//! need no forwarding. The proxy is in the program's process group, and is killed and paused with it.
//!
//! This guards against accidents. A program that keeps the user's files can always find a way out.

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;

use anyhow::Context;
use rustix::thread::{CapabilitySet, LinkNameSpaceType, UnshareFlags, move_into_link_name_space};

use crate::linux::enter::reset_signals;
use crate::linux::helper::self_command;
use crate::linux::netlink::Route;
use crate::linux::{host_ids, namespaces, wire};

/// The address of the program, which is the same as on the host.
pub const ADDRESS: Ipv4Addr = Ipv4Addr::LOCALHOST;
/// The capabilities with which a process can create and serve a network without a user namespace.
const NETWORK_CAPABILITIES: CapabilitySet =
    CapabilitySet::SYS_ADMIN.union(CapabilitySet::NET_ADMIN).union(CapabilitySet::NET_RAW);

/// The network of a program, as its proxy sees it.
pub struct ProgramNetwork(OwnedFd);

/// Moves this process into a new network namespace, which `kubelet-sim proxy` serves with these arguments. The process
/// must have one thread.
pub fn enter(proxy_args: impl IntoIterator<Item = OsString>) -> anyhow::Result<()> {
    let (socket, remote) = wire::socket_pair()?;
    let proxy = self_command("proxy").args(proxy_args).stdin(OwnedFd::from(remote)).current_dir("/").spawn();
    proxy.map(drop).context("starting the proxy")?;
    let needs_user_namespace = !rustix::thread::capabilities(None)?.effective.contains(NETWORK_CAPABILITIES);
    let mut flags = UnshareFlags::NEWNET;
    flags.set(UnshareFlags::NEWUSER, needs_user_namespace);
    namespaces::unshare(flags).context("creating namespaces")?;
    let (network, user) = (File::open("/proc/self/ns/net")?, File::open("/proc/self/ns/user")?);
    let fds = Vec::from_iter([network.as_fd()].into_iter().chain(needs_user_namespace.then(|| user.as_fd())));
    wire::send(&socket, &std::process::id(), &fds)?;
    wire::receive_response::<(), 0>(&socket)?;
    Ok(())
}

/// Sets up the network of the process that waits in [`enter`], and passes the sockets of that network to `start`. The
/// other process reports any failure. This process must have one thread.
pub fn attach<T>(
    routes: &[Route],
    start: impl FnOnce(ProgramNetwork, [OwnedFd; 4]) -> io::Result<T>,
) -> io::Result<Option<T>> {
    // A program that is asked to stop needs its network until it has done so.
    reset_signals()?;
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let (pid, fds) = wire::receive(&socket)?;
    match configure(pid, fds, routes).and_then(|(network, sockets)| Ok(start(network, sockets)?)) {
        Ok(started) => wire::respond(&socket, Ok(((), Vec::new()))).map(|()| Some(started)),
        Err(error) => wire::respond::<()>(&socket, Err(error)).map(|()| None),
    }
}

fn configure(pid: u32, fds: Vec<OwnedFd>, routes: &[Route]) -> anyhow::Result<(ProgramNetwork, [OwnedFd; 4])> {
    let mut fds = fds.into_iter();
    let network = ProgramNetwork(fds.next().ok_or_else(wire::missing_descriptors)?);
    if let Some(user) = fds.next() {
        host_ids::keep_ids(pid).context("mapping the user's IDs")?;
        move_into_link_name_space(user.as_fd(), Some(LinkNameSpaceType::User)).context("entering a user namespace")?;
    }
    let sockets = on_new_thread(|| {
        move_into_link_name_space(network.0.as_fd(), Some(LinkNameSpaceType::Network))
            .context("entering the network")?;
        namespaces::configure_network(ADDRESS, routes)?;
        namespaces::proxy_sockets()
    })?;
    Ok((network, sockets))
}

impl ProgramNetwork {
    /// Opens a batch of TCP sockets in the network.
    pub fn sockets(&self) -> io::Result<Vec<OwnedFd>> {
        on_new_thread(|| namespaces::sockets_in(std::slice::from_ref(&self.0))).map_err(io::Error::other)
    }
}

/// Runs a function that moves its thread to another network. Without privileges, no thread can return from there.
fn on_new_thread<T: Send>(work: impl FnOnce() -> anyhow::Result<T> + Send) -> anyhow::Result<T> {
    std::thread::scope(|scope| {
        std::thread::Builder::new().spawn_scoped(scope, work)?.join().ok().context("a thread has panicked")?
    })
}
