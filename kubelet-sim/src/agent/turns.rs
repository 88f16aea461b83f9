//! Limits the number of concurrent pod status updates. Without a limit, thousands of pods in one process could have
//! updates in flight, each holding copies of its pod. A worker keeps running while it waits for a permit and then
//! reports its latest status, like the Kubernetes status manager.

use std::pin::Pin;
use std::sync::Arc;

use futures_util::FutureExt;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::line::Line;

/// Maximum number of status updates in flight per process. This exceeds the pod capacity of one node, and is enough to
/// fill the batched requests.
const REPORTS: usize = 256;

/// The status update permits of a process. Clones share the same permits.
#[derive(Clone)]
pub struct Turns(Arc<Semaphore>);

/// A permit for one status update. Dropping it releases the permit.
pub type Turn = OwnedSemaphorePermit;

/// One pod's position in the queue for a permit.
#[derive(Default)]
pub struct Ticket(Option<Pin<Box<dyn Future<Output = Option<Turn>> + Send + Sync>>>);

impl Default for Turns {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(REPORTS)))
    }
}

impl Ticket {
    /// Returns a permit if one is available, and otherwise joins the queue.
    pub fn ask(&mut self, turns: &Turns) -> Option<Turn> {
        let wait = || turns.0.clone().acquire_owned().map(Result::ok);
        let turn = self.0.get_or_insert_with(|| Box::pin(wait())).now_or_never()?;
        self.0 = None;
        turn
    }

    /// Waits for the requested permit, or forever if none was requested. Cancelling the future keeps the position in
    /// the queue.
    pub async fn called(&mut self) -> Option<Turn> {
        let Some(waiting) = &mut self.0 else { return std::future::pending().await };
        let turn = waiting.await;
        self.0 = None;
        turn
    }
}

/// Runs `work` while holding a permit. A partitioned node releases its permit early, so that it does not block other
/// nodes.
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
        assert!(third.ask(&turns).is_none(), "the second ticket is ahead in the queue");
        drop(second.called().now_or_never().unwrap().unwrap());
        assert!(third.called().now_or_never().unwrap().is_some());
        assert!(first.called().now_or_never().is_none(), "the first ticket has not requested another permit");
    }
}
