//! Records the leaders over time. This needs polling, because the Raft leader is not visible in the store.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use squall_cluster::leaders;
use squall_referee::evidence::Lane;
use squall_referee::history::Sighting;
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::state::Stage;

const LOOK: Duration = Duration::from_millis(25);
/// The timeout of a query. A member that does not respond in time is not counted as the leader.
const ASK: Duration = Duration::from_millis(500);

/// The background task that records the leaders.
pub struct Lanes {
    stop: DropGuard,
    looking: JoinHandle<Looked>,
}

/// The leaders over time, and timed samples of the leading apiserver's revision.
type Looked = (Vec<Lane>, Vec<Sighting>);

/// Starts recording.
pub fn watch(stage: Arc<Stage>) -> Lanes {
    let stop = CancellationToken::new();
    Lanes { looking: tokio::spawn(look(stage, stop.clone())), stop: stop.drop_guard() }
}

impl Lanes {
    /// Stops recording and returns the results.
    pub async fn end(self) -> Looked {
        drop(self.stop);
        // Joining fails only if the task panicked.
        self.looking.await.unwrap_or_default()
    }
}

/// Polls the Raft leader and the controller leader concurrently, so that one slow query does not delay the other.
async fn look(stage: Arc<Stage>, stopping: CancellationToken) -> Looked {
    let client = stage.client.with_deadline(ASK);
    let elected_now = Mutex::<String>::default();
    let raft = async {
        let (mut lanes, mut seen_at) = (Vec::new(), Vec::new());
        while goes_on(&stopping).await {
            let asked = stage.now();
            let leading = leaders::leading(&client).await;
            let now = stage.now();
            if let Ok(status) = &leading {
                seen_at.push(Sighting { asked, answered: now, revision: status.revision });
            }
            let (leader, term) = leading.map(|status| (status.name, status.term)).unwrap_or_default();
            stage.show(&leader, &locked(&elected_now));
            extend(&mut lanes, "Raft", (leader, term), now);
        }
        (lanes, seen_at)
    };
    let elected = async {
        let mut lanes = Vec::new();
        while goes_on(&stopping).await {
            // Without a quorum the query fails, and the last elected leader still counts as the leader.
            if let Ok((member, transitions)) = leaders::elected(&client).await {
                *locked(&elected_now) = member.to_string();
                let epoch = u64::try_from(transitions).unwrap_or(0);
                extend(&mut lanes, "controllers", (member.to_string(), epoch), stage.now());
            }
        }
        lanes
    };
    let ((mut lanes, seen_at), of_controllers) = tokio::join!(raft, elected);
    lanes.extend(of_controllers);
    (lanes, seen_at)
}

fn locked(text: &Mutex<String>) -> MutexGuard<'_, String> {
    text.lock()
}

/// Waits for the next poll. Returns `false` when the run is over.
async fn goes_on(stopping: &CancellationToken) -> bool {
    tokio::select! {
        () = tokio::time::sleep(LOOK) => true,
        () = stopping.cancelled() => false,
    }
}

/// Extends the current lane, or starts a new one.
fn extend(lanes: &mut Vec<Lane>, what: &'static str, (leader, epoch): (String, u64), now: Duration) {
    let last = lanes.iter_mut().rev().find(|lane| lane.what == what);
    match last {
        Some(lane) if lane.leader == leader && lane.epoch == epoch => lane.to = now,
        Some(lane) => {
            lane.to = now;
            lanes.push(Lane { what, leader, epoch, from: now, to: now });
        }
        None => lanes.push(Lane { what, leader, epoch, from: now, to: now }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lane_lasts_until_another_leads() {
        let mut lanes = Vec::new();
        let seen = [("a", 1, 1), ("a", 1, 2), ("", 0, 3), ("b", 2, 4), ("b", 2, 6)];
        for (leader, epoch, at) in seen {
            extend(&mut lanes, "Raft", (leader.to_owned(), epoch), Duration::from_secs(at));
        }
        let lasted: Vec<_> = lanes.iter().map(|lane| (lane.leader.as_str(), (lane.to - lane.from).as_secs())).collect();
        assert_eq!(lasted, [("a", 2), ("", 1), ("b", 2)]);
    }
}
