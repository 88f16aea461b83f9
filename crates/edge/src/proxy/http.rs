//! Serves a client's HTTP/1.1 or HTTP/2 connection, and routes each of its requests.

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use http_body_util::BodyExt;
use hyper::body::{Body, Incoming};
use hyper::http::request::Parts;
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper::upgrade::OnUpgrade;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use squall_api::timing::later;
use squall_platform::is_simulated;
use squall_platform::net::TcpStream;
use squall_platform::task::{self, Executor};
use squall_platform::time::Instant;
use squall_server::transport;
use tokio::io::copy_bidirectional;
use tokio::sync::watch;

use super::forward::{Delivery, Payload};
use super::message;
use crate::body::ProxyBody;
use crate::headers::Failure;
use crate::router::Routing;
use crate::routes::{self, Filter, RouteKind, Rule};
use crate::settings::MAX_TRIES;
use crate::table::Route;
use crate::upstream::{Protocol, Upstream};

/// The longest request body that is kept in memory for retries.
const MAX_BUFFERED_BYTES: u64 = 64 << 10;
/// How long a new connection may stay silent.
const FIRST_BYTE_TIMEOUT: Duration = Duration::from_secs(300);

type RoutingWatch = watch::Receiver<Arc<Routing>>;

pub async fn serve(stream: TcpStream, from: SocketAddr, routing: RoutingWatch) {
    let mut start = [0; 3];
    if !matches!(tokio::time::timeout(FIRST_BYTE_TIMEOUT, stream.peek(&mut start)).await, Ok(Ok(1..))) {
        return;
    }
    let service =
        service_fn(move |request| handle(request, from.ip(), routing.clone()).map(Ok::<_, Infallible>).boxed());
    let stream = transport::boxed(stream);
    // hyper takes the date from the real clock. Errors need no handling: they only mean that the client is gone.
    if start == *b"PRI" {
        let mut server = http2::Builder::new(Executor);
        server.auto_date_header(!is_simulated());
        drop(server.serve_connection(stream, service).await);
    } else {
        let mut server = http1::Builder::new();
        server.auto_date_header(!is_simulated());
        drop(server.serve_connection(stream, service).with_upgrades().await);
    }
}

async fn handle(request: Request<Incoming>, client: IpAddr, routing: RoutingWatch) -> Response<ProxyBody> {
    let current = routing.borrow().clone();
    let (head, body) = request.into_parts();
    let route = find_route(&current, &head);
    let rule = route.map(|route| route.rule);
    let destination = route.map_or(current.table.fallback, |route| route.choose(fastrand::u64(..)));
    let upstream = destination.and_then(|index| current.upstreams.get(index));
    let own_response = rule.and_then(|rule| message::own_response(rule, &head));
    let mut response = match (own_response, upstream) {
        (Some(response), _) => response,
        (None, Some(upstream)) => proxy(Request::from_parts(head, body), client, rule, upstream, routing).await,
        (None, None) => {
            let mut response = message::failure(Failure::NoRoute, None);
            // A rule matched, but its backend is invalid.
            match rule.map(|rule| rule.kind) {
                Some(RouteKind::Ingress) => *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE,
                Some(RouteKind::Http | RouteKind::Grpc) => *response.status_mut() = StatusCode::INTERNAL_SERVER_ERROR,
                None => {}
            }
            response
        }
    };
    for filter in rule.iter().flat_map(|rule| &rule.filters) {
        if let Filter::ResponseHeaders(edits) = filter {
            edits.iter().for_each(|edit| edit.apply(response.headers_mut()));
        }
    }
    response
}

fn find_route<'a>(routing: &'a Routing, head: &Parts) -> Option<Route<'a>> {
    let host = message::authority(head).split(':').next().unwrap_or_default().to_ascii_lowercase();
    routing.table.find(&routes::Request {
        host: &host,
        method: head.method.as_str(),
        path: head.uri.path(),
        query: head.uri.query().unwrap_or_default(),
        headers: &head.headers,
    })
}

async fn proxy(
    request: Request<Incoming>,
    client: IpAddr,
    rule: Option<&Rule>,
    upstream: &Upstream,
    routing: RoutingWatch,
) -> Response<ProxyBody> {
    let (mut head, body) = request.into_parts();
    let profile = &upstream.destination.profile;
    let client_upgrade = message::requested_upgrade(&head).and_then(|_| head.extensions.remove::<OnUpgrade>());
    let wants_http2 = upstream.destination.is_http2
        || message::is_grpc(&head)
        || rule.is_some_and(|rule| rule.kind == RouteKind::Grpc);
    let protocol = if wants_http2 && client_upgrade.is_none() { Protocol::Http2 } else { Protocol::Http1 };
    let (Some(head), Some(payload)) = (message::for_pod(head, rule, client, protocol), payload(body).await) else {
        return message::text(StatusCode::BAD_REQUEST, "the host, path or body is not valid\n".to_owned());
    };
    let timed_rule = rule.filter(|rule| rule.timeout_pointer.is_some());
    let timeout = timed_rule.map_or(profile.request_timeout, |rule| rule.timeout);
    let deadline = timeout.map(|timeout| later(Instant::now(), timeout));
    let mut delivery = Delivery {
        upstream,
        protocol,
        head,
        payload,
        tries: rule.and_then(|rule| rule.tries).unwrap_or(profile.tries).min(MAX_TRIES),
        retry_statuses: rule.map_or(&[][..], |rule| &rule.retry_statuses),
        tried: Vec::new(),
    };
    let result = tokio::select! {
        biased;
        result = delivery.run() => result,
        () = until(deadline) => Err(Failure::RouteTimeout),
    };
    let (mut response, pod) = match (result, delivery.tried.last().copied()) {
        (Ok(response), Some(pod)) => (response, pod),
        (Ok(_) | Err(Failure::NoTarget), _) => return message::failure(Failure::NoTarget, None),
        (Err(failure), pod) => return message::failure(failure, pod),
    };
    match client_upgrade.filter(|_| response.status() == StatusCode::SWITCHING_PROTOCOLS) {
        Some(client) => {
            drop(task::spawn(tunnel(client, hyper::upgrade::on(&mut response), upstream.cut(pod), routing)));
        }
        None => message::remove_hop_headers(response.headers_mut()),
    }
    message::name_pod(response.headers_mut(), pod);
    // Only the timeouts of Gateway API also limit the body of a response.
    let deadline = deadline.filter(|_| timed_rule.is_some_and(|rule| rule.kind != RouteKind::Ingress));
    let cut = upstream.cut(pod);
    let abort = (deadline.is_some() || profile.drain_timeout.is_some()).then(|| {
        let abort = async move {
            tokio::select! {
                biased;
                () = cut => {}
                () = until(deadline) => {}
            }
        };
        abort.boxed()
    });
    *response.version_mut() = hyper::Version::default();
    response.map(|frames| ProxyBody::Stream { frames, abort })
}

/// Reads a short body into memory. Returns `None` if the client does not complete it.
async fn payload(body: Incoming) -> Option<Payload> {
    if body.is_end_stream() {
        Some(Payload::Buffered(Bytes::new()))
    } else if body.size_hint().exact().is_some_and(|length| length <= MAX_BUFFERED_BYTES) {
        Some(Payload::Buffered(body.collect().await.ok()?.to_bytes()))
    } else {
        Some(Payload::Streamed(Some(ProxyBody::Stream { frames: body, abort: None })))
    }
}

async fn until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}

/// Copies bytes between upgraded connections until one of them ends, the pod is cut off or the edge stops.
async fn tunnel(client: OnUpgrade, pod: OnUpgrade, cut: impl Future<Output = ()>, mut routing: RoutingWatch) {
    let copying = async {
        if let (Ok(client), Ok(pod)) = (client.await, pod.await) {
            drop(copy_bidirectional(&mut TokioIo::new(client), &mut TokioIo::new(pod)).await);
        }
    };
    let stopped = async { while routing.changed().await.is_ok() {} };
    tokio::select! {
        biased;
        () = cut => {}
        () = stopped => {}
        () = copying => {}
    }
}
