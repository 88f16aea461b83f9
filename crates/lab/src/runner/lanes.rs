//! Records who the Raft leader and the controller leader are over time. A *lane* is a period with the same leader. The
//! leaders are polled, because the Raft leader is not visible in the store.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use squall_cluster::leaders;
use squall_referee::evidence::{Lane, LeaderRole};
use squall_referee::history::RevisionSample;
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::state::Runner;

const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// The timeout of a query. An apiserver that does not respond in time is not counted as the leader.
const QUERY_TIMEOUT: Duration = Duration::from_millis(500);

/// The background task that records the leaders.
pub struct LeaderRecorder {
    stop: DropGuard,
    task: JoinHandle<LeaderHistory>,
}

/// The periods of each leader, and timestamped samples of the Raft leader's store revision.
type LeaderHistory = (Vec<Lane>, Vec<RevisionSample>);

/// Starts recording.
pub fn start(runner: Arc<Runner>) -> LeaderRecorder {
    let stop = CancellationToken::new();
    LeaderRecorder { task: tokio::spawn(poll(runner, stop.clone())), stop: stop.drop_guard() }
}

impl LeaderRecorder {
    /// Stops recording and returns the results.
    pub async fn finish(self) -> LeaderHistory {
        drop(self.stop);
        // Joining fails only if the task panicked.
        self.task.await.unwrap_or_default()
    }
}

/// Polls the Raft leader and the controller leader concurrently, so that one slow query does not delay the other.
async fn poll(runner: Arc<Runner>, stopping: CancellationToken) -> LeaderHistory {
    let client = runner.client.with_deadline(QUERY_TIMEOUT);
    let elected_now = Mutex::<String>::default();
    let raft = async {
        let mut lanes = Vec::new();
        let mut samples = Vec::new();
        while next_poll(&stopping).await {
            let requested = runner.now();
            let leading = leaders::leading(&client).await;
            let now = runner.now();
            if let Ok(status) = &leading {
                samples.push(RevisionSample { requested_at: requested, responded_at: now, revision: status.revision });
            }
            let (leader, term) = leading.map(|status| (status.name, status.term)).unwrap_or_default();
            runner.publish_view(&leader, &elected_now.lock());
            extend(&mut lanes, LeaderRole::Raft, leader, term, now);
        }
        (lanes, samples)
    };
    let elected = async {
        let mut lanes = Vec::new();
        while next_poll(&stopping).await {
            // Without a quorum the query fails, and the last elected leader still counts as the leader.
            if let Ok((member, transitions)) = leaders::elected(&client).await {
                *elected_now.lock() = member.to_string();
                let epoch = u64::try_from(transitions).unwrap_or(0);
                extend(&mut lanes, LeaderRole::Controllers, member.to_string(), epoch, runner.now());
            }
        }
        lanes
    };
    let ((mut lanes, samples), controller_lanes) = tokio::join!(raft, elected);
    lanes.extend(controller_lanes);
    (lanes, samples)
}

/// Waits for the next poll. Returns `false` when the run is over.
async fn next_poll(stopping: &CancellationToken) -> bool {
    tokio::select! {
        () = tokio::time::sleep(POLL_INTERVAL) => true,
        () = stopping.cancelled() => false,
    }
}

/// Extends the current lane, or starts a new one.
fn extend(lanes: &mut Vec<Lane>, role: LeaderRole, leader: String, epoch: u64, now: Duration) {
    let last = lanes.iter_mut().rev().find(|lane| lane.role == role);
    match last {
        Some(lane) if lane.leader == leader && lane.epoch == epoch => lane.to = now,
        Some(lane) => {
            lane.to = now;
            lanes.push(Lane { role, leader, epoch, from: now, to: now });
        }
        None => lanes.push(Lane { role, leader, epoch, from: now, to: now }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lane_ends_when_leader_changes() {
        let mut lanes = Vec::new();
        let seen = [("a", 1, 1), ("a", 1, 2), ("", 0, 3), ("b", 2, 4), ("b", 2, 6)];
        for (leader, epoch, at) in seen {
            extend(&mut lanes, LeaderRole::Raft, leader.to_owned(), epoch, Duration::from_secs(at));
        }
        let lasted: Vec<_> = lanes.iter().map(|lane| (lane.leader.as_str(), (lane.to - lane.from).as_secs())).collect();
        assert_eq!(lasted, [("a", 2), ("", 1), ("b", 2)]);
    }
}
