//! Removes the API server and the nodes of a host from the cluster. The host's processes must have stopped first, or
//! its nodes would register again.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, ensure};
use squall_api::Kind;
use squall_api::core::v1::Node;
use squall_client::{Api, Client, DeleteRequest, Kubeconfig, ResourceRef, wait_for};

use super::{LAYOUT, read};
use crate::cluster_dir::raft_id;
use crate::files::write_json;
use crate::programs::own_name;

/// The timeout for removing a member from the Raft group.
const REMOVE_TIMEOUT: Duration = Duration::from_secs(60);

/// Removes a host that is no longer in the hosts file: removes its API server from the Raft group and deletes its
/// nodes. First waits until the cluster has noticed that the nodes are down.
///
/// # Errors
/// Fails if the host is still listed or still running, or if the cluster cannot remove it.
pub async fn leave(dir: &Path, name: &str) -> anyhow::Result<()> {
    let layout = read(dir)?;
    let is_listed = layout.hosts.iter().any(|host| host.name == name);
    ensure!(!is_listed, "{name} is in the list of hosts; remove it there, and make the plan again");
    let host = layout.leaving.iter().find(|host| host.name == name);
    let host = host.with_context(|| format!("no host {name:?} is leaving the cluster"))?;
    let client = Client::new(&Kubeconfig::read(&dir.join("kubeconfig"))?.current()?)?.with_deadline(REMOVE_TIMEOUT);
    let gone = wait_for("the nodes to be gone", || check_not_ready(&client, &host.nodes));
    gone.await.with_context(|| format!("{name} is still running; stop \"{} cluster join\" there first", own_name()))?;
    if let Some(index) = host.apiserver {
        client.remove_member(raft_id(index)).await.with_context(|| format!("removing apiserver-{index}"))?;
    }
    for node in &host.nodes {
        let node = ResourceRef::object(Kind::Node, "", &format!("node-{node}"));
        match client.delete(&node, DeleteRequest::default()).await {
            Err(error) if error.is_not_found() => {}
            deleted => drop(deleted.with_context(|| format!("deleting {}", node.name))?),
        }
    }
    // Read the layout again, because the plan may have changed in the meantime.
    let mut layout = read(dir)?;
    layout.leaving.retain(|host| host.name != name);
    write_json(&dir.join(LAYOUT), &layout)
}

/// Fails if the cluster still considers one of these nodes ready.
async fn check_not_ready(client: &Client, nodes: &[usize]) -> Result<(), String> {
    let api: Api<Node> = Api::new(client.clone(), "");
    for number in nodes {
        let name = format!("node-{number}");
        match api.get(&name).await {
            Ok(node)
                if node
                    .status
                    .conditions
                    .iter()
                    .any(|condition| condition.r#type == "Ready" && condition.status == "True") =>
            {
                return Err(format!("{name} is ready"));
            }
            Ok(_) => {}
            Err(error) if error.is_not_found() => {}
            Err(error) => return Err(error.to_string()),
        }
    }
    Ok(())
}
