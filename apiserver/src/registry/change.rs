//! The read-modify-write loop: read the object, decide its new state, charge quotas, write it, and retry on conflict.
//!
//! All verbs use this loop. Each supplies a pure function from the stored object to a [`Decision`].
//!
//! The first round reads this member's own state, which may be stale. That is safe for a write, because the store
//! compares the revision. Every other result, such as an error or an unchanged object, counts only if it was decided on
//! a *confirmed* state: one that a quorum has shown to be at least as recent as the request.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::{Error, Kind, Object};
use squall_server::faults::mutants::Mutant;
use squall_server::recovery;
use uuid::Uuid;

use super::dedup::{Progress, closed_error, name_seed, reply_lost_error};
use super::definitions::{definition_changed_error, definition_key};
use super::freshness::Freshness;
use super::ownership::has_same_owners;
use super::quota::Charges;
use super::service::Claims;
use super::transaction::{TransactionDraft, compare_revision, put, removal, revision_of, with_resource_version};
use super::{Registry, decode_stored, fence};
use crate::request::{ResourceRef, WriteOptions};
use crate::store::{Change, RequestId, Revision, State};
use crate::{admission, keys};

/// The maximum number of rounds of a change. Another round is needed when the object changes concurrently.
const MAX_ROUNDS: usize = 64;
/// A change that has lost this many rounds to other writes waits for its turn. Otherwise, each of many writers of one
/// object would repeat its work whenever another one succeeds.
const MAX_LOST_ROUNDS: usize = 2;
/// After this wait for a turn, a change tries once without it, so that a slow change does not hold up the others.
const MAX_TURN_WAIT: Duration = Duration::from_secs(2);
/// How many generated names may turn out to be taken.
const MAX_NAME_COLLISIONS: u64 = 7;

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
    /// This apiserver's local copy, which may be stale.
    Local,
    /// The most recent version in the cluster, for a decision that also rests on objects which it does not compare.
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
    /// The object as the change stored it, or as it was before its removal.
    pub(super) object: Object,
    pub(super) effect: Effect,
}

/// What a change has done to its object, or would do without `dry_run`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    Unchanged,
    Stored,
    Removed,
}

/// A decision that is ready to be written.
struct PreparedWrite {
    key: String,
    /// The revision of the object that was read, or 0 for a new object.
    read_at: Revision,
    /// The new version of the object. For a removal, this is its last version.
    outcome: ChangeOutcome,
    draft: TransactionDraft,
    /// Holds the lock on the quotas.
    _charges: Charges,
}

/// The result of deciding a round.
enum Prepared {
    Ready(Box<PreparedWrite>),
    /// There is nothing to write.
    Unchanged(Box<Object>),
    /// A new object has the name of an existing one.
    NameTaken,
}

/// The inputs of one round of the loop.
#[derive(Clone, Copy)]
struct Round {
    seed: u64,
    /// Whether this member's state is known to be at least as recent as the request.
    is_confirmed: bool,
}

/// A decided write, before quotas are charged.
struct Candidate {
    new: Object,
    effect: Effect,
    claims: Claims,
}

impl Registry {
    /// Reads the object, calls `decide`, and writes the result if the object has not changed in the meantime. Otherwise,
    /// starts again.
    pub(super) async fn change(
        &self,
        request: &ChangeRequest<'_>,
        mut decide: impl FnMut(Option<&Object>, &DecisionContext) -> Result<Decision, Error>,
    ) -> Result<ChangeOutcome, Error> {
        let ChangeRequest { resource, options, read_from, version } = *request;
        Freshness::for_get(version)?;
        let id = options.request_id.unwrap_or_else(|| Uuid::new_v4().into_bytes());
        let mut is_confirmed = read_from == ReadFrom::MostRecent || options.dry_run;
        if is_confirmed {
            self.confirm().await?;
        }
        let (mut collisions, mut lost_rounds, mut turn) = (0, 0_usize, None);
        for _ in 0..MAX_ROUNDS {
            let progress = self.progress(id);
            if let (Progress::Written(revision), false) = (progress, options.dry_run) {
                let key = keys::object(resource.kind, &resource.namespace, &resource.name);
                return self.outcome_of(resource, &self.change_at(&key, revision).await?.ok_or_else(reply_lost_error)?);
            }
            let round = Round { seed: name_seed(id, collisions), is_confirmed };
            match self.prepare(request, round, &mut decide).await {
                Ok(Prepared::Ready(write)) if options.dry_run => {
                    self.check_writable()?;
                    // Kubernetes: a dry run returns the resource version of the object that it would replace.
                    let object = with_resource_version(write.outcome.object, write.read_at);
                    return Ok(ChangeOutcome { object, ..write.outcome });
                }
                Ok(Prepared::Ready(write)) => {
                    if let Some(outcome) = self.commit(request, id, progress, *write).await? {
                        return Ok(outcome);
                    }
                    lost_rounds = lost_rounds.saturating_add(1);
                    if lost_rounds >= MAX_LOST_ROUNDS && turn.is_none() {
                        turn = tokio::time::timeout(MAX_TURN_WAIT, self.inner.turn.lock()).await.ok();
                    }
                }
                _ if !is_confirmed => self.confirm().await?,
                Ok(Prepared::Unchanged(old)) => return Ok(ChangeOutcome { object: *old, effect: Effect::Unchanged }),
                Ok(Prepared::NameTaken) if resource.name.is_empty() && collisions < MAX_NAME_COLLISIONS => {
                    collisions = collisions.saturating_add(1);
                }
                Ok(Prepared::NameTaken) => return Err(Error::already_exists(resource.kind, &resource.name)),
                Err(error) => return Err(error),
            }
            is_confirmed = true;
        }
        Err(Error::too_many_requests(
            "too many other writes have changed the object or its quota, please try again later",
        ))
    }

    /// Waits until this member's state is at least as recent as the call.
    pub(super) async fn confirm(&self) -> Result<(), Error> {
        let freshness = if Mutant::LocalRefusals.is_on() { Freshness::Any } else { Freshness::MostRecent };
        self.state(freshness).await.map(drop)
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
            ReadFrom::Local | ReadFrom::MostRecent => Some(self.read(request.resource).await?),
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
        let context = DecisionContext { now: self.now(), state: self.member().view().state(), seed: round.seed, uid };
        let Decision { action, related } = decide(old.as_ref(), &context)?;
        drop(context);
        let candidate = match (action, &old) {
            (ObjectAction::Store(new), _) => Some(self.complete(request, old.as_ref(), *new)?),
            (ObjectAction::Remove, Some(old)) => {
                Some(Candidate { new: old.clone(), effect: Effect::Removed, claims: Claims::default() })
            }
            (ObjectAction::Remove | ObjectAction::Keep, _) => None,
        };
        let is_needed = |candidate: &mut Candidate| match &old {
            Some(old) if candidate.effect == Effect::Stored && related.is_empty() => {
                !is_unchanged(&mut candidate.new, old)
            }
            _ => true,
        };
        match (candidate.and_then(|mut candidate| is_needed(&mut candidate).then_some(candidate)), old) {
            (Some(candidate), old) => self.draft(request, round, old, candidate, related).await,
            (None, Some(old)) => Ok(Prepared::Unchanged(Box::new(old))),
            (None, None) => Err(Error::not_found(request.resource.kind, &request.resource.name)),
        }
    }

    async fn read(&self, resource: &ResourceRef) -> Result<Object, Error> {
        let state = self.member().view().state();
        let entry = state.get(&resource.key()?).ok_or_else(|| Error::not_found(resource.kind, &resource.name))?;
        self.convert_to(decode_stored(resource, entry)?, &resource.served()).await
    }

    /// Checks a new object, computes the status of a ResourceQuota, and reserves service addresses.
    fn complete(&self, request: &ChangeRequest<'_>, old: Option<&Object>, mut new: Object) -> Result<Candidate, Error> {
        admission::restrict_node_change(&request.options.caller, request.resource, old, &new)?;
        self.reject_escalation(&request.options.caller, old, &new)?;
        if request.resource.subresource.is_whole() && new.meta().deletion_timestamp.is_none() {
            self.check_classes(&new)?;
        }
        new.set_status_times(old, self.now());
        new.meta_mut().resource_version.clear();
        self.count_quota(&mut new, old)?;
        let claims = self.claim_addresses(&mut new, old)?;
        // Remove the object only if it was already marked for deletion. If this write adds the mark, store the object, so
        // that watchers see the mark before the removal.
        let was_marked = old.is_some_and(|old| old.meta().deletion_timestamp.is_some());
        let effect = if was_marked && is_removable(&new) { Effect::Removed } else { Effect::Stored };
        Ok(Candidate { new, effect, claims })
    }

    /// Charges quotas, and builds a transaction that succeeds only if none of the objects that it rests on has changed.
    async fn draft(
        &self,
        request: &ChangeRequest<'_>,
        round: Round,
        old: Option<Object>,
        Candidate { new, effect, claims }: Candidate,
        related: Vec<(Object, Object)>,
    ) -> Result<Prepared, Error> {
        let stored = (effect == Effect::Stored).then_some(&new);
        let charges = self.charge(old.as_ref(), stored).await?;
        let key = keys::object(new.kind(), &new.meta().namespace, &new.meta().name);
        let read_at: Revision = old.as_ref().map_or(Ok(0), revision_of)?;
        let definition = stored.and_then(Object::version);
        let definition = definition.map(|version| compare_revision(&definition_key(new.kind()), version.revision()));
        let is_fenced = !request.options.dry_run && !Mutant::NoFencing.is_on() && !recovery::follows_kubernetes();
        let election = request.options.fence.as_ref().filter(|_| is_fenced).map(fence::require_latest);
        // Deciding again would not repair these comparisons.
        if round.is_confirmed {
            let state = self.member().view().state();
            if old.is_none() && state.get(&key).is_some() {
                return Ok(Prepared::NameTaken);
            }
            if definition.as_ref().is_some_and(|compare| !state.holds(compare)) {
                return Err(definition_changed_error(new.kind()));
            }
            if election.as_ref().is_some_and(|compare| !state.holds(compare)) {
                return Err(Error::forbidden(Kind::Lease, "", "the writer is no longer the elected leader"));
            }
        }
        // The object comes first, which is how a repeated request finds it.
        let writes = stored.map_or_else(|| removal(&key, &new), |new| vec![put(&key, new)]);
        let mut draft = TransactionDraft { compares: vec![compare_revision(&key, read_at)], writes };
        draft.compares.extend(definition.into_iter().chain(election));
        draft.writes.extend(stored.and_then(|new| fence::record_election(old.as_ref(), new)));
        claims.add_to(&mut draft);
        for (read, written) in &related {
            let key = keys::object(read.kind(), &read.meta().namespace, &read.meta().name);
            draft.compares.push(compare_revision(&key, revision_of(read)?));
            draft.writes.push(put(&key, written));
        }
        charges.add_to(&mut draft)?;
        let outcome = ChangeOutcome { object: new, effect };
        Ok(Prepared::Ready(Box::new(PreparedWrite { key, read_at, outcome, draft, _charges: charges })))
    }

    /// Proposes a write. Returns `None` if a comparison has failed.
    async fn commit(
        &self,
        request: &ChangeRequest<'_>,
        id: RequestId,
        progress: Progress,
        PreparedWrite { key, read_at, outcome, draft, _charges }: PreparedWrite,
    ) -> Result<Option<ChangeOutcome>, Error> {
        let Progress::Open(transaction) = progress else { return Err(closed_error()) };
        let value = draft.writes.first().and_then(|write| write.value.clone());
        if self.propose(draft, transaction, request.options).await?.applied().is_none() {
            return Ok(None);
        }
        let revision = match self.progress(id) {
            Progress::Written(revision) => revision,
            Progress::Closed => return Err(closed_error()),
            Progress::Open(_) => return Err(reply_lost_error()),
        };
        // The transaction may be that of another execution. If it is this one's, the object needs no decoding, except for
        // a custom object, whose CRD may have gained defaults.
        let is_own = |change: &Change| match &change.value {
            Some(_) => change.value == value && outcome.object.version().is_none(),
            None => value.is_none() && change.previous.as_ref().is_some_and(|last| last.mod_revision == read_at),
        };
        match self.change_at(&key, revision).await? {
            Some(change) if !is_own(&change) => self.outcome_of(request.resource, &change).map(Some),
            None if request.options.is_repeatable => Err(reply_lost_error()),
            Some(_) | None => {
                Ok(Some(ChangeOutcome { object: with_resource_version(outcome.object, revision), ..outcome }))
            }
        }
    }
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
pub(super) fn is_removable(object: &Object) -> bool {
    let meta = object.meta();
    meta.deletion_timestamp.is_some()
        && !admission::has_finalizers(object)
        && meta.deletion_grace_period_seconds.unwrap_or(0) == 0
}
