//! The journal of this member (one apiserver of the Raft group): an on-disk record of every applied change and its
//! author, for administrators to read.
//!
//! The journal is written in the background and never blocks the store. After a restart, the journal resumes at the
//! last revision that it recorded. That is not possible if the store's history no longer has that revision, or if the
//! member installed a snapshot from a peer. The journal then records the gap and continues from the current state. The
//! other members' journals have the missing revisions.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt};
use squall_journal::{Files, NewChange, Player, Position, Value, list};
use squall_platform::{is_simulated, task};
use tokio::runtime::Handle;
use tokio::sync::{Mutex, watch};

use crate::platform::{LocalDisk, Work, run_blocking};
use crate::store::{Change, Entry, Limit, Revision, State, View};

/// The number of bytes written or read at once.
const CHUNK_BYTES: usize = 1 << 20;
/// How long changes are collected into one batch while no client follows the journal. Batching helps because waking the
/// journal thread costs more than writing one change.
const BATCH_DELAY: Duration = Duration::from_millis(20);
/// How long a replayed state is cached for the next query.
const STATE_CACHE_TTL: Duration = Duration::from_secs(60);
/// Delay after a failed attempt to write.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The journal of a running member.
pub struct Journal {
    dir: PathBuf,
    written: watch::Receiver<Position>,
    /// The most recently replayed state. It is cached because clients usually list several collections at one revision.
    cached_state: Arc<Mutex<Option<Arc<State>>>>,
}

impl Journal {
    /// Starts writing the store's journal to `dir`, keeping about `max_bytes`. The writer runs until the process exits.
    /// It has its own thread, except in a simulation.
    pub fn start(view: Arc<View>, dir: PathBuf, max_bytes: u64) -> io::Result<Self> {
        let (position_tx, written) = watch::channel(Position::default());
        let writer_dir = dir.clone();
        // A new journal starts at this state, even if the first writes are applied before its thread runs.
        let mut first_state = Some(view.state());
        let write = async move {
            while let Err(error) = write_changes(&view, first_state.take(), &writer_dir, max_bytes, &position_tx).await
            {
                tracing::error!(%error, "failed to write the journal; retrying");
                tokio::time::sleep(RETRY_DELAY).await;
            }
        };
        if is_simulated() {
            task::spawn(write);
        } else {
            let runtime = Handle::current();
            #[expect(clippy::disallowed_methods, reason = "only a real process starts threads")]
            thread::Builder::new().name("journal".to_owned()).spawn(move || runtime.block_on(write))?;
        }
        Ok(Self { dir, written, cached_state: Arc::default() })
    }

    /// Waits until a revision is written.
    pub async fn wait_for_revision(&self, revision: Revision) {
        // Ignore the error, which only occurs when the process is exiting.
        self.written.clone().wait_for(|written| written.len > 0 && written.revision >= revision).await.ok();
    }

    /// Streams the journal, starting at the newest full state at or before revision `from`. The stream ends at the
    /// current revision unless `follows` is set.
    pub async fn read(&self, from: Revision, follows: bool) -> io::Result<BoxStream<'static, io::Result<Bytes>>> {
        self.wait_for_revision(0).await;
        let mut written = self.written.clone();
        let end = *written.borrow_and_update();
        // Skip files that are newer than the position published by the writer, because their readable length is not
        // known yet.
        let files = list(&self.dir)?.into_iter().filter(|(revision, _)| *revision <= end.file);
        let (before, after): (Vec<_>, Vec<_>) = files.partition(|(revision, _)| *revision <= from);
        let first = before.into_iter().next_back().or_else(|| after.into_iter().next());
        let (revision, path) = first.ok_or_else(|| io::Error::other("the journal's files are gone"))?;
        let reader = Reader {
            dir: self.dir.clone(),
            written,
            end,
            follows,
            revision,
            offset: 0,
            file: Arc::new(File::open(path)?),
        };
        Ok(stream::try_unfold(
            reader,
            |mut reader| async move { Ok(reader.next().await?.map(|chunk| (chunk, reader))) },
        )
        .boxed())
    }

    /// Returns the state at a revision, if the journal still has that revision.
    ///
    /// The replay continues even if the caller is cancelled, so a retry finds the result in the cache. Only one replay
    /// runs at a time.
    pub async fn state_at(&self, revision: Revision) -> io::Result<Option<Arc<State>>> {
        let dir = self.dir.clone();
        let cached_state = self.cached_state.clone();
        let found = task::spawn(async move {
            let mut cached = cached_state.clone().lock_owned().await;
            if let Some(state) = cached.as_ref().filter(|state| state.revision() == revision) {
                return Ok(Some(state.clone()));
            }
            let state =
                run_blocking(&LocalDisk, Work::Foreground, move || replay(&list(&dir)?, Some(revision))).await?;
            *cached = state.map(Arc::new);
            task::spawn(expire_cached_state(cached_state, revision));
            io::Result::Ok(cached.clone())
        });
        found.await.map_err(io::Error::other)?
    }
}

/// Drops a cached state after [`STATE_CACHE_TTL`].
async fn expire_cached_state(cached_state: Arc<Mutex<Option<Arc<State>>>>, revision: Revision) {
    tokio::time::sleep(STATE_CACHE_TTL).await;
    cached_state.lock().await.take_if(|state| state.revision() == revision);
}

/// Replays journal files up to `revision`, or to the end. Returns `None` if the journal does not have that revision.
pub fn replay(files: &[(u64, PathBuf)], revision: Option<Revision>) -> io::Result<Option<State>> {
    let target = revision.unwrap_or(Revision::MAX);
    let first = files.partition_point(|(first, _)| *first <= target).saturating_sub(1);
    let mut player = Player::default();
    for (_, path) in files.iter().skip(first) {
        let mut input = File::open(path)?;
        let mut chunk = vec![0; CHUNK_BYTES];
        loop {
            let len = io::Read::read(&mut input, &mut chunk)?;
            if len == 0 {
                break;
            }
            player.feed(chunk.get(..len).unwrap_or_default());
            while player.next_step().map_err(io::Error::other)?.is_some() {
                match player.revision() {
                    Some(reached) if reached == target => return Ok(Some(state_of(&player, reached))),
                    Some(reached) if reached > target => return Ok(None),
                    _ => {}
                }
            }
        }
    }
    Ok(player.revision().filter(|_| revision.is_none()).map(|reached| state_of(&player, reached)))
}

fn state_of(player: &Player, revision: Revision) -> State {
    let mut state = State::at_revision(revision);
    for (key, Value { bytes, create_revision, mod_revision }) in player.values() {
        let create_revision = *create_revision;
        let mod_revision = *mod_revision;
        state.restore_entry(key.clone(), Entry { value: bytes.clone(), create_revision, mod_revision });
    }
    state
}

/// Writes each change as it is applied. Returns only on error.
async fn write_changes(
    view: &View,
    first_state: Option<Arc<State>>,
    dir: &std::path::Path,
    max_bytes: u64,
    position_tx: &watch::Sender<Position>,
) -> io::Result<()> {
    let mut files = Files::open(dir, max_bytes)?;
    let mut revisions = view.watch_revision();
    if let Some(damage) = files.damage() {
        tracing::error!(%damage, dir = %dir.display(), "truncated the journal at the damaged record");
    }
    if let Some(state) = first_state.filter(|_| files.position().is_none()) {
        start_file(&mut files, &state)?;
    }
    if let Some(position) = files.position() {
        position_tx.send_replace(position);
    }
    loop {
        let limit = Limit { bytes: CHUNK_BYTES, ..Limit::NONE };
        match files.position().map(|position| view.changes_after(position.revision, limit)) {
            Some(Ok(changes)) if changes.is_empty() => {
                // The writer holds a reference to the store, so the channel stays open.
                revisions.changed().await.map_err(io::Error::other)?;
                // The journal itself holds one receiver, so a count of 1 means that no client follows the journal.
                // A simulation does not batch, so that the journal is complete whenever the simulation ends.
                if position_tx.receiver_count() <= 1 && !is_simulated() {
                    thread::park_timeout(BATCH_DELAY);
                    revisions.borrow_and_update();
                }
                continue;
            }
            Some(Ok(changes)) => files.append(changes.iter().map(to_new_change))?,
            None | Some(Err(_)) => start_file(&mut files, &view.state())?,
        }
        if let Some(position) = files.position() {
            position_tx.send_replace(position);
            // Start a new file when this one is full. A file starts with a full state, so this must wait if the store
            // has published these changes but not yet the resulting state.
            if files.is_full()
                && view.state().revision() >= position.revision
                && let Ok(state) = view.state_at(position.revision)
            {
                start_file(&mut files, &state)?;
            }
        }
    }
}

fn to_new_change(change: &Change) -> NewChange<'_> {
    NewChange {
        revision: change.revision,
        key: &change.key,
        previous: change.previous.as_ref().map(|previous| &*previous.value),
        value: change.value.as_deref(),
        author: &change.author,
    }
}

fn start_file(files: &mut Files, state: &State) -> io::Result<()> {
    let value = |entry: &Entry| Value {
        bytes: entry.value.clone(),
        create_revision: entry.create_revision,
        mod_revision: entry.mod_revision,
    };
    files.start_file(state.revision(), state.len(), state.range("").map(|(key, entry)| (key, value(entry))))
}

/// A reader's position in the journal.
struct Reader {
    dir: PathBuf,
    written: watch::Receiver<Position>,
    /// The end of the data known to be written.
    end: Position,
    follows: bool,
    /// The first revision of the open file.
    revision: Revision,
    /// The read offset in the open file.
    offset: u64,
    file: Arc<File>,
}

impl Reader {
    async fn next(&mut self) -> io::Result<Option<Bytes>> {
        loop {
            let is_newest = self.revision == self.end.file;
            let remaining = if is_newest { self.end.len.saturating_sub(self.offset) } else { u64::MAX };
            let chunk = self.read_chunk(remaining).await?;
            if !chunk.is_empty() {
                self.offset = self.offset.saturating_add(chunk.len() as u64);
                return Ok(Some(chunk));
            }
            if !is_newest {
                self.open_next()?;
            } else if !self.follows || self.written.changed().await.is_err() {
                return Ok(None);
            } else {
                self.end = *self.written.borrow_and_update();
            }
        }
    }

    /// Reads at most `limit` bytes at the offset. The result is empty at the end of the file.
    async fn read_chunk(&self, limit: u64) -> io::Result<Bytes> {
        if limit == 0 {
            return Ok(Bytes::new());
        }
        let file = self.file.clone();
        let offset = self.offset;
        let read = task::spawn_blocking(move || {
            let mut chunk = vec![0; CHUNK_BYTES.min(usize::try_from(limit).unwrap_or(CHUNK_BYTES))];
            let len = file.read_at(&mut chunk, offset)?;
            chunk.truncate(len);
            Ok(Bytes::from(chunk))
        });
        read.await.map_err(io::Error::other)?
    }

    fn open_next(&mut self) -> io::Result<()> {
        let next = list(&self.dir)?.into_iter().find(|(revision, _)| *revision > self.revision);
        let (revision, path) = next.ok_or_else(|| io::Error::other("the journal's next file is gone"))?;
        (self.revision, self.offset, self.file) = (revision, 0, Arc::new(File::open(path)?));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use futures_util::TryStreamExt;

    use super::*;

    #[tokio::test]
    async fn new_file_is_not_read_before_its_position_is_published() {
        let dir = tempfile::tempdir().unwrap();
        let mut files = Files::open(dir.path(), u64::MAX).unwrap();
        files.start_file(0, 0, std::iter::empty()).unwrap();
        let (position_tx, written) = watch::channel(files.position().unwrap());
        let journal = Journal { dir: dir.path().to_owned(), written, cached_state: Arc::default() };
        let read = async || journal.read(Revision::MAX, false).await.unwrap().try_collect::<Vec<_>>().await.unwrap();
        let before = read().await;
        files.start_file(5, 0, std::iter::empty()).unwrap();
        assert_eq!(read().await, before, "the new file's position is not published yet");
        position_tx.send_replace(files.position().unwrap());
        assert_ne!(read().await, before);
    }
}
