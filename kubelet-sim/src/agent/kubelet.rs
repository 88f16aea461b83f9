//! The kubelet of one node: its Node and Lease, its pods, and its server.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::anyhow;
use squall_process::tls::ServerConfig;

use super::node::NodeAgent;
use super::placed::{ChangeReceiver, Placed};
use super::pods::Pods;
use super::service;
use super::worker::Tools;

/// The kubelet of one node. Dropping the future returned by [`Kubelet::run`] stops all of its tasks.
pub struct Kubelet {
    /// Maintains the Node and its Lease.
    pub agent: NodeAgent,
    /// The context shared by the pod workers.
    pub tools: Tools,
    /// The cache of watched pods.
    pub placed: Arc<Placed>,
    /// The TLS configuration of the kubelet server.
    pub tls: Arc<ServerConfig>,
}

impl Kubelet {
    /// Runs until an unrecoverable error occurs.
    pub async fn run(self, changes: ChangeReceiver) -> anyhow::Error {
        let Self { agent, tools, placed, tls } = self;
        let address = SocketAddr::from((agent.range.node(), service::PORT));
        let mut pods = Pods::new(&agent.name, tools.clone(), placed.clone());
        tokio::select! {
            never = agent.run() => match never {},
            never = pods.run(&placed, changes) => match never {},
            served = tools.line.carry(service::serve(address, tls, tools.clone(), placed.clone())) => {
                served.err().unwrap_or_else(|| anyhow!("the kubelet's server stopped"))
            }
        }
    }
}
