//! Drains a node for one arm (one of a scenario's concurrent step lists). Cordons the node, and evicts the pods in the
//! arm's namespace, except DaemonSet pods. Pods in other namespaces stay.

use std::time::Duration;

use anyhow::Context;
use serde_json::json;
use squall_api::core::v1::{Node, Pod};
use squall_api::kinds::is_pod_terminal;
use squall_api::{Kind, meta};
use squall_client::{Api, Client, ResourceRef};

use super::state::Runner;
use crate::scenario::ALL_NODES;

/// The delay before retrying an eviction that a `PodDisruptionBudget` blocks, with `fast` timing. With Kubernetes'
/// timing, it is kubectl's 5 s.
const EVICTION_RETRY_DELAY: Duration = Duration::from_millis(500);

/// Cordons a node, evicts the pods of `namespace` from it, and waits until they are deleted. Returns the number of
/// pods.
pub async fn drain(runner: &Runner, node: &str, namespace: &str) -> anyhow::Result<usize> {
    let client = &runner.client;
    let retry_delay = runner.scaled(EVICTION_RETRY_DELAY);
    set_scheduling(client, node, Scheduling::Cordoned).await?;
    let pods = Api::<Pod>::new(client.clone(), namespace);
    let evictable = evictable_pods(client, node, namespace).await?;
    let evictions = evictable.iter().map(async |pod| {
        let name = &pod.metadata.name;
        let evicted = client.evict_when_allowed(&ResourceRef::object(Kind::Pod, namespace, name), retry_delay).await;
        evicted.with_context(|| format!("evicting pod {name}"))
    });
    futures_util::future::try_join_all(evictions).await?;
    for pod in &evictable {
        let uid = pod.metadata.uid.clone();
        let changes = runner.state_reader.subscribe(move |update| update.object.meta().uid == uid);
        while still_exists(&pods, pod).await? {
            changes.changed().await;
        }
    }
    Ok(evictable.len())
}

/// Returns the pods of `namespace` that a drain evicts from `node`.
pub async fn evictable_pods(client: &Client, node: &str, namespace: &str) -> anyhow::Result<Vec<Pod>> {
    let pods: Api<Pod> = Api::new(client.clone(), namespace);
    let fields = if node == ALL_NODES { "spec.nodeName!=".to_owned() } else { format!("spec.nodeName={node}") };
    let mut evictable = pods.list("", &fields).await?;
    // A DaemonSet would immediately recreate its pod on the same node.
    let is_daemon = |pod: &Pod| meta::controller_of(&pod.metadata).is_some_and(|owner| owner.kind == "DaemonSet");
    evictable.retain(|pod| !is_pod_terminal(pod) && !is_daemon(pod));
    Ok(evictable)
}

/// Whether new pods may be scheduled on a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scheduling {
    /// The node is cordoned.
    Cordoned,
    /// The node is not cordoned.
    Allowed,
}

/// Cordons or uncordons a node. Does nothing for [`ALL_NODES`], which simulates replacing the whole node pool. In that
/// case the same nodes act as the new pool, so they must still accept pods.
pub async fn set_scheduling(client: &Client, node: &str, scheduling: Scheduling) -> anyhow::Result<()> {
    if node == ALL_NODES {
        return Ok(());
    }
    let nodes: Api<Node> = Api::new(client.clone(), "");
    let patch = json!({"spec": {"unschedulable": scheduling == Scheduling::Cordoned}});
    match nodes.patch(node, &patch).await {
        // The node was removed after its drain.
        Err(error) if error.is_not_found() && scheduling == Scheduling::Allowed => Ok(()),
        result => result.map(drop).with_context(|| format!("node {node}")),
    }
}

async fn still_exists(pods: &Api<Pod>, pod: &Pod) -> anyhow::Result<bool> {
    match pods.get(&pod.metadata.name).await {
        Ok(now) => Ok(now.metadata.uid == pod.metadata.uid),
        Err(error) if error.is_not_found() => Ok(false),
        Err(error) => Err(error.into()),
    }
}
