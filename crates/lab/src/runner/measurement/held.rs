//! Keeps requests and connections open across a server's stop signal.
//!
//! A real app cannot be told to respond slowly, so the client is slow instead. It withholds the end of one request's
//! body, and the end of another request's headers. A response to either shows that the server finishes open requests.
//! Only the first can show the opposite, because many graceful servers close a connection whose headers are incomplete.

use std::net::SocketAddr;
use std::time::Duration;

use squall_platform::net::TcpStream;
use squall_server::ports;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use super::trace::{HeldConnections, OpenRequest};
use crate::scenario::{Load, Protocol};

/// A server that has not responded after this long is taken to be working on the request, or waiting for its body.
const EARLY_RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a server may take for a request after its stop signal.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// A server has sent all that it has to say if it is silent for this long.
const SILENCE: Duration = Duration::from_millis(200);
/// How long to wait for a listener to close. A worker that has an open request may hold it open.
const LISTENER_TIMEOUT: Duration = Duration::from_millis(1_500);
/// The number of further requests that show that a server keeps a connection alive.
const FURTHER_REQUESTS: usize = 3;
/// The number of received bytes that are kept.
const MAX_RECEIVED: usize = 64 << 10;
/// The HTTP/2 preface, an empty `SETTINGS` frame, and the acknowledgement of the server's settings.
const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0\0\0\0\x04\x01\0\0\0\0";
/// The type of HTTP/2's `GOAWAY` frame.
const GOAWAY: u8 = 7;

/// The connections that are open at the stop signal.
pub struct Held {
    address: SocketAddr,
    /// A complete HTTP/1.1 request; empty for other protocols.
    request: Vec<u8>,
    is_http2: bool,
    idle: Option<Connection>,
    without_body: Option<Connection>,
    without_headers: Option<Connection>,
}

struct Connection {
    stream: TcpStream,
    /// The part of the request that has not been sent.
    withheld: Vec<u8>,
    received: Vec<u8>,
    is_closed: bool,
}

impl Held {
    /// Opens the connections that the load's protocol allows.
    pub async fn open(address: SocketAddr, load: &Load) -> Self {
        let is_http2 = matches!(load.protocol, Protocol::Http2 | Protocol::Grpc);
        let mut held =
            Self { address, request: Vec::new(), is_http2, idle: None, without_body: None, without_headers: None };
        if load.protocol != Protocol::Http1 {
            let greeting = if is_http2 { HTTP2_PREFACE } else { &[] };
            held.idle = Connection::open(address, greeting, greeting.len(), SILENCE).await;
            return held;
        }
        let body = load.body.as_deref().filter(|body| !body.is_empty());
        held.request = request(load, body);
        // This request comes first, so that a server with a single worker has accepted it.
        let with_body = request(load, body.or(Some("{}")));
        let without_body = Connection::open(address, &with_body, with_body.len() - 1, EARLY_RESPONSE_TIMEOUT).await;
        held.without_body = without_body.filter(|connection| connection.received.is_empty());
        let idle = Connection::open(address, &held.request, held.request.len(), EARLY_RESPONSE_TIMEOUT).await;
        held.idle = idle.filter(Connection::has_response);
        let headers = held.request.len() - body.map_or(0, str::len) - "\r\n".len();
        held.without_headers = Connection::open(address, &held.request, headers, SILENCE).await;
        held
    }

    /// Waits until the server, which has just got its stop signal, stops accepting connections. Then completes the
    /// requests.
    pub async fn check(mut self, accepts_for: Duration) -> HeldConnections {
        sleep(accepts_for).await;
        let refusal = async { while Connection::open(self.address, &[], 0, SILENCE).await.is_some() {} };
        let has_refused = timeout(LISTENER_TIMEOUT, refusal).await.is_ok();
        match &mut self.idle {
            Some(idle) => idle.receive(SILENCE).await,
            None => sleep(SILENCE).await,
        }
        let (of_body, of_headers) =
            tokio::join!(complete(self.without_body, &self.request), complete(self.without_headers, &self.request));
        let has_goaway = self.is_http2 && self.idle.as_ref().is_some_and(|idle| has_goaway(&idle.received));
        let request = match (of_body, of_headers) {
            // Without a refusal, a slow machine may not have delivered the signal yet.
            (OpenRequest::KeptAlive, _) | (_, OpenRequest::KeptAlive) if has_refused => OpenRequest::KeptAlive,
            (OpenRequest::KeptAlive, _) | (_, OpenRequest::KeptAlive) => OpenRequest::Unknown,
            (OpenRequest::Finished, _) | (_, OpenRequest::Finished) => OpenRequest::Finished,
            _ if has_goaway => OpenRequest::Finished,
            // The server's timeout for reading a request may have expired during a long delay.
            _ if accepts_for > RESPONSE_TIMEOUT => OpenRequest::Unknown,
            (OpenRequest::Cut | OpenRequest::Unknown, _) => of_body,
        };
        HeldConnections { request, closes_idle: self.idle.map(|idle| idle.is_closed || has_goaway) }
    }
}

/// Sends the rest of a request, and then further requests while the server responds.
async fn complete(connection: Option<Connection>, request: &[u8]) -> OpenRequest {
    let Some(mut connection) = connection else { return OpenRequest::Unknown };
    let withheld = std::mem::take(&mut connection.withheld);
    connection.exchange(&withheld, RESPONSE_TIMEOUT).await;
    if !connection.has_response() {
        return if connection.is_closed { OpenRequest::Cut } else { OpenRequest::Unknown };
    }
    for _ in 0..FURTHER_REQUESTS {
        connection.exchange(request, EARLY_RESPONSE_TIMEOUT).await;
        if connection.is_closed || !connection.has_response() {
            return OpenRequest::Finished;
        }
    }
    OpenRequest::KeptAlive
}

impl Connection {
    /// Connects, sends the first `sent` bytes of `message`, and receives for up to `wait`. Returns `None` if the server
    /// refuses or closes the connection.
    async fn open(address: SocketAddr, message: &[u8], sent: usize, wait: Duration) -> Option<Self> {
        let stream = timeout(RESPONSE_TIMEOUT, ports::connect(address)).await.ok()?.ok()?;
        let (first, withheld) = message.split_at_checked(sent)?;
        let mut connection = Self { stream, withheld: withheld.to_vec(), received: Vec::new(), is_closed: false };
        connection.exchange(first, wait).await;
        (!connection.is_closed).then_some(connection)
    }

    async fn exchange(&mut self, bytes: &[u8], wait: Duration) {
        self.received.clear();
        // A response may have arrived before the connection was closed, so read even if writing fails.
        self.is_closed |= matches!(timeout(wait, self.stream.write_all(bytes)).await, Ok(Err(_)));
        self.receive(wait).await;
    }

    /// Waits for data for up to `wait`, and reads until the server is silent.
    async fn receive(&mut self, mut wait: Duration) {
        let limit = wait + EARLY_RESPONSE_TIMEOUT;
        let reading = async {
            let mut buffer = vec![0; MAX_RECEIVED];
            while let Ok(read) = timeout(wait, self.stream.read(&mut buffer)).await {
                let Ok(length @ 1..) = read else { return true };
                self.received.extend(&buffer[..length.min(MAX_RECEIVED - self.received.len())]);
                wait = SILENCE;
            }
            false
        };
        // An endless response leaves its connection open.
        let has_closed = timeout(limit, reading).await.unwrap_or(false);
        self.is_closed |= has_closed;
    }

    fn has_response(&self) -> bool {
        self.received.starts_with(b"HTTP/1.")
    }
}

/// Returns the HTTP/1.1 request of a load.
fn request(load: &Load, body: Option<&str>) -> Vec<u8> {
    let method = load.method.as_deref().unwrap_or("GET").to_ascii_uppercase();
    let mut headers = vec![("Host", load.host.clone())];
    if let Some(body) = body {
        // Many frameworks read a JSON body before they call the app.
        headers.extend([("Content-Type", "application/json".to_owned()), ("Content-Length", body.len().to_string())]);
    }
    headers.retain(|(name, _)| !load.headers.keys().any(|stated| stated.eq_ignore_ascii_case(name)));
    headers.extend(load.headers.iter().map(|(name, value)| (name.as_str(), value.clone())));
    let lines: Vec<String> = headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
    format!("{method} {} HTTP/1.1\r\n{}\r\n{}", load.path, lines.concat(), body.unwrap_or_default()).into_bytes()
}

/// Whether HTTP/2 frames include a `GOAWAY`.
fn has_goaway(mut frames: &[u8]) -> bool {
    while let Some((&[high, middle, low, kind, ..], rest)) = frames.split_first_chunk::<9>() {
        if kind == GOAWAY {
            return true;
        }
        frames = rest.get(u32::from_be_bytes([0, high, middle, low]) as usize..).unwrap_or_default();
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stated_headers_replace_the_default_ones() {
        let headers = [("host".to_owned(), "shop".to_owned())].into();
        let load = Load { host: "web".to_owned(), method: Some("put".to_owned()), headers, ..Load::new("web", 1) };
        assert_eq!(
            String::from_utf8(request(&load, Some("[]"))).unwrap(),
            "PUT / HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: 2\r\nhost: shop\r\n\r\n[]"
        );
    }

    #[test]
    fn goaway_is_found_only_at_the_start_of_a_frame() {
        let goaway = b"\0\0\x08\x07\0\0\0\0\0";
        assert!(has_goaway(&[&b"\0\0\x01\x04\0\0\0\0\0x"[..], goaway].concat()));
        assert!(!has_goaway(&[&b"\0\0\x09\x04\0\0\0\0\0"[..], goaway].concat()));
        assert!(!has_goaway(b"\xff\xff\xff\x04\0\0\0\0\0"));
    }
}
