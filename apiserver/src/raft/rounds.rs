//! Rounds through the group: what comes while one is under way waits for its end, and goes together in the next. A round costs
//! the members several times what one more write or read in it does.

use std::time::Duration;

use tokio::sync::watch;

/// The longest wait. A round that is slow, or never ends, holds nothing up for longer.
const PATIENCE: Duration = Duration::from_millis(10);

/// The number of rounds that are under way.
#[derive(Default)]
pub struct Rounds(watch::Sender<usize>);

/// A round. It ends when this is dropped.
pub struct Round<'a>(&'a Rounds);

impl Rounds {
    /// Waits until it is time for the next round.
    pub async fn next(&self) {
        if *self.0.borrow() > 0 {
            // At the end of any round, or of the patience.
            drop(tokio::time::timeout(PATIENCE, self.0.subscribe().changed()).await);
        }
    }

    /// Begins a round.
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
