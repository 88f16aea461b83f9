//! HTTP connections over any stream.
//!
//! hyper and h2 are generic, so each new type of stream or body compiles the whole protocol again. This module erases
//! the type of the stream, and returns boxed futures, so that their code is generated only in this crate.

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http_body_util::Full;
use hyper::client::conn::{http1, http2};
use hyper_util::rt::TokioIo;
use squall_platform::task::Executor;
use tokio::io::{AsyncRead, AsyncWrite};

/// A byte stream, such as a TCP or TLS connection.
pub trait Duplex: AsyncRead + AsyncWrite + Unpin + Send + 'static {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send + 'static> Duplex for S {}

/// The one type of stream that is given to hyper.
pub type Io = TokioIo<Box<dyn Duplex>>;

/// Reads and writes a client's connection. Requests make progress only while it is polled.
pub type Driver = BoxFuture<'static, hyper::Result<()>>;

/// Resolves to the sender of a connection's requests, and its [`Driver`].
pub type Handshake<Sender> = BoxFuture<'static, hyper::Result<(Sender, Driver)>>;

/// Erases the type of a stream.
pub fn boxed(stream: impl Duplex) -> Io {
    TokioIo::new(Box::new(stream))
}

/// Starts the client side of an HTTP/1.1 connection.
pub fn http1_client(stream: Io) -> Handshake<http1::SendRequest<Full<Bytes>>> {
    Box::pin(async { http1::handshake(stream).await.map(|(sender, driver)| (sender, driver.boxed())) })
}

/// Starts the client side of an HTTP/2 connection.
pub fn http2_client(stream: Io) -> Handshake<http2::SendRequest<Full<Bytes>>> {
    Box::pin(async { http2::handshake(Executor, stream).await.map(|(sender, driver)| (sender, driver.boxed())) })
}
