//! The multi-node kubelet, which runs many nodes in one process. The nodes share the API server connection, the
//! watches, the Service routing table and the firewall. Each node has its own identity, Lease, addresses, images and
//! server, and can be killed or partitioned individually.
//!
//! `host` implements one node, and `faults` injects faults into nodes.

mod faults;
mod host;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;

use anyhow::bail;
use squall_api::Kind;
use squall_api::core::v1::Pod;
use squall_api::timing::later;
use squall_client::events::Recorder;
use squall_client::{Cache, Change, Selection};
use squall_platform::{is_simulated, time};
use squall_proto::squall::cri::v1::runtime_client::RuntimeClient;
use squall_server::flags::KubeletFlags;
use squall_server::{Gateway, Timing, Work, raise_file_limit, tls, until_next_tick};
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::agent::addresses::PodRange;
use crate::agent::bound_pods::BoundPods;
use crate::agent::network_policies::NetworkPolicies;
use crate::agent::runtime_client::Transport;
use crate::agent::status_permits::StatusPermits;
use crate::agent::{create_client, services};
use crate::edge::EdgeConfig;
use crate::node_link::NodeLink;
use crate::runtime::{InProcessRuntime, RuntimeConfig, local_proxy};
use faults::Faults;
use host::{Host, Shared};

/// The number of file descriptors that a node needs: one per pod, plus a few of its own.
const FDS_PER_NODE: u64 = 120;
/// The number of a node's file descriptors that are reserved for its kubelet server and a node port.
const RESERVED_FDS_PER_NODE: u64 = 2;
/// The number of file descriptors that the process needs apart from its nodes.
const PROCESS_FDS: u64 = 1_024;
/// The number of time slots into which the heartbeat period is divided. This is also the number of consecutive nodes
/// that share a slot, so that their heartbeats are batched into one request.
const HEARTBEAT_PHASES: usize = 16;

/// Runs the given nodes until `stopping` is cancelled. Their pods stop with them.
pub fn run_multi_node(flags: KubeletFlags, nodes: Range<usize>, stopping: CancellationToken) -> Work {
    Box::pin(run(flags, nodes, stopping))
}

/// Raises the open file limit as needed for this number of nodes. Returns the total number of ports on which their
/// containers may listen.
fn max_listeners(nodes: usize) -> anyhow::Result<usize> {
    if is_simulated() {
        // A simulated socket needs no file descriptor.
        return Ok(Semaphore::MAX_PERMITS);
    }
    let nodes = u64::try_from(nodes)?;
    let needed = nodes.saturating_mul(FDS_PER_NODE).saturating_add(PROCESS_FDS);
    let allowed = raise_file_limit(needed);
    // Reserve descriptors for the nodes themselves, or the process could lose its API server connections.
    let reserved = nodes.saturating_mul(RESERVED_FDS_PER_NODE).saturating_add(PROCESS_FDS);
    let listeners = usize::try_from(allowed.saturating_sub(reserved))?.min(Semaphore::MAX_PERMITS);
    if allowed < needed {
        tracing::warn!(
            allowed,
            listeners,
            "the open file limit is too low, so some containers may not listen on their ports; raise it with ulimit -n"
        );
    }
    Ok(listeners)
}

async fn run(flags: KubeletFlags, nodes: Range<usize>, stopping: CancellationToken) -> anyhow::Result<()> {
    let listeners = max_listeners(nodes.len())?;
    let timing = Timing::of(flags.timing);
    let first = PodRange::from_cidr(flags.pod_cidr).map_err(anyhow::Error::msg)?;
    let ranges: Vec<PodRange> = (0..nodes.len()).map(|index| first.offset_by(index)).collect();
    let client = create_client(&flags)?;
    let (recorder, recording) = Recorder::of_many(client.clone(), "kubelet", nodes.len(), "");
    let links: Arc<Vec<NodeLink>> = Arc::new(ranges.iter().map(|_| NodeLink::new()).collect());
    let node_links = links.clone();
    let link_for = move |address: IpAddr| match address {
        IpAddr::V4(address) => node_links.get(first.index_of(address)?).cloned(),
        IpAddr::V6(_) => None,
    };
    let config = RuntimeConfig::from_flags(&flags.containers, Gateway::default())?
        .with_node_links(Arc::new(link_for))
        .with_max_listeners(listeners);
    let firewall = config.clone();
    let firewall = Transport::InProcess(Arc::new(move |request| firewall.handle_firewall_request(request)));
    let shared = Arc::new(Shared {
        client: client.clone(),
        recorder: recorder.clone(),
        timing,
        assumes_worst_case: flags.late_services,
        bound_pods: Arc::new(BoundPods::new()),
        network_policies: Arc::new(NetworkPolicies::new(firewall)),
        nodes: Cache::new(),
        tls: Arc::new(tls::server(&flags.tls)?),
        config: config.clone(),
        ca: flags.tls.ca.clone(),
        permits: StatusPermits::default(),
    });
    let start = later(Instant::now(), until_next_tick(timing.node_renew, time::system_time()));
    let phase = timing.node_renew.checked_div(u32::try_from(HEARTBEAT_PHASES)?).unwrap_or_default();
    let hosts: BTreeMap<String, Arc<Host>> = nodes
        .clone()
        .zip(ranges.iter().zip(links.iter()))
        .map(|(index, (range, link))| {
            let next_heartbeat = later(
                start,
                phase.saturating_mul(u32::try_from(index / HEARTBEAT_PHASES % HEARTBEAT_PHASES).unwrap_or(0)),
            );
            let name = format!("node-{index}");
            (name.clone(), Arc::new(Host::new(name, *range, link.clone(), next_heartbeat, shared.clone())))
        })
        .collect();
    let hosts = Arc::new(hosts);
    squall_server::faults::init_with(&flags.faults, Arc::new(Faults::new(hosts.clone())))?;
    hosts.values().for_each(|host| host.start());
    tracing::info!(?nodes, "started");
    tracing::debug!(?timing);

    let network = InProcessRuntime::new(&config);
    let network = RuntimeClient::new(Transport::InProcess(Arc::new(move |request| network.handle(request))));
    let dispatch = |change: Change<Pod>| {
        let pod = change.new.as_ref().or(change.old.as_ref());
        if let Some(host) = pod.and_then(|pod| hosts.get(&pod.spec.node_name)) {
            host.notify(change);
        }
    };
    let node_changed = |change| shared.bound_pods.node_changed(&change);
    let running = || hosts.values().filter_map(|host| host.as_served_node()).collect();
    let (apiservers, link_port) = (&flags.apiserver, flags.link_port);
    let edge = EdgeConfig { flags: &flags.containers, apiservers, ca: &flags.tls.ca, link_port, timing };
    let edge_proxy = local_proxy();
    tokio::select! {
        failure = Box::pin(edge.serve(&edge_proxy)) => failure.map(drop),
        () = recording => bail!("the event recorder stopped"),
        error = client.follow_apiservers() => bail!("the API server watch failed permanently: {error}"),
        error = shared.nodes.follow(client.clone(), Selection::all(Kind::Node), node_changed) => {
            bail!("the node watch failed permanently: {error}")
        }
        error = shared.bound_pods.follow(&client, "spec.nodeName!=".to_owned(), dispatch) => {
            bail!("the pod watch failed permanently: {error}")
        }
        error = services::follow(&running, &client, &network, &recorder, &shared.bound_pods, services::delay(flags.late_services, timing)) => {
            bail!("the service watch failed permanently: {error}")
        }
        never = shared.network_policies.follow(&client) => match never {},
        () = stopping.cancelled() => {
            config.kill_programs();
            Ok(())
        }
    }
}
