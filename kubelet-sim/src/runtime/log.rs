//! The log of a container, which keeps the most recent lines and streams new ones.

use std::collections::VecDeque;
use std::sync::Arc;

use futures_util::{Stream, StreamExt, stream};
use jiff::Timestamp;
use parking_lot::{Mutex, MutexGuard};
use squall_platform::time;
use squall_proto::squall::cri::v1 as cri;
use squall_sim_shell::streams::ContainerLog;
use tokio::sync::watch;

/// The maximum number of lines to keep for a simulated container. The next constant is the limit for a real program.
const MAX_LINES: usize = 1_000;
const MAX_PROCESS_LINES: usize = 8_192;
/// The maximum total size of the retained lines.
const MAX_BYTES: usize = 1 << 20;

/// A line of a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// The time at which the line was written.
    pub at: Timestamp,
    /// The text without the line break.
    pub text: String,
}

/// The last lines that a container wrote.
#[derive(Debug)]
pub struct Log {
    lines: Mutex<Lines>,
    /// Maximum number of lines to keep.
    max_lines: usize,
    /// Number of lines so far, and whether the log has ended.
    count: watch::Sender<LogProgress>,
}

#[derive(Debug, Default)]
struct Lines {
    retained: VecDeque<Line>,
    /// The incomplete last line.
    partial: String,
    /// The total size of the retained lines.
    bytes: usize,
    /// Number of lines that were dropped.
    dropped: usize,
}

/// The progress of a log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LogProgress {
    /// Number of lines so far, dropped ones included.
    pub lines: usize,
    /// Whether no more lines follow.
    pub ended: bool,
}

impl Log {
    /// Creates an empty log.
    pub fn new() -> Self {
        Self { lines: Mutex::default(), max_lines: MAX_LINES, count: watch::Sender::default() }
    }

    /// Creates the log of a real program, which retains more lines.
    pub fn for_process() -> Self {
        Self { max_lines: MAX_PROCESS_LINES, ..Self::new() }
    }

    fn lines(&self) -> MutexGuard<'_, Lines> {
        self.lines.lock()
    }

    /// Appends a line, and drops the oldest lines if a limit is exceeded.
    pub fn write(&self, text: String) {
        let mut lines = self.lines();
        lines.bytes = lines.bytes.saturating_add(text.len());
        lines.retained.push_back(Line { at: time::now(), text });
        while (lines.retained.len() > self.max_lines || lines.bytes > MAX_BYTES)
            && let Some(oldest) = lines.retained.pop_front()
        {
            lines.bytes = lines.bytes.saturating_sub(oldest.text.len());
            lines.dropped = lines.dropped.saturating_add(1);
        }
        let total = lines.dropped.saturating_add(lines.retained.len());
        drop(lines);
        // Every request writes a line, and most logs have no subscriber to notify.
        self.count.send_if_modified(|count| {
            count.lines = total;
            self.count.receiver_count() > 0
        });
    }

    /// Marks the log as ended.
    pub fn end(&self) {
        let partial = std::mem::take(&mut self.lines().partial);
        if !partial.is_empty() {
            self.write(partial);
        }
        self.count.send_modify(|count| count.ended = true);
    }

    /// Returns the retained lines starting at the zero-based line `number`, and the number of the next line.
    pub fn lines_from(&self, number: usize) -> (Vec<Line>, usize) {
        let lines = self.lines();
        let selected = lines.retained.iter().skip(number.saturating_sub(lines.dropped)).cloned().collect();
        (selected, lines.dropped.saturating_add(lines.retained.len()))
    }

    /// Subscribes to the log's progress, which changes when the log grows or ends.
    pub fn subscribe(&self) -> watch::Receiver<LogProgress> {
        self.count.subscribe()
    }
}

impl ContainerLog for Log {
    /// Appends text, which may end with an incomplete line.
    fn print(&self, text: &str) {
        let mut rest = text;
        while let Some((line, after)) = rest.split_once('\n') {
            let partial = std::mem::take(&mut self.lines().partial);
            self.write(partial + line);
            rest = after;
        }
        let mut lines = self.lines();
        if lines.partial.len().saturating_add(rest.len()) <= MAX_BYTES {
            lines.partial.push_str(rest);
        }
    }
}

/// Streams the lines that `request` selects.
pub fn lines(log: Arc<Log>, request: cri::LogsRequest) -> impl Stream<Item = cri::LogLine> {
    let progress = log.subscribe();
    // The lines and the position are read together, so that each later line is sent once.
    let (lines, seen) = log.lines_from(0);
    let first = select_lines(lines, &request);
    let later = stream::unfold((log, progress, seen), |(log, mut progress, seen)| async move {
        // The stream ends once the log has ended and its last lines have been sent.
        progress.wait_for(|count| count.lines > seen || count.ended).await.ok()?;
        let (lines, next) = log.lines_from(seen);
        (next > seen).then_some((lines, (log, progress, next)))
    });
    let later = if request.follow { later.left_stream() } else { stream::empty().right_stream() };
    stream::iter(first).chain(later.flat_map(stream::iter)).map(to_log_line)
}

fn select_lines(mut lines: Vec<Line>, request: &cri::LogsRequest) -> Vec<Line> {
    lines.retain(|line| line.at.as_nanosecond() >= i128::from(request.since));
    let tail = request.tail_lines.and_then(|tail| usize::try_from(tail).ok()).unwrap_or(usize::MAX);
    lines.split_off(lines.len().saturating_sub(tail))
}

fn to_log_line(line: Line) -> cri::LogLine {
    cri::LogLine { at: i64::try_from(line.at.as_nanosecond()).unwrap_or(i64::MAX), text: line.text }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn oldest_lines_are_dropped() {
        let log = Log::new();
        (0..MAX_LINES + 5).for_each(|number| log.write(number.to_string()));
        let text = |lines: Vec<Line>| lines.into_iter().map(|line| line.text).collect::<Vec<_>>();
        assert_eq!(log.lines_from(0).0.len(), MAX_LINES);
        let (last, next) = log.lines_from(MAX_LINES + 3);
        assert_eq!((text(last), next), (vec![(MAX_LINES + 3).to_string(), (MAX_LINES + 4).to_string()], MAX_LINES + 5));
        assert_eq!(*log.subscribe().borrow(), LogProgress { lines: MAX_LINES + 5, ended: false });
        log.end();
        assert!(log.subscribe().borrow().ended);
    }

    #[test]
    fn print_joins_partial_lines() {
        let log = Log::new();
        ["a\n\nb", "c", "\nd"].iter().for_each(|text| log.print(text));
        let texts = || log.lines_from(0).0.into_iter().map(|line| line.text).collect::<Vec<_>>();
        assert_eq!(texts(), ["a", "", "bc"]);
        log.end();
        assert_eq!(texts(), ["a", "", "bc", "d"]);
    }

    #[test]
    fn total_size_is_limited() {
        let log = Log::new();
        (0..9).for_each(|_| log.write("x".repeat(MAX_BYTES / 4)));
        assert_eq!(log.lines_from(0).0.len(), 4);
        log.write("x".repeat(MAX_BYTES + 1));
        assert_eq!(log.lines_from(0), (vec![], 10), "a line that is too long by itself is dropped too");
    }

    async fn texts(log: &Arc<Log>, request: cri::LogsRequest) -> Vec<String> {
        lines(log.clone(), request).map(|line| line.text).collect().await
    }

    #[tokio::test]
    async fn lines_supports_tail_since_and_follow() {
        let log = Arc::new(Log::new());
        ["a", "b", "c"].iter().for_each(|text| log.write((*text).to_owned()));
        let tail = cri::LogsRequest { tail_lines: Some(2), ..cri::LogsRequest::default() };
        assert_eq!(texts(&log, tail).await, ["b", "c"]);
        let future = cri::LogsRequest { since: i64::MAX, ..cri::LogsRequest::default() };
        assert!(texts(&log, future).await.is_empty());
        let follow = cri::LogsRequest { follow: true, ..cri::LogsRequest::default() };
        let following = squall_platform::task::spawn({
            let log = log.clone();
            async move { texts(&log, follow).await }
        });
        log.write("d".to_owned());
        log.end();
        let received = tokio::time::timeout(Duration::from_secs(30), following).await.unwrap().unwrap();
        assert_eq!(received, ["a", "b", "c", "d"]);
    }
}
