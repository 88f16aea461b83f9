//! The server of a simulated container. It speaks HTTP/1.1, HTTP/2 with prior knowledge, and gRPC on every port.
//!
//! - `connections` listens, and serves each connection in the protocol of its client.
//! - `handler` turns a request into a response. `upstream` first forwards the request to other containers, `reply`
//!   encodes the response, and `headers` names the headers that control all this.
//! - `shutdown` reacts to SIGTERM.

mod connections;
mod handler;
mod headers;
mod reply;
mod shutdown;
mod upstream;

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use squall_sim_shell::environment::Environment;
use tokio::sync::watch;
use tokio::time::Instant;

use super::program::{Server, TlsIdentity};
use super::site::Site;
use crate::catalog::Image;
use crate::runtime::freezer::Freezer;
use crate::runtime::log::Log;
use crate::runtime::network::Network;
use crate::runtime::usage::Meter;
use shutdown::Activity;

/// A simulated server.
pub struct HttpServer {
    image: Arc<Image>,
    meter: Arc<Meter>,
    environment: Environment,
    network: Arc<Network>,
    freezer: Freezer,
    site: Site,
    identity: Option<TlsIdentity>,
    log: Arc<Log>,
    started_at: Instant,
    requests: AtomicU64,
    activity: Arc<Activity>,
    /// The exit code that a request has asked the server to exit with.
    requested_exit: watch::Sender<Option<i32>>,
}

impl HttpServer {
    /// Creates a server that does not listen yet.
    pub fn new(
        environment: Environment,
        network: Arc<Network>,
        freezer: Freezer,
        image: Arc<Image>,
        meter: Arc<Meter>,
        server: &Server,
        log: Arc<Log>,
    ) -> Self {
        Self {
            image,
            meter,
            environment,
            network,
            freezer,
            site: server.site,
            identity: server.identity.clone(),
            log,
            started_at: Instant::now(),
            requests: AtomicU64::new(0),
            activity: Arc::new(Activity::new()),
            requested_exit: watch::Sender::new(None),
        }
    }

    /// Waits until a request asks the server to exit, and returns the exit code.
    pub async fn requested_exit(&self) -> i32 {
        self.requested_exit.subscribe().wait_for(Option::is_some).await.ok().and_then(|code| *code).unwrap_or(0)
    }

    /// Reacts to SIGTERM as the image describes. Returns when the process exits.
    pub async fn shut_down(&self) {
        shutdown::run(&self.image, &self.activity).await;
    }
}
