//! Serves HTTP/2 and HTTP/1.1 connections, and limits the memory used for clients that do not read.

use std::convert::Infallible;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use http::{Request, Response};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use squall_process::identity::Caller;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinSet;
use tonic::body::Body;
use tonic::transport::server::Connected;
use tower::Service;

use crate::front::answering::answer;
use crate::front::authentication::caller_of;
use crate::front::bounds::{HEAD_BYTES, HEAD_LINES};
use crate::front::fairness::{Fairness, Level};
use crate::front::patience::Patient;
use crate::front::refusal::refusal;
use crate::registry::Registry;

/// Maximum number of open requests on one HTTP/2 connection.
const STREAMS: u32 = 4_096;
/// The interval of keepalive pings on an idle connection, and their timeout.
const KEEPALIVE: Duration = Duration::from_secs(5);
/// The maximum response data buffered per HTTP/2 stream, in addition to the chunk written last.
const SEND_BUFFER_BYTES: usize = 16 << 10;
/// Timeout for the head of an HTTP/1.1 request.
const HEAD_PATIENCE: Duration = Duration::from_secs(10);

/// The state shared by all connections.
#[derive(Clone)]
pub struct Serving<S> {
    /// Handles the requests.
    pub service: S,
    /// Rejects callers that exceed their share.
    pub fairness: Fairness,
    /// Verifies service account tokens.
    pub registry: Registry,
}

/// Serves connections until `incoming` ends. Dropping the future closes all open connections.
pub async fn serve<I, C, E, S>(incoming: I, serving: Serving<S>)
where
    I: Stream<Item = Result<C, E>> + Send,
    C: AsyncRead + AsyncWrite + Connected<ConnectInfo = Caller> + Unpin + Send + 'static,
    E: Into<Box<dyn std::error::Error + Send + Sync>>,
    S: Service<Request<Patient<Incoming>>, Response = Response<Body>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send + 'static,
{
    let mut connections = JoinSet::new();
    tokio::pin!(incoming);
    loop {
        tokio::select! {
            next = incoming.next() => match next {
                Some(Ok(connection)) => {
                    connections.spawn(connected(connection, serving.clone()));
                }
                Some(Err(error)) => tracing::debug!(error = %error.into(), "failed to accept connection"),
                None => break,
            },
            Some(_) = connections.join_next() => {}
        }
    }
    while connections.join_next().await.is_some() {}
}

/// Authenticates a request and then handles it.
async fn authenticated<S>(serving: Serving<S>, connected: &Caller, mut request: Request<Incoming>) -> Response<Body>
where
    S: Service<Request<Patient<Incoming>>, Response = Response<Body>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send + 'static,
{
    let caller = match caller_of(&serving.registry, connected, &request).await {
        Ok(caller) => caller,
        Err(error) => return refusal(&request).with(error),
    };
    request.extensions_mut().insert(caller.clone());
    // Streams between members stay open indefinitely.
    let request = request.map(if Level::of(&caller).is_some() { Patient::within_limit } else { Patient::for_ever });
    answer(&serving.fairness, &caller, serving.service, request).await
}

async fn connected<C, S>(connection: C, serving: Serving<S>)
where
    C: AsyncRead + AsyncWrite + Connected<ConnectInfo = Caller> + Unpin + Send + 'static,
    S: Service<Request<Patient<Incoming>>, Response = Response<Body>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send + 'static,
{
    let peer = connection.connect_info();
    let answered = service_fn(move |request: Request<Incoming>| {
        let (peer, serving) = (peer.clone(), serving.clone());
        async move { Ok::<_, Infallible>(authenticated(serving, &peer, request).await) }
    });
    let mut server = Builder::new(TokioExecutor::new());
    server
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_PATIENCE)
        .max_buf_size(HEAD_BYTES)
        .max_headers(HEAD_LINES);
    server
        .http2()
        .timer(TokioTimer::new())
        .keep_alive_interval(KEEPALIVE)
        .keep_alive_timeout(KEEPALIVE)
        .max_concurrent_streams(STREAMS)
        .max_send_buf_size(SEND_BUFFER_BYTES);
    if let Err(error) = server.serve_connection_with_upgrades(TokioIo::new(connection), answered).await {
        tracing::debug!(error, "connection failed");
    }
}
