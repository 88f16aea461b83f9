//! The in-memory index of all log entries that are not purged. The latest payloads are cached, up to a byte limit.
//! Older payloads are read back from the segments.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;

use super::record::Record;
use crate::platform::Disk;
use crate::raft::types::{Entry, LogId, Payload, Vote};

/// Where an entry's record is on disk, and its checksum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Location {
    /// The segment that holds the record.
    pub segment: Arc<Path>,
    /// Offset of the record in the segment, in bytes.
    pub offset: u64,
    /// Length of the record in bytes.
    pub len: usize,
    /// CRC-32 of the record.
    pub checksum: u32,
}

impl Location {
    /// Returns the location of a record. It begins `start` bytes after the offset `base` of the segment.
    pub fn new(segment: Arc<Path>, base: u64, record: &[u8], start: usize) -> Self {
        Self {
            segment,
            offset: base.saturating_add(start as u64),
            len: record.len(),
            checksum: crc32fast::hash(record),
        }
    }

    /// Reads the entry from disk. A checksum mismatch is an error that names the segment and the offset.
    pub fn read(&self, disk: &dyn Disk) -> io::Result<Entry> {
        let bytes = Bytes::from(disk.read_at(&self.segment, self.offset, self.len)?);
        if crc32fast::hash(&bytes) == self.checksum
            && let Some((Record::Append(entry), _)) = Record::read_all(bytes)?.pop()
        {
            return Ok(entry);
        }
        let message = format!("{} is damaged at offset {}: an entry has changed", self.segment.display(), self.offset);
        Err(io::Error::new(io::ErrorKind::InvalidData, message))
    }
}

/// A log entry. It has a cached payload, a location on disk, or both.
#[derive(Debug)]
struct Slot {
    id: LogId,
    /// Length of the payload in bytes.
    bytes: usize,
    payload: Option<Payload>,
    location: Option<Location>,
}

/// The result of looking up an entry.
#[derive(Debug, Clone, PartialEq)]
pub enum EntryLookup {
    /// The entry is cached in memory.
    Cached(Entry),
    /// The payload is only on disk.
    OnDisk(LogId, Location),
}

/// The log's entries and its vote.
#[derive(Debug)]
pub struct Window {
    /// The last vote.
    pub vote: Option<Vote>,
    /// The last purged entry.
    pub purged: Option<LogId>,
    /// The entries after `purged`, without gaps.
    slots: VecDeque<Slot>,
    /// The number of slots at the front whose payloads have been evicted.
    evicted: usize,
    /// Total length of the payloads in memory.
    cached_bytes: usize,
    /// The cache limit. Beyond it, payloads that are on disk are evicted, oldest first.
    max_bytes: usize,
}

impl Window {
    /// Creates an empty window that caches `max_bytes` of payloads, plus any that are not on disk yet.
    pub fn new(max_bytes: usize) -> Self {
        Self { vote: None, purged: None, slots: VecDeque::new(), evicted: 0, cached_bytes: 0, max_bytes }
    }

    /// Returns the index of the first entry. If there are no entries, returns the index that the next entry will have.
    pub fn first_index(&self) -> u64 {
        self.slots.front().map_or_else(|| self.purged.map_or(0, |id| id.index.saturating_add(1)), |slot| slot.id.index)
    }

    /// Returns the ID of the last entry, purged or not.
    pub fn last_log_id(&self) -> Option<LogId> {
        self.slots.back().map(|slot| slot.id).or(self.purged)
    }

    /// Applies a record. Rejects an entry that would leave a gap.
    pub fn apply(&mut self, record: Record) -> io::Result<()> {
        match record {
            Record::Append(entry) => self.append(entry)?,
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Truncate(after) => {
                let keep = after.map_or(0, |id| id.index.saturating_add(1));
                while self.slots.back().is_some_and(|slot| slot.id.index >= keep) {
                    let slot = self.slots.pop_back();
                    self.uncache(slot);
                }
                self.evicted = self.evicted.min(self.slots.len());
            }
            Record::Purge(upto) => {
                while self.slots.front().is_some_and(|slot| slot.id.index <= upto.index) {
                    let slot = self.slots.pop_front();
                    self.uncache(slot);
                    self.evicted = self.evicted.saturating_sub(1);
                }
                self.purged = self.purged.max(Some(upto));
            }
        }
        Ok(())
    }

    fn append(&mut self, entry: Entry) -> io::Result<()> {
        let next = self.last_log_id().map_or(0, |id| id.index.saturating_add(1));
        // Only check for a gap if there are entries. After a snapshot is installed, the log can start at any index.
        if entry.log_id.index != next && !self.slots.is_empty() {
            let message = format!("entry {} follows entry {}", entry.log_id.index, next.wrapping_sub(1));
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        let bytes = payload_bytes(&entry.payload);
        self.cached_bytes = self.cached_bytes.saturating_add(bytes);
        self.slots.push_back(Slot { id: entry.log_id, bytes, payload: Some(entry.payload), location: None });
        Ok(())
    }

    fn uncache(&mut self, slot: Option<Slot>) {
        if let Some(slot) = slot.filter(|slot| slot.payload.is_some()) {
            self.cached_bytes = self.cached_bytes.saturating_sub(slot.bytes);
        }
    }

    /// Records an entry's location on disk, unless another entry has replaced it.
    pub fn set_location(&mut self, id: LogId, location: Location) {
        let position = self.position(id.index);
        if let Some(slot) = self.slots.get_mut(position).filter(|slot| slot.id == id) {
            slot.location = Some(location);
        }
        self.evict();
    }

    fn evict(&mut self) {
        while self.cached_bytes > self.max_bytes
            && let Some(slot) = self.slots.get_mut(self.evicted).filter(|slot| slot.location.is_some())
        {
            slot.payload = None;
            self.cached_bytes = self.cached_bytes.saturating_sub(slot.bytes);
            self.evicted = self.evicted.saturating_add(1);
        }
    }

    fn position(&self, index: u64) -> usize {
        usize::try_from(index.saturating_sub(self.first_index())).unwrap_or(usize::MAX)
    }

    /// Looks up a range of entries. Stops at `max_bytes`, but returns at least one entry if the range has any.
    pub fn find(&self, range: Range<u64>, max_bytes: usize) -> Vec<EntryLookup> {
        let clamped = |index| self.position(index).min(self.slots.len());
        let start = clamped(range.start);
        let end = clamped(range.end);
        let mut bytes = 0usize;
        let within = self.slots.range(start..end.max(start)).take_while(|slot| {
            let first = bytes == 0;
            bytes = bytes.saturating_add(slot.bytes);
            first || bytes <= max_bytes
        });
        within.filter_map(Slot::lookup).collect()
    }

    /// Returns the index up to which entries must be purged, so that the remaining entries up to index `snapshot` take
    /// at most `retained_bytes`. Returns `None` if no purge is needed.
    pub fn purgeable(&self, snapshot: u64, retained_bytes: usize) -> Option<u64> {
        let covered = self.slots.iter().take_while(|slot| slot.id.index <= snapshot);
        let mut bytes: usize = covered.clone().map(|slot| slot.bytes).sum();
        let mut last = None;
        for slot in covered {
            if bytes <= retained_bytes {
                break;
            }
            bytes = bytes.saturating_sub(slot.bytes);
            last = Some(slot.id.index);
        }
        last
    }
}

impl Slot {
    fn lookup(&self) -> Option<EntryLookup> {
        match (&self.payload, &self.location) {
            (Some(payload), _) => Some(EntryLookup::Cached(Entry { log_id: self.id, payload: payload.clone() })),
            (None, Some(location)) => Some(EntryLookup::OnDisk(self.id, location.clone())),
            (None, None) => None,
        }
    }
}

/// Length of a payload in memory. Only commands can be long.
fn payload_bytes(payload: &Payload) -> usize {
    match payload {
        Payload::Normal(command) => command.size(),
        Payload::Blank | Payload::Membership(_) => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::types::{Command, LeaderId};

    fn id(index: u64) -> LogId {
        LogId { leader_id: LeaderId { term: 1, node_id: 1 }, index }
    }

    fn entry(index: u64) -> Entry {
        Entry { log_id: id(index), payload: Payload::Normal(Command::new(&[7; 10])) }
    }

    fn location(offset: u64) -> Location {
        Location { segment: Path::new("segment").into(), offset, len: 10, checksum: 0 }
    }

    /// Returns a window with the entries 0 to 9, of 10 bytes each, and a cache limit of 25 bytes.
    fn filled() -> Window {
        let mut window = Window::new(25);
        (0..10).for_each(|index| window.append(entry(index)).unwrap());
        window
    }

    fn on_disk(window: &Window) -> Vec<u64> {
        let found = window.find(0..u64::MAX, usize::MAX);
        found.iter().filter(|found| matches!(found, EntryLookup::OnDisk(..))).map(|found| found.id().index).collect()
    }

    impl EntryLookup {
        fn id(&self) -> LogId {
            match self {
                Self::Cached(entry) => entry.log_id,
                Self::OnDisk(id, _) => *id,
            }
        }
    }

    #[test]
    fn payload_is_evicted_only_after_it_is_on_disk() {
        let mut window = filled();
        assert_eq!((on_disk(&window), window.cached_bytes), (vec![], 100), "nothing is on disk");
        // Written out of order: entry 0 is not on disk yet.
        window.set_location(id(1), location(1));
        assert_eq!(on_disk(&window), [] as [u64; 0]);
        (0..10).for_each(|index| window.set_location(id(index), location(index)));
        assert_eq!((on_disk(&window), window.cached_bytes), ((0..8).collect(), 20));
        assert_eq!(
            window.find(3..5, 99),
            [EntryLookup::OnDisk(id(3), location(3)), EntryLookup::OnDisk(id(4), location(4))]
        );
        assert_eq!(window.find(8..9, 99), [EntryLookup::Cached(entry(8))]);
    }

    #[test]
    fn location_of_replaced_entry_is_ignored() {
        let mut window = filled();
        window.apply(Record::Truncate(Some(id(4)))).unwrap();
        let other = LogId { leader_id: LeaderId { term: 2, node_id: 2 }, index: 5 };
        window.append(Entry { log_id: other, ..entry(5) }).unwrap();
        window.set_location(id(5), location(5));
        assert!(window.slots[5].location.is_none());
        window.set_location(other, location(6));
        assert_eq!(window.slots[5].location, Some(location(6)));
    }

    #[test]
    fn cached_bytes_stay_correct_after_truncate_and_purge() {
        for keep in 0..10 {
            for upto in 0..10 {
                let mut window = filled();
                (0..10).for_each(|index| window.set_location(id(index), location(index)));
                window.apply(Record::Truncate(Some(id(keep)))).unwrap();
                window.apply(Record::Purge(id(upto))).unwrap();
                window.append(entry(window.last_log_id().unwrap().index + 1)).unwrap();
                let cached = window.slots.iter().filter(|slot| slot.payload.is_some());
                assert_eq!(window.cached_bytes, cached.map(|slot| slot.bytes).sum::<usize>(), "{keep} {upto}");
                assert_eq!(window.evicted, window.slots.iter().filter(|slot| slot.payload.is_none()).count());
            }
        }
    }

    #[test]
    fn find_stops_at_byte_limit_but_returns_one_entry() {
        let window = filled();
        let found = |range, bytes| window.find(range, bytes).iter().map(|found| found.id().index).collect::<Vec<_>>();
        assert_eq!(found(2..9, 35), [2, 3, 4]);
        assert_eq!(found(2..9, 1), [2]);
        assert_eq!(found(8..99, 1_000), [8, 9]);
        assert_eq!(found(20..30, 1_000), [] as [u64; 0]);
    }

    #[test]
    fn purgeable_respects_retained_bytes() {
        let mut window = filled();
        assert_eq!(window.purgeable(7, 35), Some(4), "5, 6 and 7 stay");
        assert_eq!(window.purgeable(7, 80), None);
        assert_eq!(window.purgeable(7, 0), Some(7));
        window.apply(Record::Purge(id(4))).unwrap();
        assert_eq!(window.purgeable(7, 35), None);
    }
}
