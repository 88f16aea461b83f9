//! Paces rounds, which are round trips to a quorum of the Raft group. Requests that arrive during a round wait for it
//! to finish, and are batched into the next round. Batching helps because a round costs several times as much as adding
//! one write or read to a round.

use std::time::Duration;

use tokio::sync::watch;

/// The maximum wait for a round to finish, so that a slow or stuck round does not block others.
const MAX_WAIT: Duration = Duration::from_millis(10);

/// The number of rounds in progress.
#[derive(Default)]
pub struct Rounds(watch::Sender<usize>);

/// A round in progress, which ends on drop.
pub struct Round<'a>(&'a Rounds);

impl Rounds {
    /// Waits until the next round may start.
    pub async fn wait_for_next(&self) {
        if *self.0.borrow() > 0 {
            // Wait until any round ends, or until the timeout.
            drop(tokio::time::timeout(MAX_WAIT, self.0.subscribe().changed()).await);
        }
    }

    /// Starts a round.
    pub fn start(&self) -> Round<'_> {
        self.0.send_if_modified(|rounds| {
            *rounds = rounds.saturating_add(1);
            false
        });
        Round(self)
    }
}

impl Drop for Round<'_> {
    fn drop(&mut self) {
        self.0.0.send_modify(|rounds| *rounds = rounds.saturating_sub(1));
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn next_round_waits_for_current_round_with_timeout() {
        let rounds = Rounds::default();
        let measure_wait = async || {
            let start = Instant::now();
            rounds.wait_for_next().await;
            start.elapsed()
        };
        let round = rounds.start();
        assert_eq!(measure_wait().await, MAX_WAIT);
        let ends = async {
            sleep(MAX_WAIT / 2).await;
            drop(round);
        };
        assert_eq!(tokio::join!(measure_wait(), ends).0, MAX_WAIT / 2);
        assert_eq!(measure_wait().await, Duration::ZERO);
    }
}
