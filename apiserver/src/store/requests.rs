//! The outcomes of recent transactions by request ID, used to deduplicate retries.
//!
//! These outcomes are kept outside [`super::State`], so that cloning a state stays cheap. Like the state, they are the
//! same on every apiserver, and every snapshot includes them.

use std::collections::{HashMap, VecDeque};

use super::transaction::{Outcome, RequestId};

/// Number of remembered transactions.
const MAX_REQUESTS: usize = 16_384;

/// The outcomes of the last transactions.
#[derive(Debug, Clone, Default)]
pub struct RecentRequests {
    outcomes: HashMap<RequestId, Outcome>,
    /// Oldest first.
    order: VecDeque<RequestId>,
}

impl RecentRequests {
    /// Returns the outcome of a transaction, if it is still remembered.
    #[must_use]
    pub fn outcome(&self, id: &RequestId) -> Option<Outcome> {
        self.outcomes.get(id).copied()
    }

    /// Remembers an outcome and forgets the oldest one beyond the limit.
    pub fn remember(&mut self, id: RequestId, outcome: Outcome) {
        self.outcomes.insert(id, outcome);
        self.order.push_back(id);
        if self.order.len() > MAX_REQUESTS
            && let Some(oldest) = self.order.pop_front()
        {
            self.outcomes.remove(&oldest);
        }
    }

    /// Returns all remembered outcomes, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = (&RequestId, Outcome)> {
        self.order.iter().filter_map(|id| Some((id, *self.outcomes.get(id)?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_request_is_evicted_first() {
        let id = |number: usize| {
            let mut id = [0; 16];
            id[..8].copy_from_slice(&number.to_le_bytes());
            id
        };
        let mut requests = RecentRequests::default();
        for number in 0..=MAX_REQUESTS {
            requests.remember(id(number), Outcome::Applied(number as u64));
        }
        assert_eq!(requests.iter().count(), MAX_REQUESTS);
        assert_eq!(requests.outcome(&id(0)), None);
        assert_eq!(requests.iter().next(), Some((&id(1), Outcome::Applied(1))));
    }
}
