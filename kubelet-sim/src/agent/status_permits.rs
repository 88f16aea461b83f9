//! Limits the number of concurrent pod status updates. Without a limit, thousands of pods in one process could have
//! updates in flight, each holding copies of its pod. A pod worker keeps running while it waits for a permit. When the
//! worker gets the permit, it reports the latest status, like the Kubernetes status manager.

use std::pin::Pin;
use std::sync::Arc;

use futures_util::FutureExt;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::node_link::NodeLink;

/// Maximum number of status updates in flight per process. This exceeds the pod capacity of one node, and is large
/// enough to fill the batches in which the client sends writes.
const MAX_CONCURRENT_UPDATES: usize = 256;

/// The status update permits of a process. Clones share the same permits.
#[derive(Clone)]
pub struct StatusPermits(Arc<Semaphore>);

/// A permit for one status update. Dropping it releases the permit.
pub type StatusPermit = OwnedSemaphorePermit;

/// One pod's position in the queue for a permit.
#[derive(Default)]
pub struct Ticket(Option<Pin<Box<dyn Future<Output = Option<StatusPermit>> + Send + Sync>>>);

impl Default for StatusPermits {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(MAX_CONCURRENT_UPDATES)))
    }
}

impl Ticket {
    /// Returns a permit if one is available. Otherwise joins the queue and returns `None`.
    pub fn try_acquire(&mut self, permits: &StatusPermits) -> Option<StatusPermit> {
        let wait = || permits.0.clone().acquire_owned().map(Result::ok);
        let permit = self.0.get_or_insert_with(|| Box::pin(wait())).now_or_never()?;
        self.0 = None;
        permit
    }

    /// Waits for the requested permit, or forever if none was requested. Cancelling the future keeps the position in
    /// the queue.
    pub async fn acquired(&mut self) -> Option<StatusPermit> {
        let Some(waiting) = &mut self.0 else { return std::future::pending().await };
        let permit = waiting.await;
        self.0 = None;
        permit
    }
}

/// Runs `work` while holding a permit. A partitioned node releases its permit early, so that it does not block other
/// nodes.
pub async fn with_permit<T>(permit: StatusPermit, link: &NodeLink, work: impl Future<Output = T>) -> T {
    let mut work = Box::pin(work);
    tokio::select! {
        biased;
        done = &mut work => return done,
        () = link.wait_until_cut() => drop(permit),
    }
    work.await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn permits_are_fifo_and_released_on_partition() {
        let permits = StatusPermits(Arc::new(Semaphore::new(1)));
        let link = NodeLink::new();
        let [mut first, mut second, mut third] = [(); 3].map(|()| Ticket::default());
        let mut report =
            Box::pin(with_permit(first.try_acquire(&permits).unwrap(), &link, std::future::pending::<()>()));
        assert!(report.as_mut().now_or_never().is_none());
        assert!(second.try_acquire(&permits).is_none() && third.try_acquire(&permits).is_none());
        link.cut();
        assert!(report.as_mut().now_or_never().is_none());
        assert!(third.try_acquire(&permits).is_none(), "the second ticket is ahead in the queue");
        drop(second.acquired().now_or_never().unwrap().unwrap());
        assert!(third.acquired().now_or_never().unwrap().is_some());
        assert!(first.acquired().now_or_never().is_none(), "the first ticket has not requested another permit");
    }
}
