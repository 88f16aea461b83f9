//! Limits how many long responses write a chunk at the same time, so that other work runs in between. One thread serves
//! all requests, so a thousand ready lists would otherwise each write a chunk before anything else runs.

use tokio::sync::{Semaphore, SemaphorePermit};

/// The number of responses that may write at the same time.
const TURNS: usize = 2;

static LEFT: Semaphore = Semaphore::const_new(TURNS);

/// Permission to write one chunk, released on drop.
pub struct Turn {
    _permit: Option<SemaphorePermit<'static>>,
}

/// Waits for a turn, in FIFO order. Call this only from a task that is always polled: an unused turn blocks all other
/// responses.
pub async fn turn() -> Turn {
    // Yield even if a turn is free, so that other ready work goes first.
    tokio::task::yield_now().await;
    // The semaphore is never closed.
    Turn { _permit: LEFT.acquire().await.ok() }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    /// The number of chunks that are ready at the same time.
    const PIECES: usize = 1_000;

    #[tokio::test]
    async fn other_work_comes_between_long_answers() {
        let written = Arc::new(AtomicUsize::new(0));
        let answers: Vec<_> = (0..PIECES)
            .map(|_| {
                let written = written.clone();
                tokio::spawn(async move {
                    let _turn = turn().await;
                    written.fetch_add(1, Ordering::Relaxed);
                    tokio::task::yield_now().await;
                })
            })
            .collect();
        // The first round only queues them.
        tokio::task::yield_now().await;
        let mut most = 0;
        while written.load(Ordering::Relaxed) < PIECES {
            let before = written.load(Ordering::Relaxed);
            tokio::task::yield_now().await;
            most = most.max(written.load(Ordering::Relaxed) - before);
        }
        assert!(most <= 4 * TURNS, "{most} chunks were written in between");
        for answer in answers {
            answer.await.unwrap();
        }
    }
}
