//! Connections to programs. The gate listens at the pod's address while a program listens in its room, and no longer: until
//! then a connection is refused. Linux tells nobody when a program begins to listen, so the gate looks.

use std::collections::hash_map::Entry;
use std::collections::{BTreeSet, HashMap};
use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use squall_process::carried::carrier;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, timeout};

use super::datagrams::Datagrams;
use super::{Shared, carry};
use crate::keeper::netlink::{self, Transport};
use crate::runtime::app;

/// The pause between two looks is this share of the time since something last happened, within these bounds.
const SHARE: u32 = 5;
const PAUSES: (Duration, Duration) = (Duration::from_millis(5), Duration::from_secs(1));
/// The most ports of a pod, of each protocol.
pub const PORTS: usize = 256;
const BACKLOG: u32 = 1_024;

/// Keeps the ports at the pod's address like those in its room.
pub async fn mirror(shared: Arc<Shared>, directory: OwnedFd, datagrams: Arc<Datagrams>) {
    let (mut open, mut work, mut since) = (HashMap::<u16, AbortHandle>::new(), JoinSet::new(), Instant::now());
    let ((connections, mut arrived), forwarder) = (mpsc::channel(1), shared.clone());
    // They outlive their listener, as those of a program that drains do.
    work.spawn(async move {
        let mut carried = JoinSet::new();
        while let Some((client, port)) = arrived.recv().await {
            while carried.try_join_next().is_some() {}
            carried.spawn(forward(forwarder.clone(), client, port));
        }
    });
    loop {
        let wanted = ports(&shared, &directory, Transport::Tcp);
        open.extract_if(|port, _| !wanted.contains(port)).for_each(|(_, accepting)| accepting.abort());
        for port in wanted {
            if let Entry::Vacant(free) = open.entry(port)
                && let Some(listener) = listen(&shared, port)
            {
                free.insert(work.spawn(accept(listener, port, connections.clone())));
                since = Instant::now();
            }
        }
        datagrams.keep(&ports(&shared, &directory, Transport::Udp));
        while work.try_join_next().is_some() {}
        let is_empty = shared.programs.load(Ordering::Relaxed) == 0 && open.is_empty();
        let pause = since.elapsed().checked_div(SHARE).unwrap_or_default().clamp(PAUSES.0, PAUSES.1);
        if timeout(if is_empty { Duration::MAX } else { pause }, shared.stirred.notified()).await.is_ok() {
            since = Instant::now();
        }
    }
}

/// Returns the ports that others may reach: a program that listens at `localhost` is not among them.
fn ports(shared: &Shared, directory: &OwnedFd, transport: Transport) -> BTreeSet<u16> {
    let all =
        netlink::listeners(directory, transport, 0).inspect_err(|error| tracing::warn!(%error, "no ports are known"));
    let public = all.into_iter().flatten().filter(|at| at.ip().is_unspecified() || at.ip() == shared.address);
    public.map(|at| at.port()).collect::<BTreeSet<_>>().into_iter().take(PORTS).collect()
}

/// A program of the machine may have the port. An event of the pod says so, and the next look tries again.
fn listen(shared: &Shared, port: u16) -> Option<TcpListener> {
    let address = SocketAddr::from((shared.address, port));
    let socket = app::open(address).ok()?;
    let is_found = socket.local_addr().is_ok_and(|bound| bound == address || Some(bound) == carrier(address));
    is_found.then(|| socket.listen(BACKLOG).ok())?
}

async fn accept(listener: TcpListener, port: u16, connections: mpsc::Sender<(TcpStream, u16)>) {
    loop {
        match listener.accept().await {
            // The receiver ends with this task.
            Ok((client, _)) => drop(connections.send((client, port)).await),
            // Too many files are open.
            Err(_) => tokio::time::sleep(PAUSES.1).await,
        }
    }
}

async fn forward(shared: Arc<Shared>, client: TcpStream, port: u16) {
    match connect(&shared, port).await {
        Ok(server) => drop(carry(client, server).await),
        Err(_) => {
            // It has just stopped to listen. A reset is the nearest thing to a refusal that is left.
            shared.stirred.notify_one();
            drop(client.set_zero_linger());
        }
    }
}

async fn connect(shared: &Shared, port: u16) -> io::Result<TcpStream> {
    let socket = loop {
        if let Some(socket) = shared.spare.lock().pop() {
            break socket;
        }
        let opener = shared.opener.clone();
        let more = tokio::task::spawn_blocking(move || opener()).await??;
        shared.spare.lock().extend(more);
    };
    TcpSocket::from_std_stream(socket.into()).connect((shared.address, port).into()).await
}
