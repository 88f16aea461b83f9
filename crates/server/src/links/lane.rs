//! A lane is one direction of a link between two processes. It forwards the bytes, and holds, delays or
//! throttles them as the active faults require.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use squall_proto::squall::faults::v1::Passage;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};

use super::condition::Condition;

/// The bounds of the read buffer, which grows as reads fill it. Most connections carry only short messages.
const MIN_BUFFER_BYTES: usize = 1 << 10;
const MAX_BUFFER_BYTES: usize = 64 << 10;
/// The maximum number of chunks in transit. Beyond that, the sender must wait.
const MAX_CHUNKS_IN_TRANSIT: usize = 64;

/// The two lanes of a connection.
#[derive(Clone)]
pub struct Lanes {
    /// Leads away from the end that holds this value, or for which the link proxy holds it.
    pub forward: Arc<Lane>,
    pub back: Arc<Lane>,
}

impl Lanes {
    /// Returns whether no fault affects either direction.
    #[must_use]
    pub fn is_healthy(&self) -> bool {
        self.forward.is_healthy() && self.back.is_healthy()
    }

    /// Returns whether both directions are open.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.forward.is_open() && self.back.is_open()
    }

    /// Waits until a packet has passed in each direction, as for a new TCP connection.
    pub(super) async fn handshake(&self) -> io::Result<()> {
        self.until_reset(async {
            for lane in [&self.forward, &self.back] {
                lane.wait_until_open(&lane.waiting, 1).await;
                if let Some(due) = lane.delivery_time(1) {
                    lane.delay_until(due).await;
                }
            }
            Ok(())
        })
        .await
    }

    /// Runs `work`, unless a fault resets the connection first.
    pub async fn until_reset<T>(&self, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
        tokio::select! {
            biased;
            () = self.forward.wait_for_reset() => Err(io::ErrorKind::ConnectionReset.into()),
            () = self.back.wait_for_reset() => Err(io::ErrorKind::ConnectionReset.into()),
            result = work => result,
        }
    }
}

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

impl Default for Lane {
    fn default() -> Self {
        Self {
            condition: watch::Sender::new(Condition::HEALTHY),
            held: AtomicU64::new(0),
            delayed: AtomicU64::new(0),
            waiting: AtomicU64::new(0),
            broken: AtomicU64::new(0),
        }
    }
}

impl Lane {
    /// Sets the current condition.
    pub(super) fn set(&self, condition: Condition) {
        self.condition.send_if_modified(|current| std::mem::replace(current, condition) != condition);
    }

    fn current_condition(&self) -> Condition {
        *self.condition.borrow()
    }

    /// Returns whether no fault affects the direction.
    fn is_healthy(&self) -> bool {
        self.current_condition() == Condition::HEALTHY
    }

    /// Returns whether the direction is open.
    fn is_open(&self) -> bool {
        self.current_condition().passage == Passage::Open
    }

    async fn until(&self, passage: impl Fn(Passage) -> bool) {
        // This cannot fail: the sender lives as long as the lane.
        let _ = self.condition.subscribe().wait_for(|condition| passage(condition.passage)).await;
    }

    /// Waits until a fault requires connections to be reset, and counts the caller's connection as broken.
    async fn wait_for_reset(&self) {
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
            let capacity = buffer.len().saturating_mul(2).min(MAX_BUFFER_BYTES);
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
        let delay = condition.delay.saturating_add(jitter);
        (!delay.is_zero()).then(|| {
            self.delayed.fetch_add(bytes as u64, Ordering::Relaxed);
            later(Instant::now(), delay)
        })
    }

    /// Waits until bytes are due, or until no fault delays this direction any longer.
    async fn delay_until(&self, due: Instant) {
        let mut condition = self.condition.subscribe();
        tokio::select! {
            biased;
            () = sleep_until(due) => {}
            _ = condition.wait_for(|now| now.delay.is_zero() && now.jitter.is_zero()) => {}
        }
    }

    async fn write_chunks(
        &self,
        mut write: impl AsyncWrite + Unpin,
        mut chunks: mpsc::Receiver<Chunk>,
    ) -> io::Result<()> {
        let mut free = Instant::now();
        while let Some(chunk) = chunks.recv().await {
            if let Some(due) = chunk.due {
                self.delay_until(due).await;
            }
            let count = chunk.bytes.len() as u64;
            self.wait_until_open(&self.held, count).await;
            let mut rest = chunk.bytes.as_slice();
            while !rest.is_empty() {
                let limit = self.current_condition().bytes_per_second;
                // Write in small parts, so the throttling ends soon after the limit is lifted.
                let part = if limit == 0 {
                    rest.len()
                } else {
                    rest.len().min(usize::try_from((limit / 10).saturating_add(1)).unwrap_or(1))
                };
                if limit > 0 {
                    free = later(free.max(Instant::now()), Duration::from_secs_f64(part as f64 / limit as f64));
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

/// Adds a delay to a time. The delay is limited to a year, so that the sum cannot overflow.
fn later(time: Instant, delay: Duration) -> Instant {
    time.checked_add(delay.min(Duration::from_hours(365 * 24))).unwrap_or(time)
}

struct Chunk {
    /// When to forward the chunk, or `None` for immediately.
    due: Option<Instant>,
    bytes: Vec<u8>,
}
