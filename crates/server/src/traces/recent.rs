//! The latest changes to the store, so that a watch can find the write that caused an event.

use std::collections::VecDeque;
use std::time::SystemTime;

use parking_lot::Mutex;

use crate::traces::hop::Request;

/// The number of changes that are retained. A watch that lags further behind records no span.
const MAX_CHANGES: usize = 8_192;

/// A change that has become visible to readers.
#[derive(Debug, Clone, Copy)]
struct VisibleChange {
    revision: u64,
    request: Request,
    at: SystemTime,
}

/// The latest changes, by revision.
#[derive(Debug, Default)]
pub struct Recent(Mutex<VecDeque<VisibleChange>>);

impl Recent {
    /// Remembers a change.
    pub fn record(&self, revision: u64, request: Request, at: SystemTime) {
        let mut changes = self.0.lock();
        if changes.len() == MAX_CHANGES {
            changes.pop_front();
        }
        changes.push_back(VisibleChange { revision, request, at });
    }

    /// Returns the request that wrote `revision`, and when the revision became visible.
    pub fn find(&self, revision: u64) -> Option<(Request, SystemTime)> {
        let changes = self.0.lock();
        let index = changes.partition_point(|change| change.revision < revision);
        let found = changes.get(index).filter(|change| change.revision == revision)?;
        Some((found.request, found.at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recent_changes_are_found_by_revision() {
        let recent = Recent::default();
        let now = SystemTime::now();
        for revision in 1..=MAX_CHANGES as u64 + 1 {
            recent.record(revision, [revision.to_le_bytes()[0]; 16], now);
        }
        assert_eq!(recent.find(1), None, "the oldest change is evicted");
        assert_eq!(recent.find(3), Some(([3; 16], now)));
        assert_eq!(recent.find(MAX_CHANGES as u64 + 2), None);
    }
}
