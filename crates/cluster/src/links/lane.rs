//! A lane is one direction of a proxied link between two processes. It forwards the bytes, and holds, delays or
//! throttles them as the active faults require.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use squall_api::timing::later;
use squall_server::faults::Passage;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};

use super::condition::Condition;

/// The bounds of the read buffer, which grows as reads fill it. Most connections carry only short messages.
const MIN_BUFFER_BYTES: usize = 1 << 10;
const MAX_BUFFER_BYTES: usize = 64 << 10;
/// The maximum number of chunks in transit. Beyond that, the sender must wait.
const MAX_CHUNKS_IN_TRANSIT: usize = 64;

/// One direction of a link, with counters for the effects of its faults.
pub struct Lane {
    condition: watch::Sender<Condition>,
    /// Bytes that had to wait until the direction was open again.
    pub held: AtomicU64,
    /// Bytes that were delayed or throttled.
    pub delayed: AtomicU64,
    /// New connections that had to wait.
    pub waiting: AtomicU64,
    /// Connections that were reset or refused.
    pub broken: AtomicU64,
}

impl Lane {
    pub fn new() -> Self {
        Self {
            condition: watch::Sender::new(Condition::HEALTHY),
            held: AtomicU64::new(0),
            delayed: AtomicU64::new(0),
            waiting: AtomicU64::new(0),
            broken: AtomicU64::new(0),
        }
    }

    /// Sets the current condition.
    pub fn set(&self, condition: Condition) {
        self.condition.send_if_modified(|current| std::mem::replace(current, condition) != condition);
    }

    fn current_condition(&self) -> Condition {
        *self.condition.borrow()
    }

    /// Returns whether no fault affects the direction.
    pub fn is_healthy(&self) -> bool {
        self.current_condition() == Condition::HEALTHY
    }

    /// Returns whether the direction is open.
    pub fn is_open(&self) -> bool {
        self.current_condition().passage == Passage::Open
    }

    async fn until(&self, passage: impl Fn(Passage) -> bool) {
        // This cannot fail: the sender lives as long as the lane.
        let _ = self.condition.subscribe().wait_for(|condition| passage(condition.passage)).await;
    }

    /// Waits until a fault requires connections to be reset, and counts the caller's connection as broken.
    pub async fn wait_for_reset(&self) {
        self.until(|passage| passage == Passage::Reset).await;
        self.broken.fetch_add(1, Ordering::Relaxed);
    }

    /// Waits until the direction is open. If it has to wait, adds `count` to `waits`.
    pub async fn wait_until_open(&self, waits: &AtomicU64, count: u64) {
        if !self.is_open() {
            waits.fetch_add(count, Ordering::Relaxed);
            self.until(|passage| passage == Passage::Open).await;
        }
    }

    /// Forwards all bytes from `read` to `write`, until the end of the stream.
    pub async fn forward(&self, read: impl AsyncRead + Unpin, write: impl AsyncWrite + Unpin) -> io::Result<()> {
        let (sender, receiver) = mpsc::channel(MAX_CHUNKS_IN_TRANSIT);
        let (read_result, write_result) =
            tokio::join!(self.read_chunks(read, sender), self.write_chunks(write, receiver));
        read_result.and(write_result)
    }

    async fn read_chunks(&self, mut read: impl AsyncRead + Unpin, chunks: mpsc::Sender<Chunk>) -> io::Result<()> {
        let mut buffer = Vec::with_capacity(MIN_BUFFER_BYTES);
        loop {
            let capacity = (buffer.len() * 2).min(MAX_BUFFER_BYTES);
            buffer.clear();
            buffer.reserve_exact(capacity);
            if read.read_buf(&mut buffer).await? == 0 {
                return Ok(());
            }
            let due = self.delivery_time(buffer.len());
            if chunks.send(Chunk { due, bytes: buffer.clone() }).await.is_err() {
                // The writing side has stopped.
                return Ok(());
            }
        }
    }

    /// Returns when bytes that arrive now must be forwarded, or `None` for immediately.
    fn delivery_time(&self, bytes: usize) -> Option<Instant> {
        let condition = self.current_condition();
        let jitter = condition.jitter.mul_f64(fastrand::f64());
        let delay = condition.delay + jitter;
        (!delay.is_zero()).then(|| {
            self.delayed.fetch_add(bytes as u64, Ordering::Relaxed);
            later(Instant::now(), delay)
        })
    }

    async fn write_chunks(
        &self,
        mut write: impl AsyncWrite + Unpin,
        mut chunks: mpsc::Receiver<Chunk>,
    ) -> io::Result<()> {
        let mut free = Instant::now();
        while let Some(chunk) = chunks.recv().await {
            if let Some(due) = chunk.due {
                sleep_until(due).await;
            }
            let count = chunk.bytes.len() as u64;
            self.wait_until_open(&self.held, count).await;
            let mut rest = chunk.bytes.as_slice();
            while !rest.is_empty() {
                let limit = self.current_condition().bytes_per_second;
                // Write in small parts, so the throttling ends soon after the limit is lifted.
                let part =
                    if limit == 0 { rest.len() } else { rest.len().min(usize::try_from(limit / 10 + 1).unwrap_or(1)) };
                if limit > 0 {
                    free = free.max(Instant::now()) + Duration::from_secs_f64(part as f64 / limit as f64);
                    self.delayed.fetch_add(part as u64, Ordering::Relaxed);
                    sleep_until(free).await;
                }
                write.write_all(&rest[..part]).await?;
                rest = &rest[part..];
            }
        }
        // The end of the stream must not overtake the bytes before it.
        self.wait_until_open(&self.held, 0).await;
        write.shutdown().await
    }
}

struct Chunk {
    /// When to forward the chunk, or `None` for immediately.
    due: Option<Instant>,
    bytes: Vec<u8>,
}
