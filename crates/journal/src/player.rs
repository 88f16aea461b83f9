//! Replays a journal incrementally, and maintains the resulting state of the store.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use prost::Message;
use squall_proto::squall::journal::v1::Author;

use crate::frame::{self, Damage};
use crate::record::{self, Record, RecordKind};

/// A value of the store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Value {
    /// The value itself.
    pub bytes: Bytes,
    /// Revision at which its key was created.
    pub create_revision: u64,
    /// Revision of its last change.
    pub mod_revision: u64,
}

/// A change of one key.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// The revision of the change.
    pub revision: u64,
    /// The changed key.
    pub key: Arc<str>,
    /// The value before the change, or `None` if the key did not exist.
    pub previous: Option<Value>,
    /// The value after the change, or `None` if the key was deleted.
    pub value: Option<Value>,
    /// The writer, and when it wrote.
    pub author: Author,
}

/// A step of a journal.
#[derive(Debug, Clone, PartialEq)]
pub enum Step {
    /// The journal lacks these revisions. The next step is [`Step::State`].
    Missing(RangeInclusive<u64>),
    /// A full state, at the start of the journal or after missing revisions. [`Player::values`] returns it.
    State,
    /// The next revision.
    Changed(Box<Change>),
}

/// Replays a journal. The input can be split at any byte.
#[derive(Debug, Default)]
pub struct Player {
    buffer: BytesMut,
    values: BTreeMap<Arc<str>, Value>,
    revision: Option<u64>,
    /// A full state whose entries are still being read.
    state: Option<PartialState>,
}

#[derive(Debug)]
struct PartialState {
    revision: u64,
    remaining: u64,
    /// Whether the player has already reached this state's revision. If so, the entries are skipped.
    is_known: bool,
    values: BTreeMap<Arc<str>, Value>,
}

impl Player {
    /// Returns the current revision, or `None` before the first state.
    #[must_use]
    pub fn revision(&self) -> Option<u64> {
        self.revision
    }

    /// Returns the store's contents at the current revision.
    #[must_use]
    pub fn values(&self) -> &BTreeMap<Arc<str>, Value> {
        &self.values
    }

    /// Appends the next bytes of the journal to the input.
    pub fn feed(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns whether the input so far ends with a complete record.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.buffer.is_empty() && self.state.is_none()
    }

    /// Discards partial input, so that the player can continue with another apiserver's copy of the journal. The new
    /// input must begin at the start of a file.
    pub fn switch_source(&mut self) {
        (self.buffer, self.state) = (BytesMut::new(), None);
    }

    /// Returns the next step, or `None` if more input is needed.
    pub fn next_step(&mut self) -> Result<Option<Step>, Damage> {
        loop {
            if let Some(state) = self.state.take_if(|state| state.remaining == 0)
                && !state.is_known
            {
                (self.revision, self.values) = (Some(state.revision), state.values);
                return Ok(Some(Step::State));
            }
            let Some(bytes) = frame::take(&mut self.buffer)? else { return Ok(None) };
            let record = Record::decode(bytes).map_err(|error| Damage(error.to_string()))?;
            let step = match record.kind {
                Some(RecordKind::State(state)) => self.start_state(&state)?,
                Some(RecordKind::Entry(entry)) => self.restore(entry)?,
                Some(RecordKind::Change(change)) => self.change(change)?,
                None => return Err(Damage("unknown record type".to_owned())),
            };
            if step.is_some() {
                return Ok(step);
            }
        }
    }

    fn start_state(&mut self, state: &record::State) -> Result<Option<Step>, Damage> {
        if self.state.is_some() {
            return Err(Damage("a state is truncated".to_owned()));
        }
        let is_known = self.revision.is_some_and(|revision| state.revision <= revision);
        self.state = Some(PartialState {
            revision: state.revision,
            remaining: state.entries,
            is_known,
            values: BTreeMap::new(),
        });
        let missing = self.revision.filter(|_| !is_known).map(|revision| revision.saturating_add(1)..=state.revision);
        Ok(missing.map(Step::Missing))
    }

    fn restore(&mut self, entry: record::Entry) -> Result<Option<Step>, Damage> {
        let state = self.state.as_mut().ok_or_else(|| Damage("an entry is outside of a state".to_owned()))?;
        state.remaining = state.remaining.saturating_sub(1);
        if !state.is_known {
            let record::Entry { key, value, create_revision, mod_revision } = entry;
            state.values.insert(key.into(), Value { bytes: value.unpacked(b"")?, create_revision, mod_revision });
        }
        Ok(None)
    }

    fn change(&mut self, change: record::Change) -> Result<Option<Step>, Damage> {
        let revision = change.revision;
        let known = self.revision.filter(|_| self.state.is_none());
        let known = known.ok_or_else(|| Damage(format!("revision {revision} does not follow a complete state")))?;
        if revision <= known {
            return Ok(None);
        }
        if revision != known.saturating_add(1) {
            return Err(Damage(format!("revision {revision} follows {known}")));
        }
        let author = Author::decode(change.author).map_err(|error| Damage(error.to_string()))?;
        let key: Arc<str> = change.key.into();
        let previous = self.values.get(&key).cloned();
        let before = previous.as_ref().map_or(&b""[..], |previous| &previous.bytes);
        let bytes = change.value.map(|value| value.unpacked(before)).transpose()?;
        let create_revision = previous.as_ref().map_or(revision, |previous| previous.create_revision);
        let value = bytes.map(|bytes| Value { bytes, create_revision, mod_revision: revision });
        match &value {
            Some(value) => self.values.insert(key.clone(), value.clone()),
            None => self.values.remove(&key),
        };
        self.revision = Some(revision);
        Ok(Some(Step::Changed(Box::new(Change { revision, key, previous, value, author }))))
    }
}
