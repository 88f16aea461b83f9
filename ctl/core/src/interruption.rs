//! Listens for Ctrl-C, SIGTERM and SIGHUP. A command starts listening before it starts anything that needs cleanup.

use std::future::poll_fn;
use std::task::Poll;

use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::failure::Failure;

/// A listener for the signals that stop a command.
pub struct Interruption {
    signals: [(&'static str, Signal); 3],
    is_triggered: bool,
}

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
