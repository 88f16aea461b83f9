//! Deduplicates requests that a client retries after a lost response. A retried request is not executed again, and gets
//! the same response.

use squall_api::decode::ExpectedKind;
use squall_api::{Error, Object};

use super::attempt::Attempt;
use super::transaction::with_resource_version;
use super::{Freshness, Registry, Reply, decode_stored};
use crate::request::ResourceRef;
use crate::store::{RequestId, State};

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
