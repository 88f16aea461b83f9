//! The line between a node and everything else. In a process with many nodes, it can be cut for one of them.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::watch;

/// The line of one node. Clones are the same line.
#[derive(Clone)]
pub struct Line {
    /// The number of cuts.
    cuts: Arc<watch::Sender<usize>>,
    /// How often something was held.
    held: Arc<AtomicU64>,
}

impl Line {
    /// Creates a line that carries everything.
    pub fn new() -> Self {
        Self { cuts: Arc::new(watch::Sender::new(0)), held: Arc::default() }
    }

    /// Cuts the line. Nothing is lost: whatever is under way waits.
    pub fn cut(&self) {
        self.cuts.send_modify(|cuts| *cuts = cuts.saturating_add(1));
    }

    /// Mends one cut.
    pub fn mend(&self) {
        self.cuts.send_modify(|cuts| *cuts = cuts.saturating_sub(1));
    }

    /// Returns how often something was held so far.
    pub fn held(&self) -> u64 {
        self.held.load(Ordering::Relaxed)
    }

    /// Whether it is cut now.
    pub fn is_cut(&self) -> bool {
        *self.cuts.borrow() > 0
    }

    /// Waits until the line carries.
    pub async fn open(&self) {
        if self.is_cut() {
            self.held.fetch_add(1, Ordering::Relaxed);
            // The sender lives as long as this line.
            drop(self.cuts.subscribe().wait_for(|cuts| *cuts == 0).await);
        }
    }

    /// Waits until the line is cut.
    pub async fn closed(&self) {
        // The sender lives as long as this line.
        drop(self.cuts.subscribe().wait_for(|cuts| *cuts > 0).await);
    }

    /// Does some work whenever the line carries: while it is cut, the work stands still.
    pub async fn carry<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        let mut news = self.cuts.subscribe();
        loop {
            self.open().await;
            tokio::select! {
                biased;
                Ok(_) = news.wait_for(|cuts| *cuts > 0) => {}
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
    async fn work_stands_still_while_the_line_is_cut() {
        let (line, start) = (Line::new(), Instant::now());
        let cut = async {
            sleep(Duration::from_secs(1)).await;
            line.cut();
            line.cut();
            sleep(Duration::from_secs(4)).await;
            line.mend();
            sleep(Duration::from_secs(5)).await;
            line.mend();
        };
        let steps = async {
            for _ in 0..3 {
                sleep(Duration::from_millis(800)).await;
            }
        };
        tokio::join!(cut, line.carry(steps));
        // The second step began before the cut and had ended when the line was mended; only the third was left.
        assert_eq!((start.elapsed(), line.held()), (Duration::from_millis(10_800), 1));
    }
}
