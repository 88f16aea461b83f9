//! Downloads manifests from a web server on the local machine.

use std::net::SocketAddr;
use std::time::Duration;

use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::{Request, Uri};
use squall_api::encoding;
use squall_server::transport;
use tokio::net::TcpStream;

use crate::failure::Failure;

const TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum response size.
const MAX_BYTES: usize = 8 << 20;

/// Downloads the text at a URL. Only plain HTTP to this machine is allowed.
pub async fn text(url: &str) -> Result<String, Failure> {
    let failure = |problem: &str| Failure::error(format!("unable to read URL {url:?}, {problem}"));
    let uri: Uri = url.parse().map_err(|error: hyper::http::uri::InvalidUri| failure(&error.to_string()))?;
    if uri.scheme_str() != Some("http") {
        return Err(failure("only http:// is supported"));
    }
    let authority = (uri.host().unwrap_or_default(), uri.port_u16().unwrap_or(80));
    let mut addresses = tokio::net::lookup_host(authority).await.map_err(|error| failure(&error.to_string()))?;
    let local = addresses.find(|address: &SocketAddr| address.ip().is_loopback());
    let local = local.ok_or_else(|| failure("only addresses of this machine are allowed"))?;
    match tokio::time::timeout(TIMEOUT, fetch(local, &uri)).await {
        Ok(Ok(text)) => Ok(text),
        Ok(Err(error)) => Err(failure(&format!("{error:#}"))),
        Err(_) => Err(failure("the request timed out")),
    }
}

async fn fetch(address: SocketAddr, uri: &Uri) -> anyhow::Result<String> {
    let stream = transport::boxed(TcpStream::connect(address).await?);
    let (mut sender, connection) = transport::http1_client(stream).await?;
    // The connection task ends with the response. Connection errors surface through the response.
    tokio::spawn(connection);
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    let host = uri.authority().map_or("", |authority| authority.as_str());
    let request = Request::get(path).header("host", host).body(Full::<Bytes>::default())?;
    let response = sender.send_request(request).await?;
    anyhow::ensure!(response.status().is_success(), "server reported {}", response.status());
    let body = Limited::new(response.into_body(), MAX_BYTES).collect().await.map_err(|error| anyhow::anyhow!(error))?;
    encoding::text(&body.to_bytes()).map_err(anyhow::Error::msg)
}
