//! The background tasks of a member: initialize the group, take snapshots, purge the log, and report leader changes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use openraft::impls::BasicNode;
use prometheus_client::metrics::counter::Counter;

use super::compaction::Compaction;
use super::log::LogStorage;
use super::machine::Raft;

/// Initializes a new group. All initial members propose the same membership, and each one that does so starts an
/// election. Simultaneous candidates would split the vote. All members except the first therefore wait up to `delay`
/// for the first member's vote request, which initializes them.
pub async fn initialize_group(raft: Raft, initial_members: BTreeMap<u64, BasicNode>, delay: Duration) {
    let mut metrics = raft.server_metrics();
    let initialized = async {
        while raft.is_initialized().await.is_ok_and(|is_initialized| !is_initialized) && metrics.changed().await.is_ok()
        {
        }
    };
    // If no vote request arrives in time, the first member may be down, so this member initializes the group itself.
    drop(tokio::time::timeout(delay, initialized).await);
    if let Err(error) = raft.initialize(initial_members).await {
        tracing::debug!(%error, "the group was initialized by another member");
    }
}

/// Takes a snapshot whenever one is due. Then purges log entries that the snapshot covers, until at most
/// `retained_bytes` of them remain. openraft additionally limits the number of these entries. Runs until Raft shuts
/// down.
pub async fn compact(raft: Raft, compaction: Arc<Compaction>, log: LogStorage, retained_bytes: usize) {
    let mut metrics = raft.data_metrics();
    loop {
        compaction.wait().await;
        let last = metrics.borrow_and_update().snapshot;
        if raft.trigger().snapshot().await.is_err() {
            return;
        }
        while metrics.borrow_and_update().snapshot == last {
            if metrics.changed().await.is_err() {
                return;
            }
        }
        let snapshot = metrics.borrow_and_update().snapshot;
        if let Some(upto) = snapshot.and_then(|snapshot| log.purgeable(snapshot.index, retained_bytes))
            && raft.trigger().purge_log(upto).await.is_err()
        {
            return;
        }
    }
}

/// Logs and counts leader changes until raft shuts down.
pub async fn report_leader_changes(raft: Raft, changes: Counter) {
    let mut metrics = raft.server_metrics();
    let mut last = None;
    loop {
        let now = metrics.borrow_watched().clone();
        if let Some(leader) = now.current_leader.filter(|leader| Some(*leader) != last) {
            last = Some(leader);
            changes.inc();
            let term = now.vote.leader_id.term;
            let address = now.membership_config.membership().get_node(&leader).map(|node| node.addr.as_str());
            match leader == now.id {
                true => tracing::info!(term, "this apiserver is now the Raft leader"),
                false => tracing::info!(term, leader = address, "following the Raft leader"),
            }
        }
        if metrics.changed().await.is_err() {
            return;
        }
    }
}
