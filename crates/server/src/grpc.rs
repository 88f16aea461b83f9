//! gRPC servers and channels whose tasks belong to the calling process. The server of tonic spawns tasks directly with
//! tokio, so they would outlive a simulated process.

use std::convert::Infallible;
use std::io;
use std::path::Path;
use std::pin::pin;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, Stream, StreamExt, TryFutureExt, stream};
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::TokioTimer;
use squall_platform::net::{TcpStream, UnixListener};
use squall_platform::task::{Executor, JoinSet};
use tonic::service::Routes;
use tonic::transport::server::Connected;
use tonic::transport::{Channel, Endpoint, Uri};
use tower::{BoxError, ServiceExt};

use crate::coalescing::Coalescing;
use crate::direct;
use crate::identity::{Caller, Connection};
use crate::links::LinkStream;
use crate::listener::ACCEPT_RETRY_DELAY;
use crate::transport::{self, Duplex, Io};

/// The request header with which a watch asks for one bookmark at its start, and after that only for those that it needs
/// to resume. Such a client reopens the watch when it has to know how far its collection is complete.
pub const RARE_BOOKMARKS: &str = "squall-rare-bookmarks";

/// The request header with the milliseconds since the first attempt. It lets an apiserver tell a write that it has never
/// seen from one that it may have forgotten.
pub const REQUEST_AGE: &str = "squall-request-age-ms";
/// The value of [`REQUEST_AGE`] in the first attempt of a write.
pub const FIRST_ATTEMPT: &str = "0";
/// The request header with which Squall's own programs mark a retry after an error. A client of Kubernetes would have
/// reported that error instead.
pub const AFTER_ERROR: &str = "squall-after-error";

/// The request header with which a status request asks the apiserver to leave out its recent checksums.
pub const WITHOUT_CHECKSUMS: &str = "squall-without-checksums";

/// Returns a channel that opens its connections with `connect`. It connects on first use, and again after a failure.
pub fn channel<S, E, F>(endpoint: Endpoint, connect: impl Fn(Uri) -> F + Send + 'static) -> Channel
where
    S: Duplex,
    E: Into<BoxError>,
    F: Future<Output = Result<S, E>> + Send + 'static,
{
    boxed_channel(
        endpoint,
        Box::new(move |uri| {
            let connecting = connect(uri);
            Box::pin(async move { connecting.await.map(|stream| Box::new(stream) as _).map_err(Into::into) })
        }),
    )
}

type Connector = Box<dyn Fn(Uri) -> BoxFuture<'static, Result<Box<dyn Duplex>, BoxError>> + Send>;

/// The part of [`channel`] that is not generic, so that tonic's client is compiled once.
fn boxed_channel(endpoint: Endpoint, connect: Connector) -> Channel {
    let connect = move |uri| connect(uri).map_ok(|stream| transport::boxed(Coalescing::new(stream, true)));
    endpoint.executor(Executor).connect_with_connector_lazy(tower::service_fn(connect))
}

/// Connects to the host and port of a URI. The default port is 443.
///
/// # Errors
/// If the host cannot be resolved, or does not accept the connection.
pub async fn connect_tcp(uri: Uri) -> io::Result<TcpStream> {
    let (host, port) = (uri.host().unwrap_or_default(), uri.port_u16().unwrap_or(443));
    let stream = crate::ports::connect_to_host(host, port).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Like [`connect_tcp`], for a member of a cluster or a tool that manages it. See [`LinkStream::connect`].
///
/// # Errors
/// If the host cannot be resolved, or does not accept the connection.
pub async fn connect_internal(uri: Uri) -> io::Result<LinkStream> {
    match uri.authority().and_then(|authority| authority.as_str().parse().ok()) {
        Some(address) => LinkStream::connect(address).await,
        // The members of a local cluster have no host names.
        None => connect_tcp(uri).await.map(LinkStream::from),
    }
}

/// Serves TLS connections until `incoming` ends. Each request has its [`Caller`] as an extension. Dropping the future
/// closes the connections.
pub async fn serve_tls(incoming: impl Stream<Item = io::Result<Connection>>, routes: Routes) {
    serve(incoming, routes, |connection| Some(connection.connect_info())).await;
}

/// Serves the [direct calls](direct) to a Unix socket.
pub async fn serve_direct(socket: &Path, routes: Routes) -> Infallible {
    let routes = routes.prepare();
    direct::serve(socket.display().to_string(), |_, request| {
        routes.clone().oneshot(request).map(|Ok(response)| response)
    })
    .await
}

/// Serves a Unix socket. Dropping the future closes the connections.
pub async fn serve_unix(listener: UnixListener, routes: Routes) {
    let incoming = stream::unfold(listener, async |listener| {
        let accepted = listener.accept().await;
        if accepted.is_err() {
            tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
        }
        Some((accepted, listener))
    });
    serve(incoming, routes, |_| None).await;
}

async fn serve<C: Duplex>(
    incoming: impl Stream<Item = io::Result<C>>,
    routes: Routes,
    identify: fn(&C) -> Option<Caller>,
) {
    let routes = routes.prepare();
    let mut incoming = pin!(incoming);
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            next = incoming.next() => match next {
                Some(Ok(connection)) => {
                    let caller = identify(&connection);
                    connections.spawn(serve_connection(transport::boxed(connection), routes.clone(), caller));
                }
                Some(Err(error)) => tracing::debug!(%error, "failed to accept a connection"),
                None => return,
            },
            Some(_) = connections.join_next() => {}
        }
    }
}

/// Serves one connection until it closes.
pub fn serve_connection(connection: Io, routes: Routes, caller: Option<Caller>) -> BoxFuture<'static, ()> {
    let service = service_fn(move |mut request: http::Request<Incoming>| {
        if let Some(caller) = &caller {
            request.extensions_mut().insert(caller.clone());
        }
        routes.clone().oneshot(request)
    });
    let mut server = http2::Builder::new(Executor);
    // Each pod may have long calls open, such as a hook or a log stream.
    server.timer(TokioTimer::new()).auto_date_header(false).max_concurrent_streams(None);
    Box::pin(async move {
        if let Err(error) = server.serve_connection(connection, service).await {
            tracing::debug!(%error, "a connection failed");
        }
    })
}
