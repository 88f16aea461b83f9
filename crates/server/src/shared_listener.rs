//! A listening socket that is shared by several processes.
//!
//! The kernel gives each connection to one of the processes that are accepting. To clients, the processes look like one
//! address behind a load balancer with health checks. A dead or frozen process accepts nothing, and an unhealthy
//! process leaves connections to the others.
//!
//! The first process opens the socket. Each later process receives it from a running process over a Unix socket, called
//! the handover socket. The handover socket is passed along too, so any running process can serve the next one.

#![expect(clippy::disallowed_types, reason = "only real processes hand over sockets")]

use std::future::poll_fn;
use std::io::{self, ErrorKind, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::os::fd::{AsFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::task::Poll;
use std::time::Duration;

use futures_util::{FutureExt, Stream, stream};
use rustix::cmsg_space;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage, SendFlags,
    recvmsg, sendmsg,
};
use tokio::io::Interest;
use tokio::net::{TcpListener, TcpStream, UnixListener, UnixStream};

use crate::listener::listen;
use crate::ports;

/// The delay between attempts to get the socket, and after a failed accept.
const RETRY_DELAY: Duration = Duration::from_millis(20);
/// How long to wait for another process to hand over the socket.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(1);
/// The number of failed attempts after which a warning is logged.
const ATTEMPTS_BEFORE_WARNING: usize = 100;
/// How long an unhealthy process leaves a connection for the others to accept.
const UNHEALTHY_ACCEPT_DELAY: Duration = Duration::from_millis(100);
/// The flags for sending and for receiving sockets. Only Linux has them, and only Linux runs real clusters.
#[cfg(target_os = "linux")]
const HANDOVER_FLAGS: (SendFlags, RecvFlags) = (SendFlags::NOSIGNAL, RecvFlags::CMSG_CLOEXEC);
#[cfg(not(target_os = "linux"))]
const HANDOVER_FLAGS: (SendFlags, RecvFlags) = (SendFlags::empty(), RecvFlags::empty());

/// Accepts connections on an address that is shared with other processes. `handover` is the path of the Unix socket
/// over which they pass the listener. Any process that can open that path can get the listener.
///
/// An unhealthy process accepts only the connections that no other process takes. If all processes are unhealthy, the
/// client therefore gets an error response instead of a timeout.
pub fn accept_shared(
    address: SocketAddr,
    handover: PathBuf,
    is_healthy: impl Fn() -> bool,
) -> impl Stream<Item = io::Result<squall_platform::net::TcpStream>> {
    let initial = (None::<SharedListener>, address, handover, is_healthy);
    stream::unfold(initial, async |(listener, address, handover, is_healthy)| {
        let listener = match listener {
            Some(listener) => listener,
            None => SharedListener::join(address, &handover).await,
        };
        let accepted = listener.accept(&is_healthy).await.map(Into::into);
        Some((accepted, (Some(listener), address, handover, is_healthy)))
    })
}

struct SharedListener {
    listener: TcpListener,
    /// The Unix socket on which other processes request a copy of `listener` and of this socket.
    handover: UnixListener,
}

impl SharedListener {
    /// Opens the sockets, or receives them from a process that has them. Retries until it succeeds.
    async fn join(address: SocketAddr, handover: &Path) -> Self {
        for attempt in 1_usize.. {
            let opened = match Self::open(address, handover) {
                Err(error) if error.kind() == ErrorKind::AddrInUse => Self::receive(handover).await,
                opened => opened,
            };
            match opened {
                Ok(listener) => return listener,
                Err(error) if attempt == ATTEMPTS_BEFORE_WARNING => {
                    tracing::warn!(%address, %error, "cannot listen on the shared address yet; retrying");
                }
                Err(_) => {}
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
        std::future::pending().await
    }

    /// Opens the sockets. Fails if a running process already has them.
    fn open(address: SocketAddr, handover: &Path) -> io::Result<Self> {
        let listener = listen(ports::choose(address))?;
        // The bind succeeded, so any file at the handover path was left by a process that has exited.
        match std::fs::remove_file(handover) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        Self::of(listener, std::os::unix::net::UnixListener::bind(handover)?)
    }

    async fn receive(handover: &Path) -> io::Result<Self> {
        let received = async {
            let stream = UnixStream::connect(handover).await?;
            stream.async_io(Interest::READABLE, || receive_sockets(&stream)).await
        };
        let [listener, handover] = tokio::time::timeout(HANDOVER_TIMEOUT, received).await??;
        Self::of(listener.into(), handover.into())
    }

    fn of(listener: std::net::TcpListener, handover: std::os::unix::net::UnixListener) -> io::Result<Self> {
        listener.set_nonblocking(true)?;
        handover.set_nonblocking(true)?;
        Ok(Self { listener: TcpListener::from_std(listener)?, handover: UnixListener::from_std(handover)? })
    }

    /// Accepts the next connection. Meanwhile, hands the sockets over to any process that requests them.
    async fn accept(&self, is_healthy: &impl Fn() -> bool) -> io::Result<TcpStream> {
        loop {
            tokio::select! {
                accepted = self.accept_connection(is_healthy) => {
                    if accepted.is_err() {
                        // The likely cause is running out of file descriptors, so let the other processes accept first.
                        tokio::time::sleep(RETRY_DELAY).await;
                    }
                    return accepted;
                }
                request = self.handover.accept() => {
                    if let Err(error) = request.and_then(|(stream, _)| self.hand_over(&stream)) {
                        tracing::warn!(%error, "could not hand the shared address over");
                        tokio::time::sleep(RETRY_DELAY).await;
                    }
                }
            }
        }
    }

    async fn accept_connection(&self, is_healthy: &impl Fn() -> bool) -> io::Result<TcpStream> {
        loop {
            // Health is checked again for each incoming connection.
            let accepted = poll_fn(|cx| match is_healthy() {
                true => self.listener.poll_accept(cx).map(Some),
                false => Poll::Ready(None),
            });
            if let Some(accepted) = accepted.await {
                return accepted.map(|(stream, _)| stream);
            }
            let was_pending = self.has_pending_connection();
            tokio::time::sleep(UNHEALTHY_ACCEPT_DELAY).await;
            if was_pending
                && self.has_pending_connection()
                && let Some(accepted) = self.listener.accept().now_or_never()
            {
                return accepted.map(|(stream, _)| stream);
            }
        }
    }

    /// Returns whether a connection is waiting to be accepted.
    fn has_pending_connection(&self) -> bool {
        let now = Timespec { tv_sec: 0, tv_nsec: 0 };
        poll(&mut [PollFd::new(&self.listener, PollFlags::IN)], Some(&now)).is_ok_and(|ready| ready > 0)
    }

    fn hand_over(&self, to: &UnixStream) -> io::Result<()> {
        let sockets = [self.listener.as_fd(), self.handover.as_fd()];
        let mut space = [MaybeUninit::uninit(); cmsg_space!(ScmRights(2))];
        let mut rights = SendAncillaryBuffer::new(&mut space);
        rights.push(SendAncillaryMessage::ScmRights(&sockets));
        // Ancillary data must be sent with at least one byte.
        sendmsg(to, &[IoSlice::new(&[0])], &mut rights, HANDOVER_FLAGS.0)?;
        Ok(())
    }
}

fn receive_sockets(from: &UnixStream) -> io::Result<[OwnedFd; 2]> {
    let mut space = [MaybeUninit::uninit(); cmsg_space!(ScmRights(2))];
    let mut rights = RecvAncillaryBuffer::new(&mut space);
    recvmsg(from, &mut [IoSliceMut::new(&mut [0])], &mut rights, HANDOVER_FLAGS.1)?;
    let mut sockets = Vec::new();
    for message in rights.drain() {
        if let RecvAncillaryMessage::ScmRights(received) = message {
            sockets.extend(received);
        }
    }
    sockets.try_into().map_err(|_| io::Error::new(ErrorKind::InvalidData, "no sockets were handed over"))
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, timeout};

    use super::*;

    const HEALTHY: fn() -> bool = || true;
    const UNHEALTHY: fn() -> bool = || false;

    /// Returns two listeners with separate descriptors, which stand for two processes.
    async fn pair(dir: &Path) -> (SocketAddr, SharedListener, SharedListener) {
        let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = free.local_addr().unwrap();
        drop(free);
        let handover = dir.join("handover");
        // A process that was killed leaves its socket behind.
        std::fs::write(&handover, "").unwrap();
        let first = SharedListener::join(address, &handover).await;
        let second = tokio::select! {
            second = SharedListener::join(address, &handover) => second,
            _ = first.accept(&HEALTHY) => panic!("no client has connected"),
        };
        (address, first, second)
    }

    #[tokio::test]
    async fn any_listener_accepts_and_address_outlives_first() {
        let dir = tempfile::tempdir().unwrap();
        let (address, first, second) = pair(dir.path()).await;
        // The first listener acts as a frozen process: it has the socket but never accepts.
        let (connected, accepted) = tokio::join!(TcpStream::connect(address), second.accept(&HEALTHY));
        assert_eq!(connected.unwrap().local_addr().unwrap(), accepted.unwrap().peer_addr().unwrap());
        drop(first);
        let handover = dir.path().join("handover");
        let third = tokio::select! {
            third = SharedListener::join(address, &handover) => third,
            _ = second.accept(&HEALTHY) => panic!("no client has connected"),
        };
        drop(second);
        let (connected, accepted) = tokio::join!(TcpStream::connect(address), third.accept(&HEALTHY));
        assert!(connected.is_ok() && accepted.is_ok());
        drop(third);
        assert_eq!(TcpStream::connect(address).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
    }

    #[tokio::test]
    async fn unhealthy_listener_accepts_only_unclaimed_connections() {
        let dir = tempfile::tempdir().unwrap();
        let (address, unhealthy, healthy) = pair(dir.path()).await;
        let client = TcpStream::connect(address).await.unwrap();
        let start = Instant::now();
        let accepted = unhealthy.accept(&UNHEALTHY).await.unwrap();
        assert_eq!(accepted.peer_addr().unwrap(), client.local_addr().unwrap());
        assert!(start.elapsed() >= UNHEALTHY_ACCEPT_DELAY, "the others had no time to take it");
        let client = TcpStream::connect(address).await.unwrap();
        let (taken, left) = tokio::join!(biased; healthy.accept(&HEALTHY), timeout(3 * UNHEALTHY_ACCEPT_DELAY, unhealthy.accept(&UNHEALTHY)));
        assert_eq!(taken.unwrap().peer_addr().unwrap(), client.local_addr().unwrap());
        assert!(left.is_err(), "the healthy listener took the connection");
    }
}
