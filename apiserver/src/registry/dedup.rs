//! Deduplicates requests that a client retries after a lost response. A retried request is not executed again, and gets
//! the same response.

use squall_api::decode::ExpectedKind;
use squall_api::{Error, Object};

use super::transaction::with_resource_version;
use super::{Freshness, Registry, Reply, decode_stored};
use crate::request::ResourceRef;
use crate::store::{RequestId, State};

/// The maximum number of attempts of a change. Another attempt is needed when the object changes concurrently or a
/// generated name is taken.
pub(super) const MAX_ATTEMPTS: usize = 8;

/// One transaction of a request, with its attempt number. A request can have attempts of both types, because an update
/// that finds no object continues as a create.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Attempt {
    /// Changes or removes an existing object.
    Change(usize),
    /// Creates an object.
    Create(usize),
}

impl Attempt {
    const fn number(self) -> usize {
        match self {
            Self::Change(number) => number,
            Self::Create(number) => MAX_ATTEMPTS.saturating_add(number),
        }
    }

    fn all() -> impl Iterator<Item = Self> {
        (0..MAX_ATTEMPTS).map(Self::Change).chain((0..MAX_ATTEMPTS).map(Self::Create))
    }

    /// Returns the ID of this transaction in the store.
    pub(super) fn transaction_id(self, id: RequestId) -> RequestId {
        let mut mixed = id;
        let number = crc32fast::hash(&self.number().to_le_bytes()).to_le_bytes();
        mixed.iter_mut().zip(number).for_each(|(byte, other)| *byte ^= other);
        mixed
    }

    /// Returns a seed that is the same for a retried request, so that it generates the same name.
    pub(super) fn seed(self, id: RequestId) -> u64 {
        let (low, high) = id.split_at(8);
        let word = |half: &[u8]| half.iter().fold(0u64, |word, byte| word << 8 | u64::from(*byte));
        word(low) ^ word(high).rotate_left(32) ^ self.number() as u64
    }
}

/// The result of a request that was already executed.
pub(super) struct PreviousResult {
    /// The object as it is now, or as it was before its removal.
    pub(super) object: Object,
    /// Whether the object is gone.
    pub(super) deleted: bool,
}

impl Registry {
    /// Returns the reply to a change that was already executed under one of these IDs, if the store still remembers it.
    pub async fn previous_reply(
        &self,
        resource: &ResourceRef,
        ids: impl Iterator<Item = RequestId>,
    ) -> Result<Option<Reply>, Error> {
        let state = self.state(Freshness::MostRecent).await?;
        let key = resource.key()?;
        for id in ids {
            if let Some(PreviousResult { object, deleted }) = self.previous_result(id, resource.into(), &key, &state)? {
                return Ok(Some(Reply { deleted, ..Reply::new(&object, Vec::new()) }));
            }
        }
        Ok(None)
    }

    /// Returns whether this request has already created its object. If so, the store responds to a retry without
    /// writing.
    pub async fn has_created(&self, id: RequestId) -> Result<bool, Error> {
        self.state(Freshness::MostRecent).await?;
        let first = Attempt::Create(0).transaction_id(id);
        Ok(self.member().view().requests().outcome(&first).is_some_and(|outcome| outcome.applied().is_some()))
    }

    /// Returns the result of a request, if it was already executed and the store still remembers it.
    pub(super) fn previous_result(
        &self,
        id: RequestId,
        expected: ExpectedKind<'_>,
        key: &str,
        state: &State,
    ) -> Result<Option<PreviousResult>, Error> {
        let applied = {
            let requests = self.member().view().requests();
            Attempt::all().find_map(|attempt| requests.outcome(&attempt.transaction_id(id))?.applied())
        };
        let Some(revision) = applied else { return Ok(None) };
        if let Some(entry) = state.get(key) {
            let schema = self.schema_in(state, expected.kind, expected.version);
            let expected = ExpectedKind { version: schema.as_ref(), ..expected };
            return Ok(Some(PreviousResult { object: decode_stored(expected, entry)?, deleted: false }));
        }
        let last = self.member().view().value_before_removal(key);
        let object = with_resource_version(super::decode(expected, &last.unwrap_or_default(), 0)?, revision);
        Ok(Some(PreviousResult { object, deleted: true }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_attempt_has_a_distinct_stable_transaction_id() {
        let ids: std::collections::BTreeSet<RequestId> =
            Attempt::all().map(|attempt| attempt.transaction_id([7; 16])).collect();
        assert_eq!(ids.len(), 2 * MAX_ATTEMPTS);
        assert_eq!(Attempt::Change(3).transaction_id([7; 16]), Attempt::Change(3).transaction_id([7; 16]));
        assert_ne!(Attempt::Change(3).transaction_id([7; 16]), Attempt::Change(3).transaction_id([8; 16]));
        assert_eq!(Attempt::Create(1).seed([7; 16]), Attempt::Create(1).seed([7; 16]));
        assert_ne!(Attempt::Create(1).seed([7; 16]), Attempt::Create(2).seed([7; 16]));
    }
}
