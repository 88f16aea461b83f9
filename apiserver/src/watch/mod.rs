//! Watches: all changes of a collection after a revision, in order, each exactly once.
//!
//! A watch has no queue of its own. It reads the store's shared history of changes from its own position. If the
//! history no longer reaches back to that position, the watch ends with 410 Expired.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use squall_api::Error;
use squall_api::timing::later;
use squall_server::traces::tracer;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::authorization::network_fields_of;
use crate::conversion::convert_entries;
use crate::keys;
use crate::registry::{Freshness, Registry, Selection, WatchStart, definition_key};
use crate::request::ServedKind;
use crate::store::{Change, Entry, Limit, Revision};

/// The maximum batch read from the history and sent at once. It bounds the memory that a slow client holds.
const BATCH_LIMIT: Limit = Limit { count: 256, bytes: 16 << 10 };
/// The maximum number of open watches on one apiserver.
const MAX_WATCHES: i64 = 16_384;
/// Interval of bookmarks, for clients that request them.
const BOOKMARK_INTERVAL: Duration = Duration::from_secs(5);
/// The interval for clients that reopen the watch when they need a bookmark. It is that of Kubernetes.
const RARE_BOOKMARK_INTERVAL: Duration = Duration::from_secs(60);

/// The type of a watch event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventType {
    /// The object is new, or now matches the selectors.
    Added,
    /// The object has changed.
    Modified,
    /// The object was deleted, or no longer matches the selectors.
    Deleted,
}

/// An event to send to a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// A changed object, as it is stored.
    Object {
        /// The type of the event.
        event_type: EventType,
        /// Current value, or the last one if the object is gone.
        value: Bytes,
        /// Revision of the change.
        revision: Revision,
    },
    /// Everything up to a revision has been sent.
    Bookmark {
        /// The last revision that is covered.
        revision: Revision,
        /// Whether all initial objects have been sent.
        initial_events_end: bool,
    },
}

impl Event {
    fn bytes(&self) -> usize {
        match self {
            Self::Object { value, .. } => value.len(),
            Self::Bookmark { .. } => 0,
        }
    }
}

/// One client's watch.
pub struct Watcher {
    registry: Registry,
    selection: Selection,
    /// The revision of the last change that may be relevant to this watch.
    relevant: watch::Receiver<Revision>,
    /// The revisions of the last namespace change and the last leader election. After such a change, every watch sends
    /// a bookmark: see [`is_barrier`].
    barriers: [watch::Receiver<Revision>; 2],
    /// Notified when idle watches must advance their position, before the history drops it.
    catch_up: watch::Receiver<u64>,
    /// Becomes true when this apiserver loses contact with the quorum.
    lost: watch::Receiver<bool>,
    /// Everything up to this revision has been read.
    position: Revision,
    /// Everything up to this revision has been sent.
    last_sent: Revision,
    bookmarks: bool,
    bookmark_interval: Duration,
    /// When the next bookmark is due.
    bookmark_at: Instant,
    /// When the watch ends.
    deadline: Instant,
    initial: VecDeque<Event>,
    /// The requested version, if objects must be converted to it.
    convert_to: Option<ServedKind>,
    /// Whether the client may only see the network fields of pods.
    is_reduced: bool,
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.registry.member().metrics().watchers.dec();
    }
}

impl Watcher {
    /// Starts a watch at the requested position.
    pub async fn start(
        registry: Registry,
        selection: Selection,
        start: WatchStart,
        bookmarks: bool,
        deadline: Instant,
    ) -> Result<Self, Error> {
        if registry.member().metrics().watchers.get() >= MAX_WATCHES {
            return Err(Error::too_many_requests("too many watches are open, please try again later"));
        }
        let view = registry.member().view();
        let lost = registry.contact_lost();
        // A watch of a custom kind must also see changes to the CRD, which is in another collection.
        let relevant = match &selection.served.version {
            Some(_) => view.watch_activity(),
            None => view.watch_collection(&selection.prefix),
        };
        let barriers = [keys::NAMESPACES, keys::FENCES].map(|prefix| view.watch_collection(prefix));
        let catch_up = view.watch_catch_up();
        if *lost.borrow() {
            return Err(Error::no_quorum());
        }
        registry.member().metrics().watchers.inc();
        let mut watcher = Self {
            registry,
            selection,
            relevant,
            barriers,
            catch_up,
            lost,
            position: 0,
            last_sent: 0,
            bookmarks,
            bookmark_interval: BOOKMARK_INTERVAL,
            bookmark_at: later(Instant::now(), BOOKMARK_INTERVAL),
            deadline,
            initial: VecDeque::new(),
            convert_to: None,
            is_reduced: false,
        };
        match start {
            WatchStart::Initial(freshness) => watcher.list(freshness).await?,
            WatchStart::Now(freshness) => watcher.position = watcher.registry.state(freshness).await?.revision(),
            WatchStart::After(revision) => {
                watcher.position = revision;
                watcher.registry.wait_for_revision(revision).await?;
                // Read the history once, so that an expired revision is reported immediately.
                watcher.changes()?;
            }
        }
        watcher.last_sent = watcher.position;
        Ok(watcher)
    }

    async fn list(&mut self, freshness: Freshness) -> Result<(), Error> {
        let state = self.registry.state(freshness).await?;
        Registry::check_definition_current(&state, &self.selection.served)?;
        self.position = state.revision();
        for (_, entry) in self.selection.candidates(&state, "") {
            if self.registry.selects(&self.selection, &entry.value).await? {
                self.initial.push_back(Event::Object {
                    event_type: EventType::Added,
                    value: entry.value.clone(),
                    revision: entry.mod_revision,
                });
            }
        }
        if self.bookmarks {
            self.initial.push_back(Event::Bookmark { revision: self.position, initial_events_end: true });
        }
        Ok(())
    }

    fn next_initial(&mut self) -> Vec<Event> {
        let mut bytes = 0;
        let within = self.initial.iter().take(BATCH_LIMIT.count).take_while(|event| {
            let is_within_limit = bytes < BATCH_LIMIT.bytes;
            bytes = bytes.saturating_add(event.bytes());
            is_within_limit
        });
        let count = within.count();
        self.initial.drain(..count).collect()
    }

    fn changes(&self) -> Result<Vec<Change>, Error> {
        let changes = self.registry.member().view().changes_after(self.position, BATCH_LIMIT);
        changes.map_err(|oldest| Error::expired(self.position, oldest))
    }

    /// Converts objects to `served` before they are returned.
    #[must_use]
    pub fn convert_to(mut self, served: ServedKind) -> Self {
        self.convert_to = Some(served);
        self
    }

    /// Passes pods through [`network_fields_of`] before they are returned.
    #[must_use]
    pub fn reduce_to_network_fields(mut self) -> Self {
        self.is_reduced = true;
        self
    }

    /// Sends a bookmark as soon as the watch has caught up. After that, bookmarks are rare.
    #[must_use]
    pub fn with_rare_bookmarks(mut self) -> Self {
        (self.bookmark_at, self.bookmark_interval) = (Instant::now(), RARE_BOOKMARK_INTERVAL);
        self
    }

    /// Returns the revision up to which everything has been read.
    #[must_use]
    pub const fn position(&self) -> Revision {
        self.position
    }

    /// Returns the kind of the watched objects, as the client sees them.
    #[must_use]
    pub fn served(&self) -> &ServedKind {
        self.convert_to.as_ref().unwrap_or(&self.selection.served)
    }

    /// Waits for the next events and returns them, never an empty list. Returns `None` when the watch has ended.
    pub async fn next(&mut self) -> Result<Option<Vec<Event>>, Error> {
        let mut events = self.next_stored().await?;
        for event in events.iter_mut().flatten().filter(|_| self.is_reduced) {
            if let Event::Object { value, .. } = event {
                *value = network_fields_of(value)?;
            }
        }
        match (events, &self.convert_to) {
            (Some(events), Some(to)) => self.converted(events, to).await.map(Some),
            (events, _) => Ok(events),
        }
    }

    async fn converted(&self, mut events: Vec<Event>, to: &ServedKind) -> Result<Vec<Event>, Error> {
        let entry = |event: &Event| match event {
            Event::Object { value, revision, .. } => {
                Some(Entry { value: value.clone(), create_revision: *revision, mod_revision: *revision })
            }
            Event::Bookmark { .. } => None,
        };
        let entries = events.iter().filter_map(entry).collect();
        let converted = convert_entries(&self.registry, entries, &self.selection.served, to).await?;
        let values = events.iter_mut().filter_map(|event| match event {
            Event::Object { value, .. } => Some(value),
            Event::Bookmark { .. } => None,
        });
        for (value, entry) in values.zip(converted) {
            *value = entry.value;
        }
        Ok(events)
    }

    async fn next_stored(&mut self) -> Result<Option<Vec<Event>>, Error> {
        if !self.initial.is_empty() {
            return Ok(Some(self.next_initial()));
        }
        while Instant::now() < self.deadline {
            if self.skip_if_unchanged() {
                if let Some(bookmark) = self.wait().await? {
                    return Ok(Some(vec![bookmark]));
                }
                continue;
            }
            let changes = self.changes().inspect_err(|_| {
                self.registry.member().metrics().dropped_watchers.inc();
            })?;
            let mut events = Vec::new();
            for change in &changes {
                if self.replaces_definition(change) {
                    // Kubernetes also ends the watch when the CRD changes. The client restarts it with the new schema.
                    self.deadline = Instant::now();
                    return Ok((!events.is_empty()).then_some(events));
                }
                self.position = change.revision;
                if let Some(event) = self.event(change).await? {
                    self.last_sent = change.revision;
                    events.push(event);
                }
                if is_barrier(change) {
                    self.bookmark_at = Instant::now();
                }
            }
            if !events.is_empty() {
                return Ok(Some(events));
            }
            if changes.is_empty()
                && let Some(bookmark) = self.wait().await?
            {
                return Ok(Some(vec![bookmark]));
            }
        }
        Ok(None)
    }

    /// Returns whether nothing relevant to this watch has changed. If so, advances to the current revision without
    /// reading the history.
    fn skip_if_unchanged(&mut self) -> bool {
        // Read the store's revision before the notification channels, because every change up to that revision has
        // already been notified. Later changes are seen on the next call.
        let current = self.registry.member().view().state().revision();
        let barriers = self.barriers.each_mut().map(|barriers| *barriers.borrow_and_update());
        let relevant = *self.relevant.borrow_and_update();
        if self.selection.served.version.is_some() || relevant > self.position {
            return false;
        }
        if barriers.into_iter().any(|barriers| barriers > self.position) {
            self.bookmark_at = Instant::now();
        }
        self.position = self.position.max(current);
        true
    }

    /// Returns whether a change replaces the CRD of the watched kind.
    fn replaces_definition(&self, change: &Change) -> bool {
        let served = &self.selection.served;
        served
            .version
            .as_ref()
            .is_some_and(|version| change.revision > version.revision() && *change.key == *definition_key(served.kind))
    }

    /// Waits for a change, or until a bookmark is due. The last bookmark comes when the watch ends.
    async fn wait(&mut self) -> Result<Option<Event>, Error> {
        let due = self.bookmark_at.min(self.deadline);
        let [namespaces, elections] = &mut self.barriers;
        let changed = tokio::select! {
            changed = self.relevant.changed() => Some(changed),
            changed = namespaces.changed() => Some(changed),
            changed = elections.changed() => Some(changed),
            changed = self.catch_up.changed() => {
                // Without a bookmark, the client could soon not resume from its last revision.
                self.bookmark_at = self.bookmark_at.min(later(Instant::now(), BOOKMARK_INTERVAL));
                Some(changed)
            }
            _ = self.lost.wait_for(|lost| *lost) => return Err(Error::no_quorum()),
            () = tokio::time::sleep_until(due) => None,
        };
        if let Some(changed) = changed {
            return changed.map(|()| None).map_err(|_| Error::unavailable("the apiserver is shutting down"));
        }
        self.bookmark_at = later(Instant::now(), self.bookmark_interval);
        let should_send = self.bookmarks && self.position > self.last_sent;
        self.last_sent = self.position;
        Ok(should_send.then_some(Event::Bookmark { revision: self.position, initial_events_end: false }))
    }

    async fn matches(&self, value: Option<&Bytes>) -> Result<bool, Error> {
        match value {
            Some(value) => self.registry.selects(&self.selection, value).await,
            None => Ok(false),
        }
    }

    /// Translates a change to an event for this client. An object that stops matching the selectors is reported as
    /// deleted. An object that starts matching is reported as added.
    async fn event(&self, change: &Change) -> Result<Option<Event>, Error> {
        if !change.key.starts_with(&self.selection.prefix) {
            return Ok(None);
        }
        let previous = change.previous.as_ref().map(|entry| &entry.value);
        let before = self.matches(previous).await?;
        let after = self.matches(change.value.as_ref()).await?;
        let (event_type, value) = match (before, after) {
            (false, false) => return Ok(None),
            (false, true) => (EventType::Added, change.value.as_ref()),
            (true, true) => (EventType::Modified, change.value.as_ref()),
            (true, false) => (EventType::Deleted, previous),
        };
        if let Some(tracer) = tracer() {
            tracer.record_delivery(change.revision, vec![("collection", self.selection.prefix.clone())]);
        }
        Ok(value.map(|value| Event::Object { event_type, value: value.clone(), revision: change.revision }))
    }
}

/// Returns whether this change is a barrier: a change that controllers wait for on all of their watches. Every watch
/// sends a bookmark immediately after a barrier, so that the wait is short. There are two cases:
///
/// - A leader election. The new leader must see all writes of its predecessors before it acts.
/// - A namespace change. A namespace can only be removed once it is known to be empty.
fn is_barrier(change: &Change) -> bool {
    let is_election = || {
        change.key.starts_with(keys::FENCES)
            && change.previous.as_ref().map(|entry| &entry.value) != change.value.as_ref()
    };
    change.key.starts_with(keys::NAMESPACES) || is_election()
}
