//! The future of a task, tied to the simulated process that owns the task.

use std::pin::Pin;
use std::task::{Context, Poll};

use super::process::{Process, State, current};

/// A future that runs only while its process does. When the process exits, the future is dropped and never completes.
/// Without a process, this is just the future.
pub struct Owned<F> {
    /// `None` after the process has exited.
    future: Option<F>,
    process: Option<Process>,
    /// The key of the task in its process, from the first poll on.
    key: Option<u64>,
}

impl<F> Owned<F> {
    pub fn by(process: Process, future: F) -> Self {
        Self { future: Some(future), process: Some(process), key: None }
    }

    pub fn by_current_process(future: F) -> Self {
        Self { future: Some(future), process: current(), key: None }
    }

    /// Drops the future inside its process, so that a task which a destructor spawns belongs to that process too.
    fn release(&mut self) {
        let Some(process) = &self.process else { return };
        if let Some(key) = self.key.take() {
            process.remove_task(key);
        }
        process.enter(|| self.future = None);
    }
}

impl<F: Future + Unpin> Future for Owned<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.get_mut();
        let Some(future) = &mut this.future else { return Poll::Pending };
        let Some(process) = &this.process else { return Pin::new(future).poll(context) };
        this.key.get_or_insert_with(|| process.add_task(context.waker().clone()));
        match process.state() {
            State::Running => process.enter(|| Pin::new(future).poll(context)),
            State::Paused => Poll::Pending,
            State::Exited(_) => {
                this.release();
                Poll::Pending
            }
        }
    }
}

impl<F> Drop for Owned<F> {
    fn drop(&mut self) {
        self.release();
    }
}
