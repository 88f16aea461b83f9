//! Limits the total size of a member's writes that are proposed but not yet resolved.
//!
//! The queues of openraft and the log are bounded by count, so 1 MiB writes would exhaust memory long before a queue
//! fills. Without this limit, a group with no quorum would accept writes indefinitely.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

/// The maximum total size of the writes in flight.
const MAX_BYTES: usize = 16 << 20;
/// The number of bytes per semaphore permit. Permit counts are limited to 32 bits.
const UNIT: usize = 1 << 10;

/// A write's share of the byte budget, released on drop.
pub type Share = OwnedSemaphorePermit;

/// The writes of one member that are in flight.
#[derive(Clone)]
pub struct InFlight {
    units: Arc<Semaphore>,
}

impl InFlight {
    /// Creates a limiter with nothing in flight.
    #[must_use]
    pub fn new() -> Self {
        Self { units: Arc::new(Semaphore::new(MAX_BYTES / UNIT)) }
    }

    /// Waits until a write fits in the budget, in FIFO order. A write larger than the whole budget waits until nothing
    /// else is in flight. Returns `None` after the deadline.
    pub async fn admit(&self, bytes: usize, deadline: Instant) -> Option<Share> {
        let units = u32::try_from(bytes.div_ceil(UNIT).clamp(1, MAX_BYTES / UNIT)).ok()?;
        tokio::time::timeout_at(deadline, self.units.clone().acquire_many_owned(units)).await.ok()?.ok()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn writes_wait_for_room_by_their_bytes() {
        let in_flight = InFlight::new();
        let soon = || Instant::now() + Duration::from_millis(10);
        let half = in_flight.admit(MAX_BYTES / 2, soon()).await.unwrap();
        let rest = in_flight.admit(MAX_BYTES / 2, soon()).await.unwrap();
        assert!(in_flight.admit(0, soon()).await.is_none(), "even an empty write needs a unit");
        drop(half);
        assert!(in_flight.admit(usize::MAX, soon()).await.is_none(), "an oversized write waits for the whole budget");
        drop(rest);
        assert!(in_flight.admit(usize::MAX, soon()).await.is_some());
    }
}
