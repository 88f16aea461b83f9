//! Stores a cluster's changes, so that any revision can be shown again. The changes come from the journal, which is the
//! apiserver's record of every write.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use squall_api::author::Shown;
use squall_client::{Error, Journal};
use squall_journal::{Change, Player, Step};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::marks::{Mark, MarkKind, Marks, Stamp};
use crate::view::ClusterView;

/// The default size limit for the changes in a timeline, in bytes.
pub const DEFAULT_MAX_BYTES: usize = 256 << 20;
/// If no change arrives for this long, the timeline is assumed to have caught up with the journal.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);
/// The number of earlier changes that `unseen` searches.
const MAX_LOOKBACK: usize = 10_000;
/// The estimated size of a change, excluding its key and value.
const CHANGE_OVERHEAD: usize = 256;

/// The retained changes, and the view after the last change.
#[derive(Debug)]
pub struct Timeline {
    /// The size limit for the changes, in bytes.
    max_bytes: usize,
    log: Mutex<ChangeLog>,
    /// The most recently requested past view. It is cached because the next request is usually for a nearby revision.
    past: Mutex<Option<ClusterView>>,
    /// A counter that increases with each change.
    updates: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct ChangeLog {
    latest: ClusterView,
    changes: VecDeque<Arc<Change>>,
    /// The total size of the changes.
    bytes: usize,
    /// The last revision that changed a displayed object.
    last_visible_revision: u64,
    marks: Marks,
}

impl Timeline {
    /// Creates a timeline that retains up to `max_bytes` of changes. With 0, it keeps only the latest view.
    #[must_use]
    pub fn with_max_bytes(max_bytes: usize) -> Self {
        Self { max_bytes, log: Mutex::default(), past: Mutex::default(), updates: watch::Sender::new(0) }
    }

    /// Applies the steps of the journal as they arrive. Returns only on error.
    pub async fn follow(&self, mut journal: Journal) -> Error {
        loop {
            match journal.next().await {
                Ok(Some(step)) => self.apply(step, journal.player()),
                Ok(None) => {}
                Err(error) => return error,
            }
        }
    }

    /// Applies the next step of a journal.
    pub fn apply(&self, step: Step, player: &Player) {
        lock(&self.log).apply(step, player, self.max_bytes);
        self.updates.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Updates or removes an object in the latest view, without recording the change.
    pub fn put(&self, key: &Arc<str>, value: Option<&[u8]>, revision: u64) {
        let mut log = lock(&self.log);
        log.latest.put(key, value);
        log.latest.revision = log.latest.revision.max(revision);
        drop(log);
        self.updates.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Adds a mark for an event outside the store.
    pub(crate) fn mark(&self, at: Stamp, kind: MarkKind) {
        lock(&self.log).marks.add(Mark { at, kind });
    }

    /// Returns the marks, oldest first.
    pub(crate) fn marks(&self) -> Vec<Mark> {
        lock(&self.log).marks.all()
    }

    /// Returns the last revision that changed a displayed object.
    pub(crate) fn last_visible_revision(&self) -> u64 {
        lock(&self.log).last_visible_revision
    }

    /// Returns the writes that changed the view, oldest first, with the times that their authors gave.
    pub(crate) fn visible_writes(&self) -> Vec<Stamp> {
        let log = lock(&self.log);
        let visible = log.changes.iter().filter(|change| ClusterView::shows(&change.key));
        visible.map(|change| Stamp { revision: change.revision, time: change.author.time_ms }).collect()
    }

    /// Places a time by the times of the writes. A skewed clock misleads this, so it is only for what has no revision.
    pub(crate) fn estimate(&self, time: i64) -> Stamp {
        let log = lock(&self.log);
        let written = log.changes.partition_point(|change| change.author.time_ms <= time);
        let last = written.checked_sub(1).and_then(|last| log.changes.get(last));
        Stamp { revision: last.map_or(0, |change| change.revision), time }
    }

    /// Returns a counter that increases with each change.
    #[must_use]
    pub fn updates(&self) -> watch::Receiver<u64> {
        self.updates.subscribe()
    }

    /// Waits until the timeline reaches `revision` or stops growing. The journal of a long run takes a while to read.
    pub async fn wait_for_revision(&self, revision: u64) {
        let mut updates = self.updates();
        while self.with_latest(|view| view.revision) < revision {
            if !matches!(timeout(CATCH_UP_TIMEOUT, updates.changed()).await, Ok(Ok(()))) {
                return;
            }
        }
    }

    /// Calls `f` with the latest view.
    pub fn with_latest<T>(&self, f: impl FnOnce(&ClusterView) -> T) -> T {
        f(&lock(&self.log).latest)
    }

    /// Returns the range of revisions that can be shown.
    #[must_use]
    pub fn range(&self) -> RangeInclusive<u64> {
        lock(&self.log).range()
    }

    /// Returns when a revision was written, in Unix milliseconds.
    #[must_use]
    pub fn time_of(&self, revision: u64) -> Option<i64> {
        lock(&self.log).change(revision).map(|change| change.author.time_ms)
    }

    /// Calls `f` with the view at `revision` and the change that produced it. A revision outside the retained range is
    /// clamped. This can be slow, but it blocks only other readers of the past.
    pub fn with_revision<T>(&self, revision: u64, f: impl FnOnce(&ClusterView, Option<&Change>) -> T) -> T {
        let mut past = lock(&self.past);
        let (mut view, replay, change) = {
            let log = lock(&self.log);
            let range = log.range();
            let revision = revision.clamp(*range.start(), *range.end());
            let known = past.take().filter(|past| range.contains(&past.revision));
            // A view that has not seen the newest version might give that version another color.
            let known = known.filter(|past| past.palette.assignments() >= log.latest.palette.assignments());
            let view = known.unwrap_or_else(|| log.latest.clone());
            let replay = log.replay(view.revision, revision);
            (view, replay, log.change(revision).cloned())
        };
        replay.apply_to(&mut view);
        let found = f(&view, change.as_deref());
        *past = Some(view);
        found
    }

    /// Returns the earlier changes that the author of `revision` had not yet seen when it decided to write. Controllers
    /// report with each write how far their watch caches have got. Returns `None` if the author did not report this.
    #[must_use]
    pub fn unseen(&self, revision: u64) -> Option<Vec<Arc<Change>>> {
        let log = lock(&self.log);
        let change = log.change(revision)?;
        let shown = change.author.shown?;
        let earlier = log.changes.range(..log.count_until(revision.saturating_sub(1)));
        let is_unseen = |earlier: &&Arc<Change>| {
            // Exclude the author's own writes from the same reconcile pass, which report the same cache revisions.
            let is_own = earlier.author.shown == Some(shown) && earlier.author.elected == change.author.elected;
            cache_revision(&shown, &earlier.key).is_some_and(|cache_revision| earlier.revision > cache_revision)
                && !is_own
        };
        let mut unseen: Vec<_> = earlier.rev().take(MAX_LOOKBACK).filter(is_unseen).cloned().collect();
        unseen.reverse();
        Some(unseen)
    }

    /// Returns the next or previous revision that changes a displayed object.
    #[must_use]
    pub fn neighbour(&self, revision: u64, forwards: bool) -> Option<u64> {
        let log = lock(&self.log);
        let is_shown = |change: &&Arc<Change>| ClusterView::shows(&change.key);
        let found = match forwards {
            true => log.changes.range(log.count_until(revision)..).find(is_shown),
            false => log.changes.range(..log.count_until(revision.saturating_sub(1))).rev().find(is_shown),
        };
        found.map(|change| change.revision)
    }
}

/// Returns the revision that the author's cache had reached for the kind of `key`. Returns `None` for kinds whose cache
/// revision is not reported, because rollouts do not depend on them.
fn cache_revision(shown: &Shown, key: &str) -> Option<u64> {
    match key.split_once('/')?.0 {
        "pods" => Some(shown.pods),
        "replicasets.apps" => Some(shown.replica_sets),
        "deployments.apps" => Some(shown.deployments),
        "replicationcontrollers" => Some(shown.replication_controllers),
        "nodes" => Some(shown.nodes),
        _ => None,
    }
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock()
}

impl ChangeLog {
    fn apply(&mut self, step: Step, player: &Player, max_bytes: usize) {
        match step {
            // Some revisions are missing from the journal. The next step is a full state, which replaces everything
            // before the gap.
            Step::Missing(_) => {}
            Step::State => {
                *self = Self::default();
                for (key, value) in player.values() {
                    self.latest.put(key, Some(&value.bytes));
                }
                self.latest.revision = player.revision().unwrap_or(0);
                self.last_visible_revision = self.latest.revision;
            }
            Step::Changed(change) => {
                self.marks.apply(&change, &mut self.latest);
                if ClusterView::shows(&change.key) {
                    self.last_visible_revision = change.revision;
                }
                self.latest.revision = change.revision;
                self.bytes = self.bytes.saturating_add(size(&change));
                self.changes.push_back(change.into());
                while self.bytes > max_bytes
                    && let Some(oldest) = self.changes.pop_front()
                {
                    self.bytes = self.bytes.saturating_sub(size(&oldest));
                }
            }
        }
    }

    fn range(&self) -> RangeInclusive<u64> {
        let first = self.changes.front().map_or(self.latest.revision, |change| change.revision.saturating_sub(1));
        first..=self.latest.revision
    }

    /// Returns the number of changes up to and including `revision`.
    fn count_until(&self, revision: u64) -> usize {
        self.changes.partition_point(|change| change.revision <= revision)
    }

    fn change(&self, revision: u64) -> Option<&Arc<Change>> {
        self.changes.get(self.count_until(revision).checked_sub(1)?).filter(|change| change.revision == revision)
    }

    fn replay(&self, from: u64, to: u64) -> Replay {
        let start = self.count_until(from);
        let end = self.count_until(to);
        let changes = match start <= end {
            true => self.changes.range(start..end).cloned().collect(),
            false => self.changes.range(end..start).rev().cloned().collect(),
        };
        Replay { to, is_forwards: start <= end, changes }
    }
}

/// The changes between two revisions, in the order in which they are applied or undone.
struct Replay {
    to: u64,
    is_forwards: bool,
    changes: Vec<Arc<Change>>,
}

impl Replay {
    fn apply_to(self, view: &mut ClusterView) {
        for change in &self.changes {
            let value = if self.is_forwards { &change.value } else { &change.previous };
            view.put(&change.key, value.as_ref().map(|value| &*value.bytes));
        }
        view.revision = self.to;
    }
}

fn size(change: &Change) -> usize {
    // The previous value is already counted with an earlier change.
    change
        .value
        .as_ref()
        .map_or(0, |value| value.bytes.len())
        .saturating_add(change.key.len())
        .saturating_add(CHANGE_OVERHEAD)
}

#[cfg(test)]
mod tests {
    use squall_api::Described;
    use squall_api::core::v1::Node;
    use squall_journal::{Author, Value};

    use super::*;

    /// Returns a change that writes the node `name`, or deletes it if `is_cordoned` is `None`.
    fn change(revision: u64, name: &str, previous: Option<&Value>, is_cordoned: Option<bool>) -> Change {
        let encoded = |is_cordoned| {
            let mut node = Node::default();
            name.clone_into(&mut node.metadata.name);
            node.spec.unschedulable = is_cordoned;
            Value { bytes: node.to_protobuf().into(), create_revision: 1, mod_revision: revision }
        };
        let key = format!("nodes/{name}").into();
        let value = is_cordoned.map(encoded);
        Change { revision, key, previous: previous.cloned(), value, author: Author::default() }
    }

    #[test]
    fn unseen_lists_changes_missing_from_author_cache() {
        let timeline = Timeline::with_max_bytes(DEFAULT_MAX_BYTES);
        let by = |nodes| Author { shown: Some(Shown { nodes, ..Shown::default() }), ..Author::default() };
        let writes = [Author::default(), Author::default(), by(1), by(1), by(4)];
        for (revision, author) in (1..).zip(writes) {
            let change = Change { author, ..change(revision, "a", None, Some(true)) };
            timeline.apply(Step::Changed(Box::new(change)), &Player::default());
        }
        let unseen = |revision| {
            let changes = timeline.unseen(revision)?;
            Some(changes.iter().map(|change| change.revision).collect::<Vec<_>>())
        };
        assert_eq!(unseen(2), None, "the author reported no cache revisions");
        assert_eq!(unseen(4), Some(vec![2]), "revision 3 belongs to the same plan");
        assert_eq!(unseen(5), Some(vec![]));
    }

    #[test]
    fn any_revision_can_be_reached_from_any_other() {
        let timeline = Timeline::with_max_bytes(DEFAULT_MAX_BYTES);
        let mut values = std::collections::BTreeMap::new();
        let mut seen = Vec::new();
        let steps =
            [("a", Some(true)), ("b", Some(false)), ("a", Some(false)), ("b", None), ("b", Some(true)), ("a", None)];
        for (revision, (name, state)) in (1..).zip(steps) {
            let change = change(revision, name, values.get(name), state);
            match &change.value {
                Some(value) => values.insert(name, value.clone()),
                None => values.remove(name),
            };
            timeline.apply(Step::Changed(Box::new(change)), &Player::default());
            seen.push(timeline.with_latest(|view| view.nodes.clone()));
        }
        assert_eq!(timeline.range(), 0..=6);
        for from in 1..=6u64 {
            for (to, nodes) in (1..).zip(&seen) {
                timeline.with_revision(from, |_, _| ());
                timeline.with_revision(to, |view, change| {
                    assert_eq!((view.revision, &view.nodes), (to, nodes), "from {from}");
                    assert_eq!(change.map(|change| change.revision), Some(to));
                });
            }
        }
        assert_eq!(timeline.with_revision(0, |view, change| (view.nodes.len(), change.is_none())), (0, true));
        assert_eq!(
            (timeline.neighbour(6, true), timeline.neighbour(6, false), timeline.neighbour(0, true)),
            (None, Some(5), Some(1))
        );
    }
}
