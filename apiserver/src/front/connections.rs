//! Serves HTTP/2 and HTTP/1.1 connections, and limits the memory used for clients that do not read their responses.

use std::convert::Infallible;
use std::time::Duration;

use futures_util::{FutureExt, Stream, StreamExt};
use http::{Request, Response};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use squall_platform::is_simulated;
use squall_platform::task::{Executor, JoinSet};
use squall_server::identity::Caller;
use tokio::io::{AsyncRead, AsyncWrite};
use tonic::body::Body;
use tonic::transport::server::Connected;
use tower::Service;

use crate::body_timeout::TimeoutBody;
use crate::front::authentication::authenticate;
use crate::front::fairness::{Fairness, Level};
use crate::front::flow_control::call_with_limits;
use crate::front::head_limits::{HTTP1_BUFFER_BYTES, MAX_PARSED_HEADERS};
use crate::front::rejection::rejection_for;
use crate::registry::Registry;

/// Maximum number of open requests on one HTTP/2 connection.
const MAX_CONCURRENT_STREAMS: u32 = 4_096;
/// The interval of keepalive pings on an idle connection, and their timeout.
const KEEPALIVE: Duration = Duration::from_secs(5);
/// An HTTP/2 stream accepts no more response chunks once it has buffered this many bytes. The buffer can therefore
/// exceed this size by one chunk.
const SEND_BUFFER_BYTES: usize = 16 << 10;
/// Timeout for the head of an HTTP/1.1 request.
const HEADER_READ_TIMEOUT: Duration = Duration::from_secs(10);

/// The state shared by all connections.
#[derive(Clone)]
pub struct ServeContext<S> {
    /// Handles the requests.
    pub service: S,
    /// Rejects callers that exceed their share of the server's capacity.
    pub fairness: Fairness,
    /// Verifies service account tokens.
    pub registry: Registry,
}

/// Serves connections until `incoming` ends. Dropping the future closes all open connections.
pub async fn serve<I, C, E, S>(incoming: I, context: ServeContext<S>)
where
    I: Stream<Item = Result<C, E>> + Send,
    C: AsyncRead + AsyncWrite + Connected<ConnectInfo = Caller> + Unpin + Send + 'static,
    E: Into<Box<dyn std::error::Error + Send + Sync>>,
    S: Service<Request<TimeoutBody<Incoming>>, Response = Response<Body>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send + 'static,
{
    let mut connections = JoinSet::new();
    tokio::pin!(incoming);
    loop {
        tokio::select! {
            next = incoming.next() => match next {
                Some(Ok(connection)) => {
                    connections.spawn(serve_connection(connection, context.clone()));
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
pub async fn handle_request<S, B>(context: ServeContext<S>, peer: Caller, request: Request<B>) -> Response<Body>
where
    B: http_body::Body + Send,
    S: Service<Request<TimeoutBody<B>>, Response = Response<Body>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send + 'static,
{
    // A body may not be shared between threads, so set it aside while the request is borrowed.
    let (head, body) = request.into_parts();
    let mut request = Request::from_parts(head, ());
    let caller = match authenticate(&context.registry, &peer, &request).await {
        Ok(caller) => caller,
        Err(error) => return rejection_for(&request).into_response(error),
    };
    request.extensions_mut().insert(caller.clone());
    // Clients must send their request body within a timeout. Other apiservers of the cluster, which have no priority
    // level, are exempt, because their Raft streams stay open indefinitely.
    let request = request.map(|()| match Level::for_caller(&caller) {
        Some(_) => TimeoutBody::with_timeout(body),
        None => TimeoutBody::without_timeout(body),
    });
    call_with_limits(&context.fairness, &caller, context.service, request).await
}

async fn serve_connection<C, S>(connection: C, context: ServeContext<S>)
where
    C: AsyncRead + AsyncWrite + Connected<ConnectInfo = Caller> + Unpin + Send + 'static,
    S: Service<Request<TimeoutBody<Incoming>>, Response = Response<Body>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send + 'static,
{
    let peer = connection.connect_info();
    let service = service_fn(move |request: Request<Incoming>| {
        handle_request(context.clone(), peer.clone(), request).map(Ok::<_, Infallible>)
    });
    let mut server = Builder::new(Executor);
    // hyper takes the `Date` header from the real clock.
    let sends_date = !is_simulated();
    server
        .http1()
        .timer(TokioTimer::new())
        .auto_date_header(sends_date)
        .header_read_timeout(HEADER_READ_TIMEOUT)
        .max_buf_size(HTTP1_BUFFER_BYTES)
        .max_headers(MAX_PARSED_HEADERS);
    server
        .http2()
        .timer(TokioTimer::new())
        .auto_date_header(sends_date)
        .keep_alive_interval(KEEPALIVE)
        .keep_alive_timeout(KEEPALIVE)
        .max_concurrent_streams(MAX_CONCURRENT_STREAMS)
        .max_send_buf_size(SEND_BUFFER_BYTES);
    if let Err(error) = server.serve_connection_with_upgrades(TokioIo::new(connection), service).await {
        tracing::debug!(error, "connection failed");
    }
}
