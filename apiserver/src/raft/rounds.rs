//! Paces round trips through the group. Requests that arrive during a round wait for it to finish, and are batched into
//! the next one. A round costs several times as much as one additional write or read in it.

use std::time::Duration;

use tokio::sync::watch;

/// The maximum wait for a round to finish, so that a slow or stuck round does not block others.
const PATIENCE: Duration = Duration::from_millis(10);

/// The number of rounds in progress.
#[derive(Default)]
pub struct Rounds(watch::Sender<usize>);

/// A round in progress, which ends on drop.
pub struct Round<'a>(&'a Rounds);

impl Rounds {
    /// Waits until the next round may start.
    pub async fn next(&self) {
        if *self.0.borrow() > 0 {
            // Wait until any round ends, or until the timeout.
            drop(tokio::time::timeout(PATIENCE, self.0.subscribe().changed()).await);
        }
    }

    /// Starts a round.
    pub fn begin(&self) -> Round<'_> {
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
    async fn the_next_round_waits_for_the_last_but_not_for_long() {
        let rounds = Rounds::default();
        let waited = async || {
            let start = Instant::now();
            rounds.next().await;
            start.elapsed()
        };
        let round = rounds.begin();
        assert_eq!(waited().await, PATIENCE);
        let ends = async {
            sleep(PATIENCE / 2).await;
            drop(round);
        };
        assert_eq!(tokio::join!(waited(), ends).0, PATIENCE / 2);
        assert_eq!(waited().await, Duration::ZERO);
    }
}
