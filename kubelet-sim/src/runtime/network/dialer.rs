//! Opens connections from a node to pods.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use squall_server::Gateway;
use squall_server::links::LinkStream;

use super::firewall::Firewall;
use crate::node_link::NodeLink;

/// Returns the simulated network link of the node that owns an address. Only the nodes of a multi-node kubelet have
/// such links.
pub type LinkLookup = Arc<dyn Fn(IpAddr) -> Option<NodeLink> + Send + Sync>;

/// Connects to pods.
#[derive(Clone)]
pub struct Dialer {
    /// The gateway to other nodes.
    pub gateway: Gateway,
    /// The links of the nodes in this process.
    pub links: LinkLookup,
    /// Decides which connections pods may open. [`Dialer::connect`] does not apply it, because it also serves the host.
    pub firewall: Firewall,
}

impl Dialer {
    /// Creates a dialer without node links and without firewall rules.
    pub fn new(gateway: Gateway) -> Self {
        Self { gateway, links: Arc::new(|_| None), firewall: Firewall::default() }
    }

    /// Connects to a pod, from another pod or from the node. During a partition, waits until it is healed.
    pub async fn connect(&self, from: Option<IpAddr>, pod: SocketAddr) -> io::Result<LinkStream> {
        // A pod always reaches itself.
        let ends = if from == Some(pod.ip()) { [None; 2] } else { [from, Some(pod.ip())] };
        for link in ends.map(|end| end.and_then(&*self.links)).into_iter().flatten() {
            link.wait_until_up().await;
        }
        LinkStream::to_pod(from, pod, |pod| self.gateway.dial(pod)).await
    }
}
