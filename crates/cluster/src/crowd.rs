//! Controls the kubelets and runtimes inside the multi-node kubelet, which kills and starts each of them on request.

use std::thread;

use anyhow::{Context, anyhow};
use squall_process::faults::{Fault, InForce, NodeFault, NodePart, Switch, SwitchError, What};
use tokio::runtime::Builder;

use crate::folder::{Folder, faults_socket};
use crate::member::{CROWD, MemberName, Role};

/// Returns the kubelets and runtimes that have been killed. Fails if the multi-node kubelet does not respond.
pub fn ended(folder: &Folder) -> anyhow::Result<Vec<MemberName>> {
    let listed = ask(folder, async |switch| switch.list().await)?;
    Ok(listed.iter().filter_map(ended_one).collect())
}

/// Returns the member that an active fault has killed.
fn ended_one(in_force: &InForce) -> Option<MemberName> {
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
pub fn end(folder: &Folder, member: MemberName) -> anyhow::Result<()> {
    let part = if member.role == Role::Runtime { NodePart::Runtime } else { NodePart::Kubelet };
    let what = What::Node(NodeFault { node: format!("node-{}", member.index), part: part.into() });
    let fault = Fault { name: member.to_string(), what: Some(what) };
    ask(folder, async move |switch| switch.inject(fault).await)
}

/// Restarts a kubelet or a runtime that was killed.
pub fn start(folder: &Folder, member: MemberName) -> anyhow::Result<()> {
    ask(folder, async move |switch| switch.heal(&member.to_string()).await.map(drop))
}

/// Sends a request to the multi-node kubelet.
fn ask<T: Send>(
    folder: &Folder,
    question: impl AsyncFnOnce(Switch) -> Result<T, SwitchError> + Send,
) -> anyhow::Result<T> {
    let switch = || Switch::of(folder.path(), &faults_socket(CROWD));
    // Use a separate thread, because the caller's thread may run an async runtime that must not block.
    let asked = thread::scope(|scope| {
        let asking = scope.spawn(|| {
            let runtime = Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async { Ok(question(switch()?).await?) })
        });
        asking.join().unwrap_or_else(|_| Err(anyhow!("the request thread panicked")))
    });
    asked.with_context(|| format!("sending a request to {CROWD}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_names_the_member_that_it_ends() {
        let name = |node: &str, part: NodePart| {
            member_of(&NodeFault { node: node.to_owned(), part: part.into() }).map(|member| member.to_string())
        };
        assert_eq!(name("node-17", NodePart::Kubelet).as_deref(), Some("kubelet-17"));
        assert_eq!(name("node-3", NodePart::Runtime).as_deref(), Some("runtime-3"));
        assert_eq!(name("other", NodePart::Runtime), None);
    }
}
