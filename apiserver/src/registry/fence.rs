//! Fencing for clients that elect a leader with a Lease, such as the controller managers. Each election is recorded
//! under a separate store key. A leader's writes compare that key, so they fail as soon as another leader is elected.

use bytes::Bytes;
use squall_api::Object;
use squall_api::author::{Election, election};

use crate::keys;
use crate::store::{Compare, Target, Write};

/// Returns the election that a Lease records. Returns `None` for other kinds, and for the Leases that nodes use as
/// heartbeats.
fn election_of(object: &Object) -> Option<Election> {
    let Object::Lease(lease) = object else { return None };
    (lease.metadata.namespace != "kube-node-lease").then(|| election(lease))
}

/// Returns the write that records a Lease's election, if the election changed. A renewal is not a new election.
pub(super) fn record_election(old: Option<&Object>, new: &Object) -> Option<Write> {
    election_of(new)
        .filter(|current| old.and_then(election_of).as_ref() != Some(current))
        .map(|current| Write { key: key(&current), value: Some(value(&current)) })
}

/// Returns the comparison that requires `current` to be the latest election.
pub(super) fn require_latest(current: &Election) -> Compare {
    Compare { key: key(current), target: Target::Value(value(current)) }
}

fn key(current: &Election) -> String {
    keys::fence(&current.namespace, &current.lease)
}

fn value(current: &Election) -> Bytes {
    format!("{}/{}", current.transitions, current.holder).into()
}
