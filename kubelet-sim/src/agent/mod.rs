//! The kubelet: registers its node, renews its Lease, runs a worker for each pod bound to the node, sends the firewall
//! rules to the runtime, and serves requests from API servers. It also sends the Service routing table to a runtime
//! that does not watch Services itself.

pub(crate) mod addresses;
mod admission;
mod allocations;
mod attached;
pub(crate) mod bound_pods;
mod capacity;
mod commands;
mod config;
pub(crate) mod context;
mod dns;
mod forward;
mod hints;
mod hooks;
mod http_get;
mod images;
mod inbox;
pub(crate) mod kubelet;
pub(crate) mod network_policies;
pub(crate) mod node;
mod pods;
mod probe_tasks;
mod probes;
mod proxy_lag;
mod refresh;
mod relist;
pub(crate) mod routes;
pub(crate) mod runtime_client;
pub(crate) mod runtime_faults;
mod runtime_health;
mod service;
pub(crate) mod services;
pub(crate) mod status_permits;
mod status_write;
mod tasks;
mod tokens;
pub(crate) mod volumes;
mod worker;

use std::sync::Arc;

use anyhow::{Context, bail};
use parking_lot::Mutex;
use squall_api::Kind;
use squall_api::timing::later;
use squall_client::events::Recorder;
use squall_client::{Cache, Client, Gate, Selection};
use squall_platform::time;
use squall_server::faults::wait_for_delivery;
use squall_server::flags::{KubeletFlags, TlsFlags};
use squall_server::{Timing, Work, tls, until_next_tick};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::node_link::NodeLink;
use addresses::{AddressPool, PodRange};
use bound_pods::BoundPods;
use context::WorkerContext;
use kubelet::Kubelet;
use network_policies::NetworkPolicies;
use node::NodeAgent;
use routes::ServedNode;
use runtime_client::Runtime;
use status_permits::StatusPermits;
use volumes::Volumes;

/// Runs the kubelet until `stopping` is cancelled. The pods keep running afterwards.
pub fn run_agent(flags: KubeletFlags, stopping: CancellationToken) -> Work {
    Box::pin(run(flags, stopping))
}

/// Creates the API client that the kubelets of this process use.
pub fn create_client(flags: &KubeletFlags) -> anyhow::Result<Client> {
    node_client(&flags.apiserver, &flags.tls, flags.link_port)
}

/// Creates an API client of a node, whose watches are subject to faults.
pub(crate) fn node_client(apiservers: &[String], tls: &TlsFlags, link_port: Option<u16>) -> anyhow::Result<Client> {
    let gate: Gate = Arc::new(|kind, namespace, name| Box::pin(wait_for_delivery(kind.info().kind, namespace, name)));
    let client = Client::for_component(apiservers, tls, link_port).context("creating the API client")?;
    Ok(client.gated(gate).with_write_batching())
}

async fn run(flags: KubeletFlags, stopping: CancellationToken) -> anyhow::Result<()> {
    let timing = Timing::of(flags.timing);
    let range = PodRange::from_cidr(flags.pod_cidr).map_err(anyhow::Error::msg)?;
    squall_server::ports::set_node_address(range.node());
    let (name, socket) =
        flags.node.as_deref().zip(flags.runtime.as_deref()).context("--node and --runtime are required")?;
    let client = create_client(&flags)?;
    squall_server::faults::init(&flags.faults)?;
    let transport = runtime_client::connect(socket);
    let runtime = Runtime::new(transport.clone());
    let network_policies = Arc::new(NetworkPolicies::new(transport.clone()));
    let (recorder, recording) = Recorder::new(client.clone(), "kubelet", name);
    let bound_pods = Arc::new(BoundPods::new());
    let (sender, changes) = bound_pods::channel();
    let volumes = Arc::new(Volumes::new(name, flags.tls.ca.clone()));
    let nodes = Cache::new();
    let own_node = Selection { fields: format!("metadata.name={name}"), ..Selection::all(Kind::Node) };
    let kubelet = Kubelet {
        agent: NodeAgent {
            name: name.to_owned(),
            range,
            client: client.clone(),
            recorder: recorder.clone(),
            timing,
            nodes: nodes.clone(),
            next_heartbeat: later(Instant::now(), until_next_tick(timing.node_renew, time::system_time())),
            volumes: volumes.clone(),
        },
        context: WorkerContext {
            client: client.clone(),
            runtime: runtime_faults::client(transport),
            recorder: recorder.clone(),
            timing,
            assumes_worst_case: flags.late_services,
            logs_pods: !squall_platform::is_simulated(),
            host_ip: range.node().to_string(),
            addresses: Arc::new(Mutex::new(AddressPool::new(range))),
            allocations: Arc::default(),
            services: bound_pods.services.clone(),
            service_logs: bound_pods.service_logs.clone(),
            is_runtime_in_process: false,
            network_policies: network_policies.clone(),
            link: NodeLink::new(),
            permits: StatusPermits::default(),
            volumes,
        },
        bound_pods: bound_pods.clone(),
        tls: Arc::new(tls::server(&flags.tls)?),
    };
    let fields = format!("spec.nodeName={name}");
    let served_nodes = || vec![ServedNode::new(name, range, &nodes)];
    tracing::info!(node = %name, "started");
    tracing::debug!(?timing);
    tokio::select! {
        () = recording => bail!("the event recorder stopped"),
        error = client.follow_apiservers() => bail!("the API server watch failed permanently: {error}"),
        error = nodes.follow(client.clone(), own_node, |change| bound_pods.node_changed(&change)) => {
            bail!("the node watch failed permanently: {error}")
        }
        error = bound_pods.follow(&client, fields, |change| sender.send(change)) => {
            bail!("the pod watch failed permanently: {error}")
        }
        error = services::follow(&served_nodes, &client, &runtime, &recorder, &bound_pods, services::delay(flags.late_services, timing)) => {
            bail!("the service watch failed permanently: {error}")
        }
        never = network_policies.follow(&client) => match never {},
        error = kubelet.run(changes) => Err(error),
        () = stopping.cancelled() => Ok(()),
    }
}
