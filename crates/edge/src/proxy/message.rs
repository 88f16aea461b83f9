//! Builds the requests that an edge sends to pods, and the responses that it makes itself.

use std::net::{IpAddr, SocketAddr};

use bytes::Bytes;
use hyper::header::{CONNECTION, CONTENT_TYPE, HOST, HeaderName, HeaderValue, LOCATION, TE, UPGRADE};
use hyper::http::request::Parts;
use hyper::{HeaderMap, Response, StatusCode, Uri, Version};

use crate::body::ProxyBody;
use crate::headers::{self, Failure};
use crate::routes::{Filter, Rule};
use crate::upstream::Protocol;

/// Returns the host of a request, with its port if it has one.
pub fn authority(head: &Parts) -> &str {
    let header = || head.headers.get(HOST)?.to_str().ok();
    head.uri.authority().map(|authority| authority.as_str()).or_else(header).unwrap_or_default()
}

/// Returns the protocol that a request asks to switch to, such as WebSocket. An offer of HTTP/2 is ignored.
pub fn requested_upgrade(head: &Parts) -> Option<HeaderValue> {
    head.headers.get(UPGRADE).filter(|protocol| head.version == Version::HTTP_11 && *protocol != "h2c").cloned()
}

/// Returns whether a request is a gRPC call, which needs HTTP/2.
pub fn is_grpc(head: &Parts) -> bool {
    let content_type = head.headers.get(CONTENT_TYPE).map_or(&[][..], HeaderValue::as_bytes);
    content_type == b"application/grpc" || content_type.starts_with(b"application/grpc+")
}

/// Turns the head of a client's request into that for a pod. Returns `None` if the host or path is not valid.
pub fn for_pod(mut head: Parts, rule: Option<&Rule>, client: IpAddr, protocol: Protocol) -> Option<Parts> {
    let mut host = authority(&head).to_owned();
    let mut path = head.uri.path().to_owned();
    let upgrade = requested_upgrade(&head);
    let headers = &mut head.headers;
    remove_hop_headers(headers);
    if let Some(upgrade) = upgrade {
        set(headers, CONNECTION, "upgrade");
        drop(headers.try_insert(UPGRADE, upgrade));
    }
    set(headers, HeaderName::from_static("x-forwarded-for"), &client.to_string());
    set(headers, HeaderName::from_static("x-forwarded-host"), &host);
    set(headers, HeaderName::from_static("x-forwarded-proto"), "http");
    for (rule, filter) in rule.into_iter().flat_map(|rule| rule.filters.iter().map(move |filter| (rule, filter))) {
        match filter {
            Filter::RequestHeaders(edits) => edits.iter().for_each(|edit| edit.apply(headers)),
            Filter::Rewrite { host: new_host, path: edit } => {
                host = new_host.clone().unwrap_or(host);
                path = edit.as_ref().map(|edit| edit.apply(&rule.path, &path)).unwrap_or(path);
            }
            Filter::ResponseHeaders(_) | Filter::Redirect(_) | Filter::Respond { .. } => {}
        }
    }
    let uri = Uri::builder().path_and_query(with_query(path, &head.uri));
    (head.version, head.uri) = match protocol {
        Protocol::Http1 => {
            set(headers, HOST, &host);
            (Version::HTTP_11, uri.build().ok()?)
        }
        Protocol::Http2 => {
            headers.remove(HOST);
            (Version::HTTP_2, uri.scheme("http").authority(host).build().ok()?)
        }
    };
    head.extensions.clear();
    Some(head)
}

/// Removes the headers that describe one connection instead of the message.
pub fn remove_hop_headers(headers: &mut HeaderMap) {
    let listed = headers.get(CONNECTION).and_then(|names| names.to_str().ok()).unwrap_or_default().to_owned();
    let standard = ["connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"];
    // gRPC servers require `te: trailers`.
    let wants_trailers = headers.get(TE).is_some_and(|value| value == "trailers");
    for name in listed.split(',').map(str::trim).chain(standard).chain(["te"]) {
        headers.remove(name);
    }
    if wants_trailers {
        set(headers, TE, "trailers");
    }
}

/// Returns the response of a rule that redirects or has a fixed response.
pub fn own_response(rule: &Rule, head: &Parts) -> Option<Response<ProxyBody>> {
    let status = |code| StatusCode::from_u16(code).ok().filter(|status| !status.is_informational());
    rule.filters.iter().find_map(|filter| match filter {
        Filter::Redirect(redirect) => {
            let location = redirect.location(&rule.path, authority(head), head.uri.path());
            let mut response = text(status(redirect.status)?, String::new());
            set(response.headers_mut(), LOCATION, &with_query(location, &head.uri));
            Some(response)
        }
        Filter::Respond { status: code, body } => Some(text(status(*code)?, body.clone())),
        Filter::RequestHeaders(_) | Filter::ResponseHeaders(_) | Filter::Rewrite { .. } => None,
    })
}

/// Returns the response for a request that could not be delivered.
pub fn failure(failure: Failure, pod: Option<SocketAddr>) -> Response<ProxyBody> {
    let reason = match failure {
        Failure::Refused => "the pod refused the connection",
        Failure::Cut => "the connection to the pod ended before the response",
        Failure::IdleClosed => "the pod closed a kept connection",
        Failure::Timeout => "the pod did not accept the connection in time",
        Failure::RouteTimeout => "the pod did not respond in time",
        Failure::NoTarget => "no pod of the Service is registered",
        Failure::NoRoute => "no route leads to a Service for this host and path",
        Failure::Blocked => "a NetworkPolicy blocks the connection to the pod",
    };
    let mut response = text(failure.status(), format!("{reason}\n"));
    set(response.headers_mut(), HeaderName::from_static(headers::FAILURE), failure.as_str());
    if let Some(pod) = pod {
        name_pod(response.headers_mut(), pod);
    }
    response
}

pub fn name_pod(headers: &mut HeaderMap, pod: SocketAddr) {
    set(headers, HeaderName::from_static(headers::POD), &pod.ip().to_string());
}

pub fn text(status: StatusCode, body: String) -> Response<ProxyBody> {
    let mut response = Response::new(ProxyBody::Whole(Bytes::from(body)));
    *response.status_mut() = status;
    set(response.headers_mut(), CONTENT_TYPE, "text/plain");
    response
}

fn with_query(path: String, original: &Uri) -> String {
    match original.query() {
        Some(query) => format!("{path}{}{query}", if path.contains('?') { '&' } else { '?' }),
        None => path,
    }
}

/// Sets a header, unless the value is not valid or the map is full.
fn set(headers: &mut HeaderMap, name: HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        drop(headers.try_insert(name, value));
    }
}
