//! Builds and proposes store transactions, and reads back the resulting object.

use std::pin::pin;

use bytes::Bytes;
use prost::Message;
use squall_api::author::Author;
use squall_api::decode::ExpectedKind;
use squall_api::{Error, Kind, Object};
use squall_server::faults::mutants::Mutant;

use super::attempt::Attempt;
use super::{Registry, decode_stored, fence};
use crate::admission;
use crate::request::WriteOptions;
use crate::store::{Compare, Outcome, RequestId, Revision, State, Target, Transaction, Write};

/// A transaction under construction.
pub(super) struct TransactionDraft {
    pub(super) compares: Vec<Compare>,
    pub(super) writes: Vec<Write>,
}

/// The result of a write.
pub(super) enum WriteOutcome {
    Applied(Revision),
    /// The comparison at this index failed.
    CompareFailed(usize),
}

impl Registry {
    /// Proposes a transaction to Raft. One request may need several attempts, and `attempt` gives each of them its own
    /// transaction ID.
    pub(super) async fn write(
        &self,
        change: TransactionDraft,
        id: RequestId,
        attempt: Attempt,
        options: &WriteOptions,
    ) -> Result<WriteOutcome, Error> {
        if self.is_read_only() {
            return Err(Error::bad_request("this is the replay of a journal: nothing in it can be changed"));
        }
        if options.dry_run {
            let state = self.member().view().state();
            let failed = change.compares.iter().position(|compare| !state.holds(compare));
            return Ok(failed.map_or(WriteOutcome::Applied(state.revision()), WriteOutcome::CompareFailed));
        }
        let TransactionDraft { mut compares, writes } = change;
        // The fence comparison, which checks that the writer is still the elected leader, comes last.
        let fence_index = compares.len();
        if Mutant::NoConflicts.is_on() {
            compares.iter_mut().for_each(|compare| forget_revision(compare, self.member().view().state().as_ref()));
        }
        if !Mutant::NoFencing.is_on() {
            compares.extend(options.fence.as_ref().map(fence::require_latest));
        }
        let author = self.author(options).encode_to_vec().into();
        let transaction = Transaction { request_id: attempt.transaction_id(id), compares, writes, author };
        let outcome = self.with_quorum(pin!(self.member().propose(transaction, self.deadline()))).await;
        if outcome.as_ref().is_err_and(Error::is_no_quorum) {
            self.member().metrics().record_proposal(crate::metrics::Outcome::Unconfirmed);
        }
        match outcome? {
            Outcome::Applied(revision) => Ok(WriteOutcome::Applied(revision)),
            Outcome::CompareFailed(position, _) if position == fence_index => {
                Err(Error::forbidden(Kind::Lease, "", "the writer is no longer the elected leader"))
            }
            Outcome::CompareFailed(position, _) => Ok(WriteOutcome::CompareFailed(position)),
        }
    }

    fn author(&self, options: &WriteOptions) -> Author {
        Author {
            time_ms: self.now().as_millisecond(),
            user: options.caller.user().to_owned(),
            manager: options.field_manager.clone(),
            elected: options.fence.clone(),
            shown: options.shown,
        }
    }

    /// Returns the object as it is stored after a write. `value` is the encoding of `new`.
    ///
    /// The object is read back for two reasons. A retried request must see what its first attempt wrote. Also, each
    /// write of a transaction gets its own revision, so `revision` (that of the last write) may not be the object's
    /// revision.
    pub(super) fn read_back(
        &self,
        key: &str,
        new: Object,
        value: Option<&Bytes>,
        revision: Revision,
        options: &WriteOptions,
    ) -> Result<Object, Error> {
        let state = self.member().view().state();
        match (state.get(key), options.dry_run) {
            // The common case needs no decoding. A custom object is always decoded, because its CRD may have gained
            // defaults.
            (Some(entry), false) if value == Some(&entry.value) && new.version().is_none() => {
                Ok(with_resource_version(new, entry.mod_revision))
            }
            (Some(entry), false) => {
                let schema = self.schema_in(&state, new.kind(), new.version());
                decode_stored(ExpectedKind { kind: new.kind(), version: schema.as_ref() }, entry)
            }
            // Kubernetes: a dry run returns the resource version of the object that it would replace.
            (entry, true) => Ok(with_resource_version(new, entry.map_or(0, |entry| entry.mod_revision))),
            // Another request has already deleted the object.
            (None, false) => Ok(with_resource_version(new, revision)),
        }
    }
}

/// Makes a revision comparison succeed for any existing key. This implements the `no-conflicts` mutant, a deliberate
/// bug that tests turn on to prove that they detect lost updates.
fn forget_revision(compare: &mut Compare, state: &State) {
    if let Target::ModRevision(revision) = &mut compare.target
        && *revision > 0
        && let Some(entry) = state.get(&compare.key)
    {
        *revision = entry.mod_revision;
    }
}

/// Requires that a key was last written at a revision; 0 requires that it does not exist.
pub(super) fn compare_revision(key: &str, revision: Revision) -> Compare {
    Compare { key: key.to_owned(), target: Target::ModRevision(revision) }
}

/// Stores an object.
pub(super) fn put(key: &str, object: &Object) -> Write {
    Write { key: key.to_owned(), value: Some(object.encode().into()) }
}

/// Returns the writes that remove an object. For a service, they also release its cluster IP and node ports.
pub(super) fn removal(key: &str, object: &Object) -> Vec<Write> {
    let claims = match object {
        Object::Service(service) => admission::claims(service),
        _ => Vec::new(),
    };
    std::iter::once(key.to_owned())
        .chain(claims.into_iter().map(|claim| claim.key))
        .map(|key| Write { key, value: None })
        .collect()
}

/// Returns the object with its resource version set, or cleared for revision 0.
pub(super) fn with_resource_version(mut object: Object, revision: Revision) -> Object {
    object.meta_mut().resource_version = if revision == 0 { String::new() } else { revision.to_string() };
    object
}

/// Returns the revision at which an object was read.
pub(super) fn revision_of(object: &Object) -> Result<Revision, Error> {
    squall_api::meta::parse_resource_version(&object.meta().resource_version)
}
