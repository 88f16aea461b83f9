//! The outcomes of recent transactions by request ID, used to deduplicate retries.
//!
//! These outcomes are kept outside [`super::State`], so that cloning a state stays cheap. Like the state, they are the
//! same on every apiserver, and every snapshot includes them.

use std::collections::{HashMap, VecDeque};

use super::transaction::{Outcome, RequestId, Revision};

/// Number of remembered transactions.
const MAX_REQUESTS: usize = 16_384;

/// The outcomes of the last transactions.
#[derive(Debug, Clone, Default)]
pub struct RecentRequests {
    records: HashMap<RequestId, Record>,
    /// Oldest first.
    order: VecDeque<RequestId>,
}

/// What a transaction has done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Record {
    /// The result.
    pub outcome: Outcome,
    /// The store's revision before the transaction. A snapshot leaves it out, so it is 0 for the oldest transaction of a
    /// snapshot.
    before: Revision,
}

impl Record {
    /// Returns the revision of the transaction's first change, if it changed anything.
    #[must_use]
    pub fn first_change(self) -> Option<Revision> {
        self.outcome.applied().filter(|last| *last > self.before).map(|_| self.before.saturating_add(1))
    }
}

impl RecentRequests {
    /// Returns the record of a transaction, if it is still remembered.
    #[must_use]
    pub fn get(&self, id: &RequestId) -> Option<Record> {
        self.records.get(id).copied()
    }

    /// Remembers the next transaction of a snapshot.
    pub fn restore(&mut self, id: RequestId, outcome: Outcome) {
        let previous = self.order.back().and_then(|id| self.get(id));
        self.remember(id, previous.map_or(0, |record| record.outcome.revision()), outcome);
    }

    /// Remembers a transaction that found the store at the revision `before`, and forgets the oldest one beyond the
    /// limit.
    pub fn remember(&mut self, id: RequestId, before: Revision, outcome: Outcome) {
        self.records.insert(id, Record { outcome, before });
        self.order.push_back(id);
        if self.order.len() > MAX_REQUESTS
            && let Some(oldest) = self.order.pop_front()
        {
            self.records.remove(&oldest);
        }
    }

    /// Returns the revision up to which transactions may have been forgotten, or `None` if none has been.
    #[must_use]
    pub fn forgotten(&self) -> Option<Revision> {
        self.iter().next().filter(|_| self.order.len() == MAX_REQUESTS).map(|(_, outcome)| outcome.revision())
    }

    /// Returns all remembered outcomes, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = (&RequestId, Outcome)> {
        self.order.iter().filter_map(|id| Some((id, self.get(id)?.outcome)))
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
            requests.restore(id(number), Outcome::Applied(number as u64));
        }
        assert_eq!(requests.iter().count(), MAX_REQUESTS);
        assert_eq!((requests.get(&id(0)), requests.forgotten()), (None, Some(1)));
        assert_eq!(requests.iter().next(), Some((&id(1), Outcome::Applied(1))));
    }

    #[test]
    fn first_change_follows_from_the_preceding_transaction() {
        let mut requests = RecentRequests::default();
        for (id, outcome, first_change) in [
            (1, Outcome::Applied(1), Some(1)),
            (2, Outcome::Applied(4), Some(2)),
            (3, Outcome::Applied(4), None),
            (4, Outcome::CompareFailed(0, 4), None),
            (5, Outcome::Applied(5), Some(5)),
        ] {
            requests.restore([id; 16], outcome);
            assert_eq!(requests.get(&[id; 16]).unwrap().first_change(), first_change, "{id}");
        }
        assert_eq!(requests.forgotten(), None);
    }
}
