//! Sends a leader's heartbeats only when they are due. openraft's own timer is disabled, because it wakes the leader in
//! every heartbeat interval, even if all followers have just responded or the group has no follower. Also logs
//! when a follower stops responding, and when it is back.

use std::collections::BTreeSet;
use std::time::Duration;

use openraft::ServerState;
use openraft::async_runtime::Instant;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::error::Fatal;
use tokio::time::timeout;

use super::machine::Raft;
use super::membership::LIVENESS_TIMEOUT;
use super::types::TypeConfig;

/// The longest that a follower goes without a heartbeat, unless the heartbeat interval is longer.
const MAX_IDLE: Duration = Duration::from_millis(250);

/// The timing parameters of a group.
pub struct Ticker {
    /// The heartbeat interval for a follower that does not respond.
    pub heartbeat: Duration,
    /// The minimum and maximum election timeout. A follower first waits for its leader's lease to expire, which takes
    /// the maximum. Only then does the election timeout start.
    pub election: (Duration, Duration),
}

/// The part of a member's state that determines what is due.
#[derive(Debug, Clone, Copy)]
enum ObservedRole {
    /// The member is the leader, and the group has no other voter or learner.
    OnlyMember,
    /// The member is the leader. The value is the time since the last response of the follower that has been silent the
    /// longest.
    Leader(Duration),
    /// The member is not the leader. openraft times its elections.
    Other,
}

/// What the member does until it checks its state again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum NextAction {
    /// Wait for the leader or the membership to change.
    Idle,
    /// Sleep for this long.
    Sleep(Duration),
    /// Send a heartbeat.
    Heartbeat,
}

impl Ticker {
    /// Sends heartbeats until Raft stops. `Member::stopped` reports the reason.
    pub async fn run(self, raft: Raft) -> Result<(), Fatal<TypeConfig>> {
        let mut leadership = raft.server_metrics();
        let mut followers = None;
        loop {
            // Mark the current leadership as seen, so that any later change ends the wait below.
            let (is_leader, is_alone) = {
                let current = leadership.borrow_and_update();
                (
                    current.state == ServerState::Leader,
                    current.membership_config.nodes().all(|(id, _)| *id == current.id),
                )
            };
            let observed = match is_leader {
                true if is_alone => ObservedRole::OnlyMember,
                true => ObservedRole::Leader(followers.get_or_insert_with(Followers::new).longest_silence(&raft)),
                false => ObservedRole::Other,
            };
            followers.take_if(|_| !is_leader);
            let due = self.due(observed);
            if due == NextAction::Heartbeat {
                raft.trigger().heartbeat().await?;
            }
            let changed = match due {
                NextAction::Idle => Ok(leadership.changed().await),
                NextAction::Sleep(delay) => timeout(delay, leadership.changed()).await,
                NextAction::Heartbeat => timeout(self.heartbeat, leadership.changed()).await,
            };
            if let Ok(Err(_)) = changed {
                return Ok(());
            }
        }
    }

    fn due(&self, observed: ObservedRole) -> NextAction {
        let (min, _) = self.election;
        // Cap the time between heartbeats even if the election timeout is long. `membership` uses heartbeat responses
        // to decide which members are alive.
        let min = min.min(MAX_IDLE.max(self.heartbeat));
        match observed {
            ObservedRole::OnlyMember | ObservedRole::Other => NextAction::Idle,
            // An acknowledged entry also counts as a heartbeat. Waiting for `min` is safe, because a follower waits at
            // least three times as long before it starts an election.
            ObservedRole::Leader(silence) if silence < min => NextAction::Sleep(min.saturating_sub(silence)),
            ObservedRole::Leader(_) => NextAction::Heartbeat,
        }
    }
}

/// What a leader knows about its followers.
struct Followers {
    elected_at: tokio::time::Instant,
    silent: BTreeSet<u64>,
}

impl Followers {
    fn new() -> Self {
        Self { elected_at: tokio::time::Instant::now(), silent: BTreeSet::new() }
    }

    fn longest_silence(&mut self, raft: &Raft) -> Duration {
        let metrics = raft.metrics();
        let metrics = metrics.borrow_watched();
        let mut longest = Duration::ZERO;
        for (id, last_contact) in metrics.heartbeat.iter().flatten().filter(|(id, _)| **id != metrics.id) {
            let silence = last_contact.map_or(Duration::MAX, |at| at.elapsed());
            longest = longest.max(silence);
            let membership = metrics.membership_config.membership();
            let follower = || membership.get_node(id).map(|node| node.addr.as_str());
            // A new member is silent until it has started.
            let is_voter = || membership.voter_ids().any(|voter| voter == *id);
            match silence.min(self.elected_at.elapsed()) >= LIVENESS_TIMEOUT {
                true if is_voter() && self.silent.insert(*id) => {
                    tracing::warn!(follower = follower(), "a follower does not respond");
                }
                false if self.silent.remove(id) => tracing::info!(follower = follower(), "a follower responds again"),
                true | false => {}
            }
        }
        longest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sleep_ends_before_election_timeout() {
        let ms = Duration::from_millis;
        let ticker = Ticker { heartbeat: ms(100), election: (ms(250), ms(500)) };
        for (observed, due) in [
            (ObservedRole::OnlyMember, NextAction::Idle),
            (ObservedRole::Leader(ms(50)), NextAction::Sleep(ms(200))),
            (ObservedRole::Leader(ms(250)), NextAction::Heartbeat),
            (ObservedRole::Other, NextAction::Idle),
        ] {
            assert_eq!(ticker.due(observed), due, "{observed:?}");
        }
        let slow = Ticker { election: (ms(2_000), ms(4_000)), ..ticker };
        assert_eq!(slow.due(ObservedRole::Leader(ms(250))), NextAction::Heartbeat);
    }
}
