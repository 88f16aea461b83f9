//! An HTTPS webhook server for apiservers to call.

use std::convert::Infallible;
use std::future::pending;
use std::sync::Arc;

use anyhow::{Context, Result};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, Uri};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::Lab;

/// Returns the response body for a review, or `None` to never respond.
type Handler = dyn Fn(&Value) -> Option<String> + Send + Sync;

/// A running webhook server. The apiserver reaches it by URL, not through a Service.
pub struct Webhook {
    url: String,
    /// The CA bundle (PEM).
    ca: String,
    /// The serving certificate (PEM).
    certificate: String,
}

impl Webhook {
    /// Serves on the IP address of the first apiserver, with that apiserver's certificate, until the test ends.
    pub async fn start(lab: &Lab, handler: impl Fn(&Value) -> Option<String> + Send + Sync + 'static) -> Result<Self> {
        let pki = lab.cluster.dir().join("pki");
        let certificate = CertificateDer::from_pem_file(pki.join("apiserver-0.crt"))?;
        let key = PrivateKeyDer::from_pem_file(pki.join("apiserver-0.key"))?;
        let config = ServerConfig::builder().with_no_client_auth().with_single_cert(vec![certificate], key)?;
        let acceptor = TlsAcceptor::from(Arc::new(config));
        let address: Uri = lab.cluster.apiserver_url(0).parse()?;
        let listener = TcpListener::bind((address.host().context("a URL without a host")?, 0)).await?;
        let url = format!("https://{}/review", listener.local_addr()?);
        let handler: Arc<Handler> = Arc::new(handler);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let acceptor = acceptor.clone();
                let handler = handler.clone();
                tokio::spawn(async move {
                    let Ok(stream) = acceptor.accept(stream).await else { return };
                    let service = service_fn(|request| respond(request, handler.clone()));
                    drop(http1::Builder::new().serve_connection(TokioIo::new(stream), service).await);
                });
            }
        });
        let read = |name: &str| std::fs::read_to_string(pki.join(name));
        Ok(Self { url, ca: read("ca.crt")?, certificate: read("apiserver-0.crt")? })
    }

    /// Uses the serving certificate itself as the CA bundle, as envtest suites do.
    #[must_use]
    pub fn with_leaf_as_ca(self) -> Self {
        Self { ca: self.certificate.clone(), ..self }
    }

    /// Returns the `clientConfig` of this webhook.
    #[must_use]
    pub fn client_config(&self) -> Value {
        json!({"url": self.url, "caBundle": BASE64_STANDARD.encode(&self.ca)})
    }
}

async fn respond(request: Request<Incoming>, handler: Arc<Handler>) -> Result<Response<Full<Bytes>>, Infallible> {
    let body = request.into_body().collect().await.map(|body| body.to_bytes()).unwrap_or_default();
    let review = serde_json::from_slice(&body).unwrap_or_default();
    match handler(&review) {
        Some(text) => Ok(Response::new(Full::new(text.into()))),
        None => pending().await,
    }
}
