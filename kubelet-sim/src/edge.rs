//! Serves the cluster's Ingresses and Gateways on a node, like an ingress controller that runs as a DaemonSet.
//!
//! The edge listens on a port of its own. Connections to its public address pass through a proxy, as those to a Service
//! do, so a node leaves both load balancers in the same way.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use squall_client::Client;
use squall_edge::{Edge, Watches};
use squall_platform::net::TcpListener;
use squall_proto::squall::cri::v1 as cri;
use squall_server::Timing;
use squall_server::flags::{ContainerFlags, TlsFlags};

use crate::runtime::SharedProxy;

/// The delay before another attempt to listen.
const LISTEN_RETRY_DELAY: Duration = Duration::from_secs(5);

/// How the edge of a node reaches the apiservers.
pub struct EdgeConfig<'a> {
    pub flags: &'a ContainerFlags,
    pub apiservers: &'a [String],
    pub ca: &'a Path,
    pub link_port: Option<u16>,
    pub timing: Timing,
}

impl EdgeConfig<'_> {
    /// Runs the edge whenever the cluster has an Ingress or a Gateway. Does nothing unless the flags ask for an edge.
    pub async fn serve(self, proxy: &SharedProxy) -> anyhow::Result<Infallible> {
        let identity = self.flags.edge_cert.clone().zip(self.flags.edge_key.clone());
        let Some(((cert, key), address)) = identity.zip(Edge::address_in_cluster(self.apiservers)) else {
            return std::future::pending().await;
        };
        let client =
            Client::for_component(self.apiservers, &TlsFlags { ca: self.ca.into(), cert, key }, self.link_port)
                .context("creating the API client of the edge")?;
        tokio::select! {
            error = client.follow_apiservers() => bail!("the API server watch of the edge failed permanently: {error}"),
            never = serve_on_demand(Watches::new(client.clone()), address, self.timing, proxy) => match never {},
        }
    }
}

async fn serve_on_demand(mut watches: Watches, address: SocketAddr, timing: Timing, proxy: &SharedProxy) -> Infallible {
    loop {
        watches.wait_until_needed().await;
        let inputs = watches.start(timing.divisor).await;
        watches.extend().await;
        match TcpListener::bind((address.ip(), 0).into()).and_then(|listener| Edge::with_inputs(listener, inputs)) {
            Ok(edge) => {
                tokio::select! {
                    never = forward(proxy, address, edge.address()) => match never {},
                    () = watches.wait_until_unneeded() => drop(proxy.lock().await.set(Arc::default())),
                }
            }
            Err(error) => {
                tracing::warn!(%error, "failed to listen for Ingresses and Gateways");
                tokio::time::sleep(LISTEN_RETRY_DELAY).await;
            }
        }
    }
}

/// Makes the proxy forward the public address to the edge. Repeats that, because a port that is taken may become free.
async fn forward(proxy: &SharedProxy, from: SocketAddr, to: SocketAddr) -> Infallible {
    let [frontends, backends] =
        [from, to].map(|at| vec![cri::Endpoint { address: at.ip().to_string(), port: at.port().into() }]);
    let ports = vec![cri::ServicePort { frontends, backends, ..cri::ServicePort::default() }];
    let table = Arc::new(cri::SetServicesRequest { ports, names: Vec::new() });
    loop {
        let unbound = proxy.lock().await.set(table.clone());
        unbound.iter().for_each(|unbound| tracing::info!("{}", unbound.reason));
        tokio::time::sleep(LISTEN_RETRY_DELAY).await;
    }
}
