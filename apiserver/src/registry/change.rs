//! The read-modify-write loop: read the object, decide its new state, charge quotas, write it, and retry on conflict.
//!
//! All verbs use this loop. Each supplies a pure function from the stored object to a [`Decision`].

use std::sync::Arc;

use jiff::Timestamp;
use squall_api::decode::ExpectedKind;
use squall_api::{Error, Object};
use squall_server::faults::mutants::Mutant;
use uuid::Uuid;

use super::attempt::{Attempt, MAX_ATTEMPTS};
use super::dedup::PreviousResult;
use super::definitions::{definition_changed_error, definition_key};
use super::freshness::Freshness;
use super::ownership::has_same_owners;
use super::service::Claims;
use super::transaction::{
    TransactionDraft, WriteOutcome, compare_revision, put, removal, revision_of, with_resource_version,
};
use super::{Registry, decode_stored};
use crate::request::{ResourceRef, WriteOptions};
use crate::store::{RequestId, Revision, State};
use crate::{admission, keys};

/// The decision about an object.
pub(super) struct Decision {
    pub(super) action: ObjectAction,
    /// Other objects to write in the same transaction. Each pair holds the object as it was read, and its new version.
    pub(super) related: Vec<(Object, Object)>,
}

/// What to do with an object.
pub(super) enum ObjectAction {
    /// Leave the object unchanged.
    Keep,
    /// Store this new version.
    Store(Box<Object>),
    /// Remove the object.
    Remove,
}

impl From<Object> for Decision {
    fn from(new: Object) -> Self {
        ObjectAction::Store(Box::new(new)).into()
    }
}

impl From<ObjectAction> for Decision {
    fn from(action: ObjectAction) -> Self {
        Self { action, related: Vec::new() }
    }
}

/// The inputs of a decision other than the stored object.
pub(super) struct DecisionContext {
    pub(super) now: Timestamp,
    /// A state at least as recent as the stored object.
    pub(super) state: Arc<State>,
    /// The random seed. A retried request gets the same seed, so that it generates the same name.
    pub(super) seed: u64,
    /// The uid of a new object.
    pub(super) uid: String,
}

/// Where the object that a change is based on is read from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReadFrom {
    /// No object is read, because the object is new.
    None,
    /// This apiserver's local copy, which may be stale. If that does not lead to a successful write, the most recent
    /// version is read.
    Local,
    /// The most recent version in the cluster.
    MostRecent,
}

/// A requested change.
pub(super) struct ChangeRequest<'a> {
    pub(super) resource: &'a ResourceRef,
    pub(super) options: &'a WriteOptions,
    pub(super) read_from: ReadFrom,
    /// The resource version that the object must have; empty for any.
    pub(super) version: &'a str,
}

/// The result of a change.
pub(super) struct ChangeOutcome {
    /// The object after the change, or as it was before its removal.
    pub(super) object: Object,
    /// The change removed the object.
    pub(super) removed: bool,
}

/// One attempt of a change, ready to be written.
struct PreparedWrite {
    key: String,
    old: Option<Object>,
    /// The new version of the object. For a removal, this is its last version.
    new: Object,
    remove: bool,
    claims: Claims,
    related: Vec<(Object, Object)>,
}

/// The result of preparing an attempt.
enum Prepared {
    /// There is nothing to write: the request was already executed, or changes nothing.
    Done(ChangeOutcome),
    Ready(Box<PreparedWrite>),
}

/// The result of writing an attempt.
enum WriteResult {
    Written(ChangeOutcome),
    /// The object has changed since it was read.
    Conflict,
    /// Another write took the service address or changed the quota. The change can be retried.
    Retry,
}

/// One round of the loop.
#[derive(Clone, Copy)]
struct Round {
    /// The request ID.
    id: RequestId,
    number: usize,
    /// The freshness of the object that is read.
    freshness: Freshness,
    /// Whether to look for the result of an earlier request with the same ID.
    check_retry: bool,
}

impl ChangeRequest<'_> {
    fn attempt(&self, number: usize) -> Attempt {
        match self.read_from {
            ReadFrom::None => Attempt::Create(number),
            ReadFrom::Local | ReadFrom::MostRecent => Attempt::Change(number),
        }
    }

    /// Returns the error for a write conflict, or `None` if the change may be retried.
    fn conflict_error(&self) -> Option<Error> {
        let ResourceRef { kind, name, .. } = self.resource;
        match self.read_from {
            // The generated name is taken. The next attempt generates a different one.
            ReadFrom::None if name.is_empty() => None,
            ReadFrom::None => Some(Error::already_exists(*kind, name)),
            ReadFrom::Local | ReadFrom::MostRecent if self.version.is_empty() => None,
            ReadFrom::Local | ReadFrom::MostRecent => Some(Error::modified(*kind, name)),
        }
    }
}

impl Registry {
    /// Reads the object, calls `decide`, and writes the result if the object has not changed in the meantime. On
    /// conflict, retries unless the caller requires a resource version.
    pub(super) async fn change(
        &self,
        request: &ChangeRequest<'_>,
        mut decide: impl FnMut(Option<&Object>, &DecisionContext) -> Result<Decision, Error>,
    ) -> Result<ChangeOutcome, Error> {
        let id = request.options.request_id.unwrap_or_else(|| Uuid::new_v4().into_bytes());
        // Try the local copy first, which avoids a quorum read. The copy is usually up to date, and otherwise the
        // store's revision check rejects the write. Any result other than a successful write may be due to stale data,
        // so it is discarded and the loop below decides again.
        let try_local = request.read_from == ReadFrom::Local && request.version.is_empty();
        let local = Round { id, number: 0, freshness: Freshness::Any, check_retry: false };
        if try_local
            && let Ok(Prepared::Ready(prepared)) = self.prepare(request, local, &mut decide).await
            && let WriteResult::Written(changed) = self.try_write(request, local, *prepared).await?
        {
            return Ok(changed);
        }
        let first = usize::from(try_local);
        let freshness = Freshness::for_get(request.version)?;
        for number in first..MAX_ATTEMPTS {
            let round = Round { id, number, freshness, check_retry: number == first };
            let prepared = match self.prepare(request, round, &mut decide).await? {
                Prepared::Done(changed) => return Ok(changed),
                Prepared::Ready(prepared) => *prepared,
            };
            match self.try_write(request, round, prepared).await? {
                WriteResult::Written(changed) => return Ok(changed),
                WriteResult::Conflict => request.conflict_error().map_or(Ok(()), Err)?,
                WriteResult::Retry => {}
            }
        }
        Err(Error::modified(request.resource.kind, &request.resource.name))
    }

    /// Reads the object, calls `decide`, and prepares the resulting write.
    async fn prepare(
        &self,
        request: &ChangeRequest<'_>,
        round: Round,
        decide: &mut impl FnMut(Option<&Object>, &DecisionContext) -> Result<Decision, Error>,
    ) -> Result<Prepared, Error> {
        let old = match request.read_from {
            ReadFrom::None => None,
            ReadFrom::Local | ReadFrom::MostRecent => match self.read(request.resource, round).await? {
                ReadResult::Found(old) => Some(*old),
                ReadResult::Done(PreviousResult { object, deleted }) => {
                    return Ok(Prepared::Done(ChangeOutcome { object, removed: deleted }));
                }
            },
        };
        admission::restrict_node(&request.options.caller, request.resource, old.as_ref())?;
        if let Some(old) = &old
            && !request.version.is_empty()
            && old.meta().resource_version != request.version
            && !Mutant::NoConflicts.is_on()
        {
            return Err(Error::modified(request.resource.kind, &request.resource.name));
        }
        let uid =
            if old.is_none() { request.options.uid.unwrap_or_else(Uuid::new_v4).to_string() } else { String::new() };
        let seed = request.attempt(round.number).seed(round.id);
        let context = DecisionContext { now: self.now(), state: self.member().view().state(), seed, uid };
        let decision = decide(old.as_ref(), &context)?;
        self.complete_decision(request, old, decision)
    }

    /// Turns a decision into a write. Checks the new object, computes the status of a
    /// ResourceQuota, and reserves service addresses.
    fn complete_decision(
        &self,
        request: &ChangeRequest<'_>,
        old: Option<Object>,
        Decision { action, related }: Decision,
    ) -> Result<Prepared, Error> {
        let (mut new, remove, claims) = match (action, &old) {
            (ObjectAction::Store(new), _) => {
                let mut new = *new;
                admission::restrict_node_change(&request.options.caller, request.resource, old.as_ref(), &new)?;
                self.reject_escalation(&request.options.caller, old.as_ref(), &new)?;
                if request.resource.subresource.is_whole() && new.meta().deletion_timestamp.is_none() {
                    self.check_classes(&new)?;
                }
                new.set_status_times(old.as_ref(), self.now());
                new.meta_mut().resource_version.clear();
                self.count_quota(&mut new, old.as_ref())?;
                let claims = self.claim_addresses(&mut new, old.as_ref())?;
                // Remove the object only if it was already marked for deletion. If this write adds the mark, store the
                // object, so that watchers see the mark before the removal.
                let was_marked = old.as_ref().is_some_and(|old| old.meta().deletion_timestamp.is_some());
                let remove = was_marked && is_removable(&new);
                (new, remove, claims)
            }
            (ObjectAction::Remove, Some(old)) => (old.clone(), true, Claims::default()),
            (ObjectAction::Keep, Some(old)) => {
                return Ok(Prepared::Done(ChangeOutcome { object: old.clone(), removed: false }));
            }
            (ObjectAction::Remove | ObjectAction::Keep, None) => {
                return Err(Error::not_found(request.resource.kind, &request.resource.name));
            }
        };
        if let Some(old) = &old
            && !remove
            && related.is_empty()
            && is_unchanged(&mut new, old)
        {
            return Ok(Prepared::Done(ChangeOutcome { object: old.clone(), removed: false }));
        }
        let key = keys::object(new.kind(), &new.meta().namespace, &new.meta().name);
        Ok(Prepared::Ready(Box::new(PreparedWrite { key, old, new, remove, claims, related })))
    }

    /// Charges quotas and writes an attempt. The write only succeeds if none of the objects that it was based on has
    /// changed.
    async fn try_write(
        &self,
        request: &ChangeRequest<'_>,
        Round { id, number, .. }: Round,
        prepared: PreparedWrite,
    ) -> Result<WriteResult, Error> {
        let PreparedWrite { key, old, new, remove, claims, related } = prepared;
        let charges = match self.charge(old.as_ref(), (!remove).then_some(&new), number).await {
            Ok(charges) => charges,
            // An earlier attempt of the same request may have succeeded and used up the quota. If so, return its
            // result.
            Err(error) => {
                let state = self.state(Freshness::MostRecent).await?;
                let PreviousResult { object, deleted } = self
                    .previous_result(id, ExpectedKind { kind: new.kind(), version: new.version() }, &key, &state)?
                    .ok_or(error)?;
                return Ok(WriteResult::Written(ChangeOutcome { object, removed: deleted }));
            }
        };
        let read_at: Revision = old.as_ref().map_or(Ok(0), revision_of)?;
        let writes = if remove { removal(&key, &new) } else { vec![put(&key, &new)] };
        let value = writes.first().and_then(|write| write.value.clone());
        let mut draft = TransactionDraft { compares: vec![compare_revision(&key, read_at)], writes };
        // Fail the write if the CRD has changed since the object was validated.
        let crd_unchanged = new
            .version()
            .filter(|_| !remove)
            .map(|version| compare_revision(&definition_key(new.kind()), version.revision()));
        draft.compares.extend(crd_unchanged);
        let guard_count = draft.compares.len();
        draft.writes.extend(super::fence::record_election(old.as_ref(), &new).filter(|_| !remove));
        claims.add_to(&mut draft);
        for (read, written) in &related {
            let key = keys::object(read.kind(), &read.meta().namespace, &read.meta().name);
            draft.compares.push(compare_revision(&key, revision_of(read)?));
            draft.writes.push(put(&key, written));
        }
        charges.add_to(&mut draft)?;
        // Free these objects while they are still in the CPU cache, so that the next write reuses the memory.
        drop((old, related));
        match self.write(draft, id, request.attempt(number), request.options).await? {
            WriteOutcome::Applied(revision) if remove => {
                let revision = if request.options.dry_run { read_at } else { revision };
                Ok(WriteResult::Written(ChangeOutcome { object: with_resource_version(new, revision), removed: true }))
            }
            WriteOutcome::Applied(revision) => {
                let object = self.read_back(&key, new, value.as_ref(), revision, request.options)?;
                Ok(WriteResult::Written(ChangeOutcome { object, removed: false }))
            }
            WriteOutcome::CompareFailed(0) => Ok(WriteResult::Conflict),
            WriteOutcome::CompareFailed(position) if position < guard_count => {
                Err(definition_changed_error(new.kind()))
            }
            WriteOutcome::CompareFailed(position) => {
                claims.on_conflict(position.saturating_sub(guard_count), &new).map(|()| WriteResult::Retry)
            }
        }
    }

    /// Reads the object. If the request was already executed, returns its result.
    async fn read(&self, resource: &ResourceRef, round: Round) -> Result<ReadResult, Error> {
        let key = resource.key()?;
        let state = self.state(round.freshness).await?;
        if round.check_retry
            && let Some(done) = self.previous_result(round.id, resource.into(), &key, &state)?
        {
            return Ok(ReadResult::Done(done));
        }
        let entry = state.get(&key).ok_or_else(|| Error::not_found(resource.kind, &resource.name))?;
        let object = decode_stored(resource, entry)?;
        Ok(ReadResult::Found(Box::new(self.convert_to(object, &resource.served()).await?)))
    }
}

/// The result of reading an object for a change.
enum ReadResult {
    Found(Box<Object>),
    /// The request was already executed.
    Done(PreviousResult),
}

/// Returns whether the write would change nothing, not even the API version in which the object is stored. Clears the
/// resource version of `new`.
fn is_unchanged(new: &mut Object, old: &Object) -> bool {
    new.meta_mut().resource_version.clone_from(&old.meta().resource_version);
    // A manager gets a new time even if admission undoes its change, and that alone must not cause a write.
    let owners = std::mem::replace(&mut new.meta_mut().managed_fields, old.meta().managed_fields.clone());
    let is_unchanged = *new == *old && !old.is_outdated() && has_same_owners(&owners, &old.meta().managed_fields);
    new.meta_mut().managed_fields = owners;
    new.meta_mut().resource_version.clear();
    is_unchanged
}

/// Returns whether the object can be removed: it is being deleted, and has no finalizers and no grace period.
fn is_removable(object: &Object) -> bool {
    let meta = object.meta();
    meta.deletion_timestamp.is_some()
        && !admission::has_finalizers(object)
        && meta.deletion_grace_period_seconds.unwrap_or(0) == 0
}
