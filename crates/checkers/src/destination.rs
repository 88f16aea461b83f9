//! The destination of client requests: an address, a host name and a path.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::Context;
use bytes::Bytes;
use http_body_util::{BodyExt, Empty};
use hyper::header::{CONNECTION, HOST, HeaderValue};
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use squall_platform::net::TcpStream;
use squall_referee::evidence::FailureMode;
use squall_server::privileged_ports;

/// The timeout of a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Resolves the address for a request. Returns `None` if there is currently no address.
type Resolve = Arc<dyn Fn() -> Option<SocketAddr> + Send + Sync>;

/// The error of a failed request.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{message}")]
pub struct RequestError {
    /// The local and remote address of the connection, or `None` if no connection was established.
    pub connection: Option<(SocketAddr, SocketAddr)>,
    /// How the request failed.
    pub mode: FailureMode,
    /// The error that the client saw.
    pub message: String,
}

/// The address, host and path to which requests are sent.
#[derive(Clone)]
pub struct Destination {
    resolve: Resolve,
    host: String,
    path: String,
}

impl From<SocketAddr> for Destination {
    fn from(address: SocketAddr) -> Self {
        Self::new(move || Some(address), &address.to_string(), "/")
    }
}

impl Destination {
    /// Creates a destination for `path` on `host`. Each request resolves its address again, as with cluster DNS.
    pub fn new(resolve: impl Fn() -> Option<SocketAddr> + Send + Sync + 'static, host: &str, path: &str) -> Self {
        Self { resolve: Arc::new(resolve), host: host.to_owned(), path: path.to_owned() }
    }

    /// Sends one request on a new connection. Any status other than 2xx is an error.
    pub async fn get(&self) -> Result<String, RequestError> {
        let connection = OnceLock::new();
        let (mode, message) = match tokio::time::timeout(REQUEST_TIMEOUT, self.exchange(&connection)).await {
            Ok(Ok((status, body))) if status.is_success() => return Ok(body),
            Ok(Ok((status, body))) => {
                let line = body.lines().next().unwrap_or_default();
                (FailureMode::ErrorResponse { pod: pod_name(line) }, format!("HTTP {status}: {line}"))
            }
            Ok(Err(error)) => (FailureMode::ConnectionError, format!("{error:#}")),
            Err(_) => (FailureMode::Timeout, format!("no response within {REQUEST_TIMEOUT:?}")),
        };
        Err(RequestError { connection: connection.into_inner(), mode, message })
    }

    async fn exchange(&self, connection: &OnceLock<(SocketAddr, SocketAddr)>) -> anyhow::Result<(StatusCode, String)> {
        let address = (self.resolve)().with_context(|| format!("{} has no address", self.host))?;
        let on_local_address = |local| {
            connection.get_or_init(|| (local, address));
        };
        // Nodes record failed connections by the local address, so it later identifies the pod that received this one.
        let connect = |address| TcpStream::connect_and_report(address, on_local_address);
        let stream = privileged_ports::connect_with(address, connect).await?;
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        let request =
            Request::get(&self.path).header(HOST, &self.host).header(CONNECTION, HeaderValue::from_static("close"));
        let receive = async {
            let response = sender.send_request(request.body(Empty::<Bytes>::new())?).await?;
            let status = response.status();
            let body = response.into_body().collect().await?.to_bytes();
            Ok((status, String::from_utf8_lossy(&body).trim_end().to_owned()))
        };
        let drive = async {
            // An error of the connection also fails the request.
            drop(connection.await);
            std::future::pending().await
        };
        tokio::select! {
            biased;
            response = receive => response,
            never = drive => never,
        }
    }
}

/// Returns the pod name in a line of a response. The responses of simulated images contain text such as `This is pod
/// kubia-x`.
fn pod_name(line: &str) -> Option<String> {
    let (_, rest) = line.split_once("pod ")?;
    rest.split_whitespace().next().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use squall_platform::net::TcpListener;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn request_uses_host_and_path() {
        let listener = TcpListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = listener.local_addr().unwrap();
        let serving = squall_platform::task::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut request = vec![0; 1_000];
            let read = stream.read(&mut request).await.unwrap();
            stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\nyes").await.unwrap();
            String::from_utf8(request[..read].to_vec()).unwrap()
        });
        let shop = Destination::new(move || Some(address), "shop.example.com", "/cart?id=1");
        assert_eq!(shop.get().await.unwrap(), "yes");
        let request = serving.await.unwrap();
        assert!(request.starts_with("GET /cart?id=1 HTTP/1.1\r\nhost: shop.example.com\r\n"), "{request}");
        let nowhere = Destination::new(|| None, "web", "/");
        let error = nowhere.get().await.unwrap_err();
        assert_eq!(error.to_string(), "web has no address");
        assert_eq!(error.mode, FailureMode::ConnectionError);
    }

    #[tokio::test]
    async fn error_response_names_its_pod_if_possible() {
        for (body, pod) in [("Failed! This is pod kubia-x", Some("kubia-x")), ("no", None)] {
            let listener = TcpListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
            let destination = Destination::from(listener.local_addr().unwrap());
            let serve = async {
                let (mut stream, _) = listener.accept().await.unwrap();
                assert!(stream.read(&mut [0; 1_000]).await.unwrap() > 0);
                let response = format!("HTTP/1.1 500 Failed\r\ncontent-length: {}\r\n\r\n{body}", body.len());
                stream.write_all(response.as_bytes()).await.unwrap();
            };
            let (response, ()) = tokio::join!(destination.get(), serve);
            let error = response.unwrap_err();
            assert_eq!(error.to_string(), format!("HTTP 500 Internal Server Error: {body}"));
            assert_eq!(error.mode, FailureMode::ErrorResponse { pod: pod.map(str::to_owned) });
        }
    }

    #[tokio::test]
    async fn connect_reports_local_address_after_immediate_reset() {
        let listener = TcpListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
        let mut local_address = None;
        let mut connecting = Box::pin(TcpStream::connect_and_report(listener.local_addr().unwrap(), |local| {
            local_address = Some(local);
        }));
        assert!(futures_util::poll!(&mut connecting).is_pending());
        let (stream, from) = listener.accept().await.unwrap();
        stream.set_zero_linger().unwrap();
        drop(stream);
        drop(connecting.await);
        assert_eq!(local_address, Some(from));
    }
}
