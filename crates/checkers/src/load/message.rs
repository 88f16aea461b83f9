//! The HTTP request of a load. It is built once, and copied for each request.

use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{CONNECTION, CONTENT_TYPE, HOST, HeaderName, HeaderValue, TE};
use hyper::{HeaderMap, Method, Request, Uri};

use super::spec::{Connections, Protocol, RequestSpec};

/// The gRPC method that is called if a load has no path.
const HEALTH_CHECK: &str = "/grpc.health.v1.Health/Check";
/// Asks a simulated app to take this many milliseconds for the request.
const HOLD: HeaderName = HeaderName::from_static("squall-hold");
/// Asks a simulated app to respond with a stream.
const STREAM: HeaderName = HeaderName::from_static("squall-stream");

/// A validated request.
pub struct Message {
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
}

impl Message {
    /// Builds the request for `path` on `host`. The error names the invalid value.
    pub fn new(spec: &RequestSpec, host: &str, path: &str) -> Result<Self, String> {
        let is_grpc = spec.protocol == Protocol::Grpc;
        let is_http2 = is_grpc || spec.protocol == Protocol::Http2;
        let mut headers = HeaderMap::new();
        headers.insert(HOST, host.parse().map_err(|_| format!("{host:?} is not a valid host name"))?);
        if is_grpc {
            headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
            headers.insert(TE, HeaderValue::from_static("trailers"));
        } else if !is_http2 && spec.connections == Connections::New {
            headers.insert(CONNECTION, HeaderValue::from_static("close"));
        }
        if let Some(hold) = spec.hold {
            headers.insert(HOLD, u64::try_from(hold.as_millis()).unwrap_or(u64::MAX).into());
        }
        if spec.stream {
            headers.insert(STREAM, HeaderValue::from_static("1"));
        }
        add_headers(&mut headers, spec)?;

        let path = effective_path(spec.protocol, path);
        // HTTP/2 has the host in the URI instead of a header.
        let uri = match is_http2.then(|| headers.remove(HOST)).flatten() {
            Some(host) => format!("http://{}{path}", String::from_utf8_lossy(host.as_bytes())),
            None => path.to_owned(),
        };
        let method = match &spec.method {
            Some(name) => name.to_ascii_uppercase().parse().map_err(|_| format!("{name:?} is not a valid method"))?,
            None => Method::GET,
        };
        let body = spec.body.as_deref().unwrap_or_default().as_bytes();
        Ok(Self {
            method: if is_grpc { Method::POST } else { method },
            uri: uri.parse().map_err(|error| format!("{uri:?} is not a valid URL: {error}"))?,
            headers,
            body: if is_grpc { grpc_frame(body)? } else { Bytes::copy_from_slice(body) },
        })
    }

    /// Returns a copy that can be sent.
    pub fn to_request(&self) -> Request<Full<Bytes>> {
        let mut request = Request::new(Full::new(self.body.clone()));
        *request.method_mut() = self.method.clone();
        *request.uri_mut() = self.uri.clone();
        *request.headers_mut() = self.headers.clone();
        request
    }
}

/// Returns the path that is requested for a load's `path`.
pub fn effective_path(protocol: Protocol, path: &str) -> &str {
    if protocol == Protocol::Grpc && path == "/" { HEALTH_CHECK } else { path }
}

/// Adds the user's headers, which replace the default ones.
fn add_headers(headers: &mut HeaderMap, spec: &RequestSpec) -> Result<(), String> {
    for (name, value) in &spec.headers {
        let header: HeaderName = name.parse().map_err(|_| format!("{name:?} is not a valid header name"))?;
        if matches!(header.as_str(), "content-length" | "transfer-encoding") {
            return Err(format!("the header {name} cannot be set: it follows from `body`"));
        }
        let value = value.parse().map_err(|_| format!("{value:?} is not a valid value for the header {name}"))?;
        headers.try_insert(header, value).map_err(|_| "a request has too many headers".to_owned())?;
    }
    Ok(())
}

/// Returns an uncompressed gRPC message with its length prefix.
fn grpc_frame(message: &[u8]) -> Result<Bytes, String> {
    let length = u32::try_from(message.len()).map_err(|_| "the body is too long for gRPC".to_owned())?;
    Ok([&[0][..], &length.to_be_bytes(), message].concat().into())
}
