//! Listens for Ctrl-C, SIGTERM and SIGHUP. A command starts listening before it starts anything that needs cleanup.
//!
//! A command that gives a verdict does its work in [`Interruption::run`], and is inconclusive if that is [`Interrupted`].

use std::fmt::{self, Display};
use std::future::poll_fn;
use std::task::Poll;

use squall_referee::verdict::Outcome;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;

use crate::failure::Failure;

/// A listener for the signals that stop a command.
pub struct Interruption {
    signals: [(&'static str, Signal); 3],
    is_triggered: bool,
}

/// Work that a signal has stopped. It holds the name of the signal.
#[derive(Debug, Clone, Copy)]
pub struct Interrupted(pub &'static str);

impl Interruption {
    /// Starts listening. From now on, these signals no longer terminate the process by default.
    pub fn listen() -> Result<Self, Failure> {
        let listen = |kind| signal(kind).map_err(anyhow::Error::from);
        Ok(Self {
            signals: [
                ("SIGINT", listen(SignalKind::interrupt())?),
                ("SIGTERM", listen(SignalKind::terminate())?),
                ("SIGHUP", listen(SignalKind::hangup())?),
            ],
            is_triggered: false,
        })
    }

    /// Returns whether [`Self::wait`] has received a signal.
    pub const fn is_triggered(&self) -> bool {
        self.is_triggered
    }

    /// Runs `work`, and drops it at a signal. The result is also discarded if a signal arrived during its last step.
    pub async fn run<T>(&mut self, work: impl Future<Output = T>) -> Result<T, Interrupted> {
        let work = async {
            let result = work.await;
            // The runtime notices signals only between polls.
            tokio::task::yield_now().await;
            result
        };
        tokio::select! {
            biased;
            signal = self.wait() => Err(Interrupted(signal)),
            result = work => Ok(result),
        }
    }

    /// Waits for a signal and returns its name.
    pub async fn wait(&mut self) -> &'static str {
        let name = poll_fn(|context| {
            let received = self
                .signals
                .iter_mut()
                .find_map(|(name, signal)| signal.poll_recv(context).is_ready().then_some(*name));
            received.map_or(Poll::Pending, Poll::Ready)
        })
        .await;
        self.is_triggered = true;
        name
    }
}

/// Calls a function that may block for any time, like a read from a pipe, while signals are still handled.
#[expect(clippy::disallowed_methods, reason = "the runtime would wait for a blocking task before the process exits")]
pub async fn on_own_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Failure> {
    let (sender, result) = oneshot::channel();
    // Sending fails only if the command was interrupted.
    let thread = std::thread::Builder::new().spawn(move || drop(sender.send(work())));
    thread.map_err(|error| Failure::error(format!("starting a thread: {error}")))?;
    result.await.map_err(Failure::error)
}

impl Display for Interrupted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "interrupted by {}", self.0)
    }
}

impl From<Interrupted> for Failure {
    fn from(interrupted: Interrupted) -> Self {
        Self::error(interrupted).with_code(Outcome::Inconclusive.exit_code())
    }
}

/// What a result file says while the run that will replace it has not ended. It stays if the run is killed.
pub const UNFINISHED: &str = "the run has not finished";

/// Returns whether `path` may hold the result of an earlier run. A link may lead to a stream, as `/dev/stdout` does.
pub fn has_earlier_result(path: &std::path::Path) -> bool {
    path.symlink_metadata().is_ok_and(|metadata| metadata.is_file() && metadata.len() > 0)
}
