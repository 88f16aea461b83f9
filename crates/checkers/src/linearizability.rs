//! Decides whether the replies for one name are *linearizable*: whether each operation can have taken effect at one
//! instant between its request and its reply. The model predicts the whole reply, and which refusal.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_collections::Order;

/// A request and its reply.
#[derive(Debug, Clone)]
pub struct Operation {
    pub request: Request,
    pub is_dry_run: bool,
    pub reply: Reply,
    pub started: Duration,
    /// [`Duration::MAX`] if the request may still take effect.
    pub ended: Duration,
}

/// A request for an object that holds one value. A revision is a precondition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Request {
    Get,
    Create { value: u8 },
    Update { revision: u64, value: u8 },
    Patch { value: u8 },
    Delete { revision: Option<u64> },
}

/// What a client was told.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    Object(Version),
    NotFound,
    AlreadyExists,
    Conflict,
    /// The request may or may not have taken effect.
    Unknown,
}

/// One version of an object.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version {
    pub uid: String,
    pub revision: u64,
    pub value: u8,
}

/// What is stored under the name.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    /// `None` if there is no object.
    value: Option<u8>,
    /// The UID in the latest reply, which may belong to an object that is gone.
    uid: String,
    /// The revision in the latest reply.
    revision: u64,
    /// The change since the latest reply, made by writes with an unknown outcome.
    unseen: Option<Change>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Change {
    Modified,
    Created,
}

/// A state, and the running operations that have taken effect in it.
type Possibility = (State, BTreeSet<usize>);

/// Returns the first operation that no order of the operations explains. The name starts without an object.
///
/// The search keeps all possibilities, and lets an operation take effect as late as possible. Its cost is therefore
/// linear in the number of operations, and exponential only in the number of concurrent ones.
pub fn first_violation(operations: &[Operation]) -> Option<&Operation> {
    let starts = operations.iter().enumerate().map(|(index, it)| (it.started, false, index));
    let ends = operations.iter().enumerate().map(|(index, it)| (it.ended, true, index));
    let mut events: Vec<_> = starts.chain(ends.filter(|(at, ..)| *at != Duration::MAX)).collect();
    events.order_by_key(|event| *event);
    let mut running = BTreeSet::new();
    let mut possibilities = BTreeSet::from([Possibility::default()]);
    for (_, is_end, index) in events {
        if !is_end {
            running.insert(index);
            continue;
        }
        let mut open = Vec::from_iter(std::mem::take(&mut possibilities));
        let mut visited = BTreeSet::new();
        while let Some((state, mut done)) = open.pop() {
            if done.remove(&index) {
                possibilities.insert((state, done));
            } else if visited.insert((state.clone(), done.clone())) {
                for next in running.difference(&done) {
                    let done = || done.iter().chain([next]).copied().collect();
                    open.extend(state.after(&operations[*next]).into_iter().map(|state| (state, done())));
                }
            }
        }
        if possibilities.is_empty() {
            return Some(&operations[index]);
        }
        running.remove(&index);
    }
    None
}

impl State {
    /// Returns the states that can follow an operation. There is none if its reply is wrong in this state.
    fn after(&self, operation: &Operation) -> Vec<Self> {
        let holds = |revision| self.unseen.is_none() && revision == self.revision;
        let refusal = match (operation.request, self.value) {
            (Request::Create { .. }, Some(_)) => Some(Reply::AlreadyExists),
            (Request::Create { .. }, None) => None,
            (_, None) => Some(Reply::NotFound),
            (Request::Update { revision, .. } | Request::Delete { revision: Some(revision) }, _) => {
                (!holds(revision)).then_some(Reply::Conflict)
            }
            (Request::Get | Request::Patch { .. } | Request::Delete { revision: None }, _) => None,
        };
        let value = match operation.request {
            Request::Get => self.value,
            Request::Create { value } | Request::Update { value, .. } | Request::Patch { value } => Some(value),
            Request::Delete { .. } => None,
        };
        let change = if self.value.is_none() { Change::Created } else { Change::Modified };
        let is_write = refusal.is_none() && value != self.value && !operation.is_dry_run;
        let next =
            if is_write { Self { value, unseen: self.unseen.max(Some(change)), ..self.clone() } } else { self.clone() };
        match (&operation.reply, refusal) {
            (Reply::Unknown, _) => vec![self.clone(), next],
            (reply, Some(refusal)) => Vec::from_iter((*reply == refusal).then_some(next)),
            // A dry run of a create shows nothing about the stored objects.
            (Reply::Object(shown), None) if next.value.is_none() && value.is_some() => {
                Vec::from_iter((Some(shown.value) == value).then_some(next))
            }
            // A delete replies with the last value.
            (Reply::Object(shown), None) if Some(shown.value) == value.or(self.value) => {
                Vec::from_iter(next.seen_as(shown))
            }
            (_, None) => Vec::new(),
        }
    }

    /// Returns the state after a reply has shown its UID and revision, if those are possible.
    fn seen_as(self, shown: &Version) -> Option<Self> {
        let is_possible = match self.unseen {
            None => shown.uid == self.uid && shown.revision == self.revision,
            Some(change) => (shown.uid == self.uid) == (change == Change::Modified) && shown.revision > self.revision,
        };
        is_possible.then(|| Self { uid: shown.uid.clone(), revision: shown.revision, unseen: None, ..self })
    }
}

#[cfg(test)]
mod tests {
    use super::Reply::{AlreadyExists, Conflict, NotFound, Unknown};
    use super::Request::{Create, Delete, Get, Patch, Update};
    use super::*;

    fn object(uid: &str, revision: u64, value: u8) -> Reply {
        Reply::Object(Version { uid: uid.to_owned(), revision, value })
    }

    /// Checks operations, each with its start and end. They follow a create of the value 0 at revision 1.
    fn is_linearizable(operations: &[(u64, u64, Request, Reply)]) -> bool {
        let all = [&[(0, 1, Create { value: 0 }, object("a", 1, 0))], operations].concat();
        let operation = |(started, ended, request, reply)| {
            let [started, ended] = [started, ended].map(Duration::from_secs);
            Operation { request, is_dry_run: false, reply, started, ended }
        };
        first_violation(&Vec::from_iter(all.into_iter().map(operation))).is_none()
    }

    #[test]
    fn reply_after_a_write_must_follow_from_it() {
        for (request, reply, expected) in [
            (Get, object("a", 2, 1), true),
            (Get, object("a", 1, 0), false),
            (Get, object("b", 2, 1), false),
            (Update { revision: 1, value: 0 }, Conflict, true),
            (Update { revision: 1, value: 0 }, object("a", 1, 0), false),
            (Update { revision: 2, value: 1 }, object("a", 2, 1), true),
            (Update { revision: 2, value: 0 }, Conflict, false),
            (Patch { value: 0 }, object("a", 3, 0), true),
            (Patch { value: 0 }, object("a", 1, 0), false),
            (Patch { value: 0 }, object("a", 4, 2), false),
            (Patch { value: 1 }, object("a", 3, 1), false),
            (Delete { revision: Some(1) }, Conflict, true),
            (Delete { revision: Some(1) }, NotFound, false),
            (Delete { revision: None }, object("a", 3, 1), true),
            (Create { value: 1 }, AlreadyExists, true),
            (Create { value: 1 }, Conflict, false),
        ] {
            let history = [(2, 3, Patch { value: 1 }, object("a", 2, 1)), (4, 5, request, reply)];
            assert_eq!(is_linearizable(&history), expected, "{history:?}");
        }
    }

    #[test]
    fn concurrent_and_unknown_writes_take_effect_once() {
        let read = |at, revision, value| (at, at + 1, Get, object("a", revision, value));
        for reply in [object("a", 2, 1), Unknown] {
            let write = (2, 9, Patch { value: 1 }, reply);
            assert!(is_linearizable(&[write.clone(), read(3, 1, 0), read(5, 2, 1)]));
            assert!(!is_linearizable(&[write.clone(), read(3, 2, 1), read(5, 1, 0)]));
            assert!(!is_linearizable(&[write, read(3, 2, 1), read(5, 3, 1)]));
        }
        assert!(is_linearizable(&[(2, 3, Patch { value: 1 }, Unknown), read(5, 1, 0)]));
    }

    #[test]
    fn reused_name_has_a_new_uid() {
        let delete = (2, 3, Delete { revision: Some(1) }, object("a", 2, 0));
        assert!(is_linearizable(&[delete.clone(), (4, 5, Create { value: 0 }, object("b", 3, 0))]));
        assert!(!is_linearizable(&[delete, (4, 5, Create { value: 0 }, object("a", 3, 0))]));
    }
}
