//! The process of a node's runtime. Beside the containers, it does what needs no kubelet in Kubernetes: it watches
//! Services as kube-proxy does, runs the edge, and stands in for the health checks of a load balancer.

use std::convert::Infallible;
use std::sync::Arc;

use anyhow::{Context, bail};
use squall_api::Kind;
use squall_client::events::Recorder;
use squall_client::{Cache, Selection};
use squall_server::flags::RuntimeFlags;
use squall_server::{Gateway, Timing, Work};
use tokio_util::sync::CancellationToken;

use crate::agent::addresses::PodRange;
use crate::agent::bound_pods::BoundPods;
use crate::agent::routes::ServedNode;
use crate::agent::runtime_client::{Runtime, Transport};
use crate::agent::{node_client, services};
use crate::edge::EdgeConfig;
use crate::health_checks;
use crate::runtime::{self, InProcessRuntime, RuntimeConfig};

/// Serves until `stopping` is cancelled. The containers stop with the runtime.
pub fn run_runtime(flags: RuntimeFlags, stopping: CancellationToken) -> Work {
    Box::pin(async move {
        squall_server::faults::init(&flags.faults)?;
        let config = RuntimeConfig::from_flags(&flags.containers, Gateway::new(flags.gateway))?;
        let serving = async {
            match &flags.proxy.node_name {
                Some(node) => Box::pin(serve_with_proxy(node, &flags, &config)).await,
                None => runtime::serve(&config, &flags.socket, Some(config.service_proxy())).await,
            }
        };
        let failure = stopping.run_until_cancelled(serving).await;
        config.kill_programs();
        failure.transpose().map(drop)
    })
}

async fn serve_with_proxy(node: &str, flags: &RuntimeFlags, config: &RuntimeConfig) -> anyhow::Result<Infallible> {
    let settings = &flags.proxy;
    let (cidr, tls) = settings.pod_cidr.zip(settings.tls()).context("--pod-cidr and a certificate are required")?;
    let range = PodRange::from_cidr(cidr).map_err(anyhow::Error::msg)?;
    squall_server::ports::set_node_address(range.node());
    let (timing, apiservers, link_port) = (Timing::of(settings.timing), &settings.apiserver, settings.link_port);
    let client = node_client(apiservers, &tls, link_port)?;
    let (recorder, recording) = Recorder::new(client.clone(), "kubelet", node);
    let proxies = [config.service_proxy(), runtime::local_proxy()];
    let [service_proxy, edge_proxy] = &proxies;
    let network = InProcessRuntime::with_proxy(config, service_proxy.clone());
    let network = Runtime::new(Transport::InProcess(Arc::new(move |request| network.handle(request))));
    let (nodes, pods) = (Cache::new(), BoundPods::new());
    let own_node = Selection { fields: format!("metadata.name={node}"), ..Selection::all(Kind::Node) };
    let served_nodes = || vec![ServedNode::new(node, range, &nodes)];
    let delays = services::delay(settings.late_services, timing);
    let edge = EdgeConfig { flags: &flags.containers, apiservers, ca: &tls.ca, link_port, timing };
    tokio::select! {
        failure = runtime::serve(config, &flags.socket, None) => failure,
        failure = health_checks::follow(&proxies, range.node().into(), flags, timing) => failure,
        failure = Box::pin(edge.serve(edge_proxy)) => failure,
        () = recording => bail!("the event recorder stopped"),
        error = client.follow_apiservers() => bail!("the API server watch failed permanently: {error}"),
        error = nodes.follow(client.clone(), own_node, |change| pods.node_changed(&change)) => {
            bail!("the node watch failed permanently: {error}")
        }
        error = pods.follow(&client, format!("spec.nodeName={node}"), drop) => {
            bail!("the pod watch failed permanently: {error}")
        }
        error = services::follow(&served_nodes, &client, &network, &recorder, &pods, delays) => {
            bail!("the service watch failed permanently: {error}")
        }
    }
}
