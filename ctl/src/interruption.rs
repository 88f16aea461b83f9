//! Listens for Ctrl-C, SIGTERM and SIGHUP. A command starts listening before it starts anything that needs cleanup.

use std::future::poll_fn;
use std::task::Poll;

use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::failure::Failure;

/// A listener for the signals that stop a command.
pub struct Interruption {
    signals: [(&'static str, Signal); 3],
    has_come: bool,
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
            has_come: false,
        })
    }

    /// Returns whether [`Self::wait`] has received a signal.
    pub const fn has_come(&self) -> bool {
        self.has_come
    }

    /// Waits for a signal and returns its name.
    pub async fn wait(&mut self) -> &'static str {
        let name = poll_fn(|context| {
            let came = self
                .signals
                .iter_mut()
                .find_map(|(name, signal)| signal.poll_recv(context).is_ready().then_some(*name));
            came.map_or(Poll::Pending, Poll::Ready)
        })
        .await;
        self.has_come = true;
        name
    }
}
