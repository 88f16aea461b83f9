//! A cache of the stored roles and bindings, rebuilt only when one of them changes.

use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use squall_api::{Error, Kind, Object};
use squall_process::identity::Caller;

use super::{Freshness, Registry, decode_stored};
use crate::authorization::{Action, Grants, confirm_no_escalation, permitting};
use crate::keys;
use crate::store::{Revision, State};

const KINDS: [Kind; 4] = [Kind::Role, Kind::RoleBinding, Kind::ClusterRole, Kind::ClusterRoleBinding];

/// The object count and newest revision of each RBAC kind. Any change to an RBAC object changes one of the two.
type Fingerprint = [(usize, u64); 4];

/// The grants of the most recently queried state.
struct Last {
    revision: Revision,
    fingerprint: Fingerprint,
    grants: Arc<Grants>,
}

/// The cached grants.
#[derive(Default)]
pub(super) struct Known(Mutex<Option<Last>>);

impl Known {
    fn last(&self) -> MutexGuard<'_, Option<Last>> {
        self.0.lock()
    }

    /// Returns the cached grants if they are for this revision.
    fn at(&self, revision: Revision) -> Option<Arc<Grants>> {
        self.last().as_ref().filter(|last| last.revision == revision).map(|last| last.grants.clone())
    }

    /// Returns the cached grants if no RBAC object has changed.
    fn of(&self, fingerprint: &Fingerprint) -> Option<Arc<Grants>> {
        self.last().as_ref().filter(|last| last.fingerprint == *fingerprint).map(|last| last.grants.clone())
    }

    /// Caches the grants, unless another request has cached newer ones.
    fn note(&self, read: Last) {
        let mut last = self.last();
        if last.as_ref().is_none_or(|last| last.revision <= read.revision) {
            *last = Some(read);
        }
    }
}

impl Registry {
    /// Returns the stored roles and bindings from this member's local state.
    #[must_use]
    pub fn grants(&self) -> Arc<Grants> {
        let state = self.member().view().state();
        let known = &self.inner.grants;
        if let Some(grants) = known.at(state.revision()) {
            return grants;
        }
        let fingerprint = KINDS.map(|kind| fingerprint_of(&state, kind));
        // Rebuild without holding the lock.
        let grants = known.of(&fingerprint).unwrap_or_else(|| Arc::new(read(&state)));
        known.note(Last { revision: state.revision(), fingerprint, grants: grants.clone() });
        grants
    }

    /// Returns the reason why a caller may perform an action, or `None` if it is denied.
    #[must_use]
    pub fn permitting(&self, caller: &Caller, action: &Action<'_>) -> Option<String> {
        permitting(caller, action).or_else(|| self.grants().permitting(caller, action))
    }

    /// Waits until this member has the most recent RBAC objects, if `kind` is an RBAC kind. The escalation check needs
    /// them.
    pub async fn know_roles(&self, kind: Kind) -> Result<(), Error> {
        if KINDS.contains(&kind) {
            self.state(Freshness::MostRecent).await?;
        }
        Ok(())
    }

    /// Rejects a role or binding that grants permissions that the caller does not hold.
    pub(super) fn refuse_escalation(&self, caller: &Caller, old: Option<&Object>, new: &Object) -> Result<(), Error> {
        if !KINDS.contains(&new.kind()) {
            return Ok(());
        }
        let may = |action: &Action<'_>| self.permitting(caller, action).is_some();
        confirm_no_escalation(caller, &self.grants(), old, new, may)
    }
}

fn fingerprint_of(state: &State, kind: Kind) -> (usize, u64) {
    let prefix = keys::collection(kind, "");
    state.range(&prefix).fold((0, 0), |(count, newest): (usize, u64), (_, entry)| {
        (count.saturating_add(1), newest.max(entry.mod_revision))
    })
}

fn read(state: &State) -> Grants {
    let mut grants = Grants::default();
    for kind in KINDS {
        for (key, entry) in state.range(&keys::collection(kind, "")) {
            match decode_stored(kind, entry) {
                Ok(Object::Role(role)) => grants.add_role(*role),
                Ok(Object::ClusterRole(role)) => grants.add_cluster_role(*role),
                Ok(Object::RoleBinding(binding)) => grants.add_binding(&binding),
                Ok(Object::ClusterRoleBinding(binding)) => grants.add_cluster_binding(&binding),
                Ok(_) => {}
                // An undecodable object grants nothing.
                Err(error) => tracing::error!(%error, key, "a role or a binding cannot be read"),
            }
        }
    }
    grants
}
