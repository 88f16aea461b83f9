//! Enforces the limits of `fairness`. A request holds a seat (one of its caller's concurrent requests) and a
//! reservation of bytes until the client has read the response.

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::FutureExt;
use http::{Method, Request, Response};
use squall_api::Error;
use squall_server::identity::Caller;
use tonic::body::Body;
use tower::{Service, ServiceExt};

use crate::front::fairness::{ByteReservation, Fairness, Level, ResponseBytes, Seat};
use crate::front::head_limits::head_size_error;
use crate::front::rejection::rejection_for;

/// The size reserved for a response of unknown length. Such a response is streamed, and at most this much of it is
/// buffered.
const STREAM_BYTES: usize = 16 << 10;
/// Length of the header of a gRPC message.
const GRPC_FRAME_HEADER_BYTES: usize = 5;
/// Paths that are never throttled (Kubernetes: exempt).
const EXEMPT: [&str; 3] = ["/livez", "/readyz", "/healthz"];

/// The read-only gRPC methods. They are listed by name because all gRPC requests are POSTs.
const GRPC_READ_METHODS: [&str; 10] =
    ["Get", "List", "Watch", "Logs", "Review", "Rules", "WhoAmI", "Status", "Metrics", "Snapshot"];

/// Forwards a request to `service`, unless the caller has exceeded its share of seats or bytes.
pub async fn call_with_limits<S, B>(
    fairness: &Fairness,
    caller: &Caller,
    service: S,
    mut request: Request<B>,
) -> Response<Body>
where
    S: Service<Request<B>, Response = Response<Body>, Error = Infallible>,
{
    if let Some(error) = head_size_error(&request) {
        return rejection_for(&request).into_response(error);
    }
    let level = Level::for_caller(caller).filter(|_| !EXEMPT.contains(&request.uri().path()));
    let Some(level) = level else { return call_service(service, request).await };
    let rejection = rejection_for(&request);
    let is_read = is_read(&request);
    let too_many = || Error::too_many_requests("too many requests, please try again later");
    let Some(seat) = fairness.acquire_seat(level, caller).await.map(Arc::new) else {
        return rejection.into_response(too_many());
    };
    // A connection that is upgraded to a WebSocket holds the seat while it is open.
    request.extensions_mut().insert(seat.clone());
    let response = call_service(service, request).await;
    let bytes = response_length(&response);
    match seat.reserve(bytes) {
        Some(reservation) => {
            response.map(|body| Body::new(ReservedBody { body, bytes, share: Arc::new((seat, reservation)) }))
        }
        // Always send error responses: they are short, and they say whether the request was executed.
        None if has_failed(&response) => response,
        None if is_read => rejection.into_response(too_many()),
        None => rejection.into_response(Error::timeout(
            "the request was executed, but its response was dropped because the client has too many unread responses",
        )),
    }
}

/// Returns the length of a response, or an estimate if it is unknown.
fn response_length(response: &Response<Body>) -> usize {
    let known = response.extensions().get().map(|ResponseBytes(bytes)| bytes.saturating_add(GRPC_FRAME_HEADER_BYTES));
    let exact = || http_body::Body::size_hint(response.body()).exact().and_then(|exact| usize::try_from(exact).ok());
    known.map_or_else(|| exact().unwrap_or(STREAM_BYTES), |known| known.max(exact().unwrap_or(0)))
}

fn has_failed(response: &Response<Body>) -> bool {
    // A gRPC error has HTTP status 200. If it has no body, its gRPC status is in a header.
    response.status().as_u16() >= 400 || response.headers().contains_key("grpc-status")
}

/// Returns whether a request is read-only. Such a request has no effects, so it can be rejected with 429 even after it
/// was executed.
fn is_read<B>(request: &Request<B>) -> bool {
    let path = request.uri().path();
    let grpc_call = path.strip_prefix("/squall.").and_then(|path| path.split_once('/'));
    matches!(*request.method(), Method::GET | Method::HEAD)
        || path.ends_with("reviews")
        || grpc_call.is_some_and(|(_, method)| GRPC_READ_METHODS.contains(&method))
}

fn call_service<S, B>(service: S, request: Request<B>) -> impl Future<Output = Response<Body>>
where
    S: Service<Request<B>, Response = Response<Body>, Error = Infallible>,
{
    service.oneshot(request).map(|Ok(response)| response)
}

/// A response body whose chunks hold the request's seat and reserved bytes until they are sent. The chunks must hold
/// them because a connection may buffer a chunk long before the client reads it.
struct ReservedBody {
    body: Body,
    /// The number of bytes reserved for the body.
    bytes: usize,
    share: Arc<(Arc<Seat>, ByteReservation)>,
}

/// A chunk of a response body.
struct Chunk {
    bytes: Bytes,
    _share: Arc<(Arc<Seat>, ByteReservation)>,
    /// An extra reservation for a chunk that is larger than expected, such as a large watch event.
    _extra: Option<ByteReservation>,
}

impl AsRef<[u8]> for Chunk {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl ReservedBody {
    /// Reserves bytes for a chunk. Fails the response if the client has too much unread data.
    fn reserve_chunk(&self, bytes: Bytes) -> Result<Bytes, tonic::Status> {
        let extra = match bytes.len().saturating_sub(self.bytes) {
            0 => None,
            extra => Some(self.share.0.reserve(extra).ok_or_else(unread_data_error)?),
        };
        Ok(Bytes::from_owner(Chunk { bytes, _share: self.share.clone(), _extra: extra }))
    }
}

fn unread_data_error() -> tonic::Status {
    tonic::Status::resource_exhausted("too much unread response data, please try again later")
}

impl http_body::Body for ReservedBody {
    type Data = Bytes;
    type Error = tonic::Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<http_body::Frame<Bytes>, tonic::Status>>> {
        let frame = std::task::ready!(Pin::new(&mut self.body).poll_frame(context));
        Poll::Ready(frame.map(|frame| match frame?.into_data() {
            Ok(bytes) => self.reserve_chunk(bytes).map(http_body::Frame::data),
            Err(trailers) => Ok(trailers),
        }))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> http_body::SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use http::StatusCode;
    use http_body_util::BodyExt;

    use super::*;

    /// Returns a response of 1 MiB. For the path `/grpc`, the handler only declares that length. Otherwise the body has
    /// it.
    async fn large(request: Request<()>) -> Result<Response<Body>, Infallible> {
        let mut response = Response::new(Body::new(http_body_util::Full::from(vec![0; 1 << 20])));
        if request.uri().path() == "/grpc" {
            let unwritten = futures_util::stream::pending::<Result<http_body::Frame<Bytes>, tonic::Status>>();
            response = Response::new(Body::new(http_body_util::StreamBody::new(unwritten)));
            response.extensions_mut().insert(ResponseBytes(1 << 20));
        }
        Ok(response)
    }

    #[tokio::test(start_paused = true)]
    async fn unread_responses_are_limited_and_health_checks_are_exempt() {
        let fairness = Fairness::default();
        let ann = Caller::new("ann", &[]);
        let send = async |path: &str| {
            call_with_limits(&fairness, &ann, tower::service_fn(large), Request::get(path).body(()).unwrap()).await
        };
        let max = Level::Users.per_caller().bytes >> 20;
        let mut unread = Vec::new();
        // The gRPC message header counts too.
        for number in 0..max - 1 {
            let response = send(if number % 2 == 0 { "/grpc" } else { "/rest" }).await;
            assert_eq!(response.status(), StatusCode::OK, "{number}");
            unread.push(response);
        }
        let write = Request::post("/rest").body(()).unwrap();
        let unknown = call_with_limits(&fairness, &ann, tower::service_fn(large), write).await;
        assert_eq!(unknown.status(), StatusCode::GATEWAY_TIMEOUT, "the write may have been executed");
        let failing = async |_: Request<()>| {
            let body = Body::new(http_body_util::Full::from("no such object"));
            Ok::<_, Infallible>(Response::builder().status(404).body(body).unwrap())
        };
        let write = Request::post("/rest").body(()).unwrap();
        let failed = call_with_limits(&fairness, &ann, tower::service_fn(failing), write).await;
        assert_eq!(failed.status(), StatusCode::NOT_FOUND, "the write was not executed");
        let rejected = send("/rest").await;
        assert_eq!((rejected.status().as_u16(), &rejected.headers()["retry-after"]), (429, &"1".parse().unwrap()));
        assert_eq!(send("/livez").await.status(), StatusCode::OK);
        unread.pop();
        assert_eq!(send("/rest").await.status(), StatusCode::OK);
    }

    /// A watch that sends one object of 1 MiB.
    async fn watch(_: Request<()>) -> Result<Response<Body>, Infallible> {
        let chunk = http_body::Frame::data(Bytes::from(vec![0; 1 << 20]));
        let chunk = futures_util::stream::iter([Ok::<_, tonic::Status>(chunk)]);
        let mut response = Response::new(Body::new(http_body_util::StreamBody::new(chunk)));
        response.extensions_mut().insert(ResponseBytes(1 << 10));
        Ok(response)
    }

    #[tokio::test(start_paused = true)]
    async fn unread_large_watch_events_are_limited() {
        let fairness = Fairness::default();
        let ann = Caller::new("ann", &[]);
        let send = async || {
            let request = Request::get("/watch").body(()).unwrap();
            call_with_limits(&fairness, &ann, tower::service_fn(watch), request).await.into_body()
        };
        let max = Level::Users.per_caller().bytes >> 20;
        let mut unread = Vec::new();
        loop {
            let mut body = send().await;
            match body.frame().await.unwrap() {
                // The body has ended, but the connection has not sent the chunk yet.
                Ok(chunk) => unread.push(chunk),
                Err(_) => break,
            }
        }
        assert!((max - 2..=max).contains(&unread.len()), "{} of {max}", unread.len());
        unread.pop();
        assert!(send().await.frame().await.unwrap().is_ok(), "the budget is available again");
    }
}
