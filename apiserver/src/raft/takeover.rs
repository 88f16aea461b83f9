//! Replaces a leader whose process has exited, without waiting for the election timeout.
//!
//! When the leader's append stream breaks, a follower connects to the leader's address. "Connection refused" proves
//! that the host is up and that no process is listening. The follower then acts as if the leader had transferred
//! leadership to it. This starts an election immediately, even though the old leader's lease in openraft has not
//! expired. If the leader is merely unreachable, the normal election timeout applies. Reads never rely on leases, so a
//! wrong guess only costs an extra election.

use std::io;
use std::time::Duration;

use futures_util::future::join_all;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::TransferLeaderRequest;
use squall_proto::squall::raft::v1 as proto;

use super::member::Member;
use super::types::{LogId, Vote};
use super::wire;

/// Timeout of a connection attempt, and of a request to another follower.
const PROBE_TIMEOUT: Duration = Duration::from_millis(200);
/// Number of connection attempts, and the pause between them.
const PROBE_ATTEMPTS: usize = 5;
const PROBE_INTERVAL: Duration = Duration::from_millis(15);
/// The delay between one candidate's election and the next one's, which avoids a split vote. An election takes only a
/// few milliseconds.
const STAGGER: Duration = Duration::from_millis(50);

/// A guard that lives as long as an append stream. On drop, it checks whether the leader's process has exited.
pub struct AppendStreamGuard {
    member: Member,
    leader: Option<Vote>,
}

impl AppendStreamGuard {
    /// Creates the guard at the start of a stream.
    pub fn new(member: Member) -> Self {
        Self { member, leader: None }
    }

    /// Records the leader that sent an append.
    pub fn set_leader(&mut self, vote: Vote) {
        self.leader = Some(vote);
    }
}

impl Drop for AppendStreamGuard {
    fn drop(&mut self) {
        // Without a runtime, this process is about to exit.
        if let Some(vote) = self.leader.take()
            && tokio::runtime::Handle::try_current().is_ok()
        {
            squall_platform::task::spawn(take_over_from(self.member.clone(), vote));
        }
    }
}

impl Member {
    /// Returns whether so many voters have exited that the others cannot form a quorum.
    pub async fn has_majority_exited(&self) -> bool {
        let status = self.status();
        let others = status.voters.iter().filter(|(id, _)| **id != status.id);
        let exits = join_all(others.map(|(_, url)| has_exited(self, url))).await;
        exits.into_iter().filter(|has_exited| *has_exited).count() >= status.voters.len().div_ceil(2).max(1)
    }
}

async fn take_over_from(member: Member, vote: Vote) {
    let leader = vote.leader_id.node_id;
    let status = member.status();
    let Some(url) = status.voters.get(&leader) else { return };
    if status.leader != Some(leader) || !status.voters.contains_key(&status.id) || !has_exited(&member, url).await {
        return;
    }
    let Ok(own) = member.last_log_id().await else { return };
    let others = status.voters.iter().filter(|(id, _)| **id != leader && **id != status.id);
    let queries =
        others.map(async |(id, url)| last_log(&member, url).await.map(|last_log| Candidate { id: *id, last_log }));
    let others: Vec<Candidate> = join_all(queries).await.into_iter().flatten().collect();
    tokio::time::sleep(STAGGER.saturating_mul(election_rank(Candidate { id: status.id, last_log: own }, &others)))
        .await;
    let metrics = member.raft().server_metrics().borrow_watched().clone();
    if metrics.vote != vote {
        return;
    }
    tracing::info!(leader = %url, "the leader's process has exited; starting an election");
    if let Err(error) = member.raft().handle_transfer_leader(TransferLeaderRequest::new(vote, status.id, None)).await {
        tracing::debug!(%error, "failed to start an election");
    }
}

/// Returns the last log ID of another member. The outer `None` means that the member did not respond. The inner `None`
/// means that its log is empty.
async fn last_log(member: &Member, url: &str) -> Option<Option<LogId>> {
    let mut client = member.peers().client(url).ok()?;
    let reply = tokio::time::timeout(PROBE_TIMEOUT, client.last_log(proto::LastLogRequest {})).await.ok()?.ok()?;
    wire::log_id_from_proto(reply.into_inner().last).ok()
}

/// Returns whether connections to another member are refused. Retries, because an exiting process may hold its port
/// briefly.
async fn has_exited(member: &Member, url: &str) -> bool {
    let (network, route) = (member.peers().network(), member.peers().route(url));
    let address = route.rsplit("//").next().unwrap_or_default();
    for _ in 0..PROBE_ATTEMPTS {
        match tokio::time::timeout(PROBE_TIMEOUT, network.probe(address.to_owned())).await {
            Ok(Err(error)) if error.kind() == io::ErrorKind::ConnectionRefused => return true,
            Ok(_) => tokio::time::sleep(PROBE_INTERVAL).await,
            // A timeout means that the host is unreachable, not that the process has exited.
            Err(_) => return false,
        }
    }
    false
}

/// A voter that may start an election.
#[derive(Clone, Copy)]
struct Candidate {
    id: u64,
    last_log: Option<LogId>,
}

/// Returns how many other candidates start an election before `own`. Candidates with a longer log go first, because
/// only they can win. Among equal logs, the smaller ID goes first.
fn election_rank(own: Candidate, others: &[Candidate]) -> u32 {
    let goes_first =
        |other: &&Candidate| other.last_log > own.last_log || (other.last_log == own.last_log && other.id < own.id);
    u32::try_from(others.iter().filter(goes_first).count()).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::types::LeaderId;

    #[test]
    fn candidates_are_ranked_by_log_then_id() {
        let log = |term, index| Some(LogId::new(LeaderId { term, node_id: 9 }, index));
        let members = [(1, log(2, 5)), (2, log(2, 7)), (3, log(1, 99)), (4, log(2, 7)), (5, None)]
            .map(|(id, last_log)| Candidate { id, last_log });
        let ranks = members.map(|own| {
            let others: Vec<_> = members.into_iter().filter(|other| other.id != own.id).collect();
            election_rank(own, &others)
        });
        assert_eq!(ranks, [2, 0, 3, 1, 4]);
    }
}
