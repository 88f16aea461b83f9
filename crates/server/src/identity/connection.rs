//! Incoming connections: the TLS handshake, and the caller that it identifies.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use squall_platform::net::{TcpListener, TcpStream};
use squall_platform::task;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Sleep;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::server::TlsStream;
use tonic::transport::server::Connected;

use super::Caller;
use super::slots::{Closed, Limits, Slot, Slots};
use crate::coalescing::Coalescing;
use crate::links::LinkStream;
use crate::listener::ACCEPT_RETRY_DELAY;

/// The timeout of a TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for the start of a client's first request.
const FIRST_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long an anonymous caller may keep a connection open. Long-lived callers authenticate, at least with a token.
const ANONYMOUS_TIMEOUT: Duration = Duration::from_secs(120);
/// The number of bytes that the HTTP server reads to detect the protocol. This is the length of the HTTP/2 preface.
const PREFACE_BYTES: usize = 24;
/// The extra capacity for handshakes that were evicted but have not finished yet.
const EVICTED_HANDSHAKES: usize = 64;

/// An encrypted connection and its caller.
pub struct Connection {
    stream: FirstRequestTimeout<Coalescing<TlsStream<LinkStream>>>,
    permit: Permit,
}

/// The right of a connection to stay open.
struct Permit {
    caller: Caller,
    slots: Slots,
    slot: Slot,
    /// Completes when an anonymous connection must be closed. `None` if `slot` belongs to a user.
    close: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
}

impl Connected for Connection {
    type ConnectInfo = Caller;

    fn connect_info(&self) -> Caller {
        self.permit.caller.clone()
    }
}

/// Accepts the connections to an address.
pub fn accepted(listener: TcpListener) -> impl Stream<Item = io::Result<TcpStream>> {
    stream::unfold(listener, async |listener| {
        let accepted = listener.accept().await;
        if accepted.is_err() {
            tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
        }
        Some((accepted.map(|(stream, _)| stream), listener))
    })
}

/// Performs the TLS handshakes of accepted connections. A slow or failed handshake does not delay other clients: when
/// too many are in progress, the oldest is evicted.
pub fn incoming(
    accepted: impl Stream<Item = io::Result<impl Into<LinkStream>>>,
    tls: impl Into<Arc<ServerConfig>>,
) -> impl Stream<Item = io::Result<Connection>> {
    let acceptor = TlsAcceptor::from(tls.into());
    let slots = Slots::new(Limits::of_process());
    let max_handshakes = slots.limits().handshaking;
    accepted
        .map(move |accepted| {
            let acceptor = acceptor.clone();
            let slots = slots.clone();
            let slot = accepted.is_ok().then(|| slots.acquire_for_handshake());
            async move {
                let stream = accepted?.into();
                let Some((slot, closed)) = slot else { return Err(io::ErrorKind::ConnectionAborted.into()) };
                // Run the handshake in its own task, because its signature operation takes significant CPU time.
                let handshake = task::spawn(async move {
                    let _slot = slot;
                    tokio::select! {
                        connection = perform_handshake(acceptor, stream, slots) => connection,
                        () = evicted(closed) => Err(io::Error::other("too many pending handshakes")),
                    }
                });
                handshake.await.map_err(io::Error::other)?
            }
        })
        .buffer_unordered(max_handshakes.saturating_add(EVICTED_HANDSHAKES))
}

/// Completes when the connection is evicted.
async fn evicted(closed: Closed) {
    match closed {
        // Eviction drops the sender; nothing is ever sent.
        Some(closed) => drop(closed.await),
        None => std::future::pending().await,
    }
}

async fn perform_handshake(acceptor: TlsAcceptor, stream: LinkStream, slots: Slots) -> io::Result<Connection> {
    stream.socket().map(|socket| socket.set_nodelay(true)).transpose()?;
    let handshake = tokio::time::timeout(HANDSHAKE_TIMEOUT, acceptor.accept(stream)).await;
    let stream = handshake.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
    let (_, session) = stream.get_ref();
    let certificate = session.peer_certificates().and_then(<[_]>::first);
    let caller = match certificate {
        None => Caller::anonymous(),
        Some(certificate) => Caller::of_certificate(certificate)
            .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "the certificate names no user"))?,
    };
    let permit = Permit::acquire(slots, caller).ok_or_else(|| io::Error::other("too many connections"))?;
    let is_http2 = session.alpn_protocol() == Some(b"h2");
    Ok(Connection { stream: FirstRequestTimeout::new(Coalescing::new(stream, is_http2)), permit })
}

impl Permit {
    /// Returns `None` if no slot is available for `caller`.
    fn acquire(slots: Slots, caller: Caller) -> Option<Self> {
        let (slot, closed) = slots.acquire(&caller)?;
        let close = closed.map(|closed| {
            let close = async {
                tokio::select! {
                    () = evicted(Some(closed)) => {}
                    () = tokio::time::sleep(ANONYMOUS_TIMEOUT) => {}
                }
            };
            Box::pin(close) as Pin<Box<dyn Future<Output = ()> + Send>>
        });
        Some(Self { caller, slots, slot, close })
    }

    /// Returns whether the connection must be closed now.
    ///
    /// A connection that has sent a token moves to a slot of the token's user. If that user has no free slot, the limits
    /// for anonymous connections still apply.
    fn must_close(&mut self, cx: &mut Context<'_>) -> bool {
        let Some(close) = &mut self.close else { return false };
        if let Some((slot, _)) = self.caller.token_user().and_then(|user| self.slots.acquire(user)) {
            self.slot = slot;
            self.close = None;
            return false;
        }
        let is_due = close.as_mut().poll(cx).is_ready();
        if is_due {
            // A completed future must not be polled again.
            *close = Box::pin(std::future::ready(()));
        }
        is_due
    }
}

/// A stream that times out if the client does not start its first request. Without it, the HTTP server would wait
/// forever.
struct FirstRequestTimeout<S> {
    stream: S,
    /// How many of the first `PREFACE_BYTES` have not arrived yet, and the deadline for them. `None` once they have all
    /// arrived.
    pending: Option<(usize, Pin<Box<Sleep>>)>,
}

impl<S> FirstRequestTimeout<S> {
    fn new(stream: S) -> Self {
        Self { stream, pending: Some((PREFACE_BYTES, Box::pin(tokio::time::sleep(FIRST_REQUEST_TIMEOUT)))) }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for FirstRequestTimeout<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(cx, buf);
        let Some((left, until)) = &mut self.pending else { return read };
        *left = left.saturating_sub(buf.filled().len().saturating_sub(before));
        if *left == 0 {
            self.pending = None;
        } else if read.is_pending() && until.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        read
    }
}

impl AsyncRead for Connection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.permit.must_close(cx) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream.stream).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream.stream).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn token_keeps_only_as_many_connections_open_as_its_user_may_have() {
        let slots = Slots::new(Limits { handshaking: 1, anonymous: 9, per_user: 2, authenticated: 9, reserved: 0 });
        let mut permits = ["a", "a", "a", "b"].map(|user| {
            let permit = Permit::acquire(slots.clone(), Caller::anonymous()).unwrap();
            permit.caller.set_token_user(&Caller::new(user, &[]));
            permit
        });
        let must_close = |permit: &mut Permit| permit.must_close(&mut Context::from_waker(std::task::Waker::noop()));
        assert_eq!(permits.each_mut().map(must_close), [false; 4]);
        tokio::time::sleep(ANONYMOUS_TIMEOUT * 2).await;
        assert_eq!(permits.each_mut().map(must_close), [false, false, true, false]);
        assert!(slots.acquire(&Caller::new("a", &[])).is_none());
        drop(permits);
        assert!(slots.acquire(&Caller::new("a", &[])).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn incomplete_first_request_times_out() {
        let (mut client, server) = duplex(64);
        let mut server = FirstRequestTimeout::new(server);
        let start = Instant::now();
        client.write_all(b"PRI *").await.unwrap();
        let mut buffer = [0; 5];
        server.read_exact(&mut buffer).await.unwrap();
        let error = server.read_u8().await.unwrap_err();
        assert_eq!((error.kind(), start.elapsed()), (io::ErrorKind::TimedOut, FIRST_REQUEST_TIMEOUT));
    }

    #[tokio::test(start_paused = true)]
    async fn idle_connection_after_first_request_stays_open() {
        let (mut client, server) = duplex(64);
        let mut server = FirstRequestTimeout::new(server);
        client.write_all(b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
        let mut buffer = [0; 32];
        server.read_exact(&mut buffer).await.unwrap();
        let silent = tokio::time::timeout(FIRST_REQUEST_TIMEOUT * 100, server.read_exact(&mut buffer)).await;
        assert!(silent.is_err(), "still waiting");
    }
}
