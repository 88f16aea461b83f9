//! TLS for all connections. Every server presents a certificate signed by the cluster's CA. A client can authenticate
//! with such a certificate too.

use std::io;
use std::path::Path;
use std::sync::Arc;

use crate::flags::TlsFlags;
use crate::identity::Caller;
use crate::links::LinkStream;
use crate::transport::Duplex;
pub use crate::trust::{CertificateListVerifier, InsecureVerifier};
use anyhow::Context;
use squall_platform::net::TcpStream;
use tokio_rustls::client::TlsStream;
pub use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tonic::transport::{Certificate, ClientTlsConfig, Identity};

/// The name in every apiserver's certificate, regardless of its address.
pub const SERVER_NAME: &str = "apiserver.squall";

/// Returns the configuration of a server that speaks HTTP/2 and HTTP/1.1. It accepts clients without a certificate as
/// anonymous and rejects certificates of another CA.
pub fn server(files: &TlsFlags) -> anyhow::Result<ServerConfig> {
    let verifier = WebPkiClientVerifier::builder(Arc::new(roots(files)?)).allow_unauthenticated().build()?;
    let (chain, key) = chain(files)?;
    let mut config = ServerConfig::builder()
        .with_client_cert_verifier(verifier)
        .with_single_cert(chain, key)
        .with_context(|| format!("{} and {} do not match", files.cert.display(), files.key.display()))?;
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(config)
}

/// Returns the configuration of a client of apiservers.
pub fn client(files: &TlsFlags) -> anyhow::Result<ClientTlsConfig> {
    Ok(kubelet_client(files)?.domain_name(SERVER_NAME))
}

/// Returns the caller that a client's certificate names.
pub fn caller(files: &TlsFlags) -> anyhow::Result<Option<Caller>> {
    Ok(Caller::of_pem(&read(&files.cert)?))
}

/// Returns the configuration of a client that connects to kubelets. A kubelet's certificate is verified against the
/// kubelet's address.
pub fn kubelet_client(files: &TlsFlags) -> anyhow::Result<ClientTlsConfig> {
    let identity = Identity::from_pem(read(&files.cert)?, read(&files.key)?);
    Ok(ClientTlsConfig::new().identity(identity).ca_certificate(Certificate::from_pem(read(&files.ca)?)))
}

/// Performs a TLS handshake with a user's server, whose certificate must have this `name` and be signed by one of the
/// PEM certificates in `ca`.
///
/// # Errors
/// If `ca` has no valid certificate, or the server's certificate does not verify.
pub async fn handshake(stream: LinkStream, name: &str, ca: &[u8]) -> io::Result<TlsStream<LinkStream>> {
    Client::new(ca, None).map_err(|error| invalid(&error))?.handshake(stream, name).await
}

fn invalid(error: &dyn std::fmt::Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, error.to_string())
}

/// A TLS client for servers that users run, such as webhooks.
pub struct Client(TlsConnector);

impl Client {
    /// Creates a client that trusts the CAs in `ca`, with an optional client certificate and key. All are in PEM
    /// format.
    ///
    /// # Errors
    /// If a certificate or the key is invalid.
    pub fn new(ca: &[u8], identity: Option<(Vec<u8>, Vec<u8>)>) -> anyhow::Result<Self> {
        let trust = Arc::new(CertificateListVerifier::of(ca)?);
        let config = ClientConfig::builder().dangerous().with_custom_certificate_verifier(trust);
        let config = match identity {
            Some((certificate, key)) => {
                let chain = CertificateDer::pem_slice_iter(&certificate).collect::<Result<_, _>>()?;
                config.with_client_auth_cert(chain, PrivateKeyDer::from_pem_slice(&key)?)?
            }
            None => config.with_no_client_auth(),
        };
        Ok(Self(TlsConnector::from(Arc::new(config))))
    }

    /// Creates a client that does not verify the server's certificate.
    #[must_use]
    pub fn insecure() -> Self {
        let config = ClientConfig::builder();
        let trust = Arc::new(InsecureVerifier(config.crypto_provider().clone()));
        let config = config.dangerous().with_custom_certificate_verifier(trust).with_no_client_auth();
        Self(TlsConnector::from(Arc::new(config)))
    }

    /// Performs a TLS handshake with a server whose certificate must have this `name`.
    ///
    /// # Errors
    /// If the server's certificate does not verify.
    pub async fn handshake<S: Duplex>(&self, stream: S, name: &str) -> io::Result<TlsStream<S>> {
        let name = ServerName::try_from(name.to_owned()).map_err(|error| invalid(&error))?;
        self.0.connect(name, stream).await
    }
}

/// The server side of a TLS connection.
pub type ServerStream = tokio_rustls::server::TlsStream<TcpStream>;

/// A TLS acceptor for a user's server. It does not request client certificates.
pub struct Server(TlsAcceptor);

impl Server {
    /// Creates an acceptor from a PEM certificate and key.
    ///
    /// # Errors
    /// If either is invalid, or they do not match.
    pub fn new(certificate: &[u8], key: &[u8]) -> anyhow::Result<Self> {
        let chain = CertificateDer::pem_slice_iter(certificate).collect::<Result<_, _>>()?;
        let config = ServerConfig::builder().with_no_client_auth();
        Ok(Self(TlsAcceptor::from(Arc::new(config.with_single_cert(chain, PrivateKeyDer::from_pem_slice(key)?)?))))
    }

    /// Performs the server side of a TLS handshake.
    ///
    /// # Errors
    /// If the client does not speak TLS, or does not trust the certificate.
    pub async fn handshake(&self, stream: TcpStream) -> io::Result<ServerStream> {
        self.0.accept(stream).await
    }
}

/// Returns the CA certificate as PEM text.
pub fn ca_text(files: &TlsFlags) -> anyhow::Result<String> {
    String::from_utf8(read(&files.ca)?).with_context(|| format!("{} is not UTF-8", files.ca.display()))
}

fn roots(files: &TlsFlags) -> anyhow::Result<RootCertStore> {
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(&read(&files.ca)?) {
        let certificate = certificate.with_context(|| format!("{} is not a certificate", files.ca.display()))?;
        roots.add(certificate).with_context(|| format!("{} is not a CA certificate", files.ca.display()))?;
    }
    Ok(roots)
}

fn chain(files: &TlsFlags) -> anyhow::Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)> {
    let chain = CertificateDer::pem_slice_iter(&read(&files.cert)?).collect::<Result<_, _>>();
    let chain = chain.with_context(|| format!("{} is not a certificate", files.cert.display()))?;
    let key = PrivateKeyDer::from_pem_slice(&read(&files.key)?);
    Ok((chain, key.with_context(|| format!("{} is not a private key", files.key.display()))?))
}

/// Reads a private key (PEM), as PKCS #8 in DER.
pub fn key_der(path: &Path) -> anyhow::Result<Vec<u8>> {
    let key = PrivateKeyDer::from_pem_slice(&read(path)?);
    let key = key.with_context(|| format!("{} is not a private key", path.display()))?;
    Ok(key.secret_der().to_vec())
}

fn read(path: &Path) -> anyhow::Result<Vec<u8>> {
    crate::files::bytes(path).with_context(|| format!("reading {}", path.display()))
}
