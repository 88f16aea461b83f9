//! Recovers the Raft log from its segment files: the entries, the vote, and the position where writing resumes.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

use super::dir::{LogDirectory, LogInitialized};
use super::frame::{self, FrameAt};
use super::mark;
use super::record::Record;
use super::segment::{HEADER_LEN, Segment, check_header, segments_in};
use super::window::{Location, Window};
use crate::platform::read_all;

/// The contents of a log directory.
#[derive(Debug)]
pub struct Recovered {
    /// Entries, vote and last purged entry.
    pub window: Window,
    /// Segments in order; new frames are appended to the last one.
    pub segments: Vec<Segment>,
    /// Number of the next frame.
    pub next_frame: u64,
}

/// Incomplete data that a crash left at the end of a log.
#[derive(Debug, PartialEq, Eq)]
pub enum TornTail {
    /// A segment without a complete header.
    MissingHeader(PathBuf),
    /// An incomplete frame starts at this offset of the last segment.
    PartialFrame(Arc<Path>, u64),
    /// From this offset on, the last segment contains only preallocated zeros.
    Preallocated(Arc<Path>, u64),
}

/// Recovers the log into a [`Window`] that caches up to `cache_bytes`. A torn tail is truncated. For any other
/// corruption, returns an error that names the file and offset, and leaves the files unchanged.
pub fn recover(dir: &LogDirectory, cache_bytes: usize) -> io::Result<Recovered> {
    let disk = dir.disk.as_ref();
    let paths = segments_in(disk, &dir.path)?;
    let segments = paths.into_iter().map(|path| read_all(disk, &path).map(|bytes| (path, Bytes::from(bytes))));
    let (recovered, torn) = read(segments, dir.member, cache_bytes)?;
    check_complete(dir, &recovered)?;
    match torn {
        None => {}
        // The process crashed between creating the file and writing its header.
        Some(TornTail::MissingHeader(path)) => disk.remove(&path)?,
        Some(TornTail::Preallocated(path, offset)) => disk.truncate(&path, offset)?,
        Some(TornTail::PartialFrame(path, offset)) => {
            tracing::warn!(file = %path.display(), offset = offset, "truncated the torn tail of the log");
            disk.truncate(&path, offset)?;
        }
    }
    Ok(recovered)
}

/// Reads the segments of a member's log, oldest first. Also returns the torn tail, if any.
pub fn read(
    segments: impl ExactSizeIterator<Item = io::Result<(PathBuf, Bytes)>>,
    member: u64,
    cache_bytes: usize,
) -> io::Result<(Recovered, Option<TornTail>)> {
    let mut recovered = Recovered { window: Window::new(cache_bytes), segments: Vec::new(), next_frame: 0 };
    let mut torn = None;
    let last = segments.len().saturating_sub(1);
    for (index, segment) in segments.enumerate() {
        let (path, bytes) = segment?;
        let is_last = index == last;
        if is_last && is_unfinished(&bytes) {
            torn = Some(TornTail::MissingHeader(path));
            continue;
        }
        let start = check_header(&bytes, member).map_err(|detail| damaged(&path, 0, &detail))?;
        torn = read_segment(path, &bytes, start, is_last, &mut recovered)?;
    }
    Ok((recovered, torn))
}

/// Returns whether a new segment has no header yet. After a power loss, part of a file may read as zeros.
fn is_unfinished(bytes: &[u8]) -> bool {
    let header = bytes.get(..HEADER_LEN);
    header.is_none_or(|header| header.iter().all(|byte| *byte == 0)) && frame::find_complete_after(bytes, 0).is_none()
}

/// Checks that the log still has everything that the member has acknowledged.
fn check_complete(dir: &LogDirectory, recovered: &Recovered) -> io::Result<()> {
    let lost = |detail: String| {
        let detail = format!("{}: {detail}; {CANNOT_RECOVER}", dir.path.display());
        Err(io::Error::new(io::ErrorKind::InvalidData, detail))
    };
    if recovered.segments.is_empty() && dir.initialized == LogInitialized::Yes {
        return lost("the log of this member is gone".to_owned());
    }
    let durable_frames = mark::read(dir.disk.as_ref(), &dir.mark, dir.member)?;
    if recovered.next_frame < durable_frames {
        return lost(format!(
            "the log ends before frame {}, but {durable_frames} frames were on disk: it was truncated or replaced \
             by an older log",
            recovered.next_frame
        ));
    }
    let window = &recovered.window;
    let after_purged = window.purged.map_or(Some(0), |id| id.index.checked_add(1));
    if Some(window.first_index()) != after_purged {
        return lost(format!("the entries before {} are missing", window.first_index()));
    }
    Ok(())
}

/// The hint at the end of every recovery error. A member that has lost acknowledged data must not vote.
pub const CANNOT_RECOVER: &str = "this member cannot recover by itself and must not vote: remove it from its group, \
                                  and add a new member in its place";

fn damaged(path: &Path, offset: usize, detail: &str) -> io::Error {
    let message = format!("{} is damaged at offset {offset}: {detail}; {CANNOT_RECOVER}", path.display());
    io::Error::new(io::ErrorKind::InvalidData, message)
}

/// Reads the frames of a segment from offset `start`. Returns the torn tail, if any.
fn read_segment(
    path: PathBuf,
    bytes: &Bytes,
    start: usize,
    is_last: bool,
    recovered: &mut Recovered,
) -> io::Result<Option<TornTail>> {
    let path: Arc<Path> = path.into();
    let mut offset = start;
    let mut max_index = None;
    let torn = loop {
        match frame::read(bytes, offset) {
            FrameAt::End => break None,
            FrameAt::Complete(frame) => {
                let first = recovered.segments.is_empty() && max_index.is_none() && offset == start;
                if !first && frame.number != recovered.next_frame {
                    let detail = format!("found frame {} instead of frame {}", frame.number, recovered.next_frame);
                    return Err(damaged(&path, offset, &detail));
                }
                recovered.next_frame = frame.number.saturating_add(1);
                let body = bytes.slice(frame.body.clone());
                read_frame(&path, &body, frame.body.start, &mut max_index, &mut recovered.window)
                    .map_err(|error| damaged(&path, offset, &error.to_string()))?;
                offset = frame.body.end;
            }
            FrameAt::Invalid if is_last && bytes.iter().skip(offset).all(|byte| *byte == 0) => {
                break Some(TornTail::Preallocated(path.clone(), offset as u64));
            }
            FrameAt::Invalid if is_last && frame::find_complete_after(bytes, offset).is_none() => {
                break Some(TornTail::PartialFrame(path.clone(), offset as u64));
            }
            FrameAt::Invalid => return Err(damaged(&path, offset, "a frame is incomplete or its checksum is wrong")),
        }
    };
    recovered.segments.push(Segment { path, max_index });
    Ok(torn)
}

/// Applies the records of a frame whose body starts at `start` of its segment.
fn read_frame(
    segment: &Arc<Path>,
    body: &Bytes,
    start: usize,
    max_index: &mut Option<u64>,
    window: &mut Window,
) -> io::Result<()> {
    for (record, range) in Record::read_all(body.clone())? {
        let appended = match &record {
            Record::Append(entry) => Some(entry.log_id),
            _ => None,
        };
        window.apply(record)?;
        if let Some(id) = appended {
            *max_index = (*max_index).max(Some(id.index));
            window.set_location(id, Location::new(segment.clone(), start as u64, &body[range.clone()], range.start));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::super::segment::{header, segment_path};
    use super::*;
    use crate::platform::{Disk, LocalDisk};
    use crate::raft::log::mark::Mark;
    use crate::raft::log::window::EntryLookup;
    use crate::raft::types::{Entry, LeaderId, LogId, Payload};

    fn log_dir(dir: &Path) -> LogDirectory {
        let path = dir.join("log");
        LocalDisk.create_dir(&path).unwrap();
        LogDirectory {
            disk: Arc::new(LocalDisk),
            path,
            mark: dir.join("log.mark"),
            member: 1,
            initialized: LogInitialized::Yes,
        }
    }

    fn append(index: u64) -> Vec<u8> {
        let log_id = LogId::new(LeaderId { term: 1, node_id: 1 }, index);
        let command = crate::raft::types::Command::new(&[7; 40]);
        let mut body = Vec::new();
        Record::Append(Entry { log_id, payload: Payload::Normal(command) }).write(&mut body).unwrap();
        body
    }

    /// Writes two segments of one-entry frames. Returns the files and the offsets of their frames.
    fn write_log(dir: &Path) -> Vec<(PathBuf, Vec<usize>)> {
        let dir = log_dir(dir);
        let mut files = Vec::new();
        for first in [0u64, 6] {
            let mut bytes = header(1).to_vec();
            let mut starts = Vec::new();
            for number in first..first + 6 {
                starts.push(bytes.len());
                frame::write(number, &append(number), &mut bytes);
            }
            let path = segment_path(&dir.path, first);
            fs::write(&path, bytes).unwrap();
            files.push((path, starts));
        }
        files
    }

    /// Returns the number of recovered entries, or the error. Asserts that the entries start at index 0 and have no
    /// gap.
    fn outcome(dir: &Path) -> Result<usize, String> {
        let recovered = recover(&log_dir(dir), usize::MAX).map_err(|error| error.to_string())?;
        let entries = recovered.window.find(0..u64::MAX, usize::MAX);
        let indexes = entries.iter().map(|found| match found {
            EntryLookup::Cached(entry) => entry.log_id.index,
            EntryLookup::OnDisk(..) => panic!("everything fits into memory"),
        });
        assert!(indexes.eq(0..entries.len() as u64), "there is a gap");
        Ok(entries.len())
    }

    #[test]
    fn truncated_or_corrupt_log_is_recovered_or_rejected_without_gaps() {
        let dir = tempfile::tempdir().unwrap();
        let files = write_log(dir.path());
        assert_eq!(outcome(dir.path()), Ok(12));
        let (last, starts) = files.last().unwrap();
        let whole = fs::read(last).unwrap();
        for len in 0..whole.len() {
            fs::write(last, &whole[..len]).unwrap();
            let intact = starts.iter().skip(1).chain([&whole.len()]).filter(|end| **end <= len).count();
            assert_eq!(outcome(dir.path()), Ok(6 + intact), "the last segment, cut off at {len}");
        }
        for (path, starts) in &files {
            write_log(dir.path());
            let whole = fs::read(path).unwrap();
            let torn_from = if path == last { *starts.last().unwrap() } else { whole.len() };
            for offset in 0..whole.len() {
                write_log(dir.path());
                let mut bytes = whole.clone();
                bytes[offset] ^= 0x20;
                fs::write(path, bytes).unwrap();
                match outcome(dir.path()) {
                    Ok(recovered_count) => assert!(
                        offset >= torn_from && recovered_count == 11,
                        "byte {offset} of {} was not detected",
                        path.display()
                    ),
                    Err(error) => {
                        assert!(
                            offset < torn_from && error.contains(&path.display().to_string()),
                            "byte {offset}: {error}"
                        );
                    }
                }
            }
        }
        // A truncated segment in the middle of the log is corruption, at any length.
        let (first, _) = &files[0];
        write_log(dir.path());
        let whole = fs::read(first).unwrap();
        for len in 0..whole.len() {
            fs::write(first, &whole[..len]).unwrap();
            assert!(outcome(dir.path()).is_err(), "the first segment, cut off at {len}");
        }
    }
    #[test]
    fn log_shorter_than_mark_is_rejected_and_left_unchanged() {
        let dir = tempfile::tempdir().unwrap();
        let files = write_log(dir.path());
        Mark::open(&log_dir(dir.path())).unwrap().record(11).unwrap();
        assert_eq!(outcome(dir.path()), Ok(12), "the mark may be behind");
        let (last, starts) = files.last().unwrap();
        let whole = fs::read(last).unwrap();
        for len in 0..whole.len() {
            fs::write(last, &whole[..len]).unwrap();
            let found = outcome(dir.path());
            if len < starts[5] {
                assert!(
                    found.as_ref().is_err_and(|error| error.contains("but 11 frames were on disk")),
                    "{len}: {found:?}"
                );
                assert_eq!(fs::read(last).unwrap().len(), len, "a failed recovery changes nothing");
            } else {
                assert_eq!(found, Ok(11), "only the frame that was torn is gone: {len}");
            }
        }
        fs::remove_file(last).unwrap();
        assert!(outcome(dir.path()).unwrap_err().contains("the log ends before frame 6"));
    }

    #[test]
    fn missing_log_or_missing_first_segment_is_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let files = write_log(dir.path());
        fs::remove_file(&files[0].0).unwrap();
        assert!(outcome(dir.path()).unwrap_err().contains("the entries before 6 are missing"));
        fs::remove_file(&files[1].0).unwrap();
        assert!(outcome(dir.path()).unwrap_err().contains("the log of this member is gone"));
        fs::write(&files[1].0, b"").unwrap();
        assert!(outcome(dir.path()).unwrap_err().contains("the log of this member is gone"));
        let first_start = LogDirectory { initialized: LogInitialized::No, ..log_dir(dir.path()) };
        assert_eq!(recover(&first_start, 0).unwrap().next_frame, 0);
    }

    #[test]
    fn foreign_or_unknown_segment_is_rejected_and_v1_is_read() {
        let dir = tempfile::tempdir().unwrap();
        let (path, _) = write_log(dir.path()).remove(1);
        fs::remove_file(&path).unwrap();
        let path = segment_path(&log_dir(dir.path()).path, 0);
        let recover_with_header = |header: &[u8]| {
            let mut bytes = header.to_vec();
            frame::write(0, &append(0), &mut bytes);
            fs::write(&path, bytes).unwrap();
            outcome(dir.path())
        };
        assert_eq!(recover_with_header(b"SQLOG\0\0\x01"), Ok(1));
        assert!(recover_with_header(&header(2)).unwrap_err().contains("it belongs to member 2, not to 1"));
        assert!(recover_with_header(b"SQLOG\0\0\x09").unwrap_err().contains("format version 9"));
        assert!(recover_with_header(b"something").unwrap_err().contains("it does not begin like a log segment"));
    }

    #[test]
    fn trailing_zeros_are_preallocation_unless_mark_expects_frames() {
        let dir = tempfile::tempdir().unwrap();
        let (last, starts) = write_log(dir.path()).pop().unwrap();
        Mark::open(&log_dir(dir.path())).unwrap().record(12).unwrap();
        let whole = fs::read(&last).unwrap();
        fs::write(&last, [&whole[..], &[0; 500]].concat()).unwrap();
        assert_eq!((outcome(dir.path()), fs::read(&last).unwrap()), (Ok(12), whole.clone()));
        fs::write(&last, [&whole[..starts[5]], &[0; 500]].concat()).unwrap();
        assert!(outcome(dir.path()).unwrap_err().contains("12 frames were on disk"));
    }
}
