//! Pins (keeps in memory) the state that a large paginated list reads, between its pages. In a large cluster, the
//! list's revision may otherwise be compacted before the list ends, and the next page would fail with 410. Pinning is
//! cheap, because a pinned state shares all unchanged data with the current state.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::store::{Revision, State};

/// The minimum number of keys for a state to be pinned. Smaller lists finish long before their revision is compacted.
const MIN_PINNED_KEYS: usize = 5_000;
/// The maximum number of pinned states. The least recently used one is evicted.
const MAX_PINNED_STATES: usize = 4;
/// How long a state stays pinned after its first page. This matches Kubernetes' compaction interval.
const PIN_TTL: Duration = Duration::from_secs(300);

/// The pinned states with the time of their first page, least recently used first.
#[derive(Default)]
pub struct PinnedStates(Mutex<VecDeque<(Arc<State>, Instant)>>);

impl PinnedStates {
    /// Pins a state for a list that has more pages.
    pub fn pin(&self, state: &Arc<State>, now: Instant) {
        if state.len() < MIN_PINNED_KEYS {
            return;
        }
        let mut states = self.0.lock();
        let existing = states.iter().position(|(existing, _)| existing.revision() == state.revision());
        let pinned = existing.and_then(|index| states.remove(index)).unwrap_or_else(|| (state.clone(), now));
        states.push_back(pinned);
        if states.len() > MAX_PINNED_STATES {
            states.pop_front();
        }
    }

    /// Returns the state of a revision, if it is pinned.
    pub fn get(&self, revision: Revision) -> Option<Arc<State>> {
        self.0.lock().iter().map(|(state, _)| state).find(|state| state.revision() == revision).cloned()
    }

    /// Drops the states that have been pinned for [`PIN_TTL`].
    pub fn expire(&self, now: Instant) {
        self.0.lock().retain(|(_, since)| now.saturating_duration_since(*since) < PIN_TTL);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::Entry;

    #[test]
    fn pinned_states_are_evicted_by_lru_and_ttl() {
        let mut large = State::default();
        for key in 0..MIN_PINNED_KEYS {
            large
                .restore_entry(key.to_string().into(), Entry { value: "".into(), create_revision: 1, mod_revision: 1 });
        }
        let pinned = PinnedStates::default();
        let start = Instant::now();
        let pinned_revisions = || (1..=6).filter(|revision| pinned.get(*revision).is_some()).collect::<Vec<_>>();
        for (second, revision) in (0..).zip([1, 2, 3, 4, 1, 5]) {
            pinned.pin(&Arc::new(large.before(revision, &[])), start + Duration::from_secs(second));
        }
        pinned.pin(&Arc::new(State::at_revision(6)), start);
        assert_eq!(pinned_revisions(), [1, 3, 4, 5]);
        pinned.expire(start + PIN_TTL);
        assert_eq!(pinned_revisions(), [3, 4, 5]);
    }
}
