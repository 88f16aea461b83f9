//! The simulated network link between a node and everything else. In the multi-node kubelet, each node's link can be
//! cut individually to simulate a network partition.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::watch;

/// The network link of one node. Clones refer to the same link.
#[derive(Clone)]
pub struct NodeLink {
    /// The number of active cuts. The link is up when this is zero.
    cuts: Arc<watch::Sender<usize>>,
    /// The number of operations that had to wait for the link.
    held: Arc<AtomicU64>,
}

impl NodeLink {
    /// Creates a link that is up.
    pub fn new() -> Self {
        Self { cuts: Arc::new(watch::Sender::new(0)), held: Arc::default() }
    }

    /// Cuts the link. Operations in progress are paused, not dropped.
    pub fn cut(&self) {
        self.cuts.send_modify(|cuts| *cuts = cuts.saturating_add(1));
    }

    /// Heals one cut.
    pub fn heal(&self) {
        self.cuts.send_modify(|cuts| *cuts = cuts.saturating_sub(1));
    }

    /// Returns the number of operations that have had to wait for the link.
    pub fn held(&self) -> u64 {
        self.held.load(Ordering::Relaxed)
    }

    /// Returns whether the link is currently cut.
    pub fn is_cut(&self) -> bool {
        *self.cuts.borrow() > 0
    }

    /// Waits until the link is up.
    pub async fn wait_until_up(&self) {
        if self.is_cut() {
            self.held.fetch_add(1, Ordering::Relaxed);
            // This cannot fail: the sender lives as long as the link.
            drop(self.cuts.subscribe().wait_for(|cuts| *cuts == 0).await);
        }
    }

    /// Waits until the link is cut.
    pub async fn wait_until_cut(&self) {
        // This cannot fail: the sender lives as long as the link.
        drop(self.cuts.subscribe().wait_for(|cuts| *cuts > 0).await);
    }

    /// Runs `work`, pausing it whenever the link is cut.
    pub async fn run_while_up<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        let mut changes = self.cuts.subscribe();
        loop {
            self.wait_until_up().await;
            tokio::select! {
                biased;
                Ok(_) = changes.wait_for(|cuts| *cuts > 0) => {}
                done = &mut work => return done,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn work_pauses_while_link_is_cut() {
        let link = NodeLink::new();
        let start = Instant::now();
        let cut = async {
            sleep(Duration::from_secs(1)).await;
            link.cut();
            link.cut();
            sleep(Duration::from_secs(4)).await;
            link.heal();
            sleep(Duration::from_secs(5)).await;
            link.heal();
        };
        let steps = async {
            for _ in 0..3 {
                sleep(Duration::from_millis(800)).await;
            }
        };
        tokio::join!(cut, link.run_while_up(steps));
        // The second sleep started before the cut and expired during the cut. Only the third sleep remained after the
        // link was healed.
        assert_eq!((start.elapsed(), link.held()), (Duration::from_millis(10_800), 1));
    }
}
