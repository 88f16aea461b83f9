//! A separate thread for heavy writes. These are writes of large objects, which take many milliseconds of CPU time. The
//! main thread serves everything else, including Raft and health checks, so a heavy write cannot delay heartbeats and
//! cost the Raft leader its leadership. Light writes stay on the main thread, because switching threads adds 10% to
//! their latency (docs/reference/evidence.md).

use std::thread;

use anyhow::Context;
use squall_server::Guarded;
use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;
use tokio::task::JoinSet;

/// The thread that runs heavy writes. It stops when this value is dropped.
pub struct HeavyThread {
    handle: Handle,
    /// Dropping this sender stops the thread.
    _stop: oneshot::Sender<()>,
}

impl HeavyThread {
    /// Starts the thread.
    #[expect(clippy::disallowed_methods, reason = "a simulation does not start this thread")]
    pub fn start() -> anyhow::Result<Self> {
        let runtime =
            Builder::new_current_thread().enable_all().build().context("starting the thread for heavy writes")?;
        let handle = runtime.handle().clone();
        let (stop, stopped) = oneshot::channel::<()>();
        let work = move || drop(runtime.block_on(stopped));
        thread::Builder::new().name("heavy".to_owned()).spawn(work).context("starting the thread for heavy writes")?;
        Ok(Self { handle, _stop: stop })
    }

    /// Returns the handle for spawning work on the thread.
    #[must_use]
    pub fn handle(&self) -> Handle {
        self.handle.clone()
    }
}

/// The size of a request body or stored object at which a write counts as heavy.
pub const HEAVY_BYTES: usize = 64 << 10;

/// Runs `work` on the runtime of `handle`. Dropping the returned future cancels the work. Returns `None` if the runtime
/// has shut down.
///
/// # Panics
/// If `work` panics. The panic is raised in the caller, not on the other thread.
#[expect(clippy::panic, reason = "a handler's panic is propagated to the layer that catches it")]
pub async fn run_on<T: Send + 'static>(handle: &Handle, work: impl Future<Output = T> + Send + 'static) -> Option<T> {
    // A `JoinSet` aborts its tasks on drop.
    let mut tasks = JoinSet::new();
    tasks.spawn_on(Guarded::new(work), handle);
    match tasks.join_next().await?.ok()? {
        Ok(done) => Some(done),
        Err(panic) => panic!("{panic}"),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn work_runs_on_heavy_thread_and_is_cancelled_on_drop() {
        let heavy = HeavyThread::start().unwrap();
        let handle = heavy.handle();
        let name = run_on(&handle, async { thread::current().name().map(str::to_owned) }).await;
        assert_eq!(name.unwrap().unwrap(), "heavy");
        let (alive, ended) = oneshot::channel::<()>();
        let work = run_on(&handle, async move {
            std::future::pending::<()>().await;
            drop(alive);
        });
        assert!(tokio::time::timeout(Duration::from_millis(1), work).await.is_err());
        assert!(ended.await.is_err(), "the work was dropped");
    }
}
