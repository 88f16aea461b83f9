//! The changes of a cluster from its journal, stored so that any revision can be shown again.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use squall_api::author::Shown;
use squall_client::{Error, Journal};
use squall_process::journal::{Change, Player, Step};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::marks::{Mark, Marks, What};
use crate::picture::Picture;

/// The default size limit for the changes in a timeline, in bytes.
pub const MOST: usize = 256 << 20;
/// If no change arrives for this long, the timeline is assumed to have caught up with the journal.
const STILL: Duration = Duration::from_secs(1);
/// How many changes before a write are searched for changes that its author had not seen.
const FURTHEST: usize = 10_000;
/// The estimated size of a change, excluding its key and value.
const EACH: usize = 256;

/// The retained changes, and the view after the last change.
#[derive(Debug)]
pub struct Film {
    /// The size limit for the changes, in bytes.
    most: usize,
    reel: Mutex<Reel>,
    /// The most recently requested past view. It is cached because the next request is usually for a nearby revision.
    past: Mutex<Option<Picture>>,
    /// A counter that increases with each change.
    news: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct Reel {
    latest: Picture,
    changes: VecDeque<Arc<Change>>,
    /// The total size of the changes.
    bytes: usize,
    /// The last revision that changed a displayed object.
    moved: u64,
    marks: Marks,
}

impl Film {
    /// Creates a timeline that retains up to `max_bytes` of changes. With 0, it keeps only the latest view.
    #[must_use]
    pub fn of_size(most: usize) -> Self {
        Self { most, reel: Mutex::default(), past: Mutex::default(), news: watch::Sender::new(0) }
    }

    /// Applies the steps of the journal as they arrive. Returns only on error.
    pub async fn follow(&self, mut journal: Journal) -> Error {
        loop {
            match journal.next().await {
                Ok(Some(step)) => self.take(step, journal.player()),
                Ok(None) => {}
                Err(error) => return error,
            }
        }
    }

    /// Applies the next step of a journal.
    pub fn take(&self, step: Step, player: &Player) {
        lock(&self.reel).take(step, player, self.most);
        self.news.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Updates or removes an object in the latest view, without recording the change.
    pub fn show(&self, key: &Arc<str>, value: Option<&[u8]>, revision: u64) {
        let mut reel = lock(&self.reel);
        reel.latest.put(key, value);
        reel.latest.revision = reel.latest.revision.max(revision);
        drop(reel);
        self.news.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Adds a mark for an event outside the store. `time` is in Unix milliseconds.
    pub(crate) fn mark(&self, time: i64, what: What) {
        let revision = self.revision_at(time);
        lock(&self.reel).marks.add(Mark { revision, time, what });
    }

    /// Returns the marks, oldest first.
    pub(crate) fn marks(&self) -> Vec<Mark> {
        lock(&self.reel).marks.all()
    }

    /// Returns the last revision that changed a displayed object.
    pub(crate) fn moved(&self) -> u64 {
        lock(&self.reel).moved
    }

    /// Returns the times at which the view changed, oldest first.
    pub(crate) fn times(&self) -> Vec<i64> {
        let reel = lock(&self.reel);
        reel.changes.iter().filter(|change| Picture::shows(&change.key)).map(|change| change.author.time_ms).collect()
    }

    /// Returns the last revision written at or before `time`.
    pub(crate) fn revision_at(&self, time: i64) -> u64 {
        let reel = lock(&self.reel);
        let written = reel.changes.partition_point(|change| change.author.time_ms <= time);
        written.checked_sub(1).and_then(|last| reel.changes.get(last)).map_or(0, |change| change.revision)
    }

    /// Returns a counter that increases with each change.
    #[must_use]
    pub fn news(&self) -> watch::Receiver<u64> {
        self.news.subscribe()
    }

    /// Waits until the timeline reaches `revision` or stops growing. The journal of a long run takes a while to read.
    pub async fn reaches(&self, revision: u64) {
        let mut news = self.news();
        while self.look(|picture| picture.revision) < revision {
            if !matches!(timeout(STILL, news.changed()).await, Ok(Ok(()))) {
                return;
            }
        }
    }

    /// Calls `f` with the latest view.
    pub fn look<T>(&self, f: impl FnOnce(&Picture) -> T) -> T {
        f(&lock(&self.reel).latest)
    }

    /// Returns the range of revisions that can be shown.
    #[must_use]
    pub fn range(&self) -> RangeInclusive<u64> {
        lock(&self.reel).range()
    }

    /// Returns when a revision was written, in Unix milliseconds.
    #[must_use]
    pub fn time_of(&self, revision: u64) -> Option<i64> {
        lock(&self.reel).change(revision).map(|change| change.author.time_ms)
    }

    /// Calls `f` with the view at `revision` and the change that produced it. A revision outside the retained range is
    /// clamped. This can be slow, but it blocks only other readers of the past.
    pub fn look_at<T>(&self, revision: u64, f: impl FnOnce(&Picture, Option<&Change>) -> T) -> T {
        let mut past = lock(&self.past);
        let (mut picture, way, change) = {
            let reel = lock(&self.reel);
            let range = reel.range();
            let revision = revision.clamp(*range.start(), *range.end());
            let known = past.take().filter(|past| range.contains(&past.revision));
            let picture = known.unwrap_or_else(|| reel.latest.clone());
            let way = reel.way(picture.revision, revision);
            (picture, way, reel.change(revision).cloned())
        };
        way.wind(&mut picture);
        let found = f(&picture, change.as_deref());
        *past = Some(picture);
        found
    }

    /// Returns the changes before `revision` that its author had not seen when it decided to write. Returns `None` if
    /// the author did not report its cache revisions.
    #[must_use]
    pub fn unseen(&self, revision: u64) -> Option<Vec<Arc<Change>>> {
        let reel = lock(&self.reel);
        let change = reel.change(revision)?;
        let shown = change.author.shown?;
        let earlier = reel.changes.range(..reel.place(revision.saturating_sub(1)));
        let is_unseen = |earlier: &&Arc<Change>| {
            // Exclude the other writes of the same plan.
            let is_own = earlier.author.shown == Some(shown) && earlier.author.elected == change.author.elected;
            reached(&shown, &earlier.key).is_some_and(|reached| earlier.revision > reached) && !is_own
        };
        let mut unseen: Vec<_> = earlier.rev().take(FURTHEST).filter(is_unseen).cloned().collect();
        unseen.reverse();
        Some(unseen)
    }

    /// Returns the next or previous revision that changes a displayed object.
    #[must_use]
    pub fn neighbour(&self, revision: u64, forwards: bool) -> Option<u64> {
        let reel = lock(&self.reel);
        let is_shown = |change: &&Arc<Change>| Picture::shows(&change.key);
        let found = match forwards {
            true => reel.changes.range(reel.place(revision)..).find(is_shown),
            false => reel.changes.range(..reel.place(revision.saturating_sub(1))).rev().find(is_shown),
        };
        found.map(|change| change.revision)
    }
}

/// Returns the revision that the author's cache for `key` had reached, or `None` if rollouts do not depend on that
/// cache.
fn reached(shown: &Shown, key: &str) -> Option<u64> {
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

impl Reel {
    fn take(&mut self, step: Step, player: &Player, most: usize) {
        match step {
            // A full state follows the gap, and replaces everything before it.
            Step::Missing(_) => {}
            Step::State => {
                *self = Self::default();
                for (key, value) in player.values() {
                    self.latest.put(key, Some(&value.bytes));
                }
                self.latest.revision = player.revision().unwrap_or(0);
                self.moved = self.latest.revision;
            }
            Step::Changed(change) => {
                self.marks.play(&change, &mut self.latest);
                if Picture::shows(&change.key) {
                    self.moved = change.revision;
                }
                self.latest.revision = change.revision;
                self.bytes = self.bytes.saturating_add(size(&change));
                self.changes.push_back(change.into());
                while self.bytes > most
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
    fn place(&self, revision: u64) -> usize {
        self.changes.partition_point(|change| change.revision <= revision)
    }

    fn change(&self, revision: u64) -> Option<&Arc<Change>> {
        self.changes.get(self.place(revision).checked_sub(1)?).filter(|change| change.revision == revision)
    }

    fn way(&self, from: u64, to: u64) -> Way {
        let (start, end) = (self.place(from), self.place(to));
        let changes = match start <= end {
            true => self.changes.range(start..end).cloned().collect(),
            false => self.changes.range(end..start).rev().cloned().collect(),
        };
        Way { to, is_forwards: start <= end, changes }
    }
}

/// The changes between two revisions, in the order in which they are applied or undone.
struct Way {
    to: u64,
    is_forwards: bool,
    changes: Vec<Arc<Change>>,
}

impl Way {
    fn wind(self, picture: &mut Picture) {
        for change in &self.changes {
            let value = if self.is_forwards { &change.value } else { &change.previous };
            picture.put(&change.key, value.as_ref().map(|value| &*value.bytes));
        }
        picture.revision = self.to;
    }
}

fn size(change: &Change) -> usize {
    // The previous value is already counted with an earlier change.
    change.value.as_ref().map_or(0, |value| value.bytes.len()).saturating_add(change.key.len()).saturating_add(EACH)
}

#[cfg(test)]
mod tests {
    use prost::Message;
    use squall_api::core::v1::Node;
    use squall_process::journal::{Author, Value};

    use super::*;

    /// Returns a change that writes the node `name`, or deletes it if `is_cordoned` is `None`.
    fn change(revision: u64, name: &str, previous: Option<&Value>, is_cordoned: Option<bool>) -> Change {
        let encoded = |is_cordoned| {
            let mut node = Node::default();
            name.clone_into(&mut node.metadata.name);
            node.spec.unschedulable = is_cordoned;
            Value { bytes: node.encode_to_vec().into(), create_revision: 1, mod_revision: revision }
        };
        let key = format!("nodes/{name}").into();
        let value = is_cordoned.map(encoded);
        Change { revision, key, previous: previous.cloned(), value, author: Author::default() }
    }

    #[test]
    fn a_write_tells_which_changes_its_author_had_not_been_shown() {
        let film = Film::of_size(MOST);
        let by = |nodes| Author { shown: Some(Shown { nodes, ..Shown::default() }), ..Author::default() };
        let writes = [Author::default(), Author::default(), by(1), by(1), by(4)];
        for (revision, author) in (1..).zip(writes) {
            let change = Change { author, ..change(revision, "a", None, Some(true)) };
            film.take(Step::Changed(Box::new(change)), &Player::default());
        }
        let unseen = |revision| {
            let changes = film.unseen(revision)?;
            Some(changes.iter().map(|change| change.revision).collect::<Vec<_>>())
        };
        assert_eq!(unseen(2), None, "the author reported no cache revisions");
        assert_eq!(unseen(4), Some(vec![2]), "revision 3 belongs to the same plan");
        assert_eq!(unseen(5), Some(vec![]));
    }

    #[test]
    fn every_revision_is_shown_again_from_any_other() {
        let film = Film::of_size(MOST);
        let (mut values, mut seen) = (std::collections::BTreeMap::new(), Vec::new());
        let steps =
            [("a", Some(true)), ("b", Some(false)), ("a", Some(false)), ("b", None), ("b", Some(true)), ("a", None)];
        for (revision, (name, state)) in (1..).zip(steps) {
            let change = change(revision, name, values.get(name), state);
            match &change.value {
                Some(value) => values.insert(name, value.clone()),
                None => values.remove(name),
            };
            film.take(Step::Changed(Box::new(change)), &Player::default());
            seen.push(film.look(|picture| picture.nodes.clone()));
        }
        assert_eq!(film.range(), 0..=6);
        for from in 1..=6u64 {
            for (to, nodes) in (1..).zip(&seen) {
                film.look_at(from, |_, _| ());
                film.look_at(to, |picture, change| {
                    assert_eq!((picture.revision, &picture.nodes), (to, nodes), "from {from}");
                    assert_eq!(change.map(|change| change.revision), Some(to));
                });
            }
        }
        assert_eq!(film.look_at(0, |picture, change| (picture.nodes.len(), change.is_none())), (0, true));
        assert_eq!(
            (film.neighbour(6, true), film.neighbour(6, false), film.neighbour(0, true)),
            (None, Some(5), Some(1))
        );
    }
}
