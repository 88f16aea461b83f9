//! The multi-node kubelet, which runs many nodes in one process. The nodes share the API server connection, the watches
//! and the Service routing table. Each node has its own identity, Lease, addresses, images and server, and can be
//! killed or partitioned individually.
//!
//! `host` implements one node, and `faults` injects faults into nodes.

mod faults;
mod host;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;
use std::time::SystemTime;

use anyhow::bail;
use squall_api::Kind;
use squall_api::core::v1::Pod;
use squall_api::timing::later;
use squall_client::events::Recorder;
use squall_client::{Cache, Change, Selection};
use squall_process::flags::KubeletFlags;
use squall_process::{Gateway, Timing, Work, ask_for_files, tls, until_beat};
use squall_proto::squall::cri::v1::runtime_client::RuntimeClient;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use crate::agent::addresses::PodRange;
use crate::agent::placed::Placed;
use crate::agent::runtime_client::Way;
use crate::agent::turns::Turns;
use crate::agent::{client_of, services};
use crate::line::Line;
use crate::runtime::{Local, Plan};
use faults::Faults;
use host::{Host, Shared};
use tokio_util::sync::CancellationToken;

/// The number of file descriptors that a node needs: one per pod, plus a few of its own.
const FILES: u64 = 120;
/// The number of a node's file descriptors that are reserved for its kubelet server and a node port.
const FILES_OF_NODE: u64 = 2;
/// The number of file descriptors that the process needs apart from its nodes.
const OTHER_FILES: u64 = 1_024;
/// The number of heartbeat phases. Groups of this many consecutive nodes share a phase, so their heartbeats are batched
/// into one request.
const BEATS: usize = 16;

/// Runs the given nodes until `stopping` is cancelled. Their pods stop with them.
pub fn run_crowd(flags: KubeletFlags, nodes: Range<usize>, stopping: CancellationToken) -> Work {
    Box::pin(work(flags, nodes, stopping))
}

/// Raises the open file limit, and returns the total number of ports on which the containers of `nodes` nodes may
/// listen.
fn max_listeners(nodes: usize) -> anyhow::Result<usize> {
    let nodes = u64::try_from(nodes)?;
    let needed = nodes.saturating_mul(FILES).saturating_add(OTHER_FILES);
    let allowed = ask_for_files(needed);
    // Reserve descriptors for the nodes themselves, or the process could lose its API server connections.
    let reserved = nodes.saturating_mul(FILES_OF_NODE).saturating_add(OTHER_FILES);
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

async fn work(flags: KubeletFlags, nodes: Range<usize>, stopping: CancellationToken) -> anyhow::Result<()> {
    let listeners = max_listeners(nodes.len())?;
    let timing = Timing::of(flags.timing);
    let first = PodRange::of(flags.pod_cidr).map_err(anyhow::Error::msg)?;
    let ranges: Vec<PodRange> = (0..nodes.len()).map(|place| first.further(place)).collect();
    let client = client_of(&flags)?;
    let (recorder, telling) = Recorder::of_many(client.clone(), "kubelet", nodes.len(), "");
    let lines: Arc<Vec<Line>> = Arc::new(ranges.iter().map(|_| Line::new()).collect());
    let to_nodes = lines.clone();
    let line_to = move |address: IpAddr| match address {
        IpAddr::V4(address) => to_nodes.get(first.place_of(address)?).cloned(),
        IpAddr::V6(_) => None,
    };
    let plan = Plan::of(&flags.containers, Gateway::default())?.over(Arc::new(line_to)).with_listeners(listeners);
    let shared = Arc::new(Shared {
        client: client.clone(),
        recorder: recorder.clone(),
        timing,
        placed: Arc::new(Placed::new()),
        nodes: Cache::new(),
        tls: Arc::new(tls::server(&flags.tls)?),
        plan: plan.clone(),
        ca: flags.tls.ca.clone(),
        turns: Turns::default(),
    });
    let start = later(Instant::now(), until_beat(timing.node_renew, SystemTime::now()));
    let phase = timing.node_renew.checked_div(u32::try_from(BEATS)?).unwrap_or_default();
    let hosts: BTreeMap<String, Arc<Host>> = nodes
        .clone()
        .zip(ranges.iter().zip(lines.iter()))
        .map(|(index, (range, line))| {
            let beat = later(start, phase.saturating_mul(u32::try_from(index / BEATS % BEATS).unwrap_or(0)));
            let name = format!("node-{index}");
            (name.clone(), Arc::new(Host::new(name, *range, line.clone(), beat, shared.clone())))
        })
        .collect();
    let hosts = Arc::new(hosts);
    squall_process::faults::begin_with(&flags.faults, Arc::new(Faults::new(hosts.clone())))?;
    hosts.values().for_each(|host| host.start());
    tracing::info!(?nodes, ?timing, "started");

    let network = Local::new(&plan);
    let network = RuntimeClient::new(Way::Here(Arc::new(move |request| network.answer(request))));
    let pass_on = |change: Change<Pod>| {
        let pod = change.new.as_ref().or(change.old.as_ref());
        if let Some(host) = pod.and_then(|pod| hosts.get(&pod.spec.node_name)) {
            host.notify(change);
        }
    };
    let running = || hosts.values().filter_map(|host| host.served()).collect();
    tokio::select! {
        () = telling => bail!("the event recorder stopped"),
        error = client.follow_apiservers() => bail!("the API server watch failed permanently: {error}"),
        error = shared.nodes.follow(client.clone(), Selection::all(Kind::Node), |_| {}) => {
            bail!("the node watch failed permanently: {error}")
        }
        error = shared.placed.follow(&client, "spec.nodeName!=".to_owned(), pass_on) => {
            bail!("the pod watch failed permanently: {error}")
        }
        error = services::follow(&running, &client, &network, &recorder, &shared.placed, services::delay(&flags, timing)) => {
            bail!("the service watch failed permanently: {error}")
        }
        () = stopping.cancelled() => {
            plan.end_programs();
            Ok(())
        }
    }
}
