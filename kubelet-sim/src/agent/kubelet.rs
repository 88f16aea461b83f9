//! The kubelet of one node: its Node and Lease, its pods, and its server.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::anyhow;
use squall_server::tls::ServerConfig;

use super::bound_pods::{BoundPods, ChangeReceiver};
use super::context::WorkerContext;
use super::node::NodeAgent;
use super::pods::PodWorkers;
use super::runtime_health::RuntimeHealth;
use super::service;

/// The kubelet of one node. Dropping the future returned by [`Kubelet::run`] stops all of its tasks.
pub struct Kubelet {
    /// Maintains the Node and its Lease.
    pub agent: NodeAgent,
    /// The context shared by the pod workers.
    pub context: WorkerContext,
    /// The cache of watched pods.
    pub bound_pods: Arc<BoundPods>,
    /// The TLS configuration of the kubelet server.
    pub tls: Arc<ServerConfig>,
}

impl Kubelet {
    /// Runs until an unrecoverable error occurs.
    pub async fn run(self, changes: ChangeReceiver) -> anyhow::Error {
        let Self { agent, context, bound_pods, tls } = self;
        let address = SocketAddr::from((agent.range.node(), service::PORT));
        let mut pods = PodWorkers::new(&agent.name, context.clone(), bound_pods.clone());
        let health = RuntimeHealth::default();
        tokio::select! {
            never = agent.run(&health) => match never {},
            never = health.run(&context.runtime, &context.timing) => match never {},
            never = pods.run(&bound_pods, changes) => match never {},
            served = context.link.run_while_up(service::serve(address, tls, context.clone(), bound_pods.clone())) => {
                served.err().unwrap_or_else(|| anyhow!("the kubelet's server stopped"))
            }
        }
    }
}
