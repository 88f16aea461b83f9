//! An HTTP client that connects as kubectl does: through any proxy, and with HTTP/2.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::header::USER_AGENT;
use http::{HeaderMap, HeaderValue, Request, Response, Uri};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full};
use hyper_rustls::{
    DefaultServerNameResolver, FixedServerNameResolver, HttpsConnector, MaybeHttpsStream, ResolveServerName,
};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use percent_encoding::percent_decode_str;
use squall_client::Trust;
use tokio::net::TcpStream;
use tokio_rustls::rustls::ClientConfig;
use tower::timeout::Timeout;
use tower::util::BoxCloneSyncService;
use tower::{BoxError, Service, ServiceExt};
use tower_http::decompression::Decompression;
use url::Url;

use crate::proxy;
use crate::tls::{self, Identity};

/// The time limit for opening a connection, including the handshakes with the proxy and the server.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// A silent connection is probed after this long, so that a watch notices a dead server.
const KEEPALIVE: Duration = Duration::from_secs(30);

/// The body of a response, after decompression.
pub type Body = UnsyncBoxBody<Bytes, io::Error>;

/// Opens connections of the type `S`.
type Connector<S> = BoxCloneSyncService<Uri, S, BoxError>;
/// A connection to the server, before its TLS handshake. It is already encrypted if it goes through an HTTPS proxy.
type Route = MaybeHttpsStream<TokioIo<TcpStream>>;

/// The settings for all requests to one server.
#[derive(Default)]
pub struct Server {
    /// The path of each request is appended to this URL.
    pub url: String,
    /// The name in the server's certificate, if it is not the host of the URL.
    pub tls_name: Option<String>,
    pub headers: HeaderMap,
    pub disable_compression: bool,
}

/// A pool of connections to one server.
pub struct HttpClient {
    server: Server,
    pool: Client<Connector<MaybeHttpsStream<Route>>, Full<Bytes>>,
}

impl HttpClient {
    /// Returns a client that connects on first use.
    pub fn new(
        mut server: Server,
        trust: &Trust,
        identity: Option<&Identity>,
        proxy: Option<&Url>,
    ) -> anyhow::Result<Self> {
        server.headers.insert(USER_AGENT, HeaderValue::from_static(concat!("squall/", env!("CARGO_PKG_VERSION"))));
        let mut tls = tls::client_config(trust, identity)?;
        let route = route(proxy, &tls)?;
        // With HTTP/2, concurrent requests share one handshake.
        tls.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        let name: Arc<dyn ResolveServerName + Send + Sync> = match server.tls_name.clone() {
            Some(name) => Arc::new(FixedServerNameResolver::new(name.try_into().context("invalid tls-server-name")?)),
            None => Arc::new(DefaultServerNameResolver::default()),
        };
        let connector = boxed(Timeout::new(HttpsConnector::new(route, tls, false, name), CONNECT_TIMEOUT));
        let pool = Client::builder(TokioExecutor::new())
            .timer(TokioTimer::new())
            .http2_keep_alive_interval(KEEPALIVE)
            .build(connector);
        Ok(Self { server, pool })
    }

    /// Sends a request whose URI has only a path and a query.
    pub async fn send(&self, mut request: Request<Full<Bytes>>) -> Result<Response<Body>, BoxError> {
        *request.uri_mut() = format!("{}{}", self.server.url.trim_end_matches('/'), request.uri()).parse()?;
        request.headers_mut().extend(self.server.headers.clone());
        // The pool is always ready for a request.
        let response = Decompression::new(self.pool.clone()).gzip(!self.server.disable_compression).call(request);
        Ok(response.await?.map(|body| body.map_err(io::Error::other).boxed_unsync()))
    }
}

/// Returns the value of an `Authorization` header.
pub fn basic_auth(user: &str, password: &str) -> String {
    format!("Basic {}", STANDARD.encode(format!("{user}:{password}")))
}

fn route(proxy: Option<&Url>, tls: &ClientConfig) -> anyhow::Result<Connector<Route>> {
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    tcp.set_keepalive(Some(KEEPALIVE));
    let Some(proxy) = proxy else { return Ok(boxed(tcp.map_response(Route::Http))) };

    let address: Uri = proxy::address(proxy).parse().context("invalid proxy URL")?;
    let [user, password] = [proxy.username(), proxy.password().unwrap_or_default()]
        .map(|text| percent_decode_str(text).decode_utf8_lossy().into_owned());
    if proxy.scheme().starts_with("socks") {
        let socks = SocksV5::new(address, tcp);
        let socks = if user.is_empty() { socks } else { socks.with_auth(user, password) };
        return Ok(boxed(socks.map_response(Route::Http)));
    }
    // Like kubectl, use the cluster's TLS settings for an HTTPS proxy too.
    let mut tunnel = Tunnel::new(address, HttpsConnector::from((tcp, tls.clone())));
    if !user.is_empty() {
        tunnel = tunnel.with_auth(basic_auth(&user, &password).try_into()?);
    }
    Ok(boxed(tunnel))
}

/// Erases the type of a connector, so that the HTTP client is compiled once for all kinds of proxy.
fn boxed<C>(connector: C) -> Connector<C::Response>
where
    C: Service<Uri, Future: Send + 'static, Error: Into<BoxError>> + Clone + Send + Sync + 'static,
{
    Connector::new(connector.map_err(Into::into))
}
