//! The dynamic behavior of simulated servers that imitate agnhost, the Kubernetes test image: handling non-HTTP
//! clients, serving admission reviews, and dialing other pods.

use std::future::pending;
use std::time::Duration;

use http_body_util::{BodyExt, Limited};
use hyper::Request;
use hyper::body::Incoming;
use serde_json::json;
use squall_platform::net::TcpStream;
use squall_server::tls;
use squall_sim_shell::environment::Environment;
use squall_sim_shell::files::Files;
use squall_sim_shell::network::{Connection, PodNetwork};
use squall_sim_shell::tools::http::send_request;
use squall_sim_shell::value::bytes_of;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::program::TlsIdentity;
use super::reviews;
use super::site::Site;

/// The response of a Go HTTP server to a malformed request.
const NOT_HTTP: &[u8] =
    b"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n\
                          400 Bad Request";
/// The first byte of a TLS handshake.
const HANDSHAKE: u8 = 0x16;
/// The maximum size of a review request.
const MAX_REVIEW_BYTES: usize = 4 << 20;
/// The maximum number of tries in one `/dial` request. The next constant is the timeout of each try.
const MAX_TRIES: usize = 100;
const DIAL_TIMEOUT: Duration = Duration::from_secs(5);

/// The protocol that a client's first bytes indicate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClientProtocol {
    /// An HTTP method name.
    Http,
    /// A TLS handshake.
    Tls,
    /// Any other protocol.
    Other,
}

/// Detects the client's protocol without consuming any bytes.
pub async fn detect_protocol(stream: &TcpStream) -> ClientProtocol {
    let mut start = [0; 16];
    let count = stream.peek(&mut start).await.unwrap_or(0);
    protocol_of(start.get(..count).unwrap_or_default())
}

fn protocol_of(start: &[u8]) -> ClientProtocol {
    match start.iter().find(|byte| !byte.is_ascii_uppercase()) {
        Some(b' ') | None => ClientProtocol::Http,
        Some(&HANDSHAKE) => ClientProtocol::Tls,
        Some(_) => ClientProtocol::Other,
    }
}

/// Rejects a client that speaks an unsupported protocol.
pub async fn reject(mut stream: TcpStream) {
    // Read the request first, because closing with unread data would reset the connection before the response arrives.
    drop(stream.read(&mut [0; 512]).await);
    drop(stream.write_all(NOT_HTTP).await);
}

/// Performs a TLS handshake with the container's certificate. Returns `None` on failure.
pub async fn accept_tls(stream: TcpStream, files: &Files, identity: Option<&TlsIdentity>) -> Option<tls::ServerStream> {
    let read = |path: &str| files.seen_from("/").read(path).ok().map(|value| bytes_of(&value.text).into_owned());
    let identity = identity?;
    let server = tls::Server::new(&read(&identity.certificate)?, &read(&identity.key)?).ok()?;
    server.handshake(stream).await.ok()
}

/// Handles a request that needs a computed response. Returns `None` for any other request.
pub async fn respond(site: Site, request: Request<Incoming>, environment: &Environment) -> Option<String> {
    let path = request.uri().path().to_owned();
    match site {
        Site::Netexec if path == "/dial" => {
            Some(dial(request.uri().query().unwrap_or_default(), environment.network.as_ref()).await)
        }
        Site::Webhook if path != "/readyz" => {
            let body = Limited::new(request.into_body(), MAX_REVIEW_BYTES).collect().await.ok()?.to_bytes();
            let review = serde_json::from_slice(&body).ok()?;
            if path == reviews::SLOW_PATH {
                tokio::time::sleep(environment.real_duration(reviews::DELAY_MILLIS)).await;
            }
            match reviews::respond(&path, &review) {
                Some(response) => Some(response.to_string()),
                None => pending().await,
            }
        }
        _ => None,
    }
}

/// Implements `/dial`: sends requests to another pod and returns its responses. Example query:
/// `request=hostname&protocol=http&host=127.0.0.9&port=80&tries=1`.
async fn dial(query: &str, network: &dyn PodNetwork) -> String {
    let option = |name: &str| query.split('&').find_map(|part| part.strip_prefix(name)?.strip_prefix('='));
    let host = option("host").unwrap_or_default();
    let port = option("port").and_then(|port| port.parse().ok());
    let path = format!("/{}", percent_decode(option("request").unwrap_or_default()));
    let tries = option("tries").and_then(|tries| tries.parse().ok()).unwrap_or(1).min(MAX_TRIES);
    let mut responses = Vec::new();
    let mut errors = Vec::new();
    for _ in 0..tries {
        let result = match (option("protocol").unwrap_or("http"), port) {
            ("http", Some(port)) => fetch(network, host, port, &path).await,
            _ => Err("only HTTP is simulated".to_owned()),
        };
        match result {
            Ok(text) => responses.push(text),
            Err(problem) => errors.push(problem),
        }
    }
    json!({"responses": responses, "errors": errors}).to_string()
}

/// Percent-decodes a query value, such as `echo%3Fmsg%3Dhi`.
fn percent_decode(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        match part.get(..2).and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
            Some(byte) => {
                bytes.push(byte);
                bytes.extend(part.bytes().skip(2));
            }
            None => bytes.extend(part.bytes()),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

async fn fetch(network: &dyn PodNetwork, host: &str, port: u16, path: &str) -> Result<String, String> {
    let Connection::Open(stream, _) = network.connect(host, port, DIAL_TIMEOUT).await else {
        return Err(format!("Get \"http://{host}:{port}{path}\": connection refused"));
    };
    let request =
        Request::get(path).header("host", format!("{host}:{port}")).header("user-agent", "Go-http-client/1.1");
    let response = send_request(stream, request).await;
    response.map(|response| response.body).ok_or_else(|| format!("Get \"http://{host}:{port}{path}\": EOF"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::network::Network;

    #[test]
    fn protocol_is_detected_from_first_bytes() {
        for (start, expected) in [
            (&b"GET / HTTP/1.1\r\n"[..], ClientProtocol::Http),
            (b"GE", ClientProtocol::Http),
            (b"", ClientProtocol::Http),
            (b"\x16\x03\x01", ClientProtocol::Tls),
            (b"hostName\n", ClientProtocol::Other),
            (b"PING\r\n", ClientProtocol::Other),
        ] {
            assert_eq!(protocol_of(start), expected, "{start:?}");
        }
    }

    #[test]
    fn query_values_are_percent_decoded() {
        assert_eq!(percent_decode("echo%3Fmsg%3Dhi"), "echo?msg=hi");
        assert_eq!([percent_decode("hostname"), percent_decode("%"), percent_decode("a%zz")], ["hostname", "", "azz"]);
    }

    #[tokio::test]
    async fn dial_reports_unreachable_pod_as_error() {
        let text = dial("request=hostname&protocol=http&host=web&port=80&tries=2", &Network::for_test()).await;
        let response: serde_json::Value = serde_json::from_str(&text).unwrap();
        assert_eq!(response["responses"], json!([]));
        assert_eq!(response["errors"].as_array().map(Vec::len), Some(2));
    }
}
