//! Implements openraft's log storage. Reads are served from memory when possible, and writes go to the writer thread.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, Range, RangeBounds};
use std::sync::Arc;

use futures_util::stream::{self, Stream, StreamExt, TryStreamExt};
use openraft::OptionalSend;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{mpsc, oneshot};

use super::dir::LogDirectory;
use super::limits::LogLimits;
use super::record::Record;
use super::recover::recover;
use super::window::{EntryLookup, Window};
use super::writer::{self, Completion, Job};
use crate::metrics::Timer;
use crate::platform::{Disk, Work, run_blocking};
use crate::raft::types::{Command, Entry, LogId, Payload, TypeConfig, Vote};

/// The maximum size of the entries read for one append or one apply step. A larger first entry is still read.
const READ_BYTES: usize = 2 << 20;

/// The log of one member.
#[derive(Clone)]
pub struct LogStorage {
    disk: Arc<dyn Disk>,
    window: Arc<Mutex<Window>>,
    jobs: mpsc::Sender<Job>,
}

impl LogStorage {
    /// Recovers the log from its directory, which must exist, and starts the writer. `fsync` records fsync durations.
    pub fn open(dir: LogDirectory, limits: LogLimits, fsync: Timer) -> io::Result<Self> {
        let recovered = recover(&dir, limits.cache_bytes)?;
        let disk = dir.disk.clone();
        let (jobs, window) = writer::start(dir, recovered, limits.segment_bytes, fsync)?;
        Ok(Self { disk, window, jobs })
    }

    fn window(&self) -> MutexGuard<'_, Window> {
        self.window.lock()
    }

    /// Returns the last vote.
    pub fn vote(&self) -> Option<Vote> {
        self.window().vote
    }

    /// Returns the last purged entry.
    pub fn purged(&self) -> Option<LogId> {
        self.window().purged
    }

    /// Returns the index up to which entries must be purged, so that the entries covered by `snapshot` take at most
    /// `retained_bytes`. See [`Window::purgeable`].
    pub fn purgeable(&self, snapshot: u64, retained_bytes: usize) -> Option<u64> {
        self.window().purgeable(snapshot, retained_bytes)
    }

    /// Reads a part of the log; see [`Window::find`].
    async fn read(&self, range: Range<u64>, max_bytes: usize) -> io::Result<Vec<Entry>> {
        loop {
            let (first, found) = {
                let window = self.window();
                (window.first_index(), window.find(range.clone(), max_bytes))
            };
            match fetch(&self.disk, found).await {
                // A purge may have removed the segment in the meantime, so retry.
                Err(_) if self.window().first_index() > first => {}
                result => return result,
            }
        }
    }

    async fn submit(&self, records: Vec<Record>, done: Completion) -> io::Result<()> {
        {
            let mut window = self.window();
            records.iter().cloned().try_for_each(|record| window.apply(record))?;
        }
        self.jobs.send(Job { records, done }).await.map_err(|_| io::Error::other("the log is closed after an error"))
    }

    async fn write(&self, record: Record) -> io::Result<()> {
        let (done, wait) = oneshot::channel();
        self.submit(vec![record], Completion::Waiter(done)).await?;
        wait.await.map_err(|_| io::Error::other("the log is closed after an error"))?
    }
}

/// Returns the entries in `found`. Entries that are only on disk are read on another thread, so that requests are not
/// blocked.
async fn fetch(disk: &Arc<dyn Disk>, found: Vec<EntryLookup>) -> io::Result<Vec<Entry>> {
    let read = |disk: &dyn Disk, found: Vec<EntryLookup>| {
        let entries = found.into_iter().map(|found| match found {
            EntryLookup::Cached(entry) => Ok(entry),
            EntryLookup::OnDisk(_, location) => location.read(disk),
        });
        entries.collect()
    };
    if found.iter().all(|found| matches!(found, EntryLookup::Cached(_))) {
        return read(disk.as_ref(), found);
    }
    let worker = disk.clone();
    run_blocking(disk.as_ref(), Work::Foreground, move || read(worker.as_ref(), found)).await
}

fn without_command(mut entry: Entry) -> Entry {
    if let Payload::Normal(command) = &mut entry.payload {
        *command = Command::new(&[]);
    }
    entry
}

/// Reads the commands of committed entries in ascending order, and holds at most [`READ_BYTES`] of them.
pub struct CommandReader {
    log: LogStorage,
    read_ahead: std::vec::IntoIter<Entry>,
}

impl CommandReader {
    pub fn new(log: LogStorage) -> Self {
        Self { log, read_ahead: Default::default() }
    }

    /// Returns the command of an entry. The caller will apply `following` more entries.
    pub async fn read(&mut self, log_id: LogId, following: usize) -> io::Result<Command> {
        let mut found = self.read_ahead.find(|entry| entry.log_id == log_id);
        if found.is_none() {
            let last = log_id.index.saturating_add(following as u64);
            self.read_ahead = self.log.read(indexes(&(log_id.index..=last)), READ_BYTES).await?.into_iter();
            found = self.read_ahead.find(|entry| entry.log_id == log_id);
        }
        match found.map(|entry| entry.payload) {
            Some(Payload::Normal(command)) => Ok(command),
            _ => Err(io::Error::other(format!("the log has no command for the committed entry {log_id}"))),
        }
    }
}

/// Converts range bounds to a half-open range of indexes.
fn indexes(range: &impl RangeBounds<u64>) -> Range<u64> {
    let start = match range.start_bound() {
        Bound::Included(index) => *index,
        Bound::Excluded(index) => index.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(index) => index.saturating_add(1),
        Bound::Excluded(index) => *index,
        Bound::Unbounded => u64::MAX,
    };
    start..end
}

impl RaftLogReader<TypeConfig> for LogStorage {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        self.read(indexes(&range), usize::MAX).await
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        self.read(start..end, READ_BYTES).await
    }

    /// Returns the entries without their commands. openraft collects this whole stream before it applies any of it, and a
    /// member that catches up may have to apply more than fits in memory. The state machine reads the commands itself,
    /// with a [`CommandReader`].
    async fn entries_stream<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> impl Stream<Item = io::Result<Entry>> + OptionalSend {
        let Range { start, end } = indexes(&range);
        let steps = stream::try_unfold((self.clone(), start), move |(log, next)| async move {
            let entries = if next < end { log.read(next..end, READ_BYTES).await? } else { Vec::new() };
            let last = entries.last().map(|entry| entry.log_id.index);
            Ok::<_, io::Error>(last.map(|last| {
                (stream::iter(entries.into_iter().map(without_command).map(Ok)), (log, last.saturating_add(1)))
            }))
        });
        steps.try_flatten().boxed()
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.window().vote)
    }
}

impl RaftLogStorage<TypeConfig> for LogStorage {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        let window = self.window();
        Ok(LogState { last_purged_log_id: window.purged, last_log_id: window.last_log_id() })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        self.write(Record::Vote(*vote)).await
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let records = entries.into_iter().map(Record::Append).collect();
        self.submit(records, Completion::Raft(callback)).await
    }

    async fn truncate_after(&mut self, last_log_id: Option<LogId>) -> io::Result<()> {
        self.write(Record::Truncate(last_log_id)).await
    }

    async fn purge(&mut self, log_id: LogId) -> io::Result<()> {
        // A purge need not be durable: after a crash, the entries reappear and are purged again. openraft purges in
        // many small steps, and would otherwise wait for the disk at each one.
        self.submit(vec![Record::Purge(log_id)], Completion::Ignored).await
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::path::{Path, PathBuf};
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;
    use crate::metrics::Metrics;
    use crate::platform::{InPlaceFile, LocalDisk, Work, WritableFile};
    use crate::raft::log::LogInitialized;
    use crate::raft::types::LeaderId;

    /// A disk whose fsyncs fail while the flag is set.
    #[derive(Clone, Default)]
    struct FailingDisk(Arc<AtomicBool>);

    struct FailingFile(Box<dyn WritableFile>, FailingDisk);

    impl Write for FailingFile {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            self.0.flush()
        }
    }

    impl WritableFile for FailingFile {
        fn reserve(&mut self, len: usize) -> io::Result<()> {
            self.0.reserve(len)
        }

        fn sync(&mut self) -> io::Result<()> {
            if self.1.0.load(Ordering::Relaxed) { Err(io::Error::other("the disk is gone")) } else { self.0.sync() }
        }
    }

    impl Disk for FailingDisk {
        fn create_dir(&self, path: &Path) -> io::Result<()> {
            LocalDisk.create_dir(path)
        }
        fn files(&self, dir: &Path) -> io::Result<Vec<PathBuf>> {
            LocalDisk.files(dir)
        }
        fn size(&self, path: &Path) -> io::Result<u64> {
            LocalDisk.size(path)
        }
        fn read(&self, path: &Path) -> io::Result<Box<dyn Read + Send>> {
            LocalDisk.read(path)
        }
        fn read_at(&self, path: &Path, offset: u64, len: usize) -> io::Result<Vec<u8>> {
            LocalDisk.read_at(path, offset, len)
        }
        fn create(&self, path: &Path) -> io::Result<Box<dyn WritableFile>> {
            Ok(Box::new(FailingFile(LocalDisk.create(path)?, self.clone())))
        }
        fn append(&self, path: &Path) -> io::Result<Box<dyn WritableFile>> {
            Ok(Box::new(FailingFile(LocalDisk.append(path)?, self.clone())))
        }
        fn open_in_place(&self, path: &Path) -> io::Result<Box<dyn InPlaceFile>> {
            LocalDisk.open_in_place(path)
        }
        fn truncate(&self, path: &Path, len: u64) -> io::Result<()> {
            LocalDisk.truncate(path, len)
        }
        fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
            LocalDisk.rename(from, to)
        }
        fn remove(&self, path: &Path) -> io::Result<()> {
            LocalDisk.remove(path)
        }
        fn sync_dir(&self, path: &Path) -> io::Result<()> {
            LocalDisk.sync_dir(path)
        }
        fn lock(&self, dir: &Path) -> io::Result<Option<Box<dyn Send + Sync>>> {
            LocalDisk.lock(dir)
        }
        fn run(&self, work: Work) -> io::Result<()> {
            LocalDisk.run(work)
        }
    }

    #[tokio::test]
    async fn catching_up_holds_a_bounded_part_of_the_log() {
        let dir = tempfile::tempdir().unwrap();
        let log_dir = LogDirectory {
            disk: Arc::new(LocalDisk),
            path: dir.path().to_owned(),
            mark: dir.path().join("mark"),
            member: 1,
            initialized: LogInitialized::No,
        };
        let limits = LogLimits { cache_bytes: 0, ..LogLimits::default() };
        let mut log = LogStorage::open(log_dir, limits, Metrics::new().fsync.clone()).unwrap();
        let command = |number: u8| Command::new(&vec![number; READ_BYTES / 4]);
        for number in 0..12 {
            let log_id = LogId::new(LeaderId { term: 1, node_id: 1 }, number.into());
            log.write(Record::Append(Entry { log_id, payload: Payload::Normal(command(number)) })).await.unwrap();
        }
        let collected: Vec<Entry> = log.entries_stream(0..12).await.try_collect().await.unwrap();
        assert_eq!(collected.len(), 12);
        let mut reader = CommandReader::new(log);
        for (number, entry) in (0..).zip(collected) {
            assert!(matches!(entry.payload, Payload::Normal(command) if command.size() == 0));
            assert_eq!(reader.read(entry.log_id, 12).await.unwrap(), command(number));
            assert!(reader.read_ahead.len() <= 4);
        }
    }

    /// The log must not retry a failed fsync: the kernel may have dropped the data, and a second fsync would still
    /// succeed.
    #[tokio::test]
    async fn failed_fsync_closes_log_and_keeps_acknowledged_data() {
        let dir = tempfile::tempdir().unwrap();
        let disk = FailingDisk::default();
        let limits = LogLimits::default();
        let fsync = Metrics::new().fsync.clone();
        let log_dir = LogDirectory {
            disk: Arc::new(disk.clone()),
            path: dir.path().to_owned(),
            mark: dir.path().join("mark"),
            member: 1,
            initialized: LogInitialized::No,
        };
        let open = || LogStorage::open(log_dir.clone(), limits, fsync.clone()).unwrap();
        let mut log = open();
        let votes = [1, 2, 3].map(|term| Vote::new(term, 1));
        log.save_vote(&votes[0]).await.unwrap();
        disk.0.store(true, Ordering::Relaxed);
        assert_eq!(log.save_vote(&votes[1]).await.unwrap_err().to_string(), "the disk is gone");
        disk.0.store(false, Ordering::Relaxed);
        let rejected = log.save_vote(&votes[2]).await.unwrap_err().to_string();
        assert_eq!(rejected, "the log is closed after an error");
        drop(log);
        let vote = open().read_vote().await.unwrap();
        assert!(vote == Some(votes[0]) || vote == Some(votes[1]), "{vote:?}");
    }
}
