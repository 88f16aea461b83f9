//! Wakes only the watchers of the collection that changed. A controller-manager has dozens of watches, and a write
//! usually concerns just one of them.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use super::history::Change;
use super::transaction::Revision;

/// For each collection that has subscribers, a channel with the revision of the collection's last change.
#[derive(Debug, Default)]
pub struct CollectionNotifier(Mutex<BTreeMap<Box<str>, watch::Sender<Revision>>>);

/// Returns the collection of a key, for example `deployments.apps`.
fn collection_of(key: &str) -> &str {
    key.split_once('/').map_or(key, |(collection, _)| collection)
}

/// Returns the key and revision to notify for a change. Internal keys, which start with `@`, are skipped if they are
/// rewritten with the same value.
pub fn notification_for(change: &Change) -> Option<(Arc<str>, Revision)> {
    let is_new = || change.previous.as_ref().map(|entry| &entry.value) != change.value.as_ref();
    (!change.key.starts_with('@') || is_new()).then(|| (change.key.clone(), change.revision))
}

impl CollectionNotifier {
    fn map(&self) -> MutexGuard<'_, BTreeMap<Box<str>, watch::Sender<Revision>>> {
        self.0.lock()
    }

    /// Subscribes to the collection of `key`. If the collection has no channel yet, `latest` supplies the initial
    /// revision. That revision must cover every change that has already been notified.
    pub fn subscribe(&self, key: &str, latest: impl FnOnce() -> Revision) -> watch::Receiver<Revision> {
        let mut map = self.map();
        let collection = collection_of(key);
        if let Some(sender_for_collection) = map.get(collection) {
            return sender_for_collection.subscribe();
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
        notification_for(&Change { revision, key: key.into(), previous: None, value, author: Bytes::new() }).unwrap()
    }

    #[test]
    fn change_wakes_only_subscribers_of_its_collection() {
        let notifier = CollectionNotifier::default();
        let mut pods = notifier.subscribe("pods/a/", || 3);
        let mut nodes = notifier.subscribe("nodes/", || 3);
        assert_eq!((*pods.borrow_and_update(), *nodes.borrow_and_update()), (3, 3));
        notifier.notify(&[change("pods/a/x", 4), change("leases/b/y", 5)]);
        assert!(pods.has_changed().unwrap() && !nodes.has_changed().unwrap());
        assert_eq!((*pods.borrow_and_update(), *notifier.subscribe("pods/", || 9).borrow()), (4, 4));
        notifier.notify_all(7);
        assert_eq!((*pods.borrow(), *nodes.borrow()), (7, 7));
    }

    #[test]
    fn unchanged_internal_key_is_not_notified() {
        let value = Bytes::from_static(b"leader");
        let entry = Entry { value: value.clone(), create_revision: 1, mod_revision: 1 };
        let rewrite = |key: &str| Change {
            revision: 2,
            key: key.into(),
            previous: Some(entry.clone()),
            value: Some(value.clone()),
            author: Bytes::new(),
        };
        assert!(notification_for(&rewrite("@fence/a/b")).is_none() && notification_for(&rewrite("pods/a/b")).is_some());
    }
}
