//! The steps that add and remove nodes. Neither keeps the cluster locked while it waits, because faults need that lock.

use anyhow::Context;
use squall_client::WAIT_TIMEOUT;
use squall_referee::history::{Subject, World};

use super::arm_state::{ArmState, TimeLimitExceeded};
use crate::scenario::RemoveNode;

/// Starts nodes, and waits until they are ready.
pub async fn add(state: &ArmState, count: usize) -> anyhow::Result<()> {
    let reader = &state.runner.state_reader;
    let changes = reader.subscribe(|update| matches!(update.object, Subject::Node(_)));
    for _ in 0..count {
        let name = format!("node-{}", state.runner.cluster.lock().await.add_node()?);
        let is_ready = |world: &World| {
            let mut conditions =
                world.nodes().filter(|node| node.metadata.name == name).flat_map(|node| &node.status.conditions);
            conditions.any(|condition| condition.r#type == "Ready" && condition.status == "True")
        };
        let ready = async {
            while !reader.with_state(is_ready) {
                changes.changed().await;
            }
        };
        let late = |_| TimeLimitExceeded { text: format!("{name} did not become ready"), limit: WAIT_TIMEOUT };
        tokio::time::timeout(WAIT_TIMEOUT, ready).await.map_err(late)?;
        state.note(format!("added: {name}"));
    }
    Ok(())
}

/// Stops a node for good, and deletes its Node.
pub async fn remove(state: &ArmState, step: &RemoveNode) -> anyhow::Result<()> {
    let index = step.index().with_context(|| format!("{:?} is not the name of a node", step.node))?;
    let deletion = state.runner.cluster.lock().await.retire_node(index)?;
    deletion.await?;
    state.note(format!("removed: {}", step.node));
    Ok(())
}
