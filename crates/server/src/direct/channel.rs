//! Direct calls of any gRPC service. Encoding, authorization and flow control run as usual.

use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};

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

use super::objects::ObjectsRoute;
use super::routes::{CallKind, ROUND_TRIP, Servers, connection_closed, may_be_direct};
use crate::identity::Caller;

/// The number of calls that a server has not started yet.
const MAX_WAITING_CALLS: usize = 1_024;
/// The number of chunks of a response that its client has not read yet.
const MAX_UNREAD_FRAMES: usize = 4;

thread_local! {
    static SERVERS: Servers<mpsc::Sender<Call>> = const { Servers::new() };
}

struct Call {
    caller: Caller,
    request: Request<Body>,
    response: oneshot::Sender<Response<Body>>,
}

/// Returns the request of a unary call. A [`Channel`] treats any other request as that of a stream.
pub fn unary<T>(message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.extensions_mut().insert(CallKind::Unary);
    request
}

/// Serves the direct calls to `address`, if they are allowed. Dropping the future refuses further calls.
pub async fn serve<F>(address: String, handle: impl Fn(Caller, Request<Body>) -> F) -> Infallible
where
    F: Future<Output = Response<Body>> + Send + 'static,
{
    let (sender, mut calls) = mpsc::channel(MAX_WAITING_CALLS);
    SERVERS.with(|servers| servers.add(address, sender));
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
        let frame = ready!(self.frames.poll_recv(context)).unwrap_or_else(|| Some(Err(connection_closed())));
        self.has_ended = !matches!(frame, Some(Ok(_)));
        Poll::Ready(frame)
    }
}

/// A gRPC channel that calls its server directly when it can.
#[derive(Debug, Clone)]
pub struct Channel {
    connection: tonic::transport::Channel,
    /// The address that the connection dials, and the caller; `None` to always use the connection.
    route: Option<Arc<(String, Caller)>>,
}

impl Channel {
    /// Wraps a connection to `address`, which is a URL or the path of a socket. Without a `caller`, or unless direct
    /// calls are allowed, every call uses the connection.
    #[must_use]
    pub fn new(connection: tonic::transport::Channel, address: &str, caller: Option<&Caller>) -> Self {
        let caller = caller.filter(|_| may_be_direct(CallKind::Unary));
        Self { connection, route: caller.map(|caller| Arc::new((address.to_owned(), caller.clone()))) }
    }

    /// Returns the route for a unary call of the objects service, if that call can be direct now.
    #[must_use]
    pub fn objects_route(&self) -> Option<ObjectsRoute> {
        let (address, caller) = self.route.as_deref()?;
        ObjectsRoute::find(address, caller, CallKind::Unary)
    }

    /// Like [`Self::objects_route`], for a watch. A watch keeps its route, so this waits for a server that has been started
    /// together with the caller.
    pub async fn watch_route(&self) -> Option<ObjectsRoute> {
        let (address, caller) = self.route.as_deref().filter(|_| may_be_direct(CallKind::Streaming))?;
        if let Some(route) = ObjectsRoute::find(address, caller, CallKind::Streaming) {
            return Some(route);
        }
        tokio::time::sleep(ROUND_TRIP).await;
        ObjectsRoute::find(address, caller, CallKind::Streaming)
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
        let Some(origin) = self.route.clone() else {
            return self.connection.call(request).map(|response| Ok(response?)).boxed();
        };
        let mut connection = self.connection.clone();
        Box::pin(async move {
            let (address, caller) = &*origin;
            if SERVERS.with(|servers| servers.is_dead_end(address)) {
                tokio::time::sleep(ROUND_TRIP).await;
                return Err(connection_closed().into());
            }
            let mut route = None;
            if may_be_direct(request.extensions().get().copied().unwrap_or(CallKind::Streaming)) {
                tokio::time::sleep(ROUND_TRIP).await;
                route = SERVERS.with(|servers| servers.route(address)).filter(|route| !route.server.is_closed());
            }
            let Some(route) = route else {
                future::poll_fn(|context| connection.poll_ready(context)).await?;
                return Ok(connection.call(request).await?);
            };
            let (response, on_response) = oneshot::channel();
            // If sending fails, the dropped call ends the wait below.
            drop(route.server.send(Call { caller: caller.clone(), request, response }).await);
            let response = on_response.await.map_err(|_| connection_closed())?;
            Ok(route.check_link().map(|()| response)?)
        })
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{StreamExt, stream};
    use http_body_util::StreamBody;
    use tonic::transport::Endpoint;
    use tower::ServiceExt;

    use super::super::routes::{allow, allow_without_simulation};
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
        let refuse = |_| {
            future::ready(Err::<tokio::io::DuplexStream, std::io::Error>(std::io::ErrorKind::ConnectionRefused.into()))
        };
        let connection = crate::grpc::channel(Endpoint::from_static("http://server"), refuse);
        Channel::new(connection, "server", Some(&Caller::new("alice", &[])))
    }

    #[tokio::test(start_paused = true)]
    async fn call_carries_the_caller_and_falls_back_to_the_connection_without_a_server() {
        allow_without_simulation();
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
