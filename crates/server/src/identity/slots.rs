//! Limits the number of open connections. Each connection holds a slot, and each class of caller has its own limit.
//!
//! A flood of connections from one class therefore cannot starve the other classes. It also cannot use up the file
//! descriptors that the process needs for its log.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use rustix::process::{Resource, getrlimit};
use tokio::sync::oneshot;

use super::Caller;

/// Maximum numbers of open connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// Connections that are still in the handshake. Above the limit, the oldest is closed.
    pub handshaking: usize,
    /// Connections of anonymous callers. Above the limit, the oldest is closed.
    pub anonymous: usize,
    /// Connections of each user. Above the limit, new connections are rejected.
    pub per_user: usize,
    /// Connections of all authenticated users.
    pub authenticated: usize,
    /// The part of `authenticated` that is reserved for other apiservers and for administrators.
    pub reserved: usize,
}

impl Limits {
    /// Derives the limits from this process's file descriptor limit, leaving some descriptors for other uses.
    #[must_use]
    pub fn of_process() -> Self {
        let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
        Self::of_files(usize::try_from(files).unwrap_or(usize::MAX))
    }

    fn of_files(files: usize) -> Self {
        let own = (files / 4).min(512);
        let rest = files.saturating_sub(own);
        let authenticated = (rest / 2).min(16_384);
        Self {
            handshaking: (rest / 4).clamp(1, 512),
            anonymous: (rest / 4).clamp(1, 256),
            per_user: (authenticated / 4).max(1),
            authenticated,
            reserved: (authenticated / 8).min(256),
        }
    }
}

/// The connection slots of a process. Clones share the slots.
#[derive(Clone)]
pub struct Slots {
    limits: Limits,
    taken: Arc<Mutex<Taken>>,
}

#[derive(Default)]
struct Taken {
    next: u64,
    /// Ordered by age. Dropping a sender closes its connection.
    handshaking: BTreeMap<u64, oneshot::Sender<()>>,
    anonymous: BTreeMap<u64, oneshot::Sender<()>>,
    users: HashMap<String, usize>,
    authenticated: usize,
}

/// The kind of connection that holds a slot.
enum Holder {
    Handshaking(u64),
    Anonymous(u64),
    User(String),
}

/// A connection slot, which is released on drop.
pub struct Slot {
    taken: Arc<Mutex<Taken>>,
    holder: Holder,
}

/// Completes when the connection is evicted. `None` for authenticated users, who are never evicted.
pub type Closed = Option<oneshot::Receiver<()>>;

fn locked(taken: &Mutex<Taken>) -> MutexGuard<'_, Taken> {
    taken.lock()
}

/// Adds a connection, and evicts the oldest if there are more than `limit`.
fn push(connections: &mut BTreeMap<u64, oneshot::Sender<()>>, number: u64, limit: usize) -> Closed {
    let (close, closed) = oneshot::channel();
    connections.insert(number, close);
    if connections.len() > limit {
        connections.pop_first();
    }
    Some(closed)
}

impl Slots {
    /// Creates the slots, all free.
    #[must_use]
    pub fn new(limits: Limits) -> Self {
        Self { limits, taken: Arc::default() }
    }

    /// Returns the limits.
    #[must_use]
    pub fn limits(&self) -> Limits {
        self.limits
    }

    /// Takes a slot for a connection that is still in the handshake.
    pub fn acquire_for_handshake(&self) -> (Slot, Closed) {
        let mut taken = locked(&self.taken);
        let number = taken.next;
        taken.next = taken.next.saturating_add(1);
        let closed = push(&mut taken.handshaking, number, self.limits.handshaking);
        (Slot { taken: self.taken.clone(), holder: Holder::Handshaking(number) }, closed)
    }

    /// Takes a slot for a connection of `caller`. Returns `None` if no slot is available.
    pub fn acquire(&self, caller: &Caller) -> Option<(Slot, Closed)> {
        let mut taken = locked(&self.taken);
        if !caller.is_authenticated() {
            let number = taken.next;
            taken.next = taken.next.saturating_add(1);
            let closed = push(&mut taken.anonymous, number, self.limits.anonymous);
            return Some((Slot { taken: self.taken.clone(), holder: Holder::Anonymous(number) }, closed));
        }
        let limit = if caller.is_master() {
            self.limits.authenticated
        } else {
            self.limits.authenticated.saturating_sub(self.limits.reserved)
        };
        let own = taken.users.get(caller.user()).copied().unwrap_or(0);
        if taken.authenticated >= limit || own >= self.limits.per_user {
            return None;
        }
        taken.authenticated = taken.authenticated.saturating_add(1);
        taken.users.insert(caller.user().to_owned(), own.saturating_add(1));
        let holder = Holder::User(caller.user().to_owned());
        Some((Slot { taken: self.taken.clone(), holder }, None))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut taken = locked(&self.taken);
        match &self.holder {
            Holder::Handshaking(number) => drop(taken.handshaking.remove(number)),
            Holder::Anonymous(number) => drop(taken.anonymous.remove(number)),
            Holder::User(user) => {
                taken.authenticated = taken.authenticated.saturating_sub(1);
                let left = taken.users.get_mut(user).map_or(0, |own| {
                    *own = own.saturating_sub(1);
                    *own
                });
                if left == 0 {
                    taken.users.remove(user);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: Limits = Limits { handshaking: 2, anonymous: 2, per_user: 2, authenticated: 6, reserved: 2 };

    fn is_closed(closed: &mut Closed) -> bool {
        closed.as_mut().is_some_and(|closed| closed.try_recv() == Err(oneshot::error::TryRecvError::Closed))
    }

    #[test]
    fn oldest_unauthenticated_connection_is_evicted() {
        let slots = Slots::new(LIMITS);
        for take in [
            |slots: &Slots| slots.acquire_for_handshake(),
            |slots: &Slots| slots.acquire(&Caller::anonymous()).unwrap(),
        ] {
            let (first, mut first_closed) = take(&slots);
            let (_second, mut second_closed) = take(&slots);
            assert!(!is_closed(&mut first_closed));
            let (_third, mut third_closed) = take(&slots);
            assert!(is_closed(&mut first_closed) && !is_closed(&mut second_closed) && !is_closed(&mut third_closed));
            drop(first);
            assert!(!is_closed(&mut second_closed), "the evicted slot was already reused");
        }
    }

    #[test]
    fn per_user_limit_and_admin_reserve_are_enforced() {
        let slots = Slots::new(LIMITS);
        let take = |user: &str, groups: &[&str]| slots.acquire(&Caller::new(user, groups));
        let ann = [take("ann", &[]).unwrap(), take("ann", &[]).unwrap()];
        assert!(take("ann", &[]).is_none());
        let _bob = [take("bob", &[]).unwrap(), take("bob", &[]).unwrap()];
        assert!(take("carl", &[]).is_none(), "the rest is reserved");
        let _admin = [take("admin", &["system:masters"]).unwrap(), take("admin", &["system:masters"]).unwrap()];
        assert!(slots.acquire(&Caller::member()).is_none(), "all are taken");
        drop(ann);
        assert!(slots.acquire(&Caller::member()).is_some() && take("ann", &[]).is_none());
    }

    #[test]
    fn limits_leave_spare_file_descriptors() {
        for files in [64, 256, 1_024, 4_096, 1_048_576, usize::MAX] {
            let Limits { handshaking, anonymous, authenticated, reserved, .. } = Limits::of_files(files);
            assert!(handshaking + anonymous + authenticated <= files - (files / 4).min(512), "{files}");
            assert!(reserved < authenticated, "{files}");
        }
    }
}
