//! Direct gRPC calls between simulated processes, without TLS and HTTP/2.
//!
//! Those two layers use half of a simulation's CPU time, and matter only if connections are slow, cut or frozen. A
//! simulation without such faults can [`allow`] direct calls. A request is then handed to the server's process as it
//! is, with the caller that the client's certificate names. Encoding, authorization and flow control run as usual.
//!
//! Outside such a simulation, and while the server is not running, a [`Channel`] uses its real connection.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::{self, BoxFuture, Either};
use http::{Request, Response};
use http_body_util::BodyExt;
use hyper::body::Frame;
use squall_platform::task;
use tokio::sync::{mpsc, oneshot};
use tonic::Status;
use tonic::body::Body;
use tower::{BoxError, Service};

use crate::identity::Caller;

/// The time that a call takes, as on the simulated network. Without it, a client that sends requests in a loop would
/// keep the clock from advancing.
const ROUND_TRIP: Duration = Duration::from_millis(1);
/// The number of calls that a server has not started yet.
const MAX_WAITING_CALLS: usize = 1_024;
/// The number of chunks of a response that its client has not read yet.
const MAX_UNREAD_FRAMES: usize = 4;

thread_local! {
    /// The servers by address, or `None` unless direct calls are allowed.
    static SERVERS: RefCell<Option<BTreeMap<String, mpsc::Sender<Call>>>> = const { RefCell::new(None) };
}

struct Call {
    caller: Caller,
    request: Request<Body>,
    response: oneshot::Sender<Response<Body>>,
}

/// Lets the servers that start from now on take direct calls. Does nothing outside a simulation.
pub fn allow() {
    if squall_platform::is_simulated() {
        SERVERS.set(Some(BTreeMap::new()));
    }
}

/// Returns whether this thread runs a simulation that allows direct calls.
#[must_use]
pub fn is_allowed() -> bool {
    SERVERS.with_borrow(Option::is_some)
}

/// Serves the direct calls to `address`, if they are allowed. Dropping the future refuses further calls.
pub async fn serve<F>(address: String, handle: impl Fn(Caller, Request<Body>) -> F) -> Infallible
where
    F: Future<Output = Response<Body>> + Send + 'static,
{
    let (sender, mut calls) = mpsc::channel(MAX_WAITING_CALLS);
    SERVERS.with_borrow_mut(|servers| servers.as_mut().map(|servers| servers.insert(address, sender)));
    while let Some(Call { caller, request, response }) = calls.recv().await {
        task::spawn(respond(Box::pin(handle(caller, request)), response));
    }
    future::pending().await
}

/// Sends a response and its body. Stops as soon as the client has given up.
async fn respond(handling: BoxFuture<'static, Response<Body>>, mut client: oneshot::Sender<Response<Body>>) {
    let (head, mut body) = match future::select(handling, pin!(client.closed())).await {
        Either::Left((response, _)) => response.into_parts(),
        Either::Right(_) => return,
    };
    let (frames, receiver) = mpsc::channel(MAX_UNREAD_FRAMES);
    drop(client.send(Response::from_parts(head, Body::new(ReceivedBody { frames: receiver, has_ended: false }))));
    let forward = async {
        loop {
            let frame = body.frame().await;
            let is_last = !matches!(frame, Some(Ok(_)));
            if frames.send(frame).await.is_err() || is_last {
                return;
            }
        }
    };
    future::select(pin!(forward), pin!(frames.closed())).await;
}

/// The body of a response on the client's side. It fails if the server exits before the end.
struct ReceivedBody {
    /// `None` marks the end.
    frames: mpsc::Receiver<Option<Result<Frame<Bytes>, Status>>>,
    has_ended: bool,
}

impl hyper::body::Body for ReceivedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.has_ended {
            return Poll::Ready(None);
        }
        let frame = ready!(self.frames.poll_recv(context)).unwrap_or_else(|| Some(Err(server_exited())));
        self.has_ended = !matches!(frame, Some(Ok(_)));
        Poll::Ready(frame)
    }
}

fn server_exited() -> Status {
    Status::unavailable("the connection was closed")
}

/// A gRPC channel that calls its server directly when it can.
#[derive(Debug, Clone)]
pub struct Channel {
    connection: tonic::transport::Channel,
    /// The server's address and the caller; `None` to always use the connection.
    route: Option<Arc<(String, Caller)>>,
}

impl Channel {
    /// Wraps a connection to `address`, which is a URL or the path of a socket. Without a `caller`, or unless direct
    /// calls are allowed, every call uses the connection.
    #[must_use]
    pub fn new(connection: tonic::transport::Channel, address: &str, caller: Option<&Caller>) -> Self {
        let caller = caller.filter(|_| is_allowed());
        Self { connection, route: caller.map(|caller| Arc::new((address.to_owned(), caller.clone()))) }
    }

    fn server(&self) -> Option<(mpsc::Sender<Call>, Caller)> {
        let (address, caller) = self.route.as_deref()?;
        let server = SERVERS.with_borrow(|servers| servers.as_ref()?.get(address).cloned())?;
        (!server.is_closed()).then(|| (server, caller.clone()))
    }
}

impl Service<Request<Body>> for Channel {
    type Response = Response<Body>;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<Response<Body>, BoxError>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        match self.route {
            // Whether the connection is needed is known only when the call is made.
            Some(_) => Poll::Ready(Ok(())),
            None => self.connection.poll_ready(context).map_err(Into::into),
        }
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        if self.route.is_none() {
            return self.connection.call(request).map(|response| Ok(response?)).boxed();
        }
        let mut channel = self.clone();
        Box::pin(async move {
            tokio::time::sleep(ROUND_TRIP).await;
            let Some((server, caller)) = channel.server() else {
                future::poll_fn(|context| channel.connection.poll_ready(context)).await?;
                return Ok(channel.connection.call(request).await?);
            };
            let (response, on_response) = oneshot::channel();
            // If sending fails, the dropped call ends the wait below.
            drop(server.send(Call { caller, request, response }).await);
            Ok(on_response.await.map_err(|_| server_exited())?)
        })
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{StreamExt, stream};
    use http_body_util::StreamBody;
    use tonic::transport::Endpoint;
    use tower::ServiceExt;

    use super::*;

    /// Responds with the caller's name, and then keeps the response open if the path is `/watch`.
    async fn handle(caller: Caller, request: Request<Body>) -> Response<Body> {
        let name = stream::iter([Ok::<_, Status>(Frame::data(Bytes::from(caller.user().to_owned())))]);
        let rest = stream::pending().take(usize::from(request.uri().path() == "/watch"));
        Response::new(Body::new(StreamBody::new(name.chain(rest))))
    }

    async fn call(channel: &Channel, path: &str) -> Result<Body, BoxError> {
        let request = Request::get(path).body(Body::empty()).unwrap();
        Ok(channel.clone().oneshot(request).await?.into_body())
    }

    fn channel() -> Channel {
        let refuse = |_| future::ready(Err::<tokio::io::DuplexStream, _>(std::io::ErrorKind::ConnectionRefused.into()));
        let connection = crate::grpc::channel(Endpoint::from_static("http://server"), refuse);
        Channel::new(connection, "server", Some(&Caller::new("alice", &[])))
    }

    #[tokio::test(start_paused = true)]
    async fn call_carries_the_caller_and_falls_back_to_the_connection_without_a_server() {
        SERVERS.set(Some(BTreeMap::new()));
        let server = task::spawn(serve("server".to_owned(), handle));
        let channel = channel();
        assert_eq!(call(&channel, "/get").await.unwrap().collect().await.unwrap().to_bytes(), "alice");
        let mut watch = call(&channel, "/watch").await.unwrap();
        assert_eq!(watch.frame().await.unwrap().unwrap().into_data().unwrap(), "alice");
        server.abort();
        assert!(call(&channel, "/get").await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn real_process_never_takes_direct_calls() {
        allow();
        let _server = task::spawn(serve("server".to_owned(), handle));
        assert!(call(&channel(), "/get").await.is_err());
    }

    #[tokio::test]
    async fn response_that_is_cut_off_is_an_error() {
        let (_, frames) = mpsc::channel(1);
        let error = ReceivedBody { frames, has_ended: false }.collect().await.unwrap_err();
        assert_eq!(error.code(), tonic::Code::Unavailable);
    }
}
