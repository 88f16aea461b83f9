//! The author of a change, as recorded in the journal (the cluster's log of all changes).

pub use squall_proto::squall::journal::v1::{Author, Election, Shown};

use crate::coordination::v1::Lease;

/// Returns the election that a Lease records.
#[must_use]
pub fn election(lease: &Lease) -> Election {
    Election {
        namespace: lease.metadata.namespace.clone(),
        lease: lease.metadata.name.clone(),
        holder: lease.spec.holder_identity.clone().unwrap_or_default(),
        transitions: lease.spec.lease_transitions.unwrap_or(0),
    }
}

/// Returns whether both elections are for the same Lease.
#[must_use]
pub fn same_lease(one: &Election, other: &Election) -> bool {
    (&one.namespace, &one.lease) == (&other.namespace, &other.lease)
}
