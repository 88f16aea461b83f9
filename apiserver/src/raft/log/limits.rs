//! Size limits of the Raft log.

/// Limits on the size of a log.
#[derive(Debug, Clone, Copy)]
pub struct LogLimits {
    /// A segment is closed when it reaches this size.
    pub segment_bytes: u64,
    /// No snapshot is taken until this many bytes have been logged since the last one.
    pub snapshot_bytes: u64,
    /// The maximum number of entries that are kept although a snapshot covers them. A lagging member can catch up from
    /// these entries without receiving the snapshot.
    pub retained_entries: u64,
    /// The maximum total size of the entries that are kept although a snapshot covers them. The stricter of this limit
    /// and `retained_entries` applies.
    pub retained_bytes: usize,
    /// The total size of the entries cached in memory. Older entries are read from disk.
    pub cache_bytes: usize,
    /// The size of the change history stored in a snapshot, so that watches can resume after a restart. A watch resumes
    /// from its last bookmark, so this size must exceed the amount written between two bookmarks.
    pub history_bytes: usize,
}

impl Default for LogLimits {
    fn default() -> Self {
        Self {
            segment_bytes: 16 << 20,
            snapshot_bytes: 16 << 20,
            retained_entries: 2_000,
            retained_bytes: 32 << 20,
            cache_bytes: 4 << 20,
            history_bytes: 4 << 20,
        }
    }
}
