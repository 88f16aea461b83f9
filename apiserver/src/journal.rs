//! This member's journal: an on-disk record of every applied change and its author, for administrators to read.
//!
//! The journal follows the store and never blocks it. After a restart it resumes where it stopped. If the store's
//! history no longer reaches that far back, or if the member installed a snapshot from a peer, the journal records the
//! gap and restarts from the current state. The other members' journals have the missing revisions.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::stream::{self, BoxStream, StreamExt};
use squall_process::journal::{Files, Player, Position, Value, Written, list};
use tokio::fs::File;
use tokio::io::AsyncReadExt;
use tokio::runtime::Handle;
use tokio::sync::{Mutex, watch};

use crate::platform::{LocalDisk, Work, waited};
use crate::store::{Change, Entry, Limit, Revision, State, View};

/// The number of bytes written or read at once.
const PIECE: usize = 1 << 20;
/// How long changes are batched while no client follows the journal. Waking the thread costs more than writing one
/// change.
const PAUSE: Duration = Duration::from_millis(20);
/// How long a replayed state is cached for the next query.
const KEPT: Duration = Duration::from_secs(60);
/// Delay after a failed attempt to write.
const RETRY: Duration = Duration::from_secs(1);

/// The journal of a running member.
pub struct Journal {
    folder: PathBuf,
    written: watch::Receiver<Position>,
    /// The most recently replayed state. It is cached because clients usually list several collections at one revision.
    past: Arc<Mutex<Option<Arc<State>>>>,
}

impl Journal {
    /// Starts a thread that writes the store's journal to `dir`, keeping about `max_bytes`. The thread runs until the
    /// process exits.
    pub fn keep(view: Arc<View>, folder: PathBuf, most: u64) -> io::Result<Self> {
        let (told, written) = watch::channel(Position::default());
        let (runtime, place) = (Handle::current(), folder.clone());
        let write = move || {
            while let Err(error) = follow(&view, &place, most, &told, &runtime) {
                tracing::error!(%error, "failed to write the journal; retrying");
                thread::park_timeout(RETRY);
            }
        };
        thread::Builder::new().name("journal".to_owned()).spawn(write)?;
        Ok(Self { folder, written, past: Arc::default() })
    }

    /// Waits until a revision is written.
    pub async fn reaches(&self, revision: Revision) {
        // An error means that the process is exiting.
        self.written.clone().wait_for(|written| written.len > 0 && written.revision >= revision).await.ok();
    }

    /// Streams the journal, starting at the newest full state at or before revision `from`. The stream ends at the
    /// current revision unless `follows` is set.
    pub async fn read(&self, from: Revision, follows: bool) -> io::Result<BoxStream<'static, io::Result<Bytes>>> {
        self.reaches(0).await;
        let mut written = self.written.clone();
        let end = *written.borrow_and_update();
        // Skip files newer than the published position: their readable length is not known yet.
        let files = list(&self.folder)?.into_iter().filter(|(revision, _)| *revision <= end.file);
        let (before, after): (Vec<_>, Vec<_>) = files.partition(|(revision, _)| *revision <= from);
        let first = before.into_iter().next_back().or_else(|| after.into_iter().next());
        let (revision, path) = first.ok_or_else(|| io::Error::other("the journal's files are gone"))?;
        let reading = Reading {
            folder: self.folder.clone(),
            written,
            end,
            follows,
            revision,
            at: 0,
            file: File::open(path).await?,
        };
        Ok(stream::try_unfold(
            reading,
            |mut reading| async move { Ok(reading.next().await?.map(|piece| (piece, reading))) },
        )
        .boxed())
    }

    /// Returns the state at a revision, if the journal still has it.
    ///
    /// The replay continues if the caller gives up, so a retry finds the result cached. Only one replay runs at a time.
    pub async fn state_at(&self, revision: Revision) -> io::Result<Option<Arc<State>>> {
        let (folder, past) = (self.folder.clone(), self.past.clone());
        let found = tokio::spawn(async move {
            let mut known = past.clone().lock_owned().await;
            if let Some(state) = known.as_ref().filter(|state| state.revision() == revision) {
                return Ok(Some(state.clone()));
            }
            let state = waited(&LocalDisk, Work::Waited, move || played(&list(&folder)?, Some(revision))).await?;
            *known = state.map(Arc::new);
            tokio::spawn(forget(past, revision));
            io::Result::Ok(known.clone())
        });
        found.await.map_err(io::Error::other)?
    }
}

/// Drops a cached state after [`STATE_CACHE_TTL`].
async fn forget(past: Arc<Mutex<Option<Arc<State>>>>, revision: Revision) {
    tokio::time::sleep(KEPT).await;
    past.lock().await.take_if(|state| state.revision() == revision);
}

/// Replays journal files up to `revision`, or to the end. Returns `None` if the journal does not have that revision.
pub fn played(files: &[(u64, PathBuf)], revision: Option<Revision>) -> io::Result<Option<State>> {
    let wanted = revision.unwrap_or(Revision::MAX);
    let first = files.partition_point(|(first, _)| *first <= wanted).saturating_sub(1);
    let mut player = Player::default();
    for (_, path) in files.iter().skip(first) {
        let mut input = std::fs::File::open(path)?;
        let mut piece = vec![0; PIECE];
        loop {
            let len = io::Read::read(&mut input, &mut piece)?;
            if len == 0 {
                break;
            }
            player.feed(piece.get(..len).unwrap_or_default());
            while player.next_step().map_err(io::Error::other)?.is_some() {
                match player.revision() {
                    Some(reached) if reached == wanted => return Ok(Some(state_of(&player, reached))),
                    Some(reached) if reached > wanted => return Ok(None),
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
        let (create_revision, mod_revision) = (*create_revision, *mod_revision);
        state.restore_entry(key.clone(), Entry { value: bytes.clone(), create_revision, mod_revision });
    }
    state
}

/// Writes each change as it is applied. Returns only on error.
fn follow(
    view: &View,
    folder: &std::path::Path,
    most: u64,
    told: &watch::Sender<Position>,
    runtime: &Handle,
) -> io::Result<()> {
    let mut files = Files::open(folder, most)?;
    let mut news = view.watch_revision();
    if let Some(damage) = files.damage() {
        tracing::error!(%damage, folder = %folder.display(), "truncated the journal at the damaged record");
    }
    if let Some(position) = files.position() {
        told.send_replace(position);
    }
    loop {
        let limit = Limit { bytes: PIECE, ..Limit::NONE };
        match files.position().map(|position| view.changes_after(position.revision, limit)) {
            Some(Ok(changes)) if changes.is_empty() => {
                // This thread holds a reference to the store, so the channel stays open.
                runtime.block_on(news.changed()).map_err(io::Error::other)?;
                // One receiver belongs to the journal itself.
                if told.receiver_count() <= 1 {
                    thread::park_timeout(PAUSE);
                    news.borrow_and_update();
                }
                continue;
            }
            Some(Ok(changes)) => files.append(changes.iter().map(written))?,
            None | Some(Err(_)) => begin(&mut files, &view.state())?,
        }
        if let Some(position) = files.position() {
            told.send_replace(position);
            // The history may be ahead of the state.
            if files.is_full()
                && view.state().revision() >= position.revision
                && let Ok(state) = view.state_at(position.revision)
            {
                begin(&mut files, &state)?;
            }
        }
    }
}

fn written(change: &Change) -> Written<'_> {
    Written {
        revision: change.revision,
        key: &change.key,
        previous: change.previous.as_ref().map(|previous| &*previous.value),
        value: change.value.as_deref(),
        author: &change.author,
    }
}

fn begin(files: &mut Files, state: &State) -> io::Result<()> {
    let value = |entry: &Entry| Value {
        bytes: entry.value.clone(),
        create_revision: entry.create_revision,
        mod_revision: entry.mod_revision,
    };
    files.begin(state.revision(), state.len(), state.range("").map(|(key, entry)| (key, value(entry))))
}

/// A reader's position in the journal.
struct Reading {
    folder: PathBuf,
    written: watch::Receiver<Position>,
    /// The end of the data known to be written.
    end: Position,
    follows: bool,
    /// The first revision of the open file.
    revision: Revision,
    /// The read offset in the open file.
    at: u64,
    file: File,
}

impl Reading {
    async fn next(&mut self) -> io::Result<Option<Bytes>> {
        loop {
            let is_newest = self.revision == self.end.file;
            let left = if is_newest { self.end.len.saturating_sub(self.at) } else { u64::MAX };
            let mut piece = BytesMut::with_capacity(PIECE.min(usize::try_from(left).unwrap_or(PIECE)));
            if left > 0 && (&mut self.file).take(left.min(PIECE as u64)).read_buf(&mut piece).await? > 0 {
                self.at = self.at.saturating_add(piece.len() as u64);
                return Ok(Some(piece.freeze()));
            }
            if !is_newest {
                self.open_next().await?;
            } else if !self.follows || self.written.changed().await.is_err() {
                return Ok(None);
            } else {
                self.end = *self.written.borrow_and_update();
            }
        }
    }

    async fn open_next(&mut self) -> io::Result<()> {
        let next = list(&self.folder)?.into_iter().find(|(revision, _)| *revision > self.revision);
        let (revision, path) = next.ok_or_else(|| io::Error::other("the journal's next file is gone"))?;
        (self.revision, self.at, self.file) = (revision, 0, File::open(path).await?);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use futures_util::TryStreamExt;

    use super::*;

    #[tokio::test]
    async fn a_file_that_was_just_begun_is_not_read_yet() {
        let folder = tempfile::tempdir().unwrap();
        let mut files = Files::open(folder.path(), u64::MAX).unwrap();
        files.begin(0, 0, std::iter::empty()).unwrap();
        let (told, written) = watch::channel(files.position().unwrap());
        let journal = Journal { folder: folder.path().to_owned(), written, past: Arc::default() };
        let read = async || journal.read(Revision::MAX, false).await.unwrap().try_collect::<Vec<_>>().await.unwrap();
        let before = read().await;
        files.begin(5, 0, std::iter::empty()).unwrap();
        assert_eq!(read().await, before, "the new file's position is not published yet");
        told.send_replace(files.position().unwrap());
        assert_ne!(read().await, before);
    }
}
