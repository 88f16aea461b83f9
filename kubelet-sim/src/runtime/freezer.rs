//! Suspends the tasks of a container, as SIGSTOP suspends processes. Time goes on, and connections stay open.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Poll, Waker};

use parking_lot::Mutex;

/// While it is frozen, holds the tasks that have something to do. Clones share one state.
#[derive(Clone, Default)]
pub struct Freezer(Arc<Mutex<Option<Vec<Waker>>>>);

impl Freezer {
    pub fn freeze(&self) {
        self.0.lock().get_or_insert_default();
    }

    pub fn thaw(&self) {
        let waiting = self.0.lock().take();
        waiting.into_iter().flatten().for_each(Waker::wake);
    }

    /// Runs `work`, except while this is frozen.
    pub async fn run<F: Future>(&self, mut work: Pin<&mut F>) -> F::Output {
        poll_fn(|context| {
            if let Some(waiting) = self.0.lock().as_mut() {
                waiting.push(context.waker().clone());
                return Poll::Pending;
            }
            work.as_mut().poll(context)
        })
        .await
    }
}
