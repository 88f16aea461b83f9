//! The states of long lists between two of their pages. A large cluster changes more while such a list is read than the history
//! keeps, and the next page would be refused with 410. A state shares all that has not changed since with the present one.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::store::{Revision, State};

/// Number of keys from which on a state is pinned. A list of fewer is over long before the history has moved on.
const LARGE: usize = 5_000;
/// Maximum number of states. The one that was read longest ago makes room.
const MOST: usize = 4;
/// How long a state is kept after its first page. Kubernetes compacts its history as often.
const KEPT: Duration = Duration::from_secs(300);

/// The pinned states, each with the time of its first page. The one that was read last is last.
#[derive(Default)]
pub struct Pinned(Mutex<VecDeque<(Arc<State>, Instant)>>);

impl Pinned {
    /// Keeps a state of which a further page will be asked for.
    pub fn pin(&self, state: &Arc<State>, now: Instant) {
        if state.len() < LARGE {
            return;
        }
        let mut states = self.0.lock();
        let known = states.iter().position(|(known, _)| known.revision() == state.revision());
        let pinned = known.and_then(|place| states.remove(place)).unwrap_or_else(|| (state.clone(), now));
        states.push_back(pinned);
        if states.len() > MOST {
            states.pop_front();
        }
    }

    /// Returns the state of a revision, if it is pinned.
    pub fn get(&self, revision: Revision) -> Option<Arc<State>> {
        self.0.lock().iter().map(|(state, _)| state).find(|state| state.revision() == revision).cloned()
    }

    /// Drops the states that have been kept long enough.
    pub fn expire(&self, now: Instant) {
        self.0.lock().retain(|(_, since)| now.saturating_duration_since(*since) < KEPT);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::Entry;

    #[test]
    fn the_lists_that_go_on_keep_their_states_for_a_time() {
        let mut large = State::default();
        for key in 0..LARGE {
            large
                .restore_entry(key.to_string().into(), Entry { value: "".into(), create_revision: 1, mod_revision: 1 });
        }
        let (pinned, start) = (Pinned::default(), Instant::now());
        let kept = || (1..=6).filter(|revision| pinned.get(*revision).is_some()).collect::<Vec<_>>();
        for (second, revision) in (0..).zip([1, 2, 3, 4, 1, 5]) {
            pinned.pin(&Arc::new(large.before(revision, &[])), start + Duration::from_secs(second));
        }
        pinned.pin(&Arc::new(State::at_revision(6)), start);
        assert_eq!(kept(), [1, 3, 4, 5]);
        pinned.expire(start + KEPT);
        assert_eq!(kept(), [3, 4, 5]);
    }
}
