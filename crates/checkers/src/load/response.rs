//! What a server has sent in response to one request, which may be nothing or only a part.

use hyper::header::CONTENT_TYPE;
use hyper::{HeaderMap, StatusCode};

/// The number of body bytes that are kept.
const MAX_BODY_BYTES: usize = 1 << 20;
/// The number of bytes of a body that an error message quotes.
const MAX_LINE_BYTES: usize = 200;
/// The length of the compression flag and the message length in front of a gRPC message.
const GRPC_PREFIX_BYTES: usize = 5;
/// The protobuf tag of a string in field 1.
const FIRST_STRING_TAG: u8 = 0x0a;

/// The part of a response that has arrived.
#[derive(Default)]
pub struct Response {
    /// The HTTP status, once the headers have arrived.
    pub status: Option<StatusCode>,
    /// The headers and the trailers.
    pub headers: HeaderMap,
    body: Vec<u8>,
}

impl Response {
    /// Adds data to the body, up to a limit.
    pub fn push(&mut self, data: &[u8]) {
        let room = MAX_BODY_BYTES.saturating_sub(self.body.len());
        self.body.extend_from_slice(&data[..data.len().min(room)]);
    }

    /// Returns whether any of the body has arrived.
    pub fn has_data(&self) -> bool {
        !self.body.is_empty()
    }

    /// Returns a header or a trailer.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// Returns the gRPC status, once it has arrived.
    pub fn grpc_status(&self) -> Option<u16> {
        self.header("grpc-status")?.parse().ok()
    }

    /// Returns whether a gRPC server sent the response.
    pub fn is_grpc(&self) -> bool {
        self.headers.get(CONTENT_TYPE).is_some_and(|value| value.as_bytes().starts_with(b"application/grpc"))
    }

    /// Returns the body as text. For gRPC, this is the first field of the first message, if that is a string.
    pub fn text(&self) -> String {
        let bytes = if self.is_grpc() { first_string(&self.body).unwrap_or_default() } else { self.body.as_slice() };
        String::from_utf8_lossy(bytes).trim_end().to_owned()
    }

    /// Returns the start of the gRPC error message, or else of the body's first line.
    pub fn first_line(&self) -> String {
        let text = self.header("grpc-message").map_or_else(|| self.text(), |message| message.replace("%20", " "));
        let line = text.lines().next().unwrap_or_default();
        line[..line.floor_char_boundary(MAX_LINE_BYTES)].to_owned()
    }

    /// Returns the name of the pod that responded. The responses of simulated images contain text such as `This is pod
    /// kubia-x`.
    pub fn pod_name(&self) -> Option<String> {
        let line = self.first_line();
        let (_, rest) = line.split_once("pod ")?;
        let name = rest.split_whitespace().next()?;
        Some(name.trim_end_matches(|character: char| character.is_ascii_punctuation()).to_owned())
    }
}

/// Returns field 1 of the first gRPC message in `body`, if the message starts with it and it is a string.
fn first_string(body: &[u8]) -> Option<&[u8]> {
    let field = body.get(GRPC_PREFIX_BYTES..)?.strip_prefix(&[FIRST_STRING_TAG])?;
    // The length is a varint. Three bytes cover every body that is kept.
    let last = field.iter().take(3).position(|byte| byte & 0x80 == 0)?;
    let (length, rest) = field.split_at(last + 1);
    rest.get(..length.iter().rev().fold(0, |sum, byte| (sum << 7) | usize::from(byte & 0x7f)))
}
