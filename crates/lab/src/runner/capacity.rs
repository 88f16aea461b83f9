//! Decides how many runs may go on at once. A run with a real program mostly waits, so further ones start while a CPU is
//! idle and memory is free.

use std::cell::Cell;
use std::time::Duration;

use tokio::sync::Mutex;

use super::cpu;

/// For how long the CPUs are watched before a further run starts.
const SAMPLE: Duration = Duration::from_millis(100);
/// The idle time within a sample that leaves room for a further run.
const MIN_IDLE: Duration = Duration::from_millis(30);
/// The time between further runs if the idle time is unknown, as under a CPU quota.
const BLIND_INTERVAL: Duration = Duration::from_secs(1);
const MIN_FREE_BYTES: u64 = 512 << 20;

/// The runs that are going on, and the limits on their number.
pub struct Capacity {
    /// So many runs start without a look at the machine.
    floor: usize,
    ceiling: usize,
    /// Halves when a run falls behind, and then rises to the ceiling again, by one for each run that has kept up.
    limit: Cell<usize>,
    halvings: Cell<usize>,
    running: Cell<usize>,
    /// Held by the run that starts next.
    turn: Mutex<()>,
}

/// The permission for one run.
pub struct Slot<'a> {
    capacity: &'a Capacity,
    /// How often the limit had halved when the run started.
    halvings: usize,
}

impl Capacity {
    /// Allows `floor` runs at once, and up to `ceiling` while the machine has room.
    #[must_use]
    pub fn new(floor: usize, ceiling: usize) -> Self {
        let [limit, halvings, running] = [ceiling, 0, 0].map(Cell::new);
        Self { floor, ceiling, limit, halvings, running, turn: Mutex::new(()) }
    }

    /// Returns the most runs that may go on at once.
    #[must_use]
    pub const fn ceiling(&self) -> usize {
        self.ceiling
    }

    /// Waits until a run may start.
    pub async fn admit(&self) -> Slot<'_> {
        let _turn = self.turn.lock().await;
        while self.running.get() >= self.floor.min(self.limit.get()) {
            if has_room().await && self.running.get() < self.limit.get() {
                break;
            }
        }
        self.running.update(|running| running + 1);
        Slot { capacity: self, halvings: self.halvings.get() }
    }
}

impl Slot<'_> {
    /// Ends a run that has kept up with the clock.
    pub fn finish(self) {
        self.capacity.limit.update(|limit| (limit + 1).min(self.capacity.ceiling));
    }

    /// Halves the limit, once for all runs that were neighbors, and waits until this run may start again.
    pub async fn with_fewer_neighbors(self) -> Self {
        let capacity = self.capacity;
        if capacity.halvings.get() == self.halvings {
            capacity.limit.set((capacity.running.get() / 2).max(1));
            capacity.halvings.set(self.halvings + 1);
        }
        drop(self);
        capacity.admit().await
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        self.capacity.running.update(|running| running - 1);
    }
}

/// Watches the machine for a moment, and returns whether it has room for a further run.
async fn has_room() -> bool {
    let before = cpu::idle_time();
    tokio::time::sleep(if before.is_some() { SAMPLE } else { BLIND_INTERVAL }).await;
    before.zip(cpu::idle_time()).is_none_or(|(before, now)| now >= before + MIN_IDLE)
        && free_memory().is_some_and(|bytes| bytes >= MIN_FREE_BYTES)
}

/// Returns the bytes that are available both on the machine and in the control group of a container.
fn free_memory() -> Option<u64> {
    let number = |path: &str, label: &str| {
        let text = squall_server::files::utf8(path).ok()?;
        text.lines().find_map(|line| line.strip_prefix(label)?.split_whitespace().next()?.parse::<u64>().ok())
    };
    let in_group = number("/sys/fs/cgroup/memory.max", "").zip(number("/sys/fs/cgroup/memory.stat", "anon "));
    let on_machine = number("/proc/meminfo", "MemAvailable:")? << 10;
    Some(in_group.map_or(on_machine, |(limit, used)| on_machine.min(limit.saturating_sub(used))))
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use futures_util::future::join_all;

    use super::*;

    #[tokio::test]
    async fn runs_that_fall_behind_together_halve_the_limit_once() {
        let capacity = Capacity::new(8, 64);
        let mut slots = join_all((0..8).map(|_| capacity.admit())).await;
        assert!(capacity.admit().now_or_never().is_none());
        for slot in slots.split_off(1) {
            drop(slot.with_fewer_neighbors().now_or_never());
        }
        let again = slots.remove(0).with_fewer_neighbors().await;
        assert_eq!(capacity.limit.get(), 4);
        let alone = again.with_fewer_neighbors().await;
        assert!(capacity.admit().now_or_never().is_none());
        alone.finish();
        assert_eq!(capacity.limit.get(), 2);
    }
}
