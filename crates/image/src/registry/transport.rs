//! Blocking HTTP for one registry. Every request passes through here, which enforces two rules:
//!
//! - Credentials never follow a redirect to another scheme, host or port.
//! - Plain HTTP goes only to hosts that the user listed, or from a registry on loopback to loopback.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_STANDARD, Engine};
use reqwest::header::{AUTHORIZATION, AsHeaderName, HeaderMap, LOCATION, RETRY_AFTER};
use reqwest::{Client, Method, StatusCode, Url, redirect};
use squall_server::tls::CertificateListVerifier;
use tokio::runtime::{self, Runtime};
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::{ClientConfig, RootCertStore, crypto};

use super::failure::{Attempt, Failure};
use crate::error::{Error, ErrorKind, FileResult, Result, excerpt};
use crate::manifest::MAX_DOCUMENT_BYTES;
use crate::paths;
use crate::progress::format_bytes;
use crate::settings::Settings;

const MAX_REDIRECTS: usize = 10;
/// A response counts as stalled unless it delivers this much within each timeout.
const MIN_BYTES_PER_TIMEOUT: usize = 16 << 10;

pub struct Transport<'a> {
    client: Client,
    runtime: Runtime,
    registry: Url,
    settings: &'a Settings,
}

#[derive(Clone)]
pub struct Request {
    pub method: Method,
    pub url: Url,
    pub headers: HeaderMap,
    /// A form that contains a credential.
    pub form: Option<String>,
}

pub struct Response<'a> {
    inner: reqwest::Response,
    transport: &'a Transport<'a>,
}

impl Request {
    pub fn get(url: Url) -> Self {
        Self { method: Method::GET, url, headers: HeaderMap::new(), form: None }
    }
}

impl<'a> Transport<'a> {
    /// Must not be called on a thread of an async runtime.
    pub fn new(registry: &Url, settings: &'a Settings) -> Result<Self> {
        let mut builder = Client::builder()
            .tls_backend_preconfigured(tls_config(&host_of(registry), settings)?)
            .user_agent(concat!("squall/", env!("CARGO_PKG_VERSION")))
            .redirect(redirect::Policy::none())
            .connect_timeout(settings.timeout)
            .read_timeout(settings.timeout);
        if is_loopback(registry) {
            builder = builder.no_proxy();
        }
        let runtime =
            runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().map_err(setup_error)?;
        Ok(Self { client: builder.build().map_err(setup_error)?, runtime, registry: registry.clone(), settings })
    }

    pub fn check_url(&self, url: &Url) -> Result<()> {
        check_url(url, &self.registry, &self.settings.http_registries)
    }

    /// Sends a request, and follows redirects.
    pub fn send(&self, mut request: Request) -> Attempt<Response<'_>> {
        for _ in 0..=MAX_REDIRECTS {
            self.check_url(&request.url)?;
            let host = host_of(&request.url);
            let Request { method, url, headers, form } = request.clone();
            let mut builder = self.client.request(method, url).headers(headers);
            if let Some(form) = form {
                builder = builder.body(form);
            }
            // `send` starts a timer, so it must be called inside the runtime.
            let sent = self.runtime.block_on(async move { builder.send().await });
            let response =
                Response { inner: sent.map_err(|error| Failure::of_connection(&host, error))?, transport: self };
            let Some(location) = response.header(LOCATION).filter(|_| response.status().is_redirection()) else {
                return Ok(response);
            };
            let invalid = |error| Error::invalid(format!("{host} redirected to an invalid URL: {error}"));
            let next = request.url.join(location).map_err(invalid)?;
            if next.origin() != request.url.origin() {
                request.headers.remove(AUTHORIZATION);
                request.form = None;
            }
            request.url = next;
        }
        Err(Error::invalid(format!("{} redirected more than {MAX_REDIRECTS} times", host_of(&request.url))).into())
    }
}

impl Response<'_> {
    pub fn status(&self) -> StatusCode {
        self.inner.status()
    }

    /// Returns the URL after all redirects.
    pub fn url(&self) -> &Url {
        self.inner.url()
    }

    pub fn header(&self, name: impl AsHeaderName) -> Option<&str> {
        self.headers(name).next()
    }

    pub fn headers(&self, name: impl AsHeaderName) -> impl Iterator<Item = &str> {
        self.inner.headers().get_all(name).into_iter().filter_map(|value| value.to_str().ok())
    }

    /// Passes each part of the body to `consume`.
    pub fn stream(&mut self, mut consume: impl FnMut(&[u8]) -> Result<()>) -> Attempt<()> {
        let host = host_of(self.url());
        let (mut window_start, mut window_bytes) = (Instant::now(), 0_usize);
        loop {
            let chunk = self.transport.runtime.block_on(self.inner.chunk());
            let Some(chunk) = chunk.map_err(|error| Failure::of_connection(&host, error))? else { return Ok(()) };
            window_bytes = window_bytes.saturating_add(chunk.len());
            consume(&chunk)?;
            if window_bytes >= MIN_BYTES_PER_TIMEOUT {
                (window_start, window_bytes) = (Instant::now(), 0);
            } else if window_start.elapsed() > self.transport.settings.timeout {
                return Err(Failure::transient(format!("the download from {host} stalled")));
            }
        }
    }

    /// Reads a body that is not a layer.
    pub fn document(&mut self) -> Attempt<Vec<u8>> {
        let mut body = Vec::new();
        self.stream(|chunk| {
            body.extend_from_slice(chunk);
            if body.len() as u64 > MAX_DOCUMENT_BYTES {
                return Err(Error::invalid(format!("a response is larger than {}", format_bytes(MAX_DOCUMENT_BYTES))));
            }
            Ok(())
        })?;
        Ok(body)
    }

    /// Explains an error response. `detail` is the server's own message.
    pub fn failure(&self, detail: Option<&str>) -> Failure {
        let retry_after = self.header(RETRY_AFTER).and_then(|seconds| seconds.parse().ok()).map(Duration::from_secs);
        Failure::of_status(&host_of(self.url()), self.status(), retry_after, detail)
    }

    /// Fails unless the status is a success.
    pub fn successful(self) -> Attempt<Self> {
        if self.status().is_success() { Ok(self) } else { Err(self.failure(None)) }
    }
}

pub fn parse_url(text: &str) -> Result<Url> {
    Url::parse(text).map_err(|error| Error::invalid(format!("a URL of the registry is invalid: {error}")))
}

fn check_url(url: &Url, registry: &Url, http_registries: &[String]) -> Result<()> {
    let host = host_of(url);
    let is_listed = http_registries.iter().any(|listed| listed.strip_suffix(":80").unwrap_or(listed) == host);
    match url.scheme() {
        "https" => Ok(()),
        "http" if is_listed || (is_loopback(url) && is_loopback(registry)) => Ok(()),
        "http" => Err(Error::invalid(format!("the registry refers to {host} without TLS"))
            .hint(format!("to allow that, add {host} to SQUALL_HTTP_REGISTRIES"))),
        scheme => Err(Error::invalid(format!("the registry refers to a URL with the scheme {}", excerpt(scheme)))),
    }
}

/// Returns the host, with the port unless it is the default.
fn host_of(url: &Url) -> String {
    let host = url.host_str().unwrap_or_default();
    url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"))
}

fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default();
    host == "localhost" || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Trusts the system's CAs, and those that Docker or Podman trust for this host. As in Go, a server may present a
/// trusted certificate itself, although that is marked as a CA. `openssl req -x509` creates such certificates.
fn tls_config(host: &str, settings: &Settings) -> Result<ClientConfig> {
    let mut trusted = rustls_native_certs::load_native_certs().certs;
    for dir in settings.certificate_dirs.iter().map(|dir| dir.join(host)).filter(|dir| dir.is_dir()) {
        for name in paths::children(&dir)? {
            let path = dir.join(name?);
            if path.extension().is_some_and(|extension| extension == "crt") {
                let invalid = |error| Error::invalid(format!("reading {}: {error}", path.display()));
                let pem = squall_server::files::bytes(&path).at("reading", &path)?;
                let certificates = CertificateDer::pem_slice_iter(&pem).collect::<Result<Vec<_>, _>>();
                trusted.extend(certificates.map_err(invalid)?);
            }
        }
    }
    let builder = ClientConfig::builder_with_provider(Arc::new(crypto::ring::default_provider()));
    let builder = builder.with_safe_default_protocol_versions().map_err(setup_error)?;
    // A system without a trust store can still use plain HTTP.
    if trusted.is_empty() {
        return Ok(builder.with_root_certificates(RootCertStore::empty()).with_no_client_auth());
    }
    let bundle: String = trusted.iter().map(to_pem).collect();
    let verifier = CertificateListVerifier::of(bundle.as_bytes()).map_err(setup_error)?;
    Ok(builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier)).with_no_client_auth())
}

fn to_pem(certificate: &CertificateDer<'_>) -> String {
    format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", BASE64_STANDARD.encode(certificate))
}

fn setup_error(error: impl std::fmt::Display) -> Error {
    Error::new(ErrorKind::Io, format!("starting the HTTP client: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_http_needs_loopback_or_a_setting() {
        let listed = ["lab.test:5000".to_owned(), "web.test:80".to_owned()];
        for (registry, url, is_allowed) in [
            ("https://a.test", "https://b.test/x", true),
            ("https://a.test", "http://a.test/x", false),
            ("https://a.test", "http://127.0.0.1/x", false),
            ("https://a.test", "http://lab.test:5000/x", true),
            ("https://a.test", "http://lab.test:5001/x", false),
            ("https://a.test", "http://web.test/x", true),
            ("https://localhost:5000", "http://[::1]:5001/x", true),
            ("https://localhost:5000", "http://localhost.a.test/x", false),
            ("https://localhost:5000", "file:///x", false),
        ] {
            let result = check_url(&url.parse().unwrap(), &registry.parse().unwrap(), &listed);
            assert_eq!(result.is_ok(), is_allowed, "{registry} {url}");
        }
    }
}
