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
    /// Returns a turn if one is free, and else joins the queue.
    pub fn ask(&mut self, turns: &Turns) -> Option<Turn> {
        let wait = || turns.0.clone().acquire_owned().map(Result::ok);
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

/// Does the work of a turn. A node that is cut off gives its turn back: it keeps none from the others.
pub async fn during<T>(turn: Turn, line: &Line, work: impl Future<Output = T>) -> T {
    let mut work = Box::pin(work);
    tokio::select! {
        biased;
        done = &mut work => return done,
        () = line.closed() => drop(turn),
    }
    work.await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn pods_take_turns_in_order_and_a_cut_node_keeps_none() {
        let (turns, line) = (Turns(Arc::new(Semaphore::new(1))), Line::new());
        let [mut first, mut second, mut third] = [(); 3].map(|()| Ticket::default());
        let mut report = Box::pin(during(first.ask(&turns).unwrap(), &line, std::future::pending::<()>()));
        assert!(report.as_mut().now_or_never().is_none());
        assert!(second.ask(&turns).is_none() && third.ask(&turns).is_none());
        line.cut();
        assert!(report.as_mut().now_or_never().is_none());
        assert!(third.ask(&turns).is_none(), "the second one came first");
        drop(second.called().now_or_never().unwrap().unwrap());
        assert!(third.called().now_or_never().unwrap().is_some());
        assert!(first.called().now_or_never().is_none(), "it has not asked again");
    }
}
