//! Runs blocking work so that the caller can stop waiting for it.

use anyhow::Context;
use tokio::sync::oneshot;

/// Runs `work` on a detached thread.
///
/// Tokio's `spawn_blocking` is not suitable, because the runtime waits for such tasks when it shuts down. A read from a
/// pipe that is never closed would then keep the process alive after SIGTERM.
pub async fn run<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> anyhow::Result<T> {
    /// Parsing is recursive, and needs as much stack as it has on the main thread.
    const STACK_BYTES: usize = 16 << 20;
    let (sender, receiver) = oneshot::channel();
    let thread = std::thread::Builder::new().name("read-manifests".to_owned()).stack_size(STACK_BYTES);
    thread.spawn(move || drop(sender.send(work()))).context("starting a thread to read manifests")?;
    receiver.await.context("reading manifests")
}
