//! The state that the readers and watchers of this apiserver see. It is updated once per batch of changes.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use arc_swap::ArcSwap;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use super::history::{Change, History, Limit};
use super::notifier::{self, CollectionNotifier};
use super::requests::RecentRequests;
use super::state::State;
use super::transaction::Revision;
use crate::keys;

/// Number of transactions for which the checksum of the state is kept.
const RECENT_HASHES: usize = 512;
/// Size of the changes that are kept for watches and for the next pages of lists.
const HISTORY_BYTES: usize = 16 << 20;
/// The history size per key in the store. A large cluster gets a history larger than [`HISTORY_BYTES`], because more
/// changes happen while one of its lists is being read.
const HISTORY_BYTES_PER_KEY: usize = 512;
/// Idle watches are woken each time this many bytes of changes have been added, so that they advance before the history
/// drops their position.
const CATCH_UP_BYTES: usize = HISTORY_BYTES / 8;

/// The latest state, the latest changes, and channels that announce new changes. Only the code that applies
/// transactions writes to the view.
#[derive(Debug)]
pub struct View {
    state: ArcSwap<State>,
    history: Mutex<History>,
    requests: Mutex<RecentRequests>,
    recent_hashes: Mutex<VecDeque<(Revision, u64)>>,
    revision: watch::Sender<Revision>,
    notifier: CollectionNotifier,
    /// The revision of the last change to anything except a Lease.
    activity: watch::Sender<Revision>,
    /// A counter that is incremented after every [`CATCH_UP_BYTES`] of changes. This wakes idle watches long before the
    /// history drops those changes.
    catch_up: watch::Sender<u64>,
    bytes_since_catch_up: AtomicUsize,
    applied_index: watch::Sender<u64>,
}

impl View {
    /// Creates a view of a state and the last changes that led to it.
    #[must_use]
    pub fn new(state: State, requests: RecentRequests, changes: Vec<Change>, applied_index: u64) -> Self {
        Self {
            requests: Mutex::new(requests),
            recent_hashes: Mutex::default(),
            history: Mutex::new(History::resumed(changes, state.revision(), HISTORY_BYTES)),
            revision: watch::Sender::new(state.revision()),
            notifier: CollectionNotifier::default(),
            activity: watch::Sender::new(state.revision()),
            catch_up: watch::Sender::default(),
            bytes_since_catch_up: AtomicUsize::new(0),
            applied_index: watch::Sender::new(applied_index),
            state: ArcSwap::from_pointee(state),
        }
    }

    /// Returns the remembered requests. Only the state machine changes them.
    pub fn requests(&self) -> MutexGuard<'_, RecentRequests> {
        self.requests.lock()
    }

    /// Records the checksum of the state after a transaction.
    pub fn record_hash(&self, state: &State) {
        let mut recent = self.recent_hashes.lock();
        if recent.len() == RECENT_HASHES {
            recent.pop_front();
        }
        recent.push_back((state.revision(), state.hash()));
    }

    /// Returns the revision and the checksum of the state after each of the last transactions, oldest first.
    #[must_use]
    pub fn recent_hashes(&self) -> Vec<(Revision, u64)> {
        self.recent_hashes.lock().iter().copied().collect()
    }

    /// Returns the state at a revision. If that revision is no longer available, the error holds the oldest available
    /// revision.
    pub fn state_at(&self, revision: Revision) -> Result<Arc<State>, Revision> {
        let state = self.state();
        if state.revision() == revision {
            return Ok(state);
        }
        let mut changes = self.changes_after(revision, Limit::NONE)?;
        // The history may be ahead of the state that was read.
        changes.retain(|change| change.revision <= state.revision());
        Ok(Arc::new(state.before(revision, &changes)))
    }

    /// Returns the current state.
    #[must_use]
    pub fn state(&self) -> Arc<State> {
        self.state.load_full()
    }

    /// Returns the changes after a revision, up to a limit; see [`History::after`].
    pub fn changes_after(&self, revision: Revision, limit: Limit) -> Result<Vec<Change>, Revision> {
        self.history().after(revision, limit)
    }

    /// Returns the change at a revision or, if that has been compacted, the oldest change.
    #[must_use]
    pub fn first_change_since(&self, revision: Revision) -> Option<Change> {
        self.history().first_since(revision).cloned()
    }

    /// Returns a receiver of the store's revision.
    #[must_use]
    pub fn watch_revision(&self) -> watch::Receiver<Revision> {
        self.revision.subscribe()
    }

    /// Returns a receiver that is notified of every change except those to Leases, which even an idle cluster renews
    /// constantly.
    #[must_use]
    pub fn watch_activity(&self) -> watch::Receiver<Revision> {
        self.activity.subscribe()
    }

    /// Returns a receiver of the revision of the last change in the collection that contains `key`.
    ///
    /// Once a revision is visible in the state, every change up to it has already been reported here.
    #[must_use]
    pub fn watch_collection(&self, key: &str) -> watch::Receiver<Revision> {
        self.notifier.subscribe(key, || self.history().newest())
    }

    /// Returns a receiver that periodically wakes idle watches. They then advance to the current revision, and so never
    /// fall behind the history.
    #[must_use]
    pub fn watch_catch_up(&self) -> watch::Receiver<u64> {
        self.catch_up.subscribe()
    }

    /// Returns a receiver of the index of the last applied log entry.
    #[must_use]
    pub fn watch_applied(&self) -> watch::Receiver<u64> {
        self.applied_index.subscribe()
    }

    /// Publishes a new state and the changes that led to it.
    pub fn publish(&self, state: State, changes: Vec<Change>, applied_index: u64) {
        let revision = state.revision();
        // Update the history and the notifier before the state: a reader that sees the revision must find its changes.
        let reported: Vec<(Arc<str>, Revision)> = changes.iter().filter_map(notifier::notification_for).collect();
        let bytes = changes.iter().map(Change::bytes).fold(0, usize::saturating_add);
        {
            let mut history = self.history();
            history.set_max_bytes(HISTORY_BYTES.max(state.len().saturating_mul(HISTORY_BYTES_PER_KEY)));
            history.extend(changes);
        }
        self.notifier.notify(&reported);
        self.state.store(Arc::new(state));
        self.revision.send_replace(revision);
        if let Some((_, revision)) = reported.iter().rfind(|(key, _)| !key.starts_with(keys::LEASES)) {
            self.activity.send_replace(*revision);
        }
        self.applied_index.send_replace(applied_index);
        if self.bytes_since_catch_up.fetch_add(bytes, Ordering::Relaxed).saturating_add(bytes) >= CATCH_UP_BYTES {
            self.bytes_since_catch_up.store(0, Ordering::Relaxed);
            self.catch_up.send_modify(|catch_up| *catch_up = catch_up.wrapping_add(1));
        }
    }

    /// Returns the last changes, up to a number of bytes.
    #[must_use]
    pub fn last_changes(&self, max_bytes: usize) -> Vec<Change> {
        self.history().tail(max_bytes)
    }

    /// Publishes a complete state from a snapshot, with the last changes that led to it.
    pub fn replace(&self, state: State, requests: RecentRequests, changes: Vec<Change>, applied_index: u64) {
        *self.requests() = requests;
        *self.history() = History::resumed(changes, state.revision(), HISTORY_BYTES);
        let revision = state.revision();
        self.notifier.notify_all(revision);
        self.publish(state, Vec::new(), applied_index);
        self.activity.send_replace(revision);
    }

    fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock()
    }
}
