//! Inbound connections to sandboxed programs. The proxy listens at the pod's address only while a program listens in
//! the sandbox, so a client that connects too early is refused. Linux has no notification for new listeners, so the
//! proxy polls.

use std::collections::hash_map::Entry;
use std::collections::{BTreeSet, HashMap};
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use squall_platform::net::{TcpListener, TcpStream};
use squall_sandbox::{Transport, netlink};
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, timeout};

use super::datagrams::Datagrams;
use super::{MAX_PORTS, Owner, Shared};
use crate::runtime::network::relay::relay;

/// The poll interval is the time since the last change divided by this number, clamped to the bounds below.
const POLL_DIVISOR: u32 = 5;
const POLL_INTERVAL_BOUNDS: (Duration, Duration) = (Duration::from_millis(5), Duration::from_secs(1));
/// The longest interval for a client. No readiness probe tells the apiserver when to call the client's webhooks.
const MAX_CLIENT_POLL_INTERVAL: Duration = Duration::from_millis(20);
const BACKLOG: u32 = 1_024;

/// Keeps the ports at the pod's address in sync with the ports in the sandbox.
pub async fn mirror(shared: Arc<Shared>, sock_diag: OwnedFd, datagrams: Arc<Datagrams>) {
    let mut open = HashMap::<u16, AbortHandle>::new();
    let mut tasks = JoinSet::new();
    let mut since = Instant::now();
    let max_interval = match shared.owner {
        Owner::Pod(_) => POLL_INTERVAL_BOUNDS.1,
        Owner::Client(_) => MAX_CLIENT_POLL_INTERVAL,
    };
    let (connections, mut arrived) = mpsc::channel(1);
    let forwarder = shared.clone();
    // Relay connections in a separate task, so that they outlive their listener. A draining program closes its listener
    // but finishes its connections.
    tasks.spawn(async move {
        let mut relays = JoinSet::new();
        while let Some((client, port)) = arrived.recv().await {
            while relays.try_join_next().is_some() {}
            relays.spawn(forward(forwarder.clone(), client, port));
        }
    });
    loop {
        // A caller that arrives during this poll waits for the next one, because this one may miss its port.
        let waiters = std::mem::take(&mut *shared.poll_waiters.lock());
        let listening = ports(&shared, &sock_diag, Transport::Tcp);
        open.extract_if(|port, _| !listening.contains(port)).for_each(|(_, accepting)| accepting.abort());
        for port in listening {
            if let Entry::Vacant(free) = open.entry(port)
                && let Some(listener) = listen(&shared, port)
            {
                free.insert(tasks.spawn(accept(listener, port, connections.clone())));
                since = Instant::now();
            }
        }
        datagrams.sync_ports(&ports(&shared, &sock_diag, Transport::Udp));
        drop(waiters);
        while tasks.try_join_next().is_some() {}
        let is_empty = shared.programs.load(Ordering::Relaxed) == 0 && open.is_empty();
        let interval =
            since.elapsed().checked_div(POLL_DIVISOR).unwrap_or_default().clamp(POLL_INTERVAL_BOUNDS.0, max_interval);
        if timeout(if is_empty { Duration::MAX } else { interval }, shared.poll_soon.notified()).await.is_ok() {
            since = Instant::now();
        }
    }
}

/// Returns the ports that are reachable from outside the pod, which excludes ports bound to `localhost`.
fn ports(shared: &Shared, sock_diag: &OwnedFd, transport: Transport) -> BTreeSet<u16> {
    let all = netlink::listeners(sock_diag, transport, 0)
        .inspect_err(|error| tracing::warn!(%error, "could not list the sandbox's listening ports"));
    let node = shared.owner.host_network_address().unwrap_or(shared.address);
    let public =
        all.into_iter().flatten().filter(|at| at.ip().is_unspecified() || at.ip() == shared.address || at.ip() == node);
    public.map(|at| at.port()).collect::<BTreeSet<_>>().into_iter().take(MAX_PORTS).collect()
}

/// Listens on a port at the pod's address. Returns `None` if a host process has that address. A pod event reports that
/// conflict, and the next poll tries again.
fn listen(shared: &Shared, port: u16) -> Option<TcpListener> {
    squall_server::ports::bind((shared.address, port).into()).and_then(|socket| socket.listen(BACKLOG)).ok()
}

async fn accept(listener: TcpListener, port: u16, connections: mpsc::Sender<(TcpStream, u16)>) {
    loop {
        match listener.accept().await {
            // Sending cannot fail, because the receiver is dropped only together with this task.
            Ok((client, _)) => drop(connections.send((client, port)).await),
            // Accepting fails when too many files are open. Wait before trying again.
            Err(_) => tokio::time::sleep(POLL_INTERVAL_BOUNDS.1).await,
        }
    }
}

async fn forward(shared: Arc<Shared>, client: TcpStream, port: u16) {
    match connect(&shared, port).await {
        Ok(server) => relay(client, server.into()).await,
        Err(_) => {
            // The program has just stopped listening. The connection is already accepted, so a reset is the closest
            // thing to refusing it.
            shared.poll_soon.notify_one();
            drop(client.set_zero_linger());
        }
    }
}

async fn connect(shared: &Shared, port: u16) -> io::Result<TcpStream> {
    let mut connected = shared.socket().await?.connect((shared.address, port).into()).await;
    if connected.is_err()
        && let Some(node) = shared.owner.host_network_address()
    {
        // The program may listen at the node's address, which is in the sandbox only for a client at `localhost`.
        let socket = shared.socket().await?;
        socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
        connected = socket.connect((node, port).into()).await;
    }
    connected.map(TcpStream::from)
}
