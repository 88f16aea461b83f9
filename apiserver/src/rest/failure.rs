//! Errors as `Status` objects, with their HTTP status code.

use axum::response::{IntoResponse, Response};
use http::header::{RETRY_AFTER, USER_AGENT};
use http::{HeaderMap, HeaderValue, StatusCode, Uri};
use squall_api::Error;

use super::accept::{Encoding, Format, Shape};
use super::encode::{Layout, ResponseWriter};
use super::table::Include;
use crate::handlers::is_lost_response;

/// An error to send to a client.
#[derive(Debug)]
pub struct Failure {
    /// Sent as a `Status` object.
    pub error: Error,
    /// The format of the response.
    pub format: StatusFormat,
}

/// The format in which a client receives a `Status`.
#[derive(Debug, Clone, Copy)]
pub struct StatusFormat {
    encoding: Encoding,
    layout: Layout,
}

impl StatusFormat {
    /// Returns the format that a request accepts. Falls back to JSON if it accepts no supported format.
    pub fn negotiate(uri: &Uri, headers: &HeaderMap) -> Self {
        let encoding = Format::negotiate(headers).map_or(Encoding::Json, |format| format.encoding);
        Self { encoding, layout: layout(uri, headers) }
    }
}

impl Failure {
    /// Creates the error response for a request.
    pub fn new(uri: &Uri, headers: &HeaderMap, error: Error) -> Self {
        Self { error, format: StatusFormat::negotiate(uri, headers) }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self { error, format: StatusFormat { encoding: Encoding::Json, layout: Layout::Compact } }
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        if is_lost_response(&self.error) {
            return aborted_response();
        }
        let status = &self.error.status;
        let StatusFormat { encoding, layout } = self.format;
        let writer = ResponseWriter {
            format: Format { encoding, shape: Shape::Objects },
            layout,
            include: Include::None,
            version: None,
        };
        // A `Status` can be written in every encoding.
        let mut response = writer.status(status).unwrap_or_default();
        if response.status().is_success() {
            *response.status_mut() = StatusCode::INTERNAL_SERVER_ERROR;
        }
        if let Some(seconds) = status.details.as_ref().map(|details| details.retry_after_seconds).filter(|s| *s > 0) {
            response.headers_mut().insert(RETRY_AFTER, HeaderValue::from(seconds));
        }
        response
    }
}

/// Returns a response that aborts its connection or stream before any data is sent.
fn aborted_response() -> Response {
    let failing_body =
        futures_util::stream::iter([Err::<Vec<u8>, _>(std::io::Error::other("the response was dropped"))]);
    (StatusCode::GATEWAY_TIMEOUT, axum::body::Body::from_stream(failing_body)).into_response()
}

/// Returns the JSON layout for a client. JSON is indented if the URL has `pretty=true`. Without a `pretty` parameter,
/// it is indented for curl, Wget and browsers.
pub fn layout(uri: &Uri, headers: &HeaderMap) -> Layout {
    let pretty = uri.query().unwrap_or_default().split('&').find_map(|pair| pair.strip_prefix("pretty="));
    let indented = match pretty {
        Some(value) => !matches!(value, "false" | "0"),
        None => {
            let agent = headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default();
            ["curl", "Wget", "Mozilla/5.0"].iter().any(|prefix| agent.starts_with(prefix))
        }
    };
    if indented { Layout::Indented } else { Layout::Compact }
}

#[cfg(test)]
mod tests {
    use http::header::{ACCEPT, CONTENT_TYPE};
    use http_body_util::BodyExt;

    use super::*;

    #[tokio::test]
    async fn error_uses_accepted_encoding() {
        for (accept, content_type, start) in [
            ("application/json", "application/json", &b"{"[..]),
            ("application/vnd.kubernetes.protobuf", "application/vnd.kubernetes.protobuf", b"k8s\0"),
            ("application/vnd.kubernetes.protobuf,application/json", "application/vnd.kubernetes.protobuf", b"k8s\0"),
            ("application/yaml", "application/yaml", b"apiVersion"),
            ("text/html", "application/json", b"{"),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(ACCEPT, HeaderValue::from_static(accept));
            let failure = Failure::new(&Uri::from_static("/apis"), &headers, Error::no_such_path());
            let response = failure.into_response();
            assert_eq!(response.status(), StatusCode::NOT_FOUND);
            assert_eq!(response.headers()[CONTENT_TYPE], content_type, "{accept}");
            let body = response.into_body().collect().await.unwrap().to_bytes();
            assert!(body.starts_with(start), "{accept}: {body:?}");
        }
    }
}
