//! The log writer: collects all waiting jobs, writes them as one frame, calls fsync once, and notifies every waiter.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use openraft::storage::IOFlushed;
use parking_lot::Mutex;
use squall_platform::time::Instant;
use squall_server::traces::{Hop, Span};
use tokio::sync::{mpsc, oneshot};

use super::dir::LogDirectory;
use super::frame;
use super::mark::Mark;
use super::record::Record;
use super::recover::Recovered;
use super::segment::{Segment, header, segment_path};
use super::window::{Location, Window};
use crate::metrics::Timer;
use crate::platform::{DiskDelay, Work, WritableFile};
use crate::raft::traced::start_entry_spans;
use crate::raft::types::{LogId, TypeConfig, Vote};

/// Maximum size of a frame; further jobs wait for the next one.
const MAX_FRAME_BYTES: usize = 4 << 20;
/// The number of zero bytes that are preallocated after a short frame. Later frames overwrite the zeros, so the file
/// does not grow. An fsync then has no metadata to write, and takes little more than half as long.
const PREALLOCATE_BYTES: u64 = 64 << 10;
/// Preallocation starts only once a segment has reached its maximum size divided by this number, so that a small log
/// does not consist mostly of zeros.
const UNPREALLOCATED_DIVISOR: u64 = 128;
/// The maximum number of waiting jobs. Their total size is limited by the leader, which bounds both its writes in
/// flight (`in_flight.rs`) and its unacknowledged appends (`pipe.rs`).
const QUEUE_CAPACITY: usize = 4_096;

/// Records to write, and the waiter to notify once they are on disk.
pub struct Job {
    /// Written together, in one frame.
    pub records: Vec<Record>,
    /// Notified of the result.
    pub done: Completion,
}

/// Receives the result of a job.
pub enum Completion {
    /// openraft's own callback.
    Raft(IOFlushed<TypeConfig>),
    /// A waiting call.
    Waiter(oneshot::Sender<io::Result<()>>),
    /// No one waits for the result.
    Ignored,
}

impl Completion {
    fn report(self, result: io::Result<()>) {
        match self {
            Self::Raft(callback) => callback.io_completed(result),
            // The waiting call may have been dropped.
            Self::Waiter(sender) => drop(sender.send(result)),
            Self::Ignored => {}
        }
    }
}

/// Starts the writer, and returns its job queue and the window (the in-memory index of entries). The writer records the
/// disk location of each entry in the window. The writer exits when the sender is dropped, or after an error.
pub fn start(
    dir: LogDirectory,
    recovered: Recovered,
    segment_bytes: u64,
    fsync: Timer,
) -> io::Result<(mpsc::Sender<Job>, Arc<Mutex<Window>>)> {
    let (sender, receiver) = mpsc::channel(QUEUE_CAPACITY);
    let Recovered { window, segments, next_frame } = recovered;
    let vote = window.vote;
    let purged = window.purged;
    let window = Arc::new(Mutex::new(window));
    let disk = dir.disk.clone();
    let mut writer = Writer {
        mark: Mark::open(&dir)?,
        dir,
        file: None,
        bytes: 0,
        reserved: 0,
        segment_bytes,
        segments,
        next_frame,
        vote,
        purged,
        window: window.clone(),
        fsync,
    };
    writer.open_last()?;
    disk.run(Work::Log(Box::pin(writer.run(receiver))))?;
    Ok((sender, window))
}

struct Writer {
    dir: LogDirectory,
    mark: Mark,
    file: Option<Box<dyn WritableFile>>,
    bytes: u64,
    /// The length of the open segment, including preallocated zeros.
    reserved: u64,
    /// A segment is closed when it reaches this size.
    segment_bytes: u64,
    segments: Vec<Segment>,
    next_frame: u64,
    /// The latest vote and purge are repeated at the start of each segment, so that older segments can be deleted.
    vote: Option<Vote>,
    purged: Option<LogId>,
    window: Arc<Mutex<Window>>,
    fsync: Timer,
}

/// The frame that is being built.
struct Draft {
    /// Room for the header, and the body.
    bytes: Vec<u8>,
    /// The entries in the frame, with their byte ranges.
    entries: Vec<(LogId, Range<usize>)>,
    /// The spans of the traced writes in these entries.
    spans: Vec<Span>,
}

impl Writer {
    async fn run(mut self, mut receiver: mpsc::Receiver<Job>) {
        let mut jobs = Vec::new();
        while receiver.recv_many(&mut jobs, QUEUE_CAPACITY).await > 0 {
            let mut waiting = jobs.drain(..).peekable();
            while waiting.peek().is_some() {
                let mut draft = Draft { bytes: vec![0; frame::HEADER_LEN], entries: Vec::new(), spans: Vec::new() };
                let mut completions = Vec::new();
                let mut result = Ok(());
                while draft.bytes.len() < MAX_FRAME_BYTES
                    && let Some(job) = waiting.next()
                {
                    result = result.and_then(|()| self.add_records(job.records, &mut draft));
                    completions.push(job.done);
                }
                let result = result.and_then(|()| self.write_frame(&mut draft));
                DiskDelay::take().wait().await;
                draft.spans.clear();
                let failed = result.is_err();
                for done in completions {
                    done.report(
                        result.as_ref().copied().map_err(|error| io::Error::new(error.kind(), error.to_string())),
                    );
                }
                if failed {
                    // The disk is now in an unknown state: nothing may be written after this (fsync is never retried).
                    return;
                }
            }
        }
    }

    fn add_records(&mut self, records: Vec<Record>, draft: &mut Draft) -> io::Result<()> {
        for record in records {
            let start = draft.bytes.len();
            record.write(&mut draft.bytes)?;
            match record {
                Record::Append(entry) => {
                    draft.entries.push((entry.log_id, start..draft.bytes.len()));
                    draft.spans.extend(start_entry_spans(Hop::Fsync, &entry.payload));
                    if let Some(segment) = self.segments.last_mut() {
                        segment.max_index = segment.max_index.max(Some(entry.log_id.index));
                    }
                }
                Record::Vote(vote) => self.vote = Some(vote),
                Record::Purge(upto) => self.purged = self.purged.max(Some(upto)),
                Record::Truncate(_) => {}
            }
        }
        Ok(())
    }

    fn write_frame(&mut self, draft: &mut Draft) -> io::Result<()> {
        let (header, body) = draft.bytes.split_at_mut(frame::HEADER_LEN);
        header.copy_from_slice(&frame::header(self.next_frame, body));
        let bytes = &draft.bytes;
        self.next_frame = self.next_frame.saturating_add(1);
        let file = self.file.as_mut().ok_or_else(|| io::Error::other("no segment is open"))?;
        file.write_all(bytes)?;
        let end = self.bytes.saturating_add(bytes.len() as u64);
        if end > self.reserved.max(self.segment_bytes / UNPREALLOCATED_DIVISOR)
            && bytes.len() as u64 <= PREALLOCATE_BYTES / 8
        {
            // Do not preallocate beyond the segment size limit: only the last segment may end with zeros.
            let preallocated = PREALLOCATE_BYTES.min(self.segment_bytes.saturating_sub(end));
            file.reserve(usize::try_from(preallocated).map_err(io::Error::other)?)?;
            self.reserved = end.saturating_add(preallocated);
        }
        let start = Instant::now();
        file.sync()?;
        self.fsync.observe(start.elapsed());
        self.mark.record(self.next_frame)?;
        self.record_locations(draft);
        self.bytes = end;
        self.drop_purged()?;
        if self.bytes >= self.segment_bytes { self.start_segment() } else { Ok(()) }
    }

    fn record_locations(&self, draft: &Draft) {
        let Some(segment) = self.segments.last() else { return };
        let mut window = self.window.lock();
        for (id, range) in &draft.entries {
            window.set_location(
                *id,
                Location::new(segment.path.clone(), self.bytes, &draft.bytes[range.clone()], range.start),
            );
        }
    }

    fn open_last(&mut self) -> io::Result<()> {
        match self.segments.last() {
            None => self.start_segment(),
            Some(segment) => {
                // A killed predecessor process may have left unsynced data. Recovery has read that data and relies on
                // it, so sync it now.
                let mut file = self.dir.disk.append(&segment.path)?;
                file.sync()?;
                self.dir.disk.sync_dir(&self.dir.path)?;
                self.file = Some(file);
                self.bytes = self.dir.disk.size(&segment.path)?;
                self.mark.record(self.next_frame)
            }
        }
    }

    fn start_segment(&mut self) -> io::Result<()> {
        let path = segment_path(&self.dir.path, self.next_frame);
        let mut file = self.dir.disk.create(&path)?;
        let mut bytes = header(self.dir.member).to_vec();
        let head: Vec<Record> = self.vote.map(Record::Vote).into_iter().chain(self.purged.map(Record::Purge)).collect();
        if !head.is_empty() {
            let mut body = Vec::new();
            head.iter().try_for_each(|record| record.write(&mut body))?;
            frame::write(self.next_frame, &body, &mut bytes);
            self.next_frame = self.next_frame.saturating_add(1);
        }
        file.write_all(&bytes)?;
        file.sync()?;
        self.dir.disk.sync_dir(&self.dir.path)?;
        (self.bytes, self.reserved) = (bytes.len() as u64, 0);
        self.file = Some(file);
        self.segments.push(Segment { path: path.into(), max_index: None });
        self.mark.record(self.next_frame)
    }

    /// Deletes the oldest segments whose entries are all purged.
    fn drop_purged(&mut self) -> io::Result<()> {
        let Some(purged) = self.purged else { return Ok(()) };
        let keep_from = self.segments[..self.segments.len().saturating_sub(1)]
            .iter()
            .position(|segment| segment.max_index.is_some_and(|index| index > purged.index))
            .unwrap_or(self.segments.len().saturating_sub(1));
        for segment in self.segments.drain(..keep_from) {
            self.dir.disk.remove(&segment.path)?;
        }
        Ok(())
    }
}
