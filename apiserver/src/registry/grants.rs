//! A cache of the stored roles and bindings, rebuilt only when one of them changes.

use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use squall_api::{Error, Kind, Object};
use squall_server::identity::Caller;

use super::{Freshness, Registry, decode_stored};
use crate::authorization::{Action, Grants, allow_reason, confirm_no_escalation};
use crate::keys;
use crate::store::{Revision, State};

const RBAC_KINDS: [Kind; 4] = [Kind::Role, Kind::RoleBinding, Kind::ClusterRole, Kind::ClusterRoleBinding];

/// For each RBAC kind, the number of objects and their newest revision. Any change to an RBAC object changes one of
/// these numbers.
type Fingerprint = [(usize, u64); 4];

/// The grants of the most recently queried state.
struct CachedGrants {
    revision: Revision,
    fingerprint: Fingerprint,
    grants: Arc<Grants>,
}

/// The cached grants.
#[derive(Default)]
pub(super) struct GrantsCache(Mutex<Option<CachedGrants>>);

impl GrantsCache {
    fn last(&self) -> MutexGuard<'_, Option<CachedGrants>> {
        self.0.lock()
    }

    /// Returns the cached grants if they are for this revision.
    fn for_revision(&self, revision: Revision) -> Option<Arc<Grants>> {
        self.last().as_ref().filter(|last| last.revision == revision).map(|last| last.grants.clone())
    }

    /// Returns the cached grants if no RBAC object has changed.
    fn for_fingerprint(&self, fingerprint: &Fingerprint) -> Option<Arc<Grants>> {
        self.last().as_ref().filter(|last| last.fingerprint == *fingerprint).map(|last| last.grants.clone())
    }

    /// Caches the grants, unless another request has cached newer ones.
    fn store(&self, entry: CachedGrants) {
        let mut last = self.last();
        if last.as_ref().is_none_or(|last| last.revision <= entry.revision) {
            *last = Some(entry);
        }
    }
}

impl Registry {
    /// Returns the stored roles and bindings from this member's local state.
    #[must_use]
    pub fn grants(&self) -> Arc<Grants> {
        let state = self.member().view().state();
        let cache = &self.inner.grants;
        if let Some(grants) = cache.for_revision(state.revision()) {
            return grants;
        }
        let fingerprint = RBAC_KINDS.map(|kind| fingerprint_of(&state, kind));
        // Rebuild without holding the lock.
        let grants = cache.for_fingerprint(&fingerprint).unwrap_or_else(|| Arc::new(read_grants(&state)));
        cache.store(CachedGrants { revision: state.revision(), fingerprint, grants: grants.clone() });
        grants
    }

    /// Returns the reason why a caller may perform an action, or `None` if it is denied.
    #[must_use]
    pub fn allow_reason(&self, caller: &Caller, action: &Action<'_>) -> Option<String> {
        allow_reason(caller, action).or_else(|| self.grants().allow_reason(caller, action))
    }

    /// If `kind` is an RBAC kind, waits until this apiserver has the most recent RBAC objects. The privilege escalation
    /// check must not use stale roles.
    pub async fn sync_rbac(&self, kind: Kind) -> Result<(), Error> {
        if RBAC_KINDS.contains(&kind) {
            self.state(Freshness::MostRecent).await?;
        }
        Ok(())
    }

    /// Rejects a role or binding that grants permissions that the caller does not hold.
    pub(super) fn reject_escalation(&self, caller: &Caller, old: Option<&Object>, new: &Object) -> Result<(), Error> {
        if !RBAC_KINDS.contains(&new.kind()) {
            return Ok(());
        }
        let is_allowed = |action: &Action<'_>| self.allow_reason(caller, action).is_some();
        confirm_no_escalation(caller, &self.grants(), old, new, is_allowed)
    }
}

fn fingerprint_of(state: &State, kind: Kind) -> (usize, u64) {
    let prefix = keys::collection(kind, "");
    state.range(&prefix).fold((0, 0), |(count, newest): (usize, u64), (_, entry)| {
        (count.saturating_add(1), newest.max(entry.mod_revision))
    })
}

fn read_grants(state: &State) -> Grants {
    let mut grants = Grants::default();
    for kind in RBAC_KINDS {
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
