//! Accepts the connections of clients.

use std::sync::Arc;
use std::time::Duration;

use squall_platform::net::TcpListener;
use squall_platform::task::JoinSet;
use tokio::sync::watch;

use super::tcp::ClientLog;
use super::{http, tcp};
use crate::router::Routing;

/// The limit on open client connections. Further clients wait in the listener's backlog.
const MAX_CONNECTIONS: usize = 4_096;
/// The pause after a failed accept, whose likely cause is running out of file descriptors.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(20);

/// Serves connections until it is dropped, which also closes them.
pub async fn serve(listener: TcpListener, routing: watch::Receiver<Arc<Routing>>, clients: Arc<ClientLog>) {
    let mut connections = JoinSet::new();
    loop {
        while connections.try_join_next().is_some() {}
        if connections.len() >= MAX_CONNECTIONS {
            connections.join_next().await;
        }
        let Ok((stream, from)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
            continue;
        };
        // This fails only if the client has already disconnected.
        drop(stream.set_nodelay(true));
        let current = routing.borrow().clone();
        match current.table.fallback.filter(|_| current.table.is_tcp).and_then(|index| current.upstreams.get(index)) {
            Some(upstream) => connections.spawn(tcp::forward(stream, from, upstream.clone(), clients.clone())),
            None => connections.spawn(http::serve(stream, from, routing.clone())),
        };
    }
}
