//! Limits the total size of a member's writes in flight: writes that are proposed but have no result yet.
//!
//! The queues of openraft and of the log limit only the number of writes. Writes of 1 MiB would therefore exhaust
//! memory long before a queue is full, for example while the group has no quorum and nothing commits.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

/// The maximum total size of the writes in flight.
const MAX_BYTES: usize = 16 << 20;
/// The number of bytes per semaphore permit. A permit stands for many bytes because permit counts are limited to 32
/// bits.
const BYTES_PER_PERMIT: usize = 1 << 10;

/// A write's share of the byte budget, released on drop.
pub type WritePermit = OwnedSemaphorePermit;

/// The writes of one member that are in flight.
#[derive(Clone)]
pub struct InFlight {
    permits: Arc<Semaphore>,
}

impl InFlight {
    /// Creates a limiter with nothing in flight.
    #[must_use]
    pub fn new() -> Self {
        Self { permits: Arc::new(Semaphore::new(MAX_BYTES / BYTES_PER_PERMIT)) }
    }

    /// Waits until a write fits in the budget, in FIFO order. A write larger than the whole budget waits until nothing
    /// else is in flight. Returns `None` after the deadline.
    pub async fn acquire(&self, bytes: usize, deadline: Instant) -> Option<WritePermit> {
        let permits = u32::try_from(bytes.div_ceil(BYTES_PER_PERMIT).clamp(1, MAX_BYTES / BYTES_PER_PERMIT)).ok()?;
        tokio::time::timeout_at(deadline, self.permits.clone().acquire_many_owned(permits)).await.ok()?.ok()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn writes_wait_for_byte_budget() {
        let in_flight = InFlight::new();
        let soon = || Instant::now() + Duration::from_millis(10);
        let half = in_flight.acquire(MAX_BYTES / 2, soon()).await.unwrap();
        let other_half = in_flight.acquire(MAX_BYTES / 2, soon()).await.unwrap();
        assert!(in_flight.acquire(0, soon()).await.is_none(), "even an empty write needs a unit");
        drop(half);
        assert!(in_flight.acquire(usize::MAX, soon()).await.is_none(), "an oversized write waits for the whole budget");
        drop(other_half);
        assert!(in_flight.acquire(usize::MAX, soon()).await.is_some());
    }
}
