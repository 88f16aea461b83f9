//! Balances the connections to the address that all API servers share, like a load balancer with health checks. The
//! checks run when a client connects, so an idle balancer costs nothing.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use squall_client::Client;
use squall_platform::net::TcpStream;
use squall_platform::task::JoinSet;

use super::direction::{Direction, End};
use super::proxy::{Proxy, accept_loop, relay};

/// The timeout of a health check.
const HEALTH_CHECK_TIMEOUT: Duration = Duration::from_secs(1);

/// An API server that the balancer can choose.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Backend {
    /// The API server as the end of a link.
    pub end: End,
    /// The URL of the API server.
    pub url: String,
    /// The address of the API server.
    pub address: SocketAddr,
}

/// The result of a health check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Health {
    /// The API server does not respond.
    Unresponsive,
    /// The API server responds, but has no quorum.
    NoQuorum,
    Ready,
}

impl Proxy {
    /// Accepts the connections of the client `from` to the shared API server address, for as long as the async runtime
    /// lives. `backends` returns the current API servers and a client for their health checks.
    pub fn balance(
        self: &Arc<Self>,
        from: End,
        listen_address: SocketAddr,
        backends: impl Fn() -> anyhow::Result<(Vec<Backend>, Client)> + Clone + Send + 'static,
    ) -> anyhow::Result<()> {
        if self.is_balanced(from) {
            return Ok(());
        }
        let proxy = self.clone();
        accept_loop(listen_address, move |stream| {
            let proxy = proxy.clone();
            let backends = backends.clone();
            async move {
                let (all, client) = backends().map_err(io::Error::other)?;
                proxy.forward_to_healthiest(stream, from, all, &client).await
            }
        })?;
        self.add_balanced(from);
        Ok(())
    }

    async fn forward_to_healthiest(
        &self,
        inbound: TcpStream,
        from: End,
        all: Vec<Backend>,
        client: &Client,
    ) -> io::Result<()> {
        // Prefer the API servers that `from` can reach. A real load balancer would check health over the same network
        // path, so its checks of the partitioned API servers would fail.
        let (reachable, partitioned): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|backend| self.lanes(Direction { from, to: backend.end }).is_open());
        let chosen = match healthiest(reachable, client).await {
            Some(backend) => backend,
            None => partitioned.into_iter().next().ok_or(io::ErrorKind::NotConnected)?,
        };
        relay(inbound, chosen.address, &self.lanes(Direction { from, to: chosen.end })).await
    }
}

/// Returns the first backend that is ready, or otherwise the healthiest one.
async fn healthiest(backends: Vec<Backend>, client: &Client) -> Option<Backend> {
    let client = client.with_deadline(HEALTH_CHECK_TIMEOUT);
    let mut checks = JoinSet::new();
    for backend in backends {
        let client = client.clone();
        checks.spawn(async move {
            let health = match client.member_status(&backend.url).await {
                Ok(status) if status.ready => Health::Ready,
                Ok(_) => Health::NoQuorum,
                Err(_) => Health::Unresponsive,
            };
            (health, backend)
        });
    }
    let mut best: Option<(Health, Backend)> = None;
    while let Some(Ok((health, backend))) = checks.join_next().await {
        if health == Health::Ready {
            return Some(backend);
        }
        if best.as_ref().is_none_or(|(known, _)| *known < health) {
            best = Some((health, backend));
        }
    }
    best.map(|(_, backend)| backend)
}
