//! One end of an in-memory connection.

use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::ReadBuf;

use super::pipe::{Pipe, ReadMode};

/// The round-trip time of every connection, which is one tick of tokio's timers. Without it, a client that sends
/// requests in a loop would keep the clock from advancing.
pub const ROUND_TRIP: Duration = Duration::from_millis(1);

/// One end of a connection. Dropping it closes the connection.
#[derive(Debug)]
pub struct Stream {
    pub local: SocketAddr,
    pub peer: SocketAddr,
    incoming: Arc<Mutex<Pipe>>,
    outgoing: Arc<Mutex<Pipe>>,
    resets_on_close: AtomicBool,
}

impl Stream {
    /// Returns the client's end and the server's end of a new connection. The seed decides which direction is the slow
    /// one, so that different seeds order messages differently.
    pub(super) fn pair(client: SocketAddr, server: SocketAddr) -> (Self, Self) {
        let request_latency = if fastrand::bool() { ROUND_TRIP } else { Duration::ZERO };
        let requests = Arc::new(Mutex::new(Pipe::with_latency(request_latency)));
        let responses = Arc::new(Mutex::new(Pipe::with_latency(ROUND_TRIP - request_latency)));
        let end = |local, peer, incoming, outgoing| Self {
            local,
            peer,
            incoming,
            outgoing,
            resets_on_close: AtomicBool::new(false),
        };
        (end(client, server, responses.clone(), requests.clone()), end(server, client, requests, responses))
    }

    pub fn poll_read(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.incoming.lock().poll_read(context, buffer, ReadMode::Consume)
    }

    pub fn poll_peek(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.incoming.lock().poll_read(context, buffer, ReadMode::Peek)
    }

    pub fn poll_write(&self, context: &mut Context<'_>, slices: &[IoSlice<'_>]) -> Poll<io::Result<usize>> {
        self.outgoing.lock().poll_write(context, slices)
    }

    pub fn shutdown(&self) {
        self.outgoing.lock().finish();
    }

    /// Makes the peer see a reset when this end is dropped.
    pub fn reset_on_close(&self) {
        self.resets_on_close.store(true, Ordering::Relaxed);
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        let has_lost_data = self.incoming.lock().close_reader();
        let mut outgoing = self.outgoing.lock();
        if has_lost_data || *self.resets_on_close.get_mut() { outgoing.reset() } else { outgoing.finish() }
    }
}
