//! Starts and stops an edge.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use squall_api::core::v1::Node;
use squall_api::timing::DIVISOR;
use squall_client::{Api, Client};
use squall_platform::net::TcpListener;
use squall_platform::task::JoinSet;
use tokio::sync::watch;

use crate::inputs::Inputs;
use crate::pod_network::PodNetwork;
use crate::profile::Layer;
use crate::proxy::{self, ClientLog};
use crate::router::{Router, Routing};
use crate::routes::{Backend, BackendPort};
use crate::settings::Settings;
use crate::table::Overrides;
use crate::watches::Watches;

/// The configuration of [`Edge::start`].
#[derive(Debug, Clone)]
pub struct Config {
    /// The address to listen on. The port may be 0.
    pub address: SocketAddr,
    /// Overrides what is detected from the cluster's objects.
    pub settings: Settings,
    /// The namespace, name and port of the Service that receives requests without a route. A TCP edge forwards all
    /// connections there.
    pub default_backend: Option<(String, String, u16)>,
    /// Whether to set [`READINESS_GATE`](crate::READINESS_GATE). With a default backend, only its pods get the gate.
    pub sets_readiness_gates: bool,
}

/// A running edge. Dropping it stops the edge and closes its connections.
pub struct Edge {
    address: SocketAddr,
    clients: Arc<ClientLog>,
    routing: watch::Receiver<Arc<Routing>>,
    tasks: JoinSet<()>,
}

impl Edge {
    /// Returns the address of a cluster's edge, `127.C.32.1:80`, for an apiserver at `https://127.C.48.N:6443`. A
    /// cluster has none in a simulation, or if it spans several hosts.
    #[must_use]
    pub fn address_in_cluster(apiservers: &[String]) -> Option<SocketAddr> {
        let host = apiservers.first()?.strip_prefix("https://")?.rsplit_once(':')?.0;
        let [127, cluster, 48, _] = host.parse::<Ipv4Addr>().ok()?.octets() else { return None };
        (!squall_platform::is_simulated()).then(|| SocketAddr::from(([127, cluster, 32, 1], 80)))
    }

    /// Starts an edge with its own watches, and returns once it knows the cluster's routes and endpoints. Its delays
    /// follow the cluster's timing profile.
    pub async fn start(client: Client, config: Config) -> io::Result<Self> {
        let listener = TcpListener::bind(config.address)?;
        let nodes = Api::<Node>::new(client.clone(), "").list("", "").await.map_err(io::Error::other)?;
        let divisor = nodes.iter().find_map(|node| node.metadata.annotations.get(DIVISOR)?.parse().ok());
        let mut watches = Watches::new(client.clone());
        let inputs = watches.start(divisor.unwrap_or(1)).await;
        if config.settings.profile.is_none() || config.settings.resolve().layer == Layer::Http {
            watches.follow_routes().await;
        }
        if config.sets_readiness_gates {
            watches.follow_pods().await;
        }
        watches.extend().await;
        let default_backend = config.default_backend.map(|(namespace, service, port)| Backend {
            namespace,
            service,
            port: BackendPort::Number(port),
            weight: 1,
            pointer: String::new(),
        });
        let overrides = Overrides { settings: config.settings, default_backend };
        let api_service = inputs.services.get("default", "kubernetes");
        let node_addresses = nodes.iter().flat_map(|node| &node.status.addresses).map(|entry| &entry.address);
        let mut members = api_service.iter().map(|service| &service.spec.cluster_ip).chain(node_addresses);
        let network =
            members.find_map(|address| PodNetwork::of_cluster_with(address.parse().ok()?)).unwrap_or_default();
        let router = Router::new(inputs, overrides, network, config.sets_readiness_gates.then_some(client));
        let mut edge = Self::launch(listener, router)?;
        edge.tasks.spawn(watches.run());
        Ok(edge)
    }

    /// Starts an edge that serves all routes of a cluster from caches that the caller keeps up to date. The
    /// address of `listener` must belong to that cluster.
    pub fn with_inputs(listener: TcpListener, inputs: Inputs) -> io::Result<Self> {
        let network = PodNetwork::of_cluster_with(listener.local_addr()?.ip()).unwrap_or_default();
        Self::launch(listener, Router::new(inputs, Overrides::default(), network, None))
    }

    fn launch(listener: TcpListener, router: Router) -> io::Result<Self> {
        let mut edge = Self {
            address: listener.local_addr()?,
            clients: Arc::default(),
            routing: router.routing(),
            tasks: JoinSet::new(),
        };
        edge.tasks.spawn(proxy::serve(listener, router.routing(), edge.clients.clone()));
        edge.tasks.spawn(router.run());
        Ok(edge)
    }

    /// Returns the address that the edge listens on.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the longest removal delay that the edge applies to a Service, before the cluster's timing shortens it.
    /// Returns `None` if the edge does not route to the Service.
    #[must_use]
    pub fn removal_delay(&self, namespace: &str, service: &str) -> Option<Duration> {
        let routing = self.routing.borrow().clone();
        let own = routing.table.destinations.iter().filter(|to| to.namespace == namespace && to.service == service);
        own.map(|to| to.profile.removal_delay).max()
    }

    /// Returns the pod that a TCP edge chose for a recent connection from `client`.
    #[must_use]
    pub fn pod_of(&self, client: SocketAddr) -> Option<IpAddr> {
        self.clients.pod_of(client)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_loopback_cluster_has_an_edge() {
        let address = |apiserver: &str| Edge::address_in_cluster(&[apiserver.to_owned()]);
        assert_eq!(address("https://127.91.48.2:6443").unwrap().to_string(), "127.91.32.1:80");
        for other in ["https://10.0.48.1:6443", "https://127.0.0.1:6443", "https://api.example:6443", ""] {
            assert_eq!(address(other), None, "{other}");
        }
    }
}
