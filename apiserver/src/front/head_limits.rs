//! Size limits for the request head: the URL and the headers. If a head does not even fit in the connection's read
//! buffer, the HTTP library rejects it, and the response has no Kubernetes `Status`.

use http::{HeaderMap, Request};
use squall_api::Error;

/// Maximum length of a URL with its query, in bytes. HTTP/2 allows no more anyway.
const MAX_URL: usize = 16 << 10;
/// Maximum length of all headers, in bytes.
const MAX_HEADERS_BYTES: usize = 32 << 10;
/// Maximum number of headers.
const MAX_HEADERS: usize = 128;

/// The buffer size of an HTTP/1.1 connection, for both the request head and unread response data.
pub const HTTP1_BUFFER_BYTES: usize = 64 << 10;
/// The maximum number of headers that a connection parses.
pub const MAX_PARSED_HEADERS: usize = 1_024;

/// Returns an error if the URL or the headers of a request are too long.
pub fn head_size_error<B>(request: &Request<B>) -> Option<Error> {
    let url = request.uri().path_and_query().map_or(0, |path| path.as_str().len());
    if url > MAX_URL {
        return Some(Error::url_too_long(MAX_URL));
    }
    let headers = request.headers();
    let is_too_long = headers.len() > MAX_HEADERS || length(headers) > MAX_HEADERS_BYTES;
    is_too_long.then(|| Error::headers_too_large(MAX_HEADERS_BYTES, MAX_HEADERS))
}

fn length(headers: &HeaderMap) -> usize {
    let lengths = headers.iter().map(|(name, value)| name.as_str().len().saturating_add(value.len()));
    lengths.fold(0, usize::saturating_add)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oversized_head_is_rejected_with_414_or_431() {
        let code = |path: &str, headers: &[(String, String)]| {
            let request = headers.iter().fold(Request::get(path), |request, (name, value)| request.header(name, value));
            head_size_error(&request.body(()).unwrap()).map_or(0, |error| error.status.code)
        };
        let many = |count: usize, length: usize| -> Vec<(String, String)> {
            (0..count).map(|number| (format!("x-{number}"), "v".repeat(length))).collect()
        };
        assert_eq!(code("/api/v1/pods?labelSelector=a", &many(20, 100)), 0);
        assert_eq!(code(&format!("/api/v1/pods?labelSelector={}", "a".repeat(MAX_URL)), &[]), 414);
        assert_eq!(code("/", &many(MAX_HEADERS + 1, 1)), 431);
        assert_eq!(code("/", &many(2, MAX_HEADERS_BYTES / 2)), 431);
    }
}
