//! Executes a request at most once, however often and wherever it is repeated.
//!
//! The store applies each transaction ID once. The transactions of a request have a fixed sequence of IDs, and a request
//! moves to the next ID only after a comparison has failed. All *executions* of a request, even concurrent ones at
//! different members, thus compete for the same ID, and the first transaction that is applied decides the request.
//!
//! A request that writes nothing is *closed* with an empty transaction. Otherwise, an earlier execution that was delayed
//! at another member could write after the client had been refused.

use std::time::Duration;

use prost::Message;
use squall_api::Error;
use squall_api::author::Author;
use squall_api::decode::ExpectedKind;
use squall_api::error::Reason;
use squall_server::faults::mutants::Mutant;

use super::change::{ChangeOutcome, Effect};
use super::transaction::TransactionDraft;
use super::write::reply_for;
use super::{Freshness, Registry, Reply, decode};
use crate::keys;
use crate::request::{ResourceRef, WriteOptions};
use crate::store::{Change, Outcome, RequestId, Revision};

/// What a client must do whose write has an ID but no age.
pub const MISSING_AGE: &str = "a write with a request ID needs the metadata squall-request-age-ms, which is 0 for the \
                               first attempt, and the milliseconds since then for a repetition";

/// How far a request has come, as far as this member knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    /// The request is not decided. Its next transaction has this ID.
    Open(RequestId),
    /// The request has written nothing, and never will.
    Closed,
    /// The request has written its object at this revision.
    Written(Revision),
}

impl Registry {
    /// Returns how far a request has come.
    #[must_use]
    pub fn progress(&self, id: RequestId) -> Progress {
        let requests = self.member().view().requests();
        let mut number = 0;
        loop {
            let next = transaction_id(id, number);
            match requests.get(&next) {
                None => return Progress::Open(next),
                Some(record) if matches!(record.outcome, Outcome::CompareFailed(..)) => number = number.wrapping_add(1),
                Some(record) => return record.first_change().map_or(Progress::Closed, Progress::Written),
            }
        }
    }

    /// Closes a request, unless one of its executions has written. Returns its final progress.
    pub async fn close(&self, id: RequestId) -> Result<Progress, Error> {
        loop {
            match self.progress(id) {
                Progress::Open(_) if self.is_read_only() || Mutant::LocalRefusals.is_on() => {
                    return Ok(Progress::Closed);
                }
                Progress::Open(next) => {
                    self.propose(TransactionDraft::default(), next, &WriteOptions::default()).await?
                }
                decided @ (Progress::Closed | Progress::Written(_)) => return Ok(decided),
            };
        }
    }

    /// Fails if the store may have forgotten a request that was first sent `age` ago, or else at any time.
    pub async fn check_remembered(&self, id: RequestId, age: Option<Duration>) -> Result<(), Error> {
        self.state(Freshness::MostRecent).await?;
        let view = self.member().view();
        let forgotten = view.requests().forgotten();
        let (Some(forgotten), Progress::Open(_)) = (forgotten, self.progress(id)) else { return Ok(()) };
        let Some(age) = age else {
            let problem = "this attempt was not executed, because it may repeat a write that the store has forgotten";
            return Err(Error::new(Reason::Expired, format!("{problem}; {MISSING_AGE}"), None));
        };
        let author = view.first_change_since(forgotten).and_then(|change| Author::decode(change.author).ok());
        let remembered_ms = author.map_or(0, |author| self.now().as_millisecond().saturating_sub(author.time_ms));
        if age < Duration::from_millis(remembered_ms.try_into().unwrap_or(0)) {
            return Ok(());
        }
        Err(expired(
            "the write may or may not have been applied, because too many writes have followed its first attempt",
        ))
    }

    /// Returns the reply of the request that wrote at `revision`, if this member still has that change.
    pub async fn reply_at(&self, resource: &ResourceRef, revision: Revision) -> Result<Option<Reply>, Error> {
        let key = keys::object(resource.kind, &resource.namespace, &resource.name);
        let Some(change) = self.change_at(&key, revision).await? else { return Ok(None) };
        reply_for(resource, self.outcome_of(resource, &change)?, Vec::new()).map(Some)
    }

    /// Returns the change at a revision, from the history or else from the entry at `key`.
    pub(super) async fn change_at(&self, key: &str, revision: Revision) -> Result<Option<Change>, Error> {
        let view = self.member().view();
        // A transaction is remembered shortly before its changes are published.
        if view.state().revision() < revision {
            Box::pin(self.wait_for_revision(revision)).await?;
        }
        let current = || {
            let entry = view.state().get(key)?.clone();
            let (revision, value) = (entry.mod_revision, Some(entry.value));
            Some(Change { revision, key: key.into(), previous: None, value, author: Default::default() })
        };
        if let Some(latest) = Mutant::LatestReplies.is_on().then(current).flatten() {
            return Ok(Some(latest));
        }
        let is_wanted = |change: &Change| change.revision == revision;
        Ok(view.first_change_since(revision).filter(is_wanted).or_else(|| current().filter(is_wanted)))
    }

    /// Returns the outcome of the request that made a change.
    pub(super) fn outcome_of(&self, resource: &ResourceRef, change: &Change) -> Result<ChangeOutcome, Error> {
        let is_own = match resource.name.as_str() {
            "" => change.key.starts_with(&keys::collection(resource.kind, &resource.namespace)),
            name => *change.key == keys::object(resource.kind, &resource.namespace, name),
        };
        let (value, effect) = match (&change.value, &change.previous) {
            (Some(value), _) if is_own => (value, Effect::Stored),
            (None, Some(last)) if is_own => (&last.value, Effect::Removed),
            _ => return Err(Error::bad_request("the request ID was already used for another object")),
        };
        let schema = self.schema_in(&self.member().view().state(), resource.kind, resource.version.as_ref());
        let object = decode(ExpectedKind { kind: resource.kind, version: schema.as_ref() }, value, change.revision)?;
        Ok(ChangeOutcome { object, effect })
    }
}

/// Returns the error for a repeated request whose change has left the history.
#[must_use]
pub fn reply_lost_error() -> Error {
    expired("the write was applied, but too many writes have followed it to repeat its reply")
}

/// Returns the error for an execution that would write although its request is closed.
pub(super) fn closed_error() -> Error {
    expired("the write was not applied, because an earlier attempt with its request ID had changed nothing")
}

fn expired(problem: &str) -> Error {
    Error::new(Reason::Expired, format!("{problem}; read the object before you send another write"), None)
}

/// Returns the options for the next write of a request that makes several. Its first write has the client's ID, so that
/// closing that ID stops them all.
pub(super) fn next_write(options: &WriteOptions) -> WriteOptions {
    let request_id = options.request_id.map(|id| u128::from_be_bytes(id).wrapping_add(1 << 16).to_be_bytes());
    WriteOptions { request_id, ..options.clone() }
}

/// Returns the ID in the store of a request's transaction with this number.
fn transaction_id(mut id: RequestId, number: u64) -> RequestId {
    id.iter_mut().zip(crc32fast::hash(&number.to_le_bytes()).to_le_bytes()).for_each(|(byte, other)| *byte ^= other);
    id
}

/// Returns the seed of a generated name, after `collisions` names were taken. All executions of a request agree on it.
pub(super) fn name_seed(id: RequestId, collisions: u64) -> u64 {
    let (low, high) = id.split_at(8);
    let word = |half: &[u8]| half.iter().fold(0u64, |word, byte| word << 8 | u64::from(*byte));
    word(low) ^ word(high).rotate_left(32) ^ collisions
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn transactions_of_a_request_have_distinct_ids() {
        let first = WriteOptions { request_id: Some([7; 16]), ..WriteOptions::default() };
        let writes = [next_write(&next_write(&first)), next_write(&first), first].map(|it| it.request_id.unwrap());
        let ids = writes.into_iter().flat_map(|id| (0..100).map(move |number| transaction_id(id, number)));
        assert_eq!(ids.collect::<BTreeSet<_>>().len(), 300);
        assert_ne!(name_seed([7; 16], 1), name_seed([7; 16], 2));
    }
}
