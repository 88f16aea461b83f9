//! Charges a change to the quotas of its namespace, in the same transaction that writes the change.
//!
//! The transaction only succeeds if the quotas are unchanged, so two writes cannot consume the same remaining quota.
//! This does not cover an object that is written while the first quota of its namespace is being created. The leader
//! therefore recounts periodically.
//!
//! In Kubernetes, a controller does the counting. A bare registry therefore leaves a quota's status to its clients.

use std::sync::Arc;

use jiff::Timestamp;
use squall_api::core::v1::ResourceQuota;
use squall_api::error::Reason;
use squall_api::{Error, Kind, Object};
use tokio::sync::{Mutex, OwnedMutexGuard};

use super::change::{ChangeRequest, ReadFrom};
use super::transaction::{TransactionDraft, compare_revision, put, revision_of};
use super::{Registry, decode_stored};
use crate::admission;
use crate::keys;
use crate::request::{ResourceRef, Subresource, WriteOptions};
use crate::store::State;

/// Serializes the writes that count against a quota. Otherwise they would all compare the same quota revision, and only
/// one could succeed.
pub(super) type QuotaLock = Arc<Mutex<()>>;

/// The quota updates that a change causes.
pub(super) struct Charges {
    quotas: Vec<Charge>,
    /// Held until the change is written.
    _guard: Option<OwnedMutexGuard<()>>,
}

struct Charge {
    read: Object,
    charged: Object,
}

impl Charges {
    /// Adds the quota updates to a transaction.
    pub(super) fn add_to(&self, change: &mut TransactionDraft) -> Result<(), Error> {
        for Charge { read, charged } in &self.quotas {
            let key = keys::object(Kind::ResourceQuota, &read.meta().namespace, &read.meta().name);
            change.compares.push(compare_revision(&key, revision_of(read)?));
            change.writes.push(put(&key, charged));
        }
        Ok(())
    }
}

impl Registry {
    /// Computes the quota updates for a change from `old` to `new`, or fails if a quota rejects the change.
    pub(super) async fn charge(&self, old: Option<&Object>, new: Option<&Object>) -> Result<Charges, Error> {
        let now = self.now();
        let local_charges = || charges(&self.member().view().state(), old, new, now);
        // Most changes affect no quota and need not take the lock.
        if local_charges()?.is_empty() {
            return Ok(Charges { quotas: Vec::new(), _guard: None });
        }
        let guard = self.inner.quota_lock.clone().lock_owned().await;
        Ok(Charges { quotas: local_charges()?, _guard: Some(guard) })
    }

    /// Computes a ResourceQuota's status immediately if its spec is new or changed.
    pub(super) fn count_quota(&self, new: &mut Object, old: Option<&Object>) -> Result<(), Error> {
        let Object::ResourceQuota(quota) = new else { return Ok(()) };
        if self.is_bare {
            return Ok(());
        }
        let itself = match old {
            Some(Object::ResourceQuota(old)) if old.spec == quota.spec => return Ok(()),
            Some(_) => None,
            None => Some(Object::ResourceQuota(quota.clone())),
        };
        **quota = self.recounted(quota, itself)?;
        Ok(())
    }

    /// Recounts every quota if this member is the leader.
    pub async fn recount_quotas(&self) -> Result<(), Error> {
        let status = self.member().status();
        if self.is_bare || status.leader != Some(status.id) {
            return Ok(());
        }
        let state = self.member().view().state();
        for quota in quotas(&state, "")? {
            if self.recounted(&quota, None)?.status == quota.status {
                continue;
            }
            let meta = &quota.metadata;
            let whole = ResourceRef::object(Kind::ResourceQuota, &meta.namespace, &meta.name);
            let resource = whole.with_subresource(Subresource::Status);
            let options = WriteOptions::default();
            let request =
                ChangeRequest { resource: &resource, options: &options, read_from: ReadFrom::Local, version: "" };
            let counted = self.change_existing(&request, |old| match old {
                // The state that is counted is at least as recent as the quota. If another write charges the quota
                // meanwhile, the transaction's revision check fails.
                Object::ResourceQuota(old) => self.recounted(old, None).map(Object::from),
                other => Ok(other.clone()),
            });
            match counted.await {
                Err(error) if error.is(Reason::Conflict) || error.is(Reason::NotFound) => {}
                other => drop(other?),
            }
        }
        Ok(())
    }

    /// Recounts the quota from the objects in its namespace. `extra` is an additional object that is not stored yet.
    fn recounted(&self, quota: &ResourceQuota, extra: Option<Object>) -> Result<ResourceQuota, Error> {
        let state = self.member().view().state();
        let definitions = self.definitions();
        let custom = definitions.iter().filter_map(|definition| definition.storage());
        let kinds = Kind::all_stored().chain(custom.map(|version| Kind::Custom(version.kind())));
        let mut objects: Vec<Object> = extra.into_iter().collect();
        for kind in kinds.filter(|kind| kind.info().is_namespaced() && admission::may_count(quota, *kind)) {
            for (_, entry) in state.range(&keys::collection(kind, &quota.metadata.namespace)) {
                objects.push(decode_stored(kind, entry)?);
            }
        }
        Ok(admission::recount(quota, objects.into_iter(), self.now()))
    }
}

fn charges(state: &State, old: Option<&Object>, new: Option<&Object>, now: Timestamp) -> Result<Vec<Charge>, Error> {
    let Some(object) = new.or(old) else { return Ok(Vec::new()) };
    let meta = object.meta();
    if meta.namespace.is_empty() {
        return Ok(Vec::new());
    }
    let mut charges = Vec::new();
    for quota in quotas(state, &meta.namespace)? {
        let is_itself = object.kind() == Kind::ResourceQuota && quota.metadata.name == meta.name;
        if !is_itself && let Some(mut charged) = admission::charge(&quota, old, new, now)? {
            charged.metadata.resource_version.clear();
            charges.push(Charge { read: quota.into(), charged: charged.into() });
        }
    }
    Ok(charges)
}

/// Returns the quotas of a namespace; an empty namespace means all.
fn quotas(state: &State, namespace: &str) -> Result<Vec<ResourceQuota>, Error> {
    let prefix = keys::collection(Kind::ResourceQuota, namespace);
    let mut found = Vec::new();
    for (_, entry) in state.range(&prefix) {
        found.extend(ResourceQuota::try_from(decode_stored(Kind::ResourceQuota, entry)?).ok());
    }
    Ok(found)
}
