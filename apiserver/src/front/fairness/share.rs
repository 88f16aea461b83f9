//! Tracks the seats (requests in progress) and the unread response bytes of each caller.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use squall_server::identity::Caller;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::level::{Level, Limit};

/// The number of bytes that one semaphore permit represents.
const BYTES_PER_PERMIT: usize = 1 << 10;
/// How long a request waits for a seat.
const SEAT_TIMEOUT: Duration = Duration::from_millis(500);

/// The seats and byte budgets of one apiserver. Clones share the same state.
#[derive(Clone)]
pub struct Fairness {
    levels: Arc<[Pool; Level::ALL.len()]>,
}

/// The seats and byte budget of one level.
struct Pool {
    level: Level,
    total: Budget,
    callers: Mutex<Callers>,
}

struct Callers {
    budgets: HashMap<String, Weak<Budget>>,
    /// The map size at which the entries of inactive callers are removed.
    sweep_at: usize,
}

/// The available seats and byte budget.
struct Budget {
    seats: Arc<Semaphore>,
    byte_permits: Arc<Semaphore>,
}

impl Budget {
    fn new(limit: Limit) -> Self {
        Self {
            seats: Arc::new(Semaphore::new(limit.seats)),
            byte_permits: Arc::new(Semaphore::new(limit.bytes / BYTES_PER_PERMIT)),
        }
    }
}

/// A seat for one request, released on drop.
pub struct Seat {
    per_caller: Arc<Budget>,
    total: Arc<Semaphore>,
    _seats: [OwnedSemaphorePermit; 2],
}

/// Bytes reserved for a response, released on drop.
pub struct ByteReservation {
    _permits: [OwnedSemaphorePermit; 2],
}

impl Default for Fairness {
    fn default() -> Self {
        Self { levels: Arc::new(Level::ALL.map(Pool::new)) }
    }
}

impl Fairness {
    /// Waits briefly for a seat for this caller. Returns `None` on timeout.
    pub async fn acquire_seat(&self, level: Level, caller: &Caller) -> Option<Seat> {
        let pool = self.levels.iter().find(|pool| pool.level == level)?;
        let per_caller = pool.caller_budget(caller.user());
        let seats = async {
            // Take the per-caller seat first, so that a waiting request does not hold one of the level's seats.
            let first = per_caller.seats.clone().acquire_owned().await.ok()?;
            Some([first, pool.total.seats.clone().acquire_owned().await.ok()?])
        };
        let seats = tokio::time::timeout(SEAT_TIMEOUT, seats).await.ok()??;
        Some(Seat { per_caller, total: pool.total.byte_permits.clone(), _seats: seats })
    }
}

impl Pool {
    fn new(level: Level) -> Self {
        Self {
            level,
            total: Budget::new(level.total()),
            callers: Mutex::new(Callers { budgets: HashMap::new(), sweep_at: 64 }),
        }
    }

    fn caller_budget(&self, user: &str) -> Arc<Budget> {
        let mut callers = self.callers.lock();
        if let Some(budget) = callers.budgets.get(user).and_then(Weak::upgrade) {
            return budget;
        }
        if callers.budgets.len() >= callers.sweep_at {
            callers.budgets.retain(|_, budget| budget.strong_count() > 0);
            callers.sweep_at = callers.budgets.len().saturating_mul(2).max(64);
        }
        let budget = Arc::new(Budget::new(self.level.per_caller()));
        callers.budgets.insert(user.to_owned(), Arc::downgrade(&budget));
        budget
    }
}

impl Seat {
    /// Reserves `bytes` for a response that is already in memory. Returns `None` if the budget is exhausted. The
    /// response must then be dropped, because waiting would keep it in memory.
    pub fn reserve(&self, bytes: usize) -> Option<ByteReservation> {
        let permits = u32::try_from(bytes.div_ceil(BYTES_PER_PERMIT)).ok()?;
        let per_caller = self.per_caller.byte_permits.clone().try_acquire_many_owned(permits).ok()?;
        Some(ByteReservation { _permits: [per_caller, self.total.clone().try_acquire_many_owned(permits).ok()?] })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn seats_are_limited_per_caller() {
        let fairness = Fairness::default();
        let ann = Caller::new("ann", &[]);
        let bob = Caller::new("bob", &[]);
        let mut seats = Vec::new();
        for _ in 0..Level::Users.per_caller().seats {
            seats.push(fairness.acquire_seat(Level::Users, &ann).await.unwrap());
        }
        assert!(fairness.acquire_seat(Level::Users, &ann).await.is_none(), "the caller's share is used up");
        assert!(fairness.acquire_seat(Level::Users, &bob).await.is_some());
        seats.pop();
        assert!(fairness.acquire_seat(Level::Users, &ann).await.is_some(), "a seat is free again");
    }

    #[tokio::test(start_paused = true)]
    async fn reservations_are_counted_in_bytes() {
        let fairness = Fairness::default();
        let seat = fairness.acquire_seat(Level::Users, &Caller::new("ann", &[])).await.unwrap();
        let half = Level::Users.per_caller().bytes / 2;
        let first = seat.reserve(half).unwrap();
        let _second = seat.reserve(half).unwrap();
        assert!(seat.reserve(1).is_none() && seat.reserve(usize::MAX).is_none());
        drop(first);
        assert!(seat.reserve(1).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn inactive_callers_are_evicted() {
        let fairness = Fairness::default();
        for number in 0..10_000 {
            drop(fairness.acquire_seat(Level::Users, &Caller::new(&format!("user-{number}"), &[])).await.unwrap());
        }
        assert!(fairness.levels[1].callers.lock().budgets.len() <= 64);
    }
}
