//! Tasks that belong to the process that spawns them. In a simulation, they pause and die with that process.

use std::ops::{Deref, DerefMut};

use futures_util::future::{BoxFuture, FutureExt};
pub use tokio::task::{AbortHandle, JoinError, JoinHandle};

use crate::sim::{Owned, is_simulated};

/// Spawns a task, like [`tokio::spawn`].
pub fn spawn<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(owned(future))
}

/// Runs blocking work on another thread, like [`tokio::task::spawn_blocking`]. A simulation has only one thread, so
/// there the work runs in a task and takes no virtual time.
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    if is_simulated() { spawn(async move { work() }) } else { tokio::task::spawn_blocking(work) }
}

/// Boxes the future, so that tokio's task code is compiled once per output type instead of once per future.
fn owned<T>(future: impl Future<Output = T> + Send + 'static) -> Owned<BoxFuture<'static, T>> {
    Owned::by_current_process(Box::pin(future))
}

/// A set of tasks that are aborted when the set is dropped. It dereferences to [`tokio::task::JoinSet`] for every
/// method except `spawn`.
#[derive(Debug)]
pub struct JoinSet<T>(tokio::task::JoinSet<T>);

impl<T> JoinSet<T> {
    /// Creates an empty set.
    #[must_use]
    pub fn new() -> Self {
        Self(tokio::task::JoinSet::new())
    }
}

impl<T: Send + 'static> JoinSet<T> {
    /// Spawns a task in the set.
    pub fn spawn(&mut self, future: impl Future<Output = T> + Send + 'static) -> AbortHandle {
        self.0.spawn(owned(future))
    }
}

impl<T> Default for JoinSet<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> Deref for JoinSet<T> {
    type Target = tokio::task::JoinSet<T>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<T> DerefMut for JoinSet<T> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

/// The executor with which hyper and tonic spawn their tasks.
#[derive(Debug, Clone, Copy, Default)]
pub struct Executor;

impl<F: Future + Send + 'static> hyper::rt::Executor<F> for Executor {
    fn execute(&self, future: F) {
        // An `async` block would have room for the future twice.
        drop(spawn(future.map(drop)));
    }
}
