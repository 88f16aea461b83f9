//! Calls a user's webhook over HTTPS, by URL or through a Service in the cluster.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use http::header::{CONTENT_TYPE, HOST};
use http::{Method, Request, Uri};
use http_body_util::{BodyExt, Full, Limited};
use serde_json::Value;
use squall_api::apiextensions::v1::{ServiceReference, WebhookClientConfig};
use squall_api::timing::later;
use squall_api::{Kind, Object};
use squall_server::tls;
use squall_server::transport;
use tokio::time::{Instant, timeout_at};

use crate::keys;
use crate::registry::{Registry, decode_stored};

/// The maximum size of a response. Converted objects may be larger than the originals.
const MAX_RESPONSE_BYTES: usize = 64 << 20;

/// The error text that Go's HTTP client, and therefore Kubernetes, reports for a timeout.
const DEADLINE_EXCEEDED: &str = "context deadline exceeded";

/// The resolved location of a webhook.
struct Target {
    /// The server name to verify in the certificate.
    name: String,
    address: SocketAddr,
    path: String,
}

impl Target {
    /// Formats an error as Kubernetes' HTTP client does.
    fn format_error(&self, error: &dyn std::fmt::Display) -> String {
        format!("Post \"https://{}:{}{}\": {error}", self.name, self.address.port(), self.path)
    }
}

/// Posts a document to a webhook and returns the response body. The error is a message for the client.
pub async fn call(
    registry: &Registry,
    client: &WebhookClientConfig,
    timeout: Duration,
    document: &Value,
) -> Result<Bytes, String> {
    let deadline = later(Instant::now(), timeout);
    let mut target = match (&client.url, &client.service) {
        (Some(url), _) => {
            let found = timeout_at(deadline, resolve_url(url)).await;
            found.unwrap_or_else(|_| Err(format!("Post {url:?}: {DEADLINE_EXCEEDED}")))?
        }
        (None, Some(service)) => resolve_service(registry, service)?,
        (None, None) => return Err("the webhook has neither a URL nor a service".to_owned()),
    };
    // As in Kubernetes, the timeout is passed to the webhook.
    target.path = with_timeout_param(&target.path, timeout);
    let result = timeout_at(deadline, post(registry, &target, &client.ca_bundle, document)).await;
    result.unwrap_or_else(|_| Err(target.format_error(&DEADLINE_EXCEEDED)))
}

/// Appends the timeout to a path, for example `/validate?timeout=10s`. As in Kubernetes, empty, `.` and `..` segments
/// are resolved first.
fn with_timeout_param(path: &str, timeout: Duration) -> String {
    let (path, query) = path.split_once('?').unwrap_or((path, ""));
    let mut parts = Vec::new();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            part => parts.push(part),
        }
    }
    let separator = if query.is_empty() { "" } else { "&" };
    format!("/{}?{query}{separator}timeout={timeout:?}", parts.join("/"))
}

async fn post(registry: &Registry, target: &Target, ca: &[u8], document: &Value) -> Result<Bytes, String> {
    let problem = |error: &dyn std::fmt::Display| target.format_error(error);
    let stream = registry.network().gateway().dial(target.address).await.map_err(|error| problem(&error))?;
    let stream = tls::handshake(stream, &target.name, ca).await.map_err(|error| problem(&error))?;
    let (mut sender, connection) =
        transport::http1_client(transport::boxed(stream)).await.map_err(|error| problem(&error))?;
    let request = Request::builder()
        .method(Method::POST)
        .uri(&target.path)
        .header(HOST, &target.name)
        .header(CONTENT_TYPE, "application/json")
        .body(Full::new(Bytes::from(document.to_string())))
        .map_err(|error| problem(&error))?;
    let exchange = async {
        let response = sender.send_request(request).await.map_err(|error| problem(&error))?;
        if !response.status().is_success() {
            return Err(problem(&format!("the server responded with {}", response.status())));
        }
        let body =
            Limited::new(response.into_body(), MAX_RESPONSE_BYTES).collect().await.map_err(|error| problem(&error))?;
        Ok(body.to_bytes())
    };
    tokio::pin!(exchange);
    // Drive the connection until the response is complete.
    tokio::select! {
        response = &mut exchange => response,
        closed = connection => match closed {
            Ok(()) => exchange.await,
            Err(error) => Err(problem(&error)),
        },
    }
}

async fn resolve_url(url: &str) -> Result<Target, String> {
    let uri: Uri = url.parse().map_err(|error| format!("{url}: {error}"))?;
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']).to_owned();
    let port = uri.port_u16().unwrap_or(443);
    let found = lookup_host(&host, port).await;
    let address = found.map_err(|error| format!("{url}: {error}"))?.ok_or_else(|| format!("{url}: no such host"))?;
    let path = uri.path_and_query().map_or("/", |path| path.as_str()).to_owned();
    Ok(Target { name: host, address, path })
}

/// Returns the first address of a host. A simulation resolves no names.
async fn lookup_host(host: &str, port: u16) -> io::Result<Option<SocketAddr>> {
    if squall_platform::is_simulated() {
        return Ok(host.parse().ok().map(|ip| SocketAddr::new(ip, port)));
    }
    Ok(tokio::net::lookup_host((host, port)).await?.next())
}

fn resolve_service(registry: &Registry, service: &ServiceReference) -> Result<Target, String> {
    let ServiceReference { namespace, name, .. } = service;
    let missing = || format!("service {name:?} not found");
    let state = registry.member().view().state();
    let entry = state.get(&keys::object(Kind::Service, namespace, name)).ok_or_else(missing)?;
    let Ok(Object::Service(found)) = decode_stored(Kind::Service, entry) else { return Err(missing()) };
    let port = u16::try_from(service.port.unwrap_or(443)).map_err(|error| error.to_string())?;
    let address = found.spec.cluster_ip.parse().map_err(|_| format!("service {name:?} has no address"))?;
    let path = service.path.clone().unwrap_or_else(|| "/".to_owned());
    Ok(Target { name: format!("{name}.{namespace}.svc"), address: SocketAddr::new(address, port), path })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeout_is_appended_to_cleaned_path() {
        for (path, seconds, expected) in [
            ("/", 10, "/?timeout=10s"),
            ("/review", 1, "/review?timeout=1s"),
            ("/a?b=c", 30, "/a?b=c&timeout=30s"),
            ("//a//b/", 1, "/a/b?timeout=1s"),
            ("/a/./../b", 1, "/b?timeout=1s"),
        ] {
            assert_eq!(with_timeout_param(path, Duration::from_secs(seconds)), expected);
        }
    }

    #[test]
    fn error_includes_request_url() {
        let address = SocketAddr::from(([127, 0, 0, 9], 443));
        let target = Target { name: "a.b.svc".to_owned(), address, path: "/x?timeout=1s".to_owned() };
        let expected = "Post \"https://a.b.svc:443/x?timeout=1s\": context deadline exceeded";
        assert_eq!(target.format_error(&DEADLINE_EXCEEDED), expected);
    }
}
