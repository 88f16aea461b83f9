//! Decides when a snapshot is due. It is due when the log written since the last snapshot is as large as that snapshot.
//! A fixed entry count would work worse. It would rewrite a large state after a short log, and it would keep a long log
//! in memory for a small state.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::Notify;

/// Overhead of an entry beyond its command, in memory and on disk.
const ENTRY_BYTES: u64 = 100;

/// Tracks how much log a member has applied since its last snapshot.
#[derive(Debug)]
pub struct Compaction {
    /// Minimum log size for a snapshot, in bytes.
    min_bytes: u64,
    /// A number from 0 to 2 that raises this member's threshold by up to a third, so that the members do not all write
    /// a snapshot at the same time.
    stagger: u64,
    applied: AtomicU64,
    snapshot: AtomicU64,
    due: Notify,
}

impl Compaction {
    /// Creates the tracker for member `id`. `snapshot_bytes` is the size of the member's newest snapshot. No snapshot
    /// is due until the log has `min_bytes`.
    pub fn new(id: u64, snapshot_bytes: u64, min_bytes: u64) -> Self {
        let applied = AtomicU64::new(0);
        let due = Notify::new();
        Self { min_bytes, stagger: id % STAGGERS, applied, snapshot: AtomicU64::new(snapshot_bytes), due }
    }

    /// Counts an applied entry whose command has `command_bytes`.
    pub fn applied(&self, command_bytes: usize) {
        let bytes = ENTRY_BYTES.saturating_add(command_bytes as u64);
        let applied = self.applied.fetch_add(bytes, Ordering::Relaxed).saturating_add(bytes);
        if applied >= due_at(self.min_bytes, self.snapshot.load(Ordering::Relaxed), self.stagger) {
            self.due.notify_one();
        }
    }

    /// Records the size of a snapshot that is now on disk.
    pub fn written(&self, bytes: u64) {
        self.snapshot.store(bytes, Ordering::Relaxed);
    }

    /// Waits until a snapshot is due, then restarts the count.
    pub async fn wait(&self) {
        self.due.notified().await;
        self.applied.store(0, Ordering::Relaxed);
    }
}

/// The number of distinct stagger values.
const STAGGERS: u64 = 3;

fn due_at(min_bytes: u64, snapshot: u64, stagger: u64) -> u64 {
    let threshold = min_bytes.max(snapshot);
    threshold.saturating_add((threshold / 6).saturating_mul(stagger))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshot_threshold_grows_with_state_size() {
        assert_eq!(due_at(600, 0, 0), 600);
        assert_eq!(due_at(600, 600, 0), 600);
        assert_eq!(due_at(600, 1_200, 0), 1_200);
        assert_eq!([1, 2].map(|stagger| due_at(600, 0, stagger)), [700, 800]);
    }

    #[tokio::test]
    async fn byte_count_resets_after_snapshot() {
        let compaction = Compaction::new(3, 0, 1_000);
        compaction.applied(1_000);
        compaction.wait().await;
        compaction.applied(1);
        assert!(tokio::time::timeout(std::time::Duration::from_millis(10), compaction.wait()).await.is_err());
    }
}
