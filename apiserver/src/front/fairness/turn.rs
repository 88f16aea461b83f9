//! Limits how many long responses write a chunk at the same time, so that other work runs in between. One thread serves
//! all requests. Without this limit, a thousand list responses could each write a chunk before any other task runs.

use squall_platform::process::ProcessLocal;
use tokio::sync::{Semaphore, SemaphorePermit};

/// The number of responses that may write at the same time.
const MAX_CONCURRENT_TURNS: usize = 2;

static FREE_TURNS: ProcessLocal<Semaphore> = ProcessLocal::new(|| Semaphore::new(MAX_CONCURRENT_TURNS));

/// Permission to write one chunk, released on drop.
pub struct Turn {
    _permit: Option<SemaphorePermit<'static>>,
}

/// Waits for a turn, in FIFO order. Call this only from a task that is always polled. A future that is granted a turn
/// but is no longer polled keeps the turn and blocks other responses.
pub async fn acquire_turn() -> Turn {
    // Yield even if a turn is free, so that other ready work goes first.
    tokio::task::yield_now().await;
    // The semaphore is never closed.
    Turn { _permit: FREE_TURNS.acquire().await.ok() }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    /// The number of chunks that are ready at the same time.
    const CHUNKS: usize = 1_000;

    #[tokio::test]
    async fn other_work_runs_between_chunks_of_long_responses() {
        let written = Arc::new(AtomicUsize::new(0));
        let tasks: Vec<_> = (0..CHUNKS)
            .map(|_| {
                let written = written.clone();
                squall_platform::task::spawn(async move {
                    let _turn = acquire_turn().await;
                    written.fetch_add(1, Ordering::Relaxed);
                    tokio::task::yield_now().await;
                })
            })
            .collect();
        // The first yield only lets the tasks queue for a turn.
        tokio::task::yield_now().await;
        let mut max = 0;
        while written.load(Ordering::Relaxed) < CHUNKS {
            let before = written.load(Ordering::Relaxed);
            tokio::task::yield_now().await;
            max = max.max(written.load(Ordering::Relaxed) - before);
        }
        assert!(max <= 4 * MAX_CONCURRENT_TURNS, "{max} chunks were written in between");
        for task in tasks {
            task.await.unwrap();
        }
    }
}
