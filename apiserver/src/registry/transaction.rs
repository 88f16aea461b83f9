//! Builds and proposes store transactions.

use prost::Message;
use squall_api::author::Author;
use squall_api::{Error, Object};
use squall_server::faults::mutants::Mutant;

use super::Registry;
use super::contact::WRITE_LIMIT;
use crate::admission;
use crate::request::WriteOptions;
use crate::store::{Compare, Outcome, RequestId, Revision, State, Target, Transaction, Write};

/// A transaction under construction.
#[derive(Default)]
pub(super) struct TransactionDraft {
    pub(super) compares: Vec<Compare>,
    pub(super) writes: Vec<Write>,
}

impl Registry {
    /// Proposes a transaction to Raft. Afterwards, this member's state is at least as recent as the call. If the ID was
    /// used before, the outcome is that of the earlier transaction.
    pub(super) async fn propose(
        &self,
        TransactionDraft { mut compares, writes }: TransactionDraft,
        request_id: RequestId,
        options: &WriteOptions,
    ) -> Result<Outcome, Error> {
        self.check_writable()?;
        if Mutant::NoConflicts.is_on() {
            compares.iter_mut().for_each(|compare| forget_revision(compare, self.member().view().state().as_ref()));
        }
        let author = self.author(options).encode_to_vec().into();
        let transaction = Transaction { request_id, compares, writes, author };
        self.with_quorum(WRITE_LIMIT, |deadline| self.member().propose(transaction, deadline)).await
    }

    /// Fails if this registry rejects all writes.
    pub(super) fn check_writable(&self) -> Result<(), Error> {
        match self.is_read_only() {
            true => Err(Error::bad_request("this is the replay of a journal: nothing in it can be changed")),
            false => Ok(()),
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
