//! Controls the kubelets and runtimes inside the multi-node kubelet, the process that runs many nodes. Killing one of
//! them is requested by injecting a fault, and restarting it by healing that fault.

use std::thread;

use anyhow::{Context, anyhow};
use squall_server::faults::{Fault, FaultClient, FaultClientError, InForce, NodeFault, NodePart, What};
use tokio::runtime::Builder;

use crate::cluster_dir::{ClusterDir, faults_socket};
use crate::member::{MULTI_NODE, MemberName, Role};

/// Returns the kubelets and runtimes that have been killed. Fails if the multi-node kubelet does not respond.
pub fn killed_members(dir: &ClusterDir) -> anyhow::Result<Vec<MemberName>> {
    let listed = send_request(dir, async |fault_client| fault_client.list().await)?;
    Ok(listed.iter().filter_map(killed_member).collect())
}

/// Returns the member that an active fault has killed.
fn killed_member(in_force: &InForce) -> Option<MemberName> {
    match in_force.fault.as_ref()?.what.as_ref()? {
        What::Node(fault) => member_of(fault),
        What::Link(_) | What::Disk(_) | What::Clock(_) | What::Watch(_) => None,
    }
}

/// Returns the member that a node fault kills.
#[must_use]
pub fn member_of(fault: &NodeFault) -> Option<MemberName> {
    let role = match fault.part() {
        NodePart::Kubelet => Role::Kubelet,
        NodePart::Runtime => Role::Runtime,
    };
    Some(MemberName { role, index: fault.node.strip_prefix("node-")?.parse().ok()? })
}

/// Kills a kubelet or a runtime.
pub fn kill(dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
    send_request(dir, async move |fault_client| fault_client.inject(kill_fault(member)).await)
}

/// Returns the fault that kills a kubelet or a runtime. It is named after the member.
pub fn kill_fault(member: MemberName) -> Fault {
    let part = if member.role == Role::Runtime { NodePart::Runtime } else { NodePart::Kubelet };
    let what = What::Node(NodeFault { node: format!("node-{}", member.index), part: part.into() });
    Fault { name: member.to_string(), what: Some(what) }
}

/// Restarts a kubelet or a runtime that was killed.
pub fn start(dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
    send_request(dir, async move |fault_client| fault_client.heal(&member.to_string()).await.map(drop))
}

/// Sends a request to the multi-node kubelet.
fn send_request<T: Send>(
    dir: &ClusterDir,
    request: impl AsyncFnOnce(FaultClient) -> Result<T, FaultClientError> + Send,
) -> anyhow::Result<T> {
    let fault_client = || FaultClient::of(dir.path(), &faults_socket(MULTI_NODE));
    // Use a separate thread, because the caller's thread may run an async runtime that must not block.
    let result = thread::scope(|scope| {
        let handle = scope.spawn(|| {
            let runtime = Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async { Ok(request(fault_client()?).await?) })
        });
        handle.join().unwrap_or_else(|_| Err(anyhow!("the request thread panicked")))
    });
    result.with_context(|| format!("sending a request to {MULTI_NODE}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_of_maps_fault_to_member() {
        let name = |node: &str, part: NodePart| {
            member_of(&NodeFault { node: node.to_owned(), part: part.into() }).map(|member| member.to_string())
        };
        assert_eq!(name("node-17", NodePart::Kubelet).as_deref(), Some("kubelet-17"));
        assert_eq!(name("node-3", NodePart::Runtime).as_deref(), Some("runtime-3"));
        assert_eq!(name("other", NodePart::Runtime), None);
    }
}
