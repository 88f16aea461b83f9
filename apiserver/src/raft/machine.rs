//! openraft's state machine: applies committed entries to the store and publishes the result to readers.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::{Stream, TryStreamExt};
use openraft::OptionalSend;
use openraft::storage::{ApplyResponder, EntryResponder, RaftSnapshotBuilder, RaftStateMachine, Snapshot};
use parking_lot::Mutex;
use squall_platform::time::Instant;

use super::codec::decode_command;
use super::compaction::Compaction;
use super::log::{CommandReader, LogLimits, LogStorage};
use super::snapshot::{self, Contents, SnapshotDirectory};
use super::traced::ApplySpans;
use super::types::{LogId, Outcomes, Payload, SnapshotMeta, StoredMembership, TypeConfig};
use crate::metrics::Timer;
use crate::platform::{Work, run_blocking};
use crate::store::{Change, State, View};

/// openraft's handle to a member that applies its entries to a [`StateMachine`].
pub type Raft = openraft::Raft<TypeConfig, StateMachine>;

type FileSnapshot = openraft::alias::SnapshotOf<TypeConfig, PathBuf>;

/// The store's state and the last applied entry.
pub struct StateMachine {
    state: State,
    applied: Option<LogId>,
    membership: StoredMembership,
    view: Arc<View>,
    log: LogStorage,
    dir: SnapshotDirectory,
    newest: NewestSnapshot,
    timer: Timer,
    compaction: Arc<Compaction>,
    /// The size of the change history that a snapshot contains.
    history_bytes: usize,
}

/// The newest snapshot. The builder sets it as soon as the file is on disk.
type NewestSnapshot = Arc<Mutex<Option<(SnapshotMeta, PathBuf)>>>;

/// Sets the newest snapshot, unless a newer one was installed while this one was built.
fn set_newest(newest: &NewestSnapshot, meta: SnapshotMeta, path: PathBuf) {
    let mut newest = newest.lock();
    if newest.as_ref().is_none_or(|(current, _)| current.last_log_id <= meta.last_log_id) {
        *newest = Some((meta, path));
    }
}

impl StateMachine {
    /// Opens the state of member `id` from its newest snapshot, or starts empty. `timer` records apply durations.
    pub fn open(id: u64, log: LogStorage, dir: SnapshotDirectory, limits: LogLimits, timer: Timer) -> io::Result<Self> {
        let (path, Contents { meta, state, requests, changes }) = match dir.newest()? {
            None => (None, Contents::default()),
            Some((path, contents)) => (Some(path), contents),
        };
        let view = Arc::new(View::new(state.clone(), requests, changes, index_of(meta.last_log_id.as_ref())));
        let size = path.as_ref().map_or(Ok(0), |path| dir.disk().size(path))?;
        let compaction = Arc::new(Compaction::new(id, size, limits.snapshot_bytes));
        let newest = Arc::new(Mutex::new(path.map(|path| (meta.clone(), path))));
        Ok(Self {
            state,
            applied: meta.last_log_id,
            membership: meta.last_membership,
            view,
            log,
            dir,
            newest,
            timer,
            compaction,
            history_bytes: limits.history_bytes,
        })
    }

    /// Returns the last applied entry.
    #[must_use]
    pub fn applied(&self) -> Option<LogId> {
        self.applied
    }

    /// Returns the view that readers use.
    #[must_use]
    pub fn view(&self) -> Arc<View> {
        self.view.clone()
    }

    /// Returns the counter that decides when a snapshot is due.
    #[must_use]
    pub fn compaction(&self) -> Arc<Compaction> {
        self.compaction.clone()
    }

    fn meta(&self) -> SnapshotMeta {
        SnapshotMeta { last_log_id: self.applied, last_membership: self.membership.clone() }
    }
}

/// The maximum size of the commands that are applied before the result is published.
const MAX_BATCH_BYTES: usize = 4 << 20;

/// Entries that are applied but not yet published.
#[derive(Default)]
struct ApplyBatch {
    bytes: usize,
    changes: Vec<Change>,
    replies: Vec<(ApplyResponder<TypeConfig>, Outcomes)>,
    traced: ApplySpans,
}

impl StateMachine {
    /// Publishes the state before replying to writers, so that writers can read their own writes.
    fn publish(&self, batch: ApplyBatch) {
        let publish = || self.view.publish(self.state.clone(), batch.changes, index_of(self.applied.as_ref()));
        batch.traced.end_with(publish);
        for (responder, outcomes) in batch.replies {
            responder.send(outcomes);
        }
    }
}

fn index_of(log_id: Option<&LogId>) -> u64 {
    log_id.map_or(0, |id| id.index)
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = PathBuf;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        Ok((self.applied, self.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        let start = Instant::now();
        let mut batch = ApplyBatch::default();
        let mut commands = CommandReader::new(self.log.clone());
        while let Some((entry, responder)) = entries.try_next().await? {
            let mut outcomes = Outcomes::default();
            match entry.payload {
                Payload::Blank => {}
                Payload::Normal(_) => {
                    let command = commands.read(entry.log_id, entries.size_hint().0).await?;
                    self.compaction.applied(command.size());
                    batch.bytes = batch.bytes.saturating_add(command.size());
                    let transactions = decode_command(&command)?;
                    let mut requests = self.view.requests();
                    for next in transactions {
                        let request = next.request_id;
                        let first_change = batch.changes.len();
                        outcomes.0.push(self.state.apply(next, &mut requests, &mut batch.changes));
                        batch.traced.record(request, batch.changes.get(first_change..).unwrap_or_default());
                        self.view.record_hash(&self.state);
                    }
                }
                Payload::Membership(membership) => {
                    self.membership = StoredMembership::new(Some(entry.log_id), membership);
                }
            }
            self.applied = Some(entry.log_id);
            batch.replies.extend(responder.map(|responder| (responder, outcomes)));
            if batch.bytes >= MAX_BATCH_BYTES {
                self.publish(std::mem::take(&mut batch));
            }
        }
        self.publish(batch);
        self.timer.observe(start.elapsed());
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        let state = self.state.clone();
        let requests = self.view.requests().clone();
        let changes = self.view.last_changes(self.history_bytes);
        Builder {
            contents: Contents { meta: self.meta(), state, requests, changes },
            dir: self.dir.clone(),
            newest: self.newest.clone(),
            compaction: self.compaction.clone(),
        }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, file: PathBuf) -> io::Result<()> {
        let disk = self.dir.disk().clone();
        let contents = {
            let disk = disk.clone();
            let file = file.clone();
            move || snapshot::read(disk.as_ref(), &file)
        };
        let contents = run_blocking(disk.as_ref(), Work::Foreground, contents).await?;
        let committed = self.dir.commit(&file, index_of(meta.last_log_id.as_ref()))?;
        self.state = contents.state;
        self.applied = meta.last_log_id;
        self.membership = meta.last_membership.clone();
        self.compaction.written(committed.bytes);
        set_newest(&self.newest, meta.clone(), committed.path);
        let index = index_of(self.applied.as_ref());
        self.view.replace(self.state.clone(), contents.requests, contents.changes, index);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<FileSnapshot>> {
        let newest = self.newest.lock().clone();
        Ok(newest.map(|(meta, snapshot)| Snapshot { meta, snapshot }))
    }
}

/// Writes a snapshot while the member continues to apply entries.
pub struct Builder {
    contents: Contents,
    dir: SnapshotDirectory,
    newest: NewestSnapshot,
    compaction: Arc<Compaction>,
}

impl RaftSnapshotBuilder<TypeConfig> for Builder {
    type SnapshotData = PathBuf;

    async fn build_snapshot(&mut self) -> io::Result<FileSnapshot> {
        let meta = self.contents.meta.clone();
        let dir = self.dir.clone();
        // Move the contents to the background thread, so that they are also dropped there. They may hold the last
        // references to much of the state, and freeing it is slow.
        let contents = std::mem::take(&mut self.contents);
        let disk = self.dir.disk();
        let committed = run_blocking(disk.as_ref(), Work::Background, move || {
            let temporary = dir.temporary();
            snapshot::write(dir.disk().as_ref(), &temporary, &contents)?;
            dir.commit(&temporary, index_of(contents.meta.last_log_id.as_ref()))
        })
        .await?;
        self.compaction.written(committed.bytes);
        set_newest(&self.newest, meta.clone(), committed.path.clone());
        Ok(Snapshot { meta, snapshot: committed.path })
    }
}
