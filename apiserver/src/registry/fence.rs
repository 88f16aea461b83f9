//! Fencing: an elected leader's writes only succeed until another leader is elected.

use bytes::Bytes;
use squall_api::Object;
use squall_api::author::{Election, election};

use crate::keys;
use crate::store::{Compare, Target, Write};

/// Returns the election that a Lease records. Node heartbeats are not elections.
fn of(object: &Object) -> Option<Election> {
    let Object::Lease(lease) = object else { return None };
    (lease.metadata.namespace != "kube-node-lease").then(|| election(lease))
}

/// Returns the write that records a Lease's election, if the election changed. A renewal is not a new election.
pub(super) fn put(old: Option<&Object>, new: &Object) -> Option<Write> {
    of(new)
        .filter(|won| old.and_then(of).as_ref() != Some(won))
        .map(|won| Write { key: key(&won), value: Some(value(&won)) })
}

/// Returns the comparison that requires `current` to be the latest election.
pub(super) fn holds(won: &Election) -> Compare {
    Compare { key: key(won), target: Target::Value(value(won)) }
}

fn key(won: &Election) -> String {
    keys::fence(&won.namespace, &won.lease)
}

fn value(won: &Election) -> Bytes {
    format!("{}/{}", won.transitions, won.holder).into()
}
