//! Size limits of the Raft log.

/// Limits on the size of a log.
#[derive(Debug, Clone, Copy)]
pub struct LogLimits {
    /// A segment is closed when it reaches this size.
    pub segment_bytes: u64,
    /// Minimum log size for a snapshot.
    pub snapshot_bytes: u64,
    /// The number of entries retained before a snapshot, for members that lag.
    pub retained_entries: u64,
    /// The total size of the entries retained before a snapshot. The stricter of the two limits applies.
    pub retained_bytes: usize,
    /// The total size of the entries cached in memory. Older entries are read from disk.
    pub cache_bytes: usize,
    /// The size of the change history stored in a snapshot, so that watches can resume after a restart. It must exceed
    /// what is written between two bookmarks.
    pub history_bytes: usize,
}

impl Default for LogLimits {
    fn default() -> Self {
        Self {
            segment_bytes: 16 << 20,
            snapshot_bytes: 8 << 20,
            retained_entries: 2_000,
            retained_bytes: 32 << 20,
            cache_bytes: 16 << 20,
            history_bytes: 4 << 20,
        }
    }
}
