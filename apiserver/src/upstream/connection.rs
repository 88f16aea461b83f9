//! Sends one request to a pod over a new connection, and streams the response.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use http::StatusCode;
use http::header::{CONNECTION, HOST, TRANSFER_ENCODING, UPGRADE};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use squall_platform::task;
use squall_server::Gateway;
use squall_server::tls::{CertificateListVerifier, InsecureVerifier};
use squall_server::transport;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::client::danger::ServerCertVerifier;
use tokio_rustls::rustls::pki_types::ServerName;

use super::endpoints::PodPort;
use crate::front::fairness::Seat;
use crate::front_proxy::FrontProxy;
use crate::registry::Registry;

/// Timeout of a connection to a pod, including the TLS handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A port of a pod in this cluster.
pub struct Upstream {
    gateway: Gateway,
    address: SocketAddr,
}

/// The settings of an HTTPS connection.
pub struct Tls<'a> {
    /// The name of the server.
    pub name: String,
    /// Which server certificates are accepted.
    pub trust: Trust<'a>,
    /// The client certificate to present.
    pub identity: Option<&'a FrontProxy>,
}

/// Which server certificates are accepted.
pub enum Trust<'a> {
    /// Any certificate.
    Any,
    /// A certificate for the server's name that one of these CAs (PEM) has signed.
    Bundle(&'a [u8]),
}

impl Upstream {
    /// Fails unless the address can be that of a pod, because users can write any address into an object.
    pub fn new(registry: &Registry, PodPort { address, port }: &PodPort) -> anyhow::Result<Self> {
        let pod = address.parse::<Ipv4Addr>().ok().filter(|pod| registry.may_be_pod(*pod));
        let pod =
            pod.with_context(|| format!("address not allowed: {address} is not a pod address in this cluster"))?;
        Ok(Self { gateway: registry.network().gateway(), address: (pod, *port).into() })
    }

    /// Returns the `Host` header of requests.
    pub fn host(&self) -> String {
        if self.address.port() == 80 { self.address.ip().to_string() } else { self.address.to_string() }
    }

    /// Sends a request whose URI has only a path and a query. If the pod accepts an upgrade, the two connections are
    /// joined.
    pub async fn send(&self, tls: Option<Tls<'_>>, mut request: Request) -> anyhow::Result<Response> {
        *request.version_mut() = http::Version::HTTP_11;
        request.headers_mut().insert(HOST, self.host().parse()?);
        let wants_upgrade = request.headers().contains_key(UPGRADE);
        let client = hyper::upgrade::on(&mut request);
        let seat = request.extensions_mut().remove::<Arc<Seat>>();
        let mut sender = tokio::time::timeout(CONNECT_TIMEOUT, self.connect(tls)).await.context("connecting")??;
        let mut response = sender.send_request(request).await?;
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            ensure!(wants_upgrade, "the server switched protocols without being asked to");
            let server = hyper::upgrade::on(&mut response);
            task::spawn(async move {
                let _seat = seat;
                if let Err(error) = join(client, server).await {
                    tracing::debug!(%error, "upgraded connection failed");
                }
            });
        } else {
            for name in [CONNECTION, TRANSFER_ENCODING] {
                response.headers_mut().remove(name);
            }
        }
        Ok(response.map(Body::new))
    }

    async fn connect(&self, tls: Option<Tls<'_>>) -> anyhow::Result<SendRequest<Body>> {
        let stream = self.gateway.dial(self.address).await?;
        match tls {
            Some(tls) => start_http(tls.connector()?.connect(ServerName::try_from(tls.name)?, stream).await?).await,
            None => start_http(stream).await,
        }
    }
}

impl Tls<'_> {
    fn connector(&self) -> anyhow::Result<TlsConnector> {
        let config = ClientConfig::builder();
        let verifier: Arc<dyn ServerCertVerifier> = match self.trust {
            Trust::Any => Arc::new(InsecureVerifier(config.crypto_provider().clone())),
            Trust::Bundle(pem) => Arc::new(CertificateListVerifier::of(pem).context("reading the caBundle")?),
        };
        let config = config.dangerous().with_custom_certificate_verifier(verifier);
        let config = match self.identity {
            Some(client) => config.with_client_auth_cert(vec![client.certificate.clone()], client.key.clone_key())?,
            None => config.with_no_client_auth(),
        };
        Ok(Arc::new(config).into())
    }
}

async fn start_http(stream: impl transport::Duplex) -> anyhow::Result<SendRequest<Body>> {
    let (sender, connection) = http1::handshake(transport::boxed(stream)).await?;
    // The connection reports its errors through the response, and ends with it.
    task::spawn(connection.with_upgrades());
    Ok(sender)
}

async fn join(client: OnUpgrade, server: OnUpgrade) -> anyhow::Result<()> {
    let (client, server) = tokio::try_join!(client, server)?;
    tokio::io::copy_bidirectional(&mut TokioIo::new(client), &mut TokioIo::new(server)).await?;
    Ok(())
}
