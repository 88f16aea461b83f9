//! One direction of a connection: the segments that are in flight or have not been read yet.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use tokio::io::ReadBuf;
use tokio::time::{Instant, Sleep};

/// The number of unread bytes at which a writer has to wait.
const CAPACITY: usize = 1 << 20;

#[derive(Debug)]
enum Segment {
    Data(Vec<u8>),
    /// The writer has finished (FIN).
    End,
    /// The connection was aborted (RST).
    Reset,
}

/// Whether a read removes the bytes that it returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadMode {
    Consume,
    Peek,
}

#[derive(Debug, Default)]
pub struct Pipe {
    latency: Duration,
    /// The segments with their arrival times. Nothing follows `End` or `Reset`, and neither is ever removed.
    segments: VecDeque<(Instant, Segment)>,
    /// How many bytes of the first segment have been read.
    offset: usize,
    unread_bytes: usize,
    is_reader_gone: bool,
    /// Whether the reader has rejected data. Later writes fail.
    is_broken: bool,
    /// Wakes the reader when the first segment arrives.
    arrival: Option<Pin<Box<Sleep>>>,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

impl Pipe {
    pub fn with_latency(latency: Duration) -> Self {
        Self { latency, ..Self::default() }
    }

    pub fn poll_write(&mut self, context: &mut Context<'_>, slices: &[IoSlice<'_>]) -> Poll<io::Result<usize>> {
        if self.is_broken || self.is_finished() {
            return Poll::Ready(Err(ErrorKind::BrokenPipe.into()));
        }
        let offered: usize = slices.iter().map(|slice| slice.len()).sum();
        if self.is_reader_gone {
            // As in TCP, the writer learns only from the response to this segment that the reader is gone.
            self.is_broken = true;
            return Poll::Ready(Ok(offered));
        }
        let count = offered.min(CAPACITY.saturating_sub(self.unread_bytes));
        if count == 0 && offered > 0 {
            self.writer = Some(context.waker().clone());
            return Poll::Pending;
        }
        if count > 0 {
            let mut data = Vec::with_capacity(count);
            for slice in slices {
                data.extend_from_slice(&slice[..slice.len().min(count - data.len())]);
            }
            self.unread_bytes += count;
            self.push(Segment::Data(data));
        }
        Poll::Ready(Ok(count))
    }

    pub fn poll_read(
        &mut self,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
        mode: ReadMode,
    ) -> Poll<io::Result<()>> {
        ready!(self.poll_arrival(context));
        let data = match self.segments.front() {
            Some((_, Segment::Data(data))) => &data[self.offset..],
            Some((_, Segment::Reset)) => return Poll::Ready(Err(rustix::io::Errno::CONNRESET.into())),
            Some((_, Segment::End)) | None => return Poll::Ready(Ok(())),
        };
        let count = data.len().min(buffer.remaining());
        buffer.put_slice(&data[..count]);
        if mode == ReadMode::Consume {
            self.offset += count;
            self.unread_bytes -= count;
            if count == data.len() {
                self.segments.pop_front();
                self.offset = 0;
            }
            self.writer.take().into_iter().for_each(Waker::wake);
        }
        Poll::Ready(Ok(()))
    }

    /// Waits until the first segment has arrived.
    fn poll_arrival(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let Some((at, _)) = self.segments.front() else {
            self.reader = Some(context.waker().clone());
            return Poll::Pending;
        };
        if self.latency.is_zero() || *at <= Instant::now() {
            return Poll::Ready(());
        }
        let arrival = self.arrival.get_or_insert_with(|| Box::pin(tokio::time::sleep_until(*at)));
        if arrival.deadline() != *at {
            arrival.as_mut().reset(*at);
        }
        arrival.as_mut().poll(context)
    }

    /// Ends the data normally.
    pub fn finish(&mut self) {
        self.push(Segment::End);
    }

    /// Ends the data with an error.
    pub fn reset(&mut self) {
        self.push(Segment::Reset);
    }

    /// Records that nothing will read any more. Returns whether data was lost.
    pub fn close_reader(&mut self) -> bool {
        self.is_reader_gone = true;
        self.is_broken = self.unread_bytes > 0;
        self.arrival = None;
        self.writer.take().into_iter().for_each(Waker::wake);
        self.is_broken
    }

    fn is_finished(&self) -> bool {
        matches!(self.segments.back(), Some((_, Segment::End | Segment::Reset)))
    }

    fn push(&mut self, segment: Segment) {
        if !self.is_finished() && !self.is_reader_gone {
            self.segments.push_back((Instant::now() + self.latency, segment));
            self.reader.take().into_iter().for_each(Waker::wake);
        }
    }
}
