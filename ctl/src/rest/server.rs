//! Sends REST requests to an external cluster's apiserver.

use std::sync::Arc;

use http_body_util::{BodyExt, Empty, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::header::{ACCEPT, AUTHORIZATION, HeaderValue, USER_AGENT};
use hyper::{Request, Response};
use hyper_rustls::{FixedServerNameResolver, HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use serde_json::Value;
use squall_api::Error;
use squall_api::error::Reason;
use squall_client::{ExternalCluster, Trust};
use squall_server::tls::{CertificateListVerifier, InsecureVerifier};
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use super::login::credentials;
use crate::failure::Failure;

/// The maximum response size. Long lists are paginated.
const MAX_RESPONSE_BYTES: usize = 128 << 20;

/// An authenticated HTTP client for an apiserver.
pub struct Server {
    client: Client<HttpsConnector<HttpConnector>, Empty<Bytes>>,
    address: String,
    authorization: Option<HeaderValue>,
}

impl Server {
    /// Gets the user's credentials and creates the client. It connects on first use.
    pub async fn of(cluster: &ExternalCluster) -> Result<Self, Failure> {
        let credentials = credentials(cluster).await?;
        let (certificate, key) = &credentials.identity;
        let tls = tls(&cluster.trust, certificate, key).map_err(|error| Failure::error(format!("{error:#}")))?;
        let connector = HttpsConnectorBuilder::new().with_tls_config(tls).https_or_http();
        let connector = match cluster.server_name.as_str() {
            "" => connector,
            name => {
                let name = ServerName::try_from(name.to_owned()).map_err(Failure::error)?;
                connector.with_server_name_resolver(FixedServerNameResolver::new(name))
            }
        };
        let authorization = match credentials.token.as_str() {
            "" => None,
            token => {
                let mut value = HeaderValue::try_from(format!("Bearer {token}")).map_err(Failure::error)?;
                value.set_sensitive(true);
                Some(value)
            }
        };
        Ok(Self {
            client: Client::builder(TokioExecutor::new()).build(connector.enable_http1().build()),
            address: cluster.server.trim_end_matches('/').to_owned(),
            authorization,
        })
    }

    /// Returns the version of the cluster.
    pub async fn version(&self) -> Result<String, Error> {
        let version = self.read("/version").await?;
        Ok(version.get("gitVersion").and_then(Value::as_str).unwrap_or_default().to_owned())
    }

    /// Returns the document at a path.
    pub async fn read(&self, path: &str) -> Result<Value, Error> {
        let response = self.open(path).await?;
        let body = Limited::new(response.into_body(), MAX_RESPONSE_BYTES).collect().await;
        let body = body.map_err(|error| self.connection_error(&error.to_string()))?;
        serde_json::from_slice(&body.to_bytes()).map_err(|error| self.connection_error(&error.to_string()))
    }

    /// Sends a GET request, and returns the response as soon as its headers arrive.
    pub async fn open(&self, path: &str) -> Result<Response<Incoming>, Error> {
        let mut request = Request::get(format!("{}{path}", self.address))
            .header(ACCEPT, "application/json")
            .header(USER_AGENT, concat!("squall/", env!("CARGO_PKG_VERSION")));
        if let Some(value) = &self.authorization {
            request = request.header(AUTHORIZATION, value);
        }
        let request = request.body(Empty::new()).map_err(|error| Error::bad_request(error.to_string()))?;
        let response =
            self.client.request(request).await.map_err(|error| self.connection_error(&error_chain(&error)))?;
        if response.status().is_success() {
            return Ok(response);
        }
        let code = response.status();
        let body = Limited::new(response.into_body(), MAX_RESPONSE_BYTES).collect().await.map(|body| body.to_bytes());
        let status: Value = serde_json::from_slice(&body.unwrap_or_default()).unwrap_or_default();
        let known = Reason::ALL.into_iter().find(|reason| status["reason"] == reason.as_str());
        let by_code = Reason::ALL.into_iter().find(|reason| reason.http() == i32::from(code.as_u16()));
        let message =
            status["message"].as_str().map_or_else(|| format!("the server responded with {code}"), str::to_owned);
        Err(Error::new(known.or(by_code).unwrap_or(Reason::InternalError), message, None))
    }

    fn connection_error(&self, cause: &str) -> Error {
        Error::internal(format!("Unable to connect to the server {}: {cause}", self.address))
    }
}

/// Formats an error with its chain of causes.
fn error_chain(error: &dyn std::error::Error) -> String {
    let mut texts = vec![error.to_string()];
    let mut source = error.source();
    while let Some(cause) = source {
        texts.push(cause.to_string());
        source = cause.source();
    }
    texts.dedup();
    texts.join(": ")
}

fn tls(trust: &Trust, certificate: &[u8], key: &[u8]) -> anyhow::Result<ClientConfig> {
    let provider = Arc::new(ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider.clone()).with_safe_default_protocol_versions()?;
    let config = match trust {
        Trust::Anybody => config.dangerous().with_custom_certificate_verifier(Arc::new(InsecureVerifier(provider))),
        Trust::Authority(pem) => {
            config.dangerous().with_custom_certificate_verifier(Arc::new(CertificateListVerifier::of(pem)?))
        }
        Trust::System => {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            config.with_root_certificates(roots)
        }
    };
    if certificate.is_empty() {
        return Ok(config.with_no_client_auth());
    }
    let chain = CertificateDer::pem_slice_iter(certificate).collect::<Result<_, _>>()?;
    Ok(config.with_client_auth_cert(chain, PrivateKeyDer::from_pem_slice(key)?)?)
}
