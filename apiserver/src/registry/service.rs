//! The claims of a service: cluster IPs and node ports that only one service can own. They are acquired and released in
//! the transaction that writes the service.

use bytes::Bytes;
use squall_api::{Error, Object};

use super::Registry;
use super::transaction::TransactionDraft;
use crate::admission::{Claim, allocate_addresses, claims};
use crate::store::{Compare, Target, Write};

/// The claims that a change of a service acquires and releases.
#[derive(Default)]
pub(super) struct Claims {
    acquired: Vec<Claim>,
    released: Vec<Claim>,
    owner: Bytes,
    /// Claims that the user specified, which must be free. The server can reallocate the others.
    explicit: Vec<Claim>,
}

impl Claims {
    /// Adds the claims to a change, after its own comparisons.
    pub(super) fn add_to(&self, change: &mut TransactionDraft) {
        let free = |claim: &Claim| Compare { key: claim.key.clone(), target: Target::ModRevision(0) };
        change.compares.extend(self.acquired.iter().map(free));
        change.writes.extend(
            self.acquired.iter().map(|claim| Write { key: claim.key.clone(), value: Some(self.owner.clone()) }),
        );
        change.writes.extend(self.released.iter().map(|claim| Write { key: claim.key.clone(), value: None }));
    }

    /// Handles a claim that another service acquired first. Fails if the user specified it; otherwise the caller
    /// retries.
    pub(super) fn on_conflict(&self, index: usize, object: &Object) -> Result<(), Error> {
        match self.acquired.get(index).filter(|claim| self.explicit.contains(claim)) {
            Some(claim) => Err(claim.error(&object.meta().name)),
            None => Ok(()),
        }
    }
}

impl Registry {
    /// Allocates the addresses that a service lacks, and returns the claims to acquire and release.
    pub(super) fn claim_addresses(&self, new: &mut Object, old: Option<&Object>) -> Result<Claims, Error> {
        let Object::Service(service) = new else { return Ok(Claims::default()) };
        let before = match old {
            Some(Object::Service(old)) => claims(old),
            _ => Vec::new(),
        };
        let state = self.member().view().state();
        let explicit = claims(service);
        // The ports of a service may change their order.
        let is_new = |claim: &&Claim| before.iter().all(|other| other.key != claim.key);
        for claim in explicit.iter().filter(is_new) {
            if state.get(&claim.key).is_some() {
                return Err(claim.error(&service.metadata.name));
            }
        }
        allocate_addresses(service, self.inner.service_range, fastrand::u64(..), |key| state.get(key).is_some())?;
        let after = claims(service);
        let without = |some: &[Claim], others: &[Claim]| -> Vec<Claim> {
            some.iter().filter(|claim| others.iter().all(|other| other.key != claim.key)).cloned().collect()
        };
        Ok(Claims {
            acquired: without(&after, &before),
            released: without(&before, &after),
            owner: format!("{}/{}", service.metadata.namespace, service.metadata.name).into(),
            explicit,
        })
    }
}
