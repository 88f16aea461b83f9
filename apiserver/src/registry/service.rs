//! The claims of a service. A claim is a store key that reserves a cluster IP or a node port for one service. Claims
//! are acquired and released in the transaction that writes the service.

use bytes::Bytes;
use squall_api::{Error, Object};

use super::Registry;
use super::transaction::TransactionDraft;
use crate::admission::{Claim, allocate_addresses, check_health_port, claims};
use crate::store::{Compare, Target, Write};

/// The claims that a change of a service acquires and releases.
#[derive(Default)]
pub(super) struct Claims {
    acquired: Vec<Claim>,
    released: Vec<Claim>,
    owner: Bytes,
}

impl Claims {
    /// Adds the claims to a transaction.
    pub(super) fn add_to(&self, change: &mut TransactionDraft) {
        let free = |claim: &Claim| Compare { key: claim.key.clone(), target: Target::ModRevision(0) };
        change.compares.extend(self.acquired.iter().map(free));
        change.writes.extend(
            self.acquired.iter().map(|claim| Write { key: claim.key.clone(), value: Some(self.owner.clone()) }),
        );
        change.writes.extend(self.released.iter().map(|claim| Write { key: claim.key.clone(), value: None }));
    }
}

impl Registry {
    /// Allocates the addresses that a service lacks, and returns the claims to acquire and release.
    pub(super) fn claim_addresses(&self, new: &mut Object, old: Option<&Object>) -> Result<Claims, Error> {
        let Object::Service(service) = new else { return Ok(Claims::default()) };
        let old = match old {
            Some(Object::Service(old)) => Some(&**old),
            _ => None,
        };
        check_health_port(service, old)?;
        let before = old.map(claims).unwrap_or_default();
        let state = self.member().view().state();
        let explicit = claims(service);
        // Compare claims by key only, because a claim also holds the index of its port, which changes when ports are
        // reordered.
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
        })
    }
}
