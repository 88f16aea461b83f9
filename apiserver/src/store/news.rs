//! Wakes only the watchers of the collection that changed. A controller-manager has dozens of watches, and a write
//! usually concerns just one.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use super::history::Change;
use super::transaction::Revision;

/// The revision of the last change of each collection that has been subscribed to.
#[derive(Debug, Default)]
pub struct News(Mutex<BTreeMap<Box<str>, watch::Sender<Revision>>>);

/// Returns the collection of a key: `deployments.apps`.
fn collection_of(key: &str) -> &str {
    key.split_once('/').map_or(key, |(collection, _)| collection)
}

/// Returns the key and revision to notify for a change. Internal keys, which start with `@`, are skipped if they are
/// rewritten with the same value.
pub fn of(change: &Change) -> Option<(Arc<str>, Revision)> {
    let is_new = || change.previous.as_ref().map(|entry| &entry.value) != change.value.as_ref();
    (!change.key.starts_with('@') || is_new()).then(|| (change.key.clone(), change.revision))
}

impl News {
    fn map(&self) -> MutexGuard<'_, BTreeMap<Box<str>, watch::Sender<Revision>>> {
        self.0.lock()
    }

    /// Subscribes to the collection of `key`. `latest` returns the revision of the last change that may already have
    /// been notified.
    pub fn follow(&self, key: &str, latest: impl FnOnce() -> Revision) -> watch::Receiver<Revision> {
        let mut map = self.map();
        let collection = collection_of(key);
        if let Some(known) = map.get(collection) {
            return known.subscribe();
        }
        let sender = watch::Sender::new(latest());
        let receiver = sender.subscribe();
        map.insert(collection.into(), sender);
        receiver
    }

    /// Notifies the subscribers of each change, in order.
    pub fn notify(&self, changes: &[(Arc<str>, Revision)]) {
        let map = self.map();
        for (key, revision) in changes {
            if let Some(sender) = map.get(collection_of(key)) {
                sender.send_replace(*revision);
            }
        }
    }

    /// Notifies all subscribers that anything may have changed up to `revision`.
    pub fn notify_all(&self, revision: Revision) {
        for sender in self.map().values() {
            sender.send_replace(revision);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::Entry;
    use bytes::Bytes;

    fn change(key: &str, revision: Revision) -> (Arc<str>, Revision) {
        let value = Some(Bytes::from_static(b"new"));
        of(&Change { revision, key: key.into(), previous: None, value, author: Bytes::new() }).unwrap()
    }

    #[test]
    fn a_change_wakes_those_who_follow_its_collection() {
        let news = News::default();
        let (mut pods, mut nodes) = (news.follow("pods/a/", || 3), news.follow("nodes/", || 3));
        assert_eq!((*pods.borrow_and_update(), *nodes.borrow_and_update()), (3, 3));
        news.notify(&[change("pods/a/x", 4), change("leases/b/y", 5)]);
        assert!(pods.has_changed().unwrap() && !nodes.has_changed().unwrap());
        assert_eq!((*pods.borrow_and_update(), *news.follow("pods/", || 9).borrow()), (4, 4));
        news.notify_all(7);
        assert_eq!((*pods.borrow(), *nodes.borrow()), (7, 7));
    }

    #[test]
    fn a_note_that_stays_the_same_is_no_news() {
        let value = Bytes::from_static(b"leader");
        let entry = Entry { value: value.clone(), create_revision: 1, mod_revision: 1 };
        let again = |key: &str| Change {
            revision: 2,
            key: key.into(),
            previous: Some(entry.clone()),
            value: Some(value.clone()),
            author: Bytes::new(),
        };
        assert!(of(&again("@fence/a/b")).is_none() && of(&again("pods/a/b")).is_some());
    }
}
