//! Wakes Raft only when something is due. By default, openraft ticks five times per heartbeat interval on every member.
//! Here it only ticks while an election may be near.

use std::time::Duration;

use openraft::ServerState;
use openraft::async_runtime::Instant;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::error::Fatal;

use super::types::{Raft, TypeConfig};

/// The longest that a follower goes without a heartbeat, unless the heartbeat interval is longer.
const QUIET: Duration = Duration::from_millis(250);

/// The timing parameters of a group.
pub struct Pace {
    /// The heartbeat interval for a follower that does not respond.
    pub heartbeat: Duration,
    /// The minimum and maximum election timeout. Before the timeout starts, a follower trusts its leader for the
    /// maximum.
    pub election: (Duration, Duration),
}

/// The part of a member's state that determines what is due.
#[derive(Debug, Clone, Copy)]
enum Observed {
    /// The member is the leader. Holds the longest time since any follower responded.
    Leading(Duration),
    /// The member is a follower. Holds the time since the leader's last message.
    Following(Duration),
    /// The member knows no leader.
    Leaderless,
}

/// What the member does until it checks its state again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Due {
    /// Sleep for this long.
    Nothing(Duration),
    /// Send a heartbeat.
    Heartbeat,
    /// Enable ticks, so that openraft checks its election timeout.
    Ticks,
}

impl Pace {
    /// Drives heartbeats and ticks until Raft stops. `Member::stopped` reports the reason.
    pub async fn keep(self, raft: Raft) -> Result<(), Fatal<TypeConfig>> {
        let mut leadership = raft.server_metrics();
        loop {
            // Any change from here on ends the wait below.
            let (leads, has_leader) = {
                let known = leadership.borrow_and_update();
                (known.state == ServerState::Leader, known.current_leader.is_some_and(|leader| leader != known.id))
            };
            let observed = match (leads, has_leader) {
                (true, _) => Observed::Leading(longest_silence(&raft)),
                (false, true) => {
                    let heard = raft.with_raft_state(|state| state.vote_last_modified()).await?;
                    Observed::Following(heard.map_or(Duration::MAX, |at| at.elapsed()))
                }
                (false, false) => Observed::Leaderless,
            };
            let due = self.due(observed);
            raft.runtime_config().tick(due == Due::Ticks);
            if due == Due::Heartbeat {
                raft.trigger().heartbeat().await?;
            }
            let rest = if let Due::Nothing(rest) = due { rest } else { self.heartbeat };
            if let Ok(Err(_)) = tokio::time::timeout(rest, leadership.changed()).await {
                return Ok(());
            }
        }
    }

    fn due(&self, observed: Observed) -> Due {
        let (least, most) = self.election;
        // Cap the interval, so that long election timeouts do not delay the leader's liveness data (see `membership`).
        let least = least.min(QUIET.max(self.heartbeat));
        match observed {
            // An entry also serves as a heartbeat. A follower waits at least three times as long before it starts an
            // election.
            Observed::Leading(silence) if silence < least => Due::Nothing(least.saturating_sub(silence)),
            Observed::Leading(_) => Due::Heartbeat,
            Observed::Following(silence) if silence < most => Due::Nothing(most.saturating_sub(silence)),
            Observed::Following(_) | Observed::Leaderless => Due::Ticks,
        }
    }
}

fn longest_silence(raft: &Raft) -> Duration {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let followers = metrics.heartbeat.iter().flatten().filter(|(id, _)| **id != metrics.id);
    let silences = followers.map(|(_, heard)| heard.map_or(Duration::MAX, |at| at.elapsed()));
    silences.max().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_sleeps_through_a_silence_that_could_end_a_term() {
        let ms = Duration::from_millis;
        let pace = Pace { heartbeat: ms(100), election: (ms(250), ms(500)) };
        for (observed, due) in [
            (Observed::Leading(ms(50)), Due::Nothing(ms(200))),
            (Observed::Leading(ms(250)), Due::Heartbeat),
            (Observed::Following(ms(100)), Due::Nothing(ms(400))),
            (Observed::Following(ms(500)), Due::Ticks),
            (Observed::Leaderless, Due::Ticks),
        ] {
            assert_eq!(pace.due(observed), due, "{observed:?}");
        }
        let patient = Pace { election: (ms(2_000), ms(4_000)), ..pace };
        assert_eq!(patient.due(Observed::Leading(ms(250))), Due::Heartbeat);
    }
}
