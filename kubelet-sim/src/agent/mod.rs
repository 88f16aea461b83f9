//! The kubelet: registers its node, renews its Lease, runs a worker for each pod bound to the node, sends the Service
//! routing table to the runtime, and serves requests from API servers.

pub(crate) mod addresses;
mod admission;
mod attached;
mod commands;
mod config;
mod forward;
mod hooks;
mod images;
pub(crate) mod kubelet;
pub(crate) mod node;
pub(crate) mod placed;
mod pods;
mod probes;
pub(crate) mod routes;
pub(crate) mod runtime_client;
mod service;
pub(crate) mod services;
mod tasks;
mod tokens;
pub(crate) mod turns;
pub(crate) mod volumes;
pub(crate) mod worker;

use std::sync::Arc;
use std::time::SystemTime;

use anyhow::{Context, bail};
use parking_lot::Mutex;
use squall_api::Kind;
use squall_api::timing::later;
use squall_client::events::Recorder;
use squall_client::{Cache, Client, Gate, Selection, over_tls};
use squall_process::faults::may_see;
use squall_process::flags::KubeletFlags;
use squall_process::{Timing, Work, tls, until_beat};
use tokio::time::Instant;

use addresses::{AddressPool, PodRange};
use kubelet::Kubelet;
use node::NodeAgent;
use placed::Placed;
use routes::ServedNode;
use tokio_util::sync::CancellationToken;
use turns::Turns;
use volumes::Volumes;
use worker::Tools;

use crate::line::Line;

/// Runs the kubelet until `stopping` is cancelled. The pods keep running afterwards.
pub fn run_agent(flags: KubeletFlags, stopping: CancellationToken) -> Work {
    Box::pin(work(flags, stopping))
}

/// Creates the API client that the kubelets of this process use.
pub fn client_of(flags: &KubeletFlags) -> anyhow::Result<Client> {
    let connect = over_tls(tls::client(&flags.tls)?, flags.link_port);
    let gate: Gate = Arc::new(|kind, namespace, name| Box::pin(may_see(kind.info().kind, namespace, name)));
    let client = Client::connect(&flags.apiserver, connect).context("creating the API client")?;
    Ok(client.gated(gate).writing_together())
}

async fn work(flags: KubeletFlags, stopping: CancellationToken) -> anyhow::Result<()> {
    let timing = Timing::of(flags.timing);
    let range = PodRange::of(flags.pod_cidr).map_err(anyhow::Error::msg)?;
    let (name, socket) =
        flags.node.as_deref().zip(flags.runtime.as_deref()).context("--node and --runtime are required")?;
    let client = client_of(&flags)?;
    squall_process::faults::begin(&flags.faults)?;
    let runtime = runtime_client::connect(socket);
    let (recorder, telling) = Recorder::new(client.clone(), "kubelet", name);
    let placed = Arc::new(Placed::new());
    let (sender, changes) = placed::channel();
    let volumes = Arc::new(Volumes::new(name, flags.tls.ca.clone()));
    let (nodes, own) =
        (Cache::new(), Selection { fields: format!("metadata.name={name}"), ..Selection::all(Kind::Node) });
    let kubelet = Kubelet {
        agent: NodeAgent {
            name: name.to_owned(),
            range,
            client: client.clone(),
            recorder: recorder.clone(),
            timing,
            nodes: nodes.clone(),
            beat: later(Instant::now(), until_beat(timing.node_renew, SystemTime::now())),
            volumes: volumes.clone(),
        },
        tools: Tools {
            client: client.clone(),
            runtime: runtime.clone(),
            recorder: recorder.clone(),
            timing,
            host_ip: range.node().to_string(),
            addresses: Arc::new(Mutex::new(AddressPool::new(range))),
            services: placed.services.clone(),
            line: Line::new(),
            turns: Turns::default(),
            volumes,
        },
        placed: placed.clone(),
        tls: Arc::new(tls::server(&flags.tls)?),
    };
    let fields = format!("spec.nodeName={name}");
    let here = || vec![ServedNode { name: name.to_owned(), range }];
    tracing::info!(node = name, ?timing, "started");
    tokio::select! {
        () = telling => bail!("the event recorder stopped"),
        error = client.follow_apiservers() => bail!("the API server watch failed permanently: {error}"),
        error = nodes.follow(client.clone(), own, |_| {}) => bail!("the node watch failed permanently: {error}"),
        error = placed.follow(&client, fields, |change| sender.send(change)) => {
            bail!("the pod watch failed permanently: {error}")
        }
        error = services::follow(&here, &client, &runtime, &recorder, &placed, services::delay(&flags, timing)) => {
            bail!("the service watch failed permanently: {error}")
        }
        error = kubelet.run(changes) => Err(error),
        () = stopping.cancelled() => Ok(()),
    }
}
