//! Forwards a request to other containers of the same pod, as a proxy does to its app, or an app to a database proxy.
//! Each forwarded request uses a new connection.

use std::net::SocketAddr;

use bytes::Bytes;
use futures_util::future::try_join_all;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::header::{CONNECTION, HOST, HeaderValue};
use hyper::{Request, Response, StatusCode, Uri};
use squall_platform::task;
use squall_server::ports;
use squall_server::transport;
use squall_sim_shell::network::PodIdentity;

use super::headers::{FAILED_CONTAINER, HOLD, STREAM, VIA};
use super::reply::Reply;
use crate::catalog::Upstream;

/// The maximum number of times that one request is forwarded in a row.
const MAX_HOPS: usize = 6;

/// A request for one upstream.
pub struct Forwarded {
    upstream: Upstream,
    request: Request<Full<Bytes>>,
}

/// A successful response of an upstream, whose body may still be arriving.
pub struct OpenResponse {
    /// The reply for the client if the rest of the body does not arrive.
    if_cut: Reply,
    /// The first chunk of the body.
    pub start: Bytes,
    rest: Incoming,
}

/// Returns the requests to send to the upstreams. Skips an upstream that the request has already passed, so that
/// containers which forward to each other do not loop.
pub fn prepare<B>(upstreams: &[Upstream], original: &Request<B>) -> Vec<Forwarded> {
    let passed = original.headers().get_all(VIA);
    if passed.iter().count() >= MAX_HOPS {
        return Vec::new();
    }
    let request_for = |upstream: &Upstream| {
        let port = HeaderValue::from(upstream.port);
        if passed.iter().any(|passed| *passed == port) {
            return None;
        }
        let mut request = Request::new(Full::default());
        *request.uri_mut() = original.uri().path_and_query().cloned().map(Uri::from).unwrap_or_default();
        let headers = request.headers_mut();
        headers.insert(HOST, HeaderValue::from_static("localhost"));
        headers.insert(CONNECTION, HeaderValue::from_static("close"));
        for name in [HOLD, STREAM, VIA] {
            for value in original.headers().get_all(&name) {
                headers.append(name.clone(), value.clone());
            }
        }
        headers.append(VIA, port);
        Some(Forwarded { upstream: upstream.clone(), request })
    };
    upstreams.iter().filter_map(request_for).collect()
}

/// Sends all requests at the same time, and waits until each response has started. The error is the reply for the
/// client.
pub async fn send(pod: &PodIdentity, requests: Vec<Forwarded>) -> Result<Vec<OpenResponse>, Reply> {
    try_join_all(requests.into_iter().map(|forwarded| send_one(pod, forwarded))).await
}

/// Waits until all responses are complete. The error is the reply for the client.
pub async fn finish(responses: Vec<OpenResponse>) -> Result<(), Reply> {
    try_join_all(responses.into_iter().map(finish_one)).await.map(drop)
}

async fn send_one(pod: &PodIdentity, forwarded: Forwarded) -> Result<OpenResponse, Reply> {
    let Forwarded { upstream: Upstream { container, port }, request } = forwarded;
    let failure = bad_gateway(&container, &pod.name);
    let Some(response) = exchange(SocketAddr::new(pod.address, port), request).await else { return Err(failure) };
    let (mut head, mut rest) = response.into_parts();
    let Ok(first) = rest.frame().await.transpose() else { return Err(failure) };
    let start = first.and_then(|frame| frame.into_data().ok()).unwrap_or_default();
    if head.status.is_server_error() {
        return Err(Reply {
            failed_container: head.headers.remove(FAILED_CONTAINER),
            ..Reply::text(head.status, start)
        });
    }
    Ok(OpenResponse { if_cut: failure, start, rest })
}

async fn exchange(address: SocketAddr, request: Request<Full<Bytes>>) -> Option<Response<Incoming>> {
    // Traffic inside a pod bypasses the node's network, with its faults and policies.
    let stream = ports::connect(address).await.ok()?;
    let (mut sender, connection) = transport::http1_client(transport::boxed(stream)).await.ok()?;
    // The task ends when the response is complete or dropped.
    task::spawn(async move { drop(connection.await) });
    sender.send_request(request).await.ok()
}

async fn finish_one(mut response: OpenResponse) -> Result<(), Reply> {
    while let Some(frame) = response.rest.frame().await {
        if frame.is_err() {
            return Err(response.if_cut);
        }
    }
    Ok(())
}

fn bad_gateway(container: &str, pod: &str) -> Reply {
    let body = format!("container {container} does not respond in pod {pod}\n");
    Reply { failed_container: container.parse().ok(), ..Reply::text(StatusCode::BAD_GATEWAY, body.into()) }
}
