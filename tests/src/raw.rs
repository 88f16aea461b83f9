//! Raw connections to an apiserver, for sending requests that a well-behaved client would not send.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use squall_client::ClusterEntry;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

/// The timeout for connecting and for reading a response.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The protocol to negotiate with ALPN.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// HTTP/1.1.
    Http1,
    /// HTTP/2.
    Http2,
}

/// The client certificate to present.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Identity {
    /// No certificate.
    Anonymous,
    /// The certificate of the kubeconfig's user.
    User,
}

/// Opens connections to the first apiserver of a cluster.
#[derive(Clone)]
pub struct RawClient {
    entry: Arc<ClusterEntry>,
    address: String,
    /// Extra header lines for every request, each terminated by CRLF.
    headers: String,
}

impl RawClient {
    /// Creates a client that uses the credentials of a kubeconfig entry.
    pub fn new(entry: ClusterEntry) -> anyhow::Result<Self> {
        let address = entry.endpoints.first().and_then(|url| url.strip_prefix("https://"));
        let address = address.context("no apiserver")?.to_owned();
        Ok(Self { entry: Arc::new(entry), address, headers: String::new() })
    }

    /// Returns a copy that adds a header line, such as `Impersonate-User: eve`, to every request.
    #[must_use]
    pub fn with_header(&self, line: &str) -> Self {
        Self { headers: format!("{}{line}\r\n", self.headers), ..self.clone() }
    }

    /// Opens a TCP connection without sending anything.
    pub async fn connect_tcp(&self) -> anyhow::Result<TcpStream> {
        Ok(TcpStream::connect(squall_server::ports::locate(self.address.parse()?)).await?)
    }

    /// Opens a connection and completes the TLS handshake.
    pub async fn connect(&self, identity: Identity, protocol: Protocol) -> anyhow::Result<TlsStream<TcpStream>> {
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(&self.entry.ca) {
            roots.add(certificate?)?;
        }
        let config = ClientConfig::builder().with_root_certificates(roots);
        let mut config = match identity {
            Identity::Anonymous => config.with_no_client_auth(),
            Identity::User => {
                let chain = CertificateDer::pem_slice_iter(&self.entry.certificate).collect::<Result<_, _>>()?;
                config.with_client_auth_cert(chain, PrivateKeyDer::from_pem_slice(&self.entry.key)?)?
            }
        };
        config.alpn_protocols = vec![match protocol {
            Protocol::Http1 => b"http/1.1".to_vec(),
            Protocol::Http2 => b"h2".to_vec(),
        }];
        let name = ServerName::try_from("apiserver.squall")?;
        let stream = tokio::time::timeout(TIMEOUT, self.connect_tcp()).await??;
        stream.set_nodelay(true)?;
        Ok(tokio::time::timeout(TIMEOUT, TlsConnector::from(Arc::new(config)).connect(name, stream)).await??)
    }

    /// Sends one request on a new connection. Returns the status code and the full response.
    pub async fn request(
        &self,
        identity: Identity,
        method: &str,
        path: &str,
        content_type: &str,
        body: &[u8],
    ) -> anyhow::Result<(u16, String)> {
        let mut stream = self.connect(identity, Protocol::Http1).await?;
        let head = format!(
            "{method} {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Type: {content_type}\r\nContent-Length: {}\r\n{}\r\n",
            body.len(),
            self.headers
        );
        stream.write_all(head.as_bytes()).await?;
        // The server may respond and close the connection before it has read the body.
        drop(stream.write_all(body).await);
        let mut response = Vec::new();
        let read = tokio::time::timeout(TIMEOUT, stream.read_to_end(&mut response)).await?;
        let text = String::from_utf8_lossy(&response).into_owned();
        let code = text.split(' ').nth(1).and_then(|code| code.parse().ok());
        match code {
            Some(code) => Ok((code, text)),
            None => Err(anyhow::anyhow!("no response: {read:?}")),
        }
    }
}
