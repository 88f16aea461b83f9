//! Records the history of a running cluster: every change to the store, in order. The changes come from the journal,
//! which is the log of writes that each apiserver keeps. If an apiserver fails, the recording continues with another.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use parking_lot::{Mutex, MutexGuard};
use squall_api::author::{Author, election};
use squall_api::meta::parse_resource_version;
use squall_api::{Kind, Object};
use squall_client::{Client, Error, Journal, ResourceRef};
use squall_journal::{Change as JournalChange, Player, Step, Value};
use squall_platform::task::JoinSet;
use squall_platform::time::Instant;
use squall_referee::history::{Change, ChangeType, History, Subject, World};
use tokio::sync::watch;

use crate::marker::mark;
use crate::subscription::{Subscribers, Subscription, Update};

/// The recorded kinds, by the first segment of their store keys, such as `pods`.
static KINDS: LazyLock<BTreeMap<String, Kind>> =
    LazyLock::new(|| Subject::kinds().into_iter().map(|kind| (kind.info().plural_group(), kind)).collect());
/// The namespace of the leader election Leases. Node Leases are not recorded.
const ELECTION_NAMESPACE: &str = "kube-system";
/// The timeout for the journal to reach a revision.
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(30);

/// Decodes the object at `key` as a client would have seen it at `revision`. Returns `None` if the object is not
/// recorded.
fn object(key: &str, value: &Value, revision: u64) -> Result<Option<Subject>, squall_api::Error> {
    let (collection, rest) = key.split_once('/').unwrap_or((key, ""));
    let Some(kind) = KINDS.get(collection).copied() else { return Ok(None) };
    if kind == Kind::Lease && !rest.starts_with(ELECTION_NAMESPACE) {
        return Ok(None);
    }
    let mut object = Object::decode(kind, &value.bytes)?;
    object.meta_mut().resource_version = revision.to_string();
    Ok(Subject::of(object))
}

/// A running recording of a history.
pub struct Recorder {
    client: Client,
    shared: Arc<Shared>,
    task: JoinSet<Error>,
    start: Instant,
    /// The revision after which the recording starts.
    start_revision: u64,
}

/// Read access to the latest state during the recording.
#[derive(Clone)]
pub struct StateReader {
    shared: Arc<Shared>,
}

impl StateReader {
    /// Calls `read` with the latest state.
    pub fn with_state<T>(&self, read: impl FnOnce(&World) -> T) -> T {
        read(&self.shared.recorded().latest)
    }

    /// Calls `read` with the latest state, and with the removed objects that count something: events and restarted pods.
    pub fn with_past<T>(&self, read: impl FnOnce(&World, &[Subject]) -> T) -> T {
        let recorded = self.shared.recorded();
        read(&recorded.latest, &recorded.removed)
    }

    /// Subscribes to the changes for which `filter` accepts the old or the new object. Renewals of Leases are not
    /// changes.
    pub fn subscribe(&self, filter: impl Fn(Update<'_>) -> bool + Send + 'static) -> Subscription {
        self.shared.recorded().subscribers.add(Box::new(filter))
    }

    /// Returns the revision of the latest state.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.shared.recorded().revision.unwrap_or(0)
    }

    /// Waits until the latest state includes `revision`.
    pub async fn reach(&self, revision: u64) {
        let mut updates = self.shared.updates.subscribe();
        let is_behind = || self.shared.recorded().revision < Some(revision);
        while is_behind() && updates.changed().await.is_ok() {}
    }
}

struct Shared {
    recorded: Mutex<Recorded>,
    /// A counter that increases with each journal entry.
    updates: watch::Sender<u64>,
}

#[derive(Default)]
pub(crate) struct Recorded {
    /// The initial state of the journal.
    start: World,
    changes: BTreeMap<u64, Change>,
    /// Who made each write, by revision. This covers all recorded changes, and also the writes of an elected controller
    /// to kinds that are not recorded.
    authors: BTreeMap<u64, Author>,
    latest: World,
    removed: Vec<Subject>,
    subscribers: Subscribers,
    /// The last revision of the journal, or `None` until its initial state has been read.
    revision: Option<u64>,
    /// The revisions that are missing from every apiserver's journal.
    missing: Option<RangeInclusive<u64>>,
}

impl Recorded {
    pub fn apply_step(&mut self, step: Step, player: &Player, at: Duration) -> Result<(), squall_api::Error> {
        match step {
            Step::Missing(revisions) => self.missing = Some(revisions),
            Step::State => {
                for (key, value) in player.values() {
                    if let Some(object) = object(key, value, value.mod_revision)? {
                        let change =
                            Change { revision: value.mod_revision, object, change_type: ChangeType::Stored, at };
                        self.start.apply(&change);
                        self.update_latest(&change);
                    }
                }
            }
            Step::Changed(change_entry) => self.record_change(*change_entry, at)?,
        }
        self.revision = player.revision();
        Ok(())
    }

    fn record_change(&mut self, change_entry: JournalChange, at: Duration) -> Result<(), squall_api::Error> {
        let JournalChange { revision, key, previous, value, author } = change_entry;
        let change_type = if value.is_some() { ChangeType::Stored } else { ChangeType::Removed };
        let Some(value) = value.or(previous) else { return Ok(()) };
        let found = object(&key, &value, revision)?;
        let found = found.filter(|object| change_type == ChangeType::Removed || !self.is_renewal(object));
        if found.is_some() || author.elected.is_some() {
            self.authors.insert(revision, author);
        }
        if let Some(object) = found {
            let has_count = match &object {
                Subject::Pod(pod) => pod.status.container_statuses.iter().any(|status| status.restart_count > 0),
                other => matches!(other, Subject::Event(_)),
            };
            self.removed.extend((has_count && change_type == ChangeType::Removed).then(|| object.clone()));
            let change = Change { revision, object, change_type, at };
            self.update_latest(&change);
            self.changes.insert(revision, change);
        }
        Ok(())
    }

    fn update_latest(&mut self, change: &Change) {
        let previous = self.latest.apply(change);
        for object in previous.iter().chain([&change.object]) {
            self.subscribers.notify(&self.latest, object);
        }
    }

    /// Returns whether `object` is a Lease of which only the renewal time changed.
    fn is_renewal(&self, object: &Subject) -> bool {
        let Subject::Lease(lease) = object else { return false };
        let known = self.latest.lease(&lease.metadata.namespace, &lease.metadata.name);
        known.is_some_and(|known| election(known) == election(lease))
    }

    /// Returns the last revision, or `None` until the journal has started. Fails if revisions are missing.
    pub fn last_revision(&self) -> anyhow::Result<Option<u64>> {
        if let Some(missing) = &self.missing {
            bail!("no apiserver's journal has the revisions {} to {}", missing.start(), missing.end());
        }
        Ok(self.revision)
    }

    /// Removes the initial state and the writes since the last call.
    pub fn take(&mut self) -> (World, impl Iterator<Item = (u64, Author, Option<Change>)>) {
        self.removed.clear();
        let writes = std::mem::take(&mut self.authors).into_iter();
        (
            std::mem::take(&mut self.start),
            writes.map(|(revision, author)| (revision, author, self.changes.remove(&revision))),
        )
    }

    /// Returns the history of a range of revisions. Earlier changes become part of its initial state.
    pub fn history(&mut self, range: RangeInclusive<u64>) -> History {
        let start = std::mem::take(&mut self.start);
        let authors = std::mem::take(&mut self.authors);
        let mut history = History { start, authors, ..History::default() };
        for (revision, change) in std::mem::take(&mut self.changes) {
            if revision <= *range.start() {
                history.start.apply(&change);
            } else if revision <= *range.end() {
                history.changes.push(change);
            }
        }
        history
    }
}

impl Shared {
    fn recorded(&self) -> MutexGuard<'_, Recorded> {
        self.recorded.lock()
    }
}

impl Recorder {
    /// Starts recording.
    pub async fn start(client: Client) -> anyhow::Result<Self> {
        let shared = Arc::new(Shared { recorded: Mutex::default(), updates: watch::Sender::new(0) });
        let start = Instant::now();
        let mut task = JoinSet::new();
        task.spawn(record(client.journal(u64::MAX, true), shared.clone(), start));
        let start_revision = mark(&client).await?;
        let mut recorder = Self { client, shared, task, start, start_revision };
        recorder.until_revision(start_revision).await?;
        Ok(recorder)
    }

    async fn until_revision(&mut self, revision: u64) -> anyhow::Result<()> {
        let reached = |recorded: &Recorded| Ok(recorded.last_revision()?.filter(|end| *end >= revision));
        self.until_recorded(&format!("the journal to reach revision {revision}"), JOURNAL_TIMEOUT, reached)
            .await
            .map(drop)
    }

    /// Returns the latest state.
    #[must_use]
    pub fn latest(&self) -> World {
        self.shared.recorded().latest.clone()
    }

    /// Returns read access to the latest state.
    #[must_use]
    pub fn reader(&self) -> StateReader {
        StateReader { shared: self.shared.clone() }
    }

    /// Returns the start of the recording.
    #[must_use]
    pub fn start_time(&self) -> Instant {
        self.start
    }

    /// Waits until `found` returns a value for the latest state, and returns that value.
    pub async fn until<T>(
        &mut self,
        what: &str,
        limit: Duration,
        found: impl Fn(&World) -> Option<T>,
    ) -> anyhow::Result<T> {
        self.until_recorded(what, limit, |recorded| Ok(found(&recorded.latest))).await
    }

    async fn until_recorded<T>(
        &mut self,
        what: &str,
        limit: Duration,
        found: impl Fn(&Recorded) -> anyhow::Result<Option<T>>,
    ) -> anyhow::Result<T> {
        let mut updates = self.shared.updates.subscribe();
        let wait = async {
            loop {
                updates.borrow_and_update();
                let value = found(&self.shared.recorded())?;
                if let Some(value) = value {
                    return Ok(value);
                }
                tokio::select! {
                    Some(ended) = self.task.join_next() => bail!("the recording ended: {ended:?}"),
                    changed = updates.changed() => changed.context("the recorder has stopped")?,
                }
            }
        };
        match tokio::time::timeout(limit, wait).await {
            Ok(result) => result,
            Err(_) => bail!("waited {limit:?} for {what}"),
        }
    }

    /// Returns the history so far and the revisions that it covers. Fails if any change was missed.
    pub async fn finish(&mut self) -> anyhow::Result<(RangeInclusive<u64>, History)> {
        // Unlike a marker, a read wakes no watch.
        let (now, _) = self.client.list(&ResourceRef::collection(Kind::Lease, "default"), "", "", "").await?;
        let now = parse_resource_version(&now)?;
        self.until_revision(now).await?;
        let range = self.start_revision..=now;
        ensure!(!range.is_empty(), "the history ends at revision {now}, before it began");
        let history = self.shared.recorded().history(range.clone());
        Ok((range, history))
    }
}

/// Follows the journal until it fails permanently.
async fn record(mut journal: Journal, shared: Arc<Shared>, start: Instant) -> Error {
    loop {
        let applied = match journal.next().await {
            Ok(Some(step)) => shared.recorded().apply_step(step, journal.player(), start.elapsed()),
            // This does not happen in follow mode, where the journal ends only with an error.
            Ok(None) => continue,
            Err(error) => return error,
        };
        if let Err(error) = applied {
            return error.into();
        }
        shared.updates.send_modify(|count| *count += 1);
    }
}

#[cfg(test)]
mod tests {
    use squall_api::core::v1::Pod;

    use super::*;

    fn created(revision: u64, uid: &str, author: Author) -> Step {
        let mut pod = Pod::default();
        uid.clone_into(&mut pod.metadata.uid);
        let bytes = Object::from(pod).encode().into();
        let value = Some(Value { bytes, create_revision: revision, mod_revision: revision });
        Step::Changed(Box::new(JournalChange {
            revision,
            key: format!("pods/a/{uid}").into(),
            previous: None,
            value,
            author,
        }))
    }

    #[test]
    fn history_has_changes_and_authors_of_its_range() {
        let mut recorded = Recorded::default();
        let by = |user: &str| Author { user: user.to_owned(), ..Author::default() };
        for (revision, uid) in [(3, "a"), (7, "b"), (9, "c"), (12, "d")] {
            recorded.apply_step(created(revision, uid, by(uid)), &Player::default(), Duration::ZERO).unwrap();
        }
        let history = recorded.history(7..=9);
        assert_eq!(history.start.pods().count(), 2, "a and b were there when it began");
        assert_eq!(history.changes.iter().map(|change| change.revision).collect::<Vec<_>>(), [9]);
        assert_eq!(history.authors[&9].user, "c");
    }

    #[test]
    fn missing_revisions_make_history_incomplete() {
        let mut recorded = Recorded::default();
        recorded.apply_step(Step::State, &Player::default(), Duration::ZERO).unwrap();
        assert_eq!(recorded.last_revision().unwrap(), None);
        recorded.apply_step(Step::Missing(5..=9), &Player::default(), Duration::ZERO).unwrap();
        let error = recorded.last_revision().unwrap_err().to_string();
        assert_eq!(error, "no apiserver's journal has the revisions 5 to 9");
    }
}
