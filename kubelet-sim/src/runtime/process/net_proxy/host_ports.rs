//! Serves the host ports with the `hostIP` 127.0.0.1 inside the sandbox of a pod with `hostNetwork`. The host's own
//! `localhost` is not involved.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use squall_platform::net::TcpStream;
use squall_sandbox::Transport;
use tokio::task::{AbortHandle, JoinSet};

use super::{MAX_PORTS, Shared};
use crate::runtime::network::Network;
use crate::runtime::network::relay::relay;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
const BACKLOG: u32 = 1_024;
/// The maximum number of open connections per port. Further connections wait.
const MAX_CONNECTIONS: usize = 1_024;

/// Keeps the listeners in the sandbox in sync with the node's host ports.
pub async fn mirror(shared: Arc<Shared>) {
    let mut open = BTreeMap::<(u16, SocketAddr), AbortHandle>::new();
    let mut tasks = JoinSet::new();
    loop {
        let desired = shared.owner.pod().map(Network::loopback_host_ports).unwrap_or_default();
        open.iter().filter(|((port, pod), _)| desired.get(port) != Some(pod)).for_each(|(_, task)| task.abort());
        open.retain(|_, task| !task.is_finished());
        for (port, pod) in desired.into_iter().take(MAX_PORTS) {
            if let Entry::Vacant(free) = open.entry((port, pod)) {
                free.insert(tasks.spawn(serve(shared.clone(), port, pod)));
            }
        }
        while let Some(ended) = tasks.try_join_next() {
            if let Ok(Err(error)) = ended {
                tracing::debug!(%error, "could not serve a host port in a sandbox, and will try again");
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn serve(shared: Arc<Shared>, port: u16, pod: SocketAddr) -> io::Result<()> {
    let socket = shared.socket().await?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv4Addr::LOCALHOST, port).into())?;
    let listener = socket.listen(BACKLOG)?;
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            Some(_) = connections.join_next() => {}
            accepted = listener.accept(), if connections.len() < MAX_CONNECTIONS => {
                connections.spawn(forward(shared.clone(), accepted?.0.into(), pod));
            }
        }
    }
}

async fn forward(shared: Arc<Shared>, client: TcpStream, pod: SocketAddr) {
    // The address comes from a pod's status, so check it like any other destination.
    let is_in_cluster = matches!(pod, SocketAddr::V4(pod) if shared.owner.is_in_cluster(*pod.ip()));
    if is_in_cluster
        && let Some(network) = shared.owner.pod()
        && let Some(address) = shared.owner.bound_address(Transport::Tcp, pod)
        && let Ok(server) = network.dialer().connect(None, address).await
    {
        // Both sides see an error as a reset.
        relay(client, server).await;
    } else {
        // The connection is already accepted, so a reset is the closest thing to refusing it.
        drop(client.set_zero_linger());
    }
}
