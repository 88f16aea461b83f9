//! Turns to write the status of a pod. With thousands of pods in one process, their reports would wait side by side, each with
//! copies of its pod. A pod that waits for its turn goes on meanwhile, and reports its latest status, as with Kubernetes'
//! status manager.

use std::pin::Pin;
use std::sync::Arc;

use futures_util::FutureExt;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::line::Line;

/// The number of reports that a process has under way: more than one node has pods, and enough to fill its requests.
const REPORTS: usize = 256;

/// The turns of a process. Clones share them.
#[derive(Clone)]
pub struct Turns(Arc<Semaphore>);

/// A turn. It ends when this is dropped.
pub type Turn = OwnedSemaphorePermit;

/// The place of one pod in the queue.
#[derive(Default)]
pub struct Ticket(Option<Pin<Box<dyn Future<Output = Option<Turn>> + Send + Sync>>>);

impl Default for Turns {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(REPORTS)))
    }
}

impl Ticket {
    /// Returns a turn if one is free, and else joins the queue. A node that is cut off keeps no turn from the others.
    pub fn ask(&mut self, turns: &Turns, line: &Line) -> Option<Turn> {
        let (turns, line) = (turns.0.clone(), line.clone());
        let wait = || async move {
            line.open().await;
            turns.acquire_owned().await.ok()
        };
        let turn = self.0.get_or_insert_with(|| Box::pin(wait())).now_or_never()?;
        self.0 = None;
        turn
    }

    /// Waits for the turn that was asked for; for ever, if none was. The place is kept if this is dropped.
    pub async fn called(&mut self) -> Option<Turn> {
        let Some(waiting) = &mut self.0 else { return std::future::pending().await };
        let turn = waiting.await;
        self.0 = None;
        turn
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn pods_take_turns_in_order_and_a_cut_node_takes_none() {
        let (turns, open, cut) = (Turns(Arc::new(Semaphore::new(1))), Line::new(), Line::new());
        cut.cut();
        let [mut away, mut first, mut second, mut third] = [(); 4].map(|()| Ticket::default());
        assert!(away.ask(&turns, &cut).is_none());
        let turn = first.ask(&turns, &open).unwrap();
        assert!(second.ask(&turns, &open).is_none() && third.ask(&turns, &open).is_none());
        drop(turn);
        assert!(third.ask(&turns, &open).is_none(), "the second one came first");
        drop(second.called().await.unwrap());
        drop(third.called().await.unwrap());
        assert!(first.called().now_or_never().is_none() && away.called().now_or_never().is_none());
        cut.mend();
        assert!(away.called().await.is_some());
    }
}
