//! Fences: an elected leader's write succeeds only until someone else is elected.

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

/// Records the election that an object stands for, if it stands for another one than before. A renewal does not.
pub(super) fn put(old: Option<&Object>, new: &Object) -> Option<Write> {
    of(new)
        .filter(|won| old.and_then(of).as_ref() != Some(won))
        .map(|won| Write { key: key(&won), value: Some(value(&won)) })
}

/// Requires that the election is the latest one.
pub(super) fn holds(won: &Election) -> Compare {
    Compare { key: key(won), target: Target::Value(value(won)) }
}

fn key(won: &Election) -> String {
    keys::fence(&won.namespace, &won.lease)
}

fn value(won: &Election) -> Bytes {
    format!("{}/{}", won.transitions, won.holder).into()
}
