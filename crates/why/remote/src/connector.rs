//! Builds a `kube` client that connects as kubectl does: through any proxy, and with HTTP/2.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::header::USER_AGENT;
use http::{HeaderValue, Uri};
use hyper::rt::{Read, Write};
use hyper_rustls::{DefaultServerNameResolver, FixedServerNameResolver, HttpsConnector, ResolveServerName};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::client::legacy::connect::{Connection, HttpConnector};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use kube::client::{Body, ConfigExt};
use percent_encoding::percent_decode_str;
use squall_client::Trust;
use tokio_rustls::rustls::ClientConfig;
use tower::timeout::Timeout;
use tower::{BoxError, Service, ServiceBuilder, ServiceExt};
use tower_http::decompression::DecompressionLayer;
use url::Url;

use crate::proxy;
use crate::tls::{self, Identity};

/// The time limit for opening a connection, including the handshakes with the proxy and the server.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// A silent connection is probed after this long, so that a watch notices a dead server.
const KEEPALIVE: Duration = Duration::from_secs(30);

/// Returns a client that connects on first use. `config` supplies the URL, the headers and the impersonation.
pub fn client(
    mut config: kube::Config,
    trust: &Trust,
    identity: Option<&Identity>,
    proxy: Option<&Url>,
) -> anyhow::Result<kube::Client> {
    config.headers.push((USER_AGENT, HeaderValue::from_static(concat!("squall/", env!("CARGO_PKG_VERSION")))));
    let tls = tls::client_config(trust, identity)?;
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    tcp.set_keepalive(Some(KEEPALIVE));
    let Some(proxy) = proxy else { return client_over(tcp, &config, tls) };

    let address: Uri = proxy::address(proxy).parse().context("invalid proxy URL")?;
    let [user, password] = [proxy.username(), proxy.password().unwrap_or_default()]
        .map(|text| percent_decode_str(text).decode_utf8_lossy().into_owned());
    if proxy.scheme().starts_with("socks") {
        let socks = SocksV5::new(address, tcp);
        return client_over(if user.is_empty() { socks } else { socks.with_auth(user, password) }, &config, tls);
    }
    // Like kubectl, use the cluster's TLS settings for an HTTPS proxy too.
    let mut tunnel = Tunnel::new(address, HttpsConnector::from((tcp, tls.clone())));
    if !user.is_empty() {
        tunnel = tunnel.with_auth(basic_auth(&user, &password).try_into()?);
    }
    client_over(tunnel, &config, tls)
}

/// Returns the value of an `Authorization` header.
pub fn basic_auth(user: &str, password: &str) -> String {
    format!("Basic {}", STANDARD.encode(format!("{user}:{password}")))
}

fn client_over<C>(connector: C, config: &kube::Config, mut tls: ClientConfig) -> anyhow::Result<kube::Client>
where
    C: Service<Uri> + Clone + Send + Sync + 'static,
    C::Response: Connection + Read + Write + Send + Unpin + 'static,
    C::Future: Send + 'static,
    C::Error: Into<BoxError>,
{
    // With HTTP/2, concurrent requests share one handshake.
    tls.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    let name: Arc<dyn ResolveServerName + Send + Sync> = match config.tls_server_name.clone() {
        Some(name) => Arc::new(FixedServerNameResolver::new(name.try_into().context("invalid tls-server-name")?)),
        None => Arc::new(DefaultServerNameResolver::default()),
    };
    let connector = Timeout::new(HttpsConnector::new(connector, tls, false, name), CONNECT_TIMEOUT);
    let http: Client<_, Body> = Client::builder(TokioExecutor::new())
        .timer(TokioTimer::new())
        .http2_keep_alive_interval(KEEPALIVE)
        .build(ServiceExt::<Uri>::map_future(connector, Box::pin));
    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .layer(DecompressionLayer::new().gzip(!config.disable_compression))
        .layer(config.extra_headers_layer().context("invalid impersonation")?)
        .service(http);
    Ok(kube::Client::new(service, &config.default_namespace))
}
