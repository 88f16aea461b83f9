//! A state with its requests and changes, for tests.

use super::{Change, Outcome, RecentRequests, State, Transaction};

/// A store that records every change.
#[derive(Default)]
pub(crate) struct Store {
    pub(crate) state: State,
    pub(crate) requests: RecentRequests,
    pub(crate) changes: Vec<Change>,
}

impl Store {
    /// Applies a transaction in the same way as the Raft state machine.
    pub(crate) fn apply(&mut self, transaction: Transaction) -> Outcome {
        self.state.apply(transaction, &mut self.requests, &mut self.changes)
    }
}
