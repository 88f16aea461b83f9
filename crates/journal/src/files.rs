//! The files of a journal. Each file is named after the revision of its initial state.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, BufWriter, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::thread;

use bytes::BytesMut;
use prost::Message;
use squall_platform::is_simulated;
use squall_platform::time::Instant;

use crate::frame::{self, Damage};
use crate::packing::Packed;
use crate::player::Value;
use crate::record::{Change, Entry, Record, RecordKind, State};

const EXTENSION: &str = "journal";
/// The extension of a file whose initial state is still being written.
const UNFINISHED: &str = "new";
/// The extension of a file whose initial state cannot be read.
const DAMAGED: &str = "damaged";
/// The minimum size of the changes in a file before a new file is started. Files must not grow without limit, because a
/// reader always has to replay a file from its start.
const MIN_FILE_BYTES: u64 = 16 << 20;
/// The size of the read and write buffers.
const BUFFER_BYTES: usize = 256 << 10;
/// The number of bytes written between syncs. The store's Raft log is on the same disk, and larger syncs would delay
/// writes to that log.
const SYNC_INTERVAL_BYTES: u64 = 1 << 20;
/// While writing a full state, the writer sleeps after each sync to leave the disk to the Raft log. The sleep is this
/// multiple of the sync's duration.
const SYNC_SLEEP_FACTOR: u32 = 2;

/// A change to append to the journal.
#[derive(Debug, Clone, Copy)]
pub struct NewChange<'a> {
    /// The revision of the change.
    pub revision: u64,
    /// The changed key.
    pub key: &'a str,
    /// The value before the change.
    pub previous: Option<&'a [u8]>,
    /// The value after the change, or `None` if the key was deleted.
    pub value: Option<&'a [u8]>,
    /// The encoded [`Author`](crate::Author).
    pub author: &'a [u8],
}

/// The end of the written part of a journal. Everything before it can be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Position {
    /// The revision of the newest file's initial state.
    pub file: u64,
    /// The length of the newest file.
    pub len: u64,
    /// The last revision in the newest file.
    pub revision: u64,
}

/// The writer of a journal's files.
#[derive(Debug)]
pub struct Files {
    dir: PathBuf,
    /// The oldest files are deleted when the total size exceeds this limit.
    max_bytes: u64,
    newest: Option<Newest>,
    damage: Option<Damage>,
}

#[derive(Debug)]
struct Newest {
    file: File,
    unsynced: u64,
    position: Position,
    /// The length of the file's initial state.
    state_len: u64,
}

/// Returns the journal files in a directory, oldest first, each with the revision of its initial state.
pub fn list(dir: &Path) -> io::Result<Vec<(u64, PathBuf)>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        let is_journal = path.extension().is_some_and(|extension| extension == EXTENSION);
        let revision = path.file_stem().and_then(|stem| stem.to_str()).and_then(|stem| stem.parse().ok());
        files.extend(revision.filter(|_| is_journal).map(|revision| (revision, path)));
    }
    files.sort();
    Ok(files)
}

impl Files {
    /// Opens the journal in `dir` for appending after its last complete record, and truncates anything after that
    /// record. Files whose initial state is incomplete are renamed to `.damaged`.
    pub fn open(dir: &Path, max_bytes: u64) -> io::Result<Self> {
        // Only the owner may read the directory, because the journal contains every Secret.
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        for entry in fs::read_dir(dir)? {
            let path = entry?.path();
            if path.extension().is_some_and(|extension| extension == UNFINISHED) {
                fs::remove_file(path)?;
            }
        }
        let mut files = Self { dir: dir.to_owned(), max_bytes, newest: None, damage: None };
        for (revision, path) in list(dir)?.into_iter().rev() {
            let (newest, damage) = resume(revision, &path)?;
            files.damage = files.damage.or(damage);
            if newest.is_some() {
                files.newest = newest;
                break;
            }
            fs::rename(&path, path.with_extension(DAMAGED))?;
        }
        Ok(files)
    }

    /// Returns the corruption that was found when the journal was opened, if any.
    #[must_use]
    pub fn damage(&self) -> Option<&Damage> {
        self.damage.as_ref()
    }

    /// Returns the end of the journal, or `None` before its first state.
    #[must_use]
    pub fn position(&self) -> Option<Position> {
        self.newest.as_ref().map(|newest| newest.position)
    }

    /// Returns whether a new file should be started. This is the case when the changes in the newest file are much
    /// larger than its initial state, so that replaying them is slow.
    #[must_use]
    pub fn is_full(&self) -> bool {
        let is_full = |newest: &Newest| {
            newest.position.len.saturating_sub(newest.state_len)
                > MIN_FILE_BYTES.max(newest.state_len.saturating_mul(2))
        };
        self.newest.as_ref().is_some_and(is_full)
    }

    /// Starts a new file with a full state of `count` entries. Deletes the oldest files if the journal is too large.
    pub fn start_file<'a>(
        &mut self,
        revision: u64,
        count: usize,
        entries: impl Iterator<Item = (&'a str, Value)>,
    ) -> io::Result<()> {
        if let Some(newest) = &mut self.newest {
            sync(&newest.file)?;
        }
        let path = self.dir.join(format!("{revision:020}.{EXTENSION}"));
        let temporary = path.with_extension(UNFINISHED);
        let result = write_state(&temporary, revision, count, entries);
        let state_len = result.inspect_err(|_| {
            // Free the space in case the disk is full. If this fails, the next writer removes the file.
            fs::remove_file(&temporary).ok();
        })?;
        fs::rename(&temporary, &path)?;
        let file = OpenOptions::new().append(true).open(&path)?;
        let position = Position { file: revision, len: state_len, revision };
        self.newest = Some(Newest { file, unsynced: 0, position, state_len });
        self.prune()
    }

    /// Appends changes. After an error, the journal must be opened again.
    pub fn append<'a>(&mut self, changes: impl IntoIterator<Item = NewChange<'a>>) -> io::Result<()> {
        let newest = self.newest.as_mut().ok_or_else(|| io::Error::other("the journal has no state yet"))?;
        let mut bytes = Vec::new();
        let mut revision = newest.position.revision;
        for change in changes {
            revision = change.revision;
            let value = change.value.map(|value| Packed::of(value, change.previous.unwrap_or_default()));
            let author = bytes::Bytes::copy_from_slice(change.author);
            let change = Change { revision, key: change.key.to_owned(), value, author };
            frame::append(&mut bytes, &Record::of(RecordKind::Change(change)));
        }
        newest.file.write_all(&bytes)?;
        newest.position.revision = revision;
        newest.position.len = newest.position.len.saturating_add(bytes.len() as u64);
        newest.unsynced = newest.unsynced.saturating_add(bytes.len() as u64);
        if newest.unsynced >= SYNC_INTERVAL_BYTES {
            sync(&newest.file)?;
            newest.unsynced = 0;
        }
        Ok(())
    }

    fn prune(&self) -> io::Result<()> {
        let mut files = list(&self.dir)?;
        // Never delete the newest file.
        files.pop();
        let mut total = self.position().map_or(0, |position| position.len);
        for (_, path) in files.into_iter().rev() {
            total = total.saturating_add(fs::metadata(&path)?.len());
            if total > self.max_bytes {
                fs::remove_file(&path)?;
            }
        }
        Ok(())
    }
}

/// Makes a file's data durable. A simulation has no power loss, so it skips this.
fn sync(file: &File) -> io::Result<()> {
    if is_simulated() { Ok(()) } else { file.sync_data() }
}

/// Writes a full state to a new file, and returns its length.
fn write_state<'a>(
    path: &Path,
    revision: u64,
    count: usize,
    entries: impl Iterator<Item = (&'a str, Value)>,
) -> io::Result<u64> {
    let file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    let mut out = BufWriter::with_capacity(BUFFER_BYTES, file);
    let mut len = 0u64;
    let mut unsynced = 0u64;
    let mut write = |kind: RecordKind| {
        let mut bytes = Vec::new();
        frame::append(&mut bytes, &Record::of(kind));
        len = len.saturating_add(bytes.len() as u64);
        unsynced = unsynced.saturating_add(bytes.len() as u64);
        out.write_all(&bytes)?;
        if unsynced >= SYNC_INTERVAL_BYTES {
            unsynced = 0;
            out.flush()?;
            let start = Instant::now();
            sync(out.get_ref())?;
            thread::park_timeout(start.elapsed().saturating_mul(SYNC_SLEEP_FACTOR));
        }
        io::Result::Ok(())
    };
    write(RecordKind::State(State { revision, entries: count as u64 }))?;
    for (key, value) in entries {
        let Value { bytes, create_revision, mod_revision } = value;
        let value = Packed::of(&bytes, b"");
        write(RecordKind::Entry(Entry { key: key.to_owned(), value, create_revision, mod_revision }))?;
    }
    out.flush()?;
    sync(out.get_ref())?;
    Ok(len)
}

/// Truncates a file after its last complete record. Returns the open file and any corruption that was found. The file
/// is `None` if its initial state is incomplete.
fn resume(first_revision: u64, path: &Path) -> io::Result<(Option<Newest>, Option<Damage>)> {
    let mut input = File::open(path)?;
    let mut buffer = BytesMut::new();
    let mut chunk = vec![0; BUFFER_BYTES];
    let mut scan = Scan { len: 0, state_len: 0, remaining: None, revision: first_revision };
    let mut damage = None;
    while damage.is_none() {
        let len = input.read(&mut chunk)?;
        if len == 0 {
            break;
        }
        buffer.extend_from_slice(chunk.get(..len).unwrap_or_default());
        damage = scan.consume(&mut buffer).err();
    }
    if scan.remaining != Some(0) {
        return Ok((None, damage.or_else(|| Some(Damage("the initial state is incomplete".to_owned())))));
    }
    let file = OpenOptions::new().append(true).open(path)?;
    file.set_len(scan.len)?;
    let position = Position { file: first_revision, len: scan.len, revision: scan.revision };
    Ok((Some(Newest { file, unsynced: 0, position, state_len: scan.state_len }), damage))
}

/// The result of scanning a file up to its last complete record.
struct Scan {
    len: u64,
    /// The length of the initial state, in bytes.
    state_len: u64,
    /// The number of state entries still to be read, or `None` before the state starts.
    remaining: Option<u64>,
    revision: u64,
}

impl Scan {
    fn consume(&mut self, buffer: &mut BytesMut) -> Result<(), Damage> {
        let mut before = buffer.len();
        while let Some(record) = frame::take(buffer)? {
            let record = Record::decode(record).map_err(|error| Damage(error.to_string()))?;
            let len = self.len.saturating_add(before.saturating_sub(buffer.len()) as u64);
            match record.kind {
                Some(RecordKind::Change(change)) => self.revision = change.revision,
                Some(RecordKind::State(state_len)) => (self.remaining, self.state_len) = (Some(state_len.entries), len),
                Some(RecordKind::Entry(_)) => {
                    (self.remaining, self.state_len) =
                        (self.remaining.map(|remaining| remaining.saturating_sub(1)), len);
                }
                None => return Err(Damage("unknown record type".to_owned())),
            }
            (self.len, before) = (len, buffer.len());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;
    use crate::player::{Player, Step};

    type Values = BTreeMap<String, Value>;

    /// Sets or deletes a key, and returns its previous value.
    fn change(values: &mut Values, revision: u64, key: &str, value: Option<&[u8]>) -> Option<Value> {
        let previous = values.remove(key);
        let create_revision = previous.as_ref().map_or(revision, |previous| previous.create_revision);
        if let Some(value) = value {
            let bytes = value.to_vec().into();
            values.insert(key.to_owned(), Value { bytes, create_revision, mod_revision: revision });
        }
        previous
    }

    fn append_change(files: &mut Files, revision: u64, key: &str, previous: Option<&Value>, value: Option<&[u8]>) {
        let previous = previous.map(|previous| &*previous.bytes);
        files.append([NewChange { revision, key, previous, value, author: b"" }]).unwrap();
    }

    fn start(files: &mut Files, revision: u64, values: &Values) {
        files
            .start_file(revision, values.len(), values.iter().map(|(key, value)| (key.as_str(), value.clone())))
            .unwrap();
    }

    /// Replays the journal, and returns the store's contents at each revision.
    fn replay(dir: &Path, chunk: usize) -> (Vec<(u64, Values)>, Player) {
        let mut player = Player::default();
        let mut states = Vec::new();
        for (_, path) in list(dir).unwrap() {
            for bytes in fs::read(path).unwrap().chunks(chunk) {
                player.feed(bytes);
                while let Some(step) = player.next_step().unwrap() {
                    assert!(!matches!(step, Step::Missing(_)));
                    let values = player.values().iter().map(|(key, value)| (key.to_string(), value.clone()));
                    states.push((player.revision().unwrap(), values.collect()));
                }
            }
        }
        (states, player)
    }

    proptest! {
            #[test]
            fn replay_yields_contents_at_each_revision(
                changes in prop::collection::vec((0u8..5, prop::option::weighted(0.8, "[a-c]{0,200}"), 0u8..8), 1..40),
                chunk in 1usize..5_000,
            ) {
                let dir = tempfile::tempdir().unwrap();
                let mut values = Values::new();
    let mut revision = 3;
                let mut files = Files::open(dir.path(), u64::MAX).unwrap();
                start(&mut files, revision, &values);
                let mut expected = vec![(revision, values.clone())];
                for (key, value, event) in changes {
                    revision += 1;
                    let key = format!("pods/default/{key}");
    let value = value.as_deref().map(str::as_bytes);
                    let previous = change(&mut values, revision, &key, value);
                    append_change(&mut files, revision, &key, previous.as_ref(), value);
                    expected.push((revision, values.clone()));
                    match event {
                        // Reopen the journal, or start a new file.
                        0 => files = Files::open(dir.path(), u64::MAX).unwrap(),
                        1 => start(&mut files, revision, &values),
                        _ => {}
                    }
                }
                let (states, player) = replay(dir.path(), chunk);
                prop_assert_eq!(states, expected);
                prop_assert!(player.is_complete());
            }
        }

    #[test]
    fn partial_record_is_truncated_and_rewritten() {
        let dir = tempfile::tempdir().unwrap();
        let mut files = Files::open(dir.path(), u64::MAX).unwrap();
        start(&mut files, 0, &Values::new());
        append_change(&mut files, 1, "a", None, Some(b"1"));
        let (_, path) = list(dir.path()).unwrap().remove(0);
        let complete = fs::read(&path).unwrap();
        append_change(&mut files, 2, "b", None, Some(b"2"));
        let longer = fs::read(&path).unwrap();
        for len in complete.len()..longer.len() {
            fs::write(&path, &longer[..len]).unwrap();
            let mut files = Files::open(dir.path(), u64::MAX).unwrap();
            assert_eq!(files.position().unwrap(), Position { file: 0, len: complete.len() as u64, revision: 1 });
            append_change(&mut files, 2, "b", None, Some(b"2"));
            assert_eq!(fs::read(&path).unwrap(), longer);
        }
        let mut damaged = longer.clone();
        damaged[complete.len() + 9] ^= 1;
        for (bytes, revision) in [(damaged, 1), ([&longer[..], &[0; 99]].concat(), 2)] {
            fs::write(&path, bytes).unwrap();
            let files = Files::open(dir.path(), u64::MAX).unwrap();
            assert!(files.damage().is_some(), "the corruption is reported");
            assert_eq!(files.position().unwrap().revision, revision, "the corrupt part is truncated");
        }
    }

    #[test]
    fn missing_revisions_are_reported_and_replay_continues() {
        let dir = tempfile::tempdir().unwrap();
        let mut files = Files::open(dir.path(), u64::MAX).unwrap();
        let mut values = Values::new();
        start(&mut files, 0, &values);
        change(&mut values, 7, "a", Some(b"1"));
        start(&mut files, 9, &values);
        let mut player = Player::default();
        for (_, path) in list(dir.path()).unwrap() {
            player.feed(&fs::read(path).unwrap());
        }
        let steps: Vec<Step> = std::iter::from_fn(|| player.next_step().unwrap()).collect();
        assert_eq!(steps, [Step::State, Step::Missing(1..=9), Step::State]);
        assert_eq!((player.revision(), player.values().len()), (Some(9), 1));
    }

    #[test]
    fn pruning_deletes_oldest_files_and_keeps_newest() {
        let dir = tempfile::tempdir().unwrap();
        let mut files = Files::open(dir.path(), 0).unwrap();
        for revision in [0, 5, 9] {
            start(&mut files, revision, &Values::new());
        }
        assert_eq!(list(dir.path()).unwrap().iter().map(|(revision, _)| *revision).collect::<Vec<_>>(), [9]);
    }

    #[test]
    fn replay_resumes_on_another_copy_of_journal() {
        let dir = tempfile::tempdir().unwrap();
        let mut files = Files::open(dir.path(), u64::MAX).unwrap();
        start(&mut files, 0, &Values::new());
        for revision in 1..5 {
            append_change(&mut files, revision, "a", None, Some(&[u8::try_from(revision).unwrap()]));
        }
        let journal = fs::read(list(dir.path()).unwrap().remove(0).1).unwrap();
        for cut_at in 0..journal.len() {
            let mut player = Player::default();
            player.feed(&journal[..cut_at]);
            let mut steps: Vec<Step> = std::iter::from_fn(|| player.next_step().unwrap()).collect();
            player.switch_source();
            player.feed(&journal);
            steps.extend(std::iter::from_fn(|| player.next_step().unwrap()));
            let revisions = steps.iter().filter_map(|step| match step {
                Step::Changed(change) => Some(change.revision),
                _ => None,
            });
            assert_eq!(revisions.collect::<Vec<_>>(), [1, 2, 3, 4], "broken off at {cut_at}");
        }
    }

    #[test]
    fn file_with_incomplete_state_is_set_aside() {
        let dir = tempfile::tempdir().unwrap();
        let mut files = Files::open(dir.path(), u64::MAX).unwrap();
        start(&mut files, 0, &Values::new());
        let mut values = Values::new();
        change(&mut values, 4, "a", Some(b"1"));
        start(&mut files, 4, &values);
        let (_, newest) = list(dir.path()).unwrap().pop().unwrap();
        let complete = fs::read(&newest).unwrap();
        fs::write(&newest, &complete[..complete.len() - 1]).unwrap();
        fs::write(dir.path().join("5.new"), b"x").unwrap();
        let files = Files::open(dir.path(), u64::MAX).unwrap();
        assert_eq!((files.position().unwrap().file, files.damage().is_some()), (0, true));
        let names = fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
        assert_eq!(
            names.filter(|name| !name.ends_with(".journal")).collect::<Vec<_>>(),
            ["00000000000000000004.damaged"]
        );
    }
}
