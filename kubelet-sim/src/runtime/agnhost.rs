//! The dynamic behavior of simulated agnhost servers: handling non-HTTP clients, serving admission reviews, and dialing
//! other pods.

use std::future::pending;
use std::time::Duration;

use http_body_util::{BodyExt, Limited};
use hyper::Request;
use hyper::body::Incoming;
use serde_json::json;
use squall_process::tls;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::files::Files;
use super::network::{Connection, Network};
use super::program::Identity;
use super::reviews;
use super::site::Site;
use super::surroundings::Surroundings;
use super::tools::http::exchanged;
use super::value::bytes_of;

/// The response of a Go HTTP server to a malformed request.
const NOT_HTTP: &[u8] =
    b"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n\
                          400 Bad Request";
/// The first byte of a TLS handshake.
const HANDSHAKE: u8 = 0x16;
/// The maximum size of a review request.
const LONGEST: usize = 4 << 20;
/// The maximum number of tries in one `/dial` request, and the timeout of each.
const MOST_TRIES: usize = 100;
const PATIENCE: Duration = Duration::from_secs(5);

/// The protocol that a client's first bytes indicate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Greeting {
    /// An HTTP method name.
    Http,
    /// A TLS handshake.
    Tls,
    /// Any other protocol.
    Other,
}

/// Detects the client's protocol without consuming any bytes.
pub async fn greeting(stream: &TcpStream) -> Greeting {
    let mut start = [0; 16];
    let count = stream.peek(&mut start).await.unwrap_or(0);
    language(start.get(..count).unwrap_or_default())
}

fn language(start: &[u8]) -> Greeting {
    match start.iter().find(|byte| !byte.is_ascii_uppercase()) {
        Some(b' ') | None => Greeting::Http,
        Some(&HANDSHAKE) => Greeting::Tls,
        Some(_) => Greeting::Other,
    }
}

/// Rejects a client that speaks an unsupported protocol.
pub async fn refuse(mut stream: TcpStream) {
    // Read the request first, because closing with unread data would reset the connection before the response arrives.
    drop(stream.read(&mut [0; 512]).await);
    drop(stream.write_all(NOT_HTTP).await);
}

/// Performs a TLS handshake with the container's certificate. Returns `None` on failure.
pub async fn secured(stream: TcpStream, files: &Files, identity: Option<&Identity>) -> Option<tls::Secured> {
    let read = |path: &str| files.seen_from("/").read(path).ok().map(|value| bytes_of(&value.text).into_owned());
    let identity = identity?;
    let server = tls::Server::new(&read(&identity.certificate)?, &read(&identity.key)?).ok()?;
    server.secured(stream).await.ok()
}

/// Handles a request that needs a computed response. Returns `None` for any other request.
pub async fn respond(site: Site, request: Request<Incoming>, place: &Surroundings) -> Option<String> {
    let path = request.uri().path().to_owned();
    match site {
        Site::Netexec if path == "/dial" => {
            Some(dialled(request.uri().query().unwrap_or_default(), &place.network).await)
        }
        Site::Webhook if path != "/readyz" => {
            let body = Limited::new(request.into_body(), LONGEST).collect().await.ok()?.to_bytes();
            let review = serde_json::from_slice(&body).ok()?;
            if path == reviews::SLOW {
                tokio::time::sleep(place.lasts(reviews::DELAY_MILLIS)).await;
            }
            match reviews::answer(&path, &review) {
                Some(answer) => Some(answer.to_string()),
                None => pending().await,
            }
        }
        _ => None,
    }
}

/// Implements `/dial`: sends requests to another pod and returns its responses. Example query:
/// `request=hostname&protocol=http&host=127.0.0.9&port=80&tries=1`.
async fn dialled(query: &str, network: &Network) -> String {
    let option = |name: &str| query.split('&').find_map(|part| part.strip_prefix(name)?.strip_prefix('='));
    let (host, port) = (option("host").unwrap_or_default(), option("port").and_then(|port| port.parse().ok()));
    let path = format!("/{}", decoded(option("request").unwrap_or_default()));
    let tries = option("tries").and_then(|tries| tries.parse().ok()).unwrap_or(1).min(MOST_TRIES);
    let (mut responses, mut errors) = (Vec::new(), Vec::new());
    for _ in 0..tries {
        let found = match (option("protocol").unwrap_or("http"), port) {
            ("http", Some(port)) => asked(network, host, port, &path).await,
            _ => Err("only HTTP is simulated".to_owned()),
        };
        match found {
            Ok(text) => responses.push(text),
            Err(problem) => errors.push(problem),
        }
    }
    json!({"responses": responses, "errors": errors}).to_string()
}

/// Percent-decodes a query value, such as `echo%3Fmsg%3Dhi`.
fn decoded(text: &str) -> String {
    let mut pieces = text.split('%');
    let mut bytes = pieces.next().unwrap_or_default().as_bytes().to_vec();
    for piece in pieces {
        match piece.get(..2).and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
            Some(byte) => {
                bytes.push(byte);
                bytes.extend(piece.bytes().skip(2));
            }
            None => bytes.extend(piece.bytes()),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

async fn asked(network: &Network, host: &str, port: u16, path: &str) -> Result<String, String> {
    let Connection::Open(stream, _) = network.connect(host, port, PATIENCE).await else {
        return Err(format!("Get \"http://{host}:{port}{path}\": connection refused"));
    };
    let request =
        Request::get(path).header("host", format!("{host}:{port}")).header("user-agent", "Go-http-client/1.1");
    let answer = exchanged(stream, request).await;
    answer.map(|answer| answer.body).ok_or_else(|| format!("Get \"http://{host}:{port}{path}\": EOF"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_is_known_by_its_first_bytes() {
        for (start, expected) in [
            (&b"GET / HTTP/1.1\r\n"[..], Greeting::Http),
            (b"GE", Greeting::Http),
            (b"", Greeting::Http),
            (b"\x16\x03\x01", Greeting::Tls),
            (b"hostName\n", Greeting::Other),
            (b"PING\r\n", Greeting::Other),
        ] {
            assert_eq!(language(start), expected, "{start:?}");
        }
    }

    #[test]
    fn questions_are_decoded() {
        assert_eq!(decoded("echo%3Fmsg%3Dhi"), "echo?msg=hi");
        assert_eq!([decoded("hostname"), decoded("%"), decoded("a%zz")], ["hostname", "", "azz"]);
    }

    #[tokio::test]
    async fn a_pod_that_cannot_be_reached_is_an_error_in_the_answer() {
        let text = dialled("request=hostname&protocol=http&host=web&port=80&tries=2", &Network::alone()).await;
        let answer: serde_json::Value = serde_json::from_str(&text).unwrap();
        assert_eq!(answer["responses"], json!([]));
        assert_eq!(answer["errors"].as_array().map(Vec::len), Some(2));
    }
}
