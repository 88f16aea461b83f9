//! Sends the requests for one repository: chooses the scheme, authenticates, and retries.

use std::sync::OnceLock;

use parking_lot::Mutex;
use reqwest::header::{ACCEPT, AUTHORIZATION, HeaderValue};
use reqwest::{StatusCode, Url};
use serde_json::Value;
use squall_names::image::DOCKER_HUB;

use super::failure::{Attempt, Failure};
use super::login::Login;
use super::token;
use super::transport::{Request, Response, Transport, parse_url};
use crate::error::{Error, ErrorKind, Result};
use crate::manifest::Endpoint;
use crate::name::Name;
use crate::progress::{Progress, ProgressCallback};
use crate::settings::Settings;

const MAX_RETRIES: usize = 3;
const MANIFEST_MEDIA_TYPES: &str = "application/vnd.oci.image.index.v1+json, \
    application/vnd.oci.image.manifest.v1+json, \
    application/vnd.docker.distribution.manifest.list.v2+json, \
    application/vnd.docker.distribution.manifest.v2+json";

pub struct Session<'a> {
    pub transport: Transport<'a>,
    /// The URL of the registry's `/v2/`.
    base: Url,
    name: &'a Name,
    settings: &'a Settings,
    progress: ProgressCallback<'a>,
    /// Looked up when the registry first asks for authentication.
    login: OnceLock<Login>,
    authorization: Mutex<Option<HeaderValue>>,
}

impl<'a> Session<'a> {
    pub fn connect(name: &'a Name, settings: &'a Settings, progress: ProgressCallback<'a>) -> Result<Self> {
        let host = if name.registry == DOCKER_HUB { "registry-1.docker.io" } else { &name.registry };
        let https = parse_url(&format!("https://{host}/v2/"))?;
        let http = parse_url(&format!("http://{host}/v2/"))?;
        let transport = Transport::new(&https, settings)?;
        // Like Docker, prefer TLS also where plain HTTP is allowed. A bad certificate is no reason to do without TLS.
        let lacks_tls = transport.check_url(&http).is_ok()
            && transport.send(Request::get(https.clone())).is_err_and(|failure| failure.retry_after.is_some());
        let base = if lacks_tls { http } else { https };
        Ok(Self { transport, base, name, settings, progress, login: OnceLock::new(), authorization: Mutex::new(None) })
    }

    /// Builds the request for a tag or a digest.
    pub fn request(&self, endpoint: Endpoint, reference: &str) -> Result<Request> {
        let (path, accept) = match endpoint {
            Endpoint::Manifests => ("manifests", MANIFEST_MEDIA_TYPES),
            Endpoint::Blobs => ("blobs", "*/*"),
        };
        let mut request =
            Request::get(parse_url(&format!("{}{}/{path}/{reference}", self.base, self.name.repository))?);
        request.headers.insert(ACCEPT, HeaderValue::from_static(accept));
        Ok(request)
    }

    /// Fetches an index, a manifest or a configuration.
    pub fn document(&self, endpoint: Endpoint, reference: &str) -> Result<Vec<u8>> {
        self.retry(|| self.send(self.request(endpoint, reference)?)?.document())
    }

    /// Sends a request, and returns a successful response. Only requests to the registry itself use the login. A token
    /// is renewed when the registry rejects it.
    pub fn send(&self, mut request: Request) -> Attempt<Response<'_>> {
        if request.url.origin() != self.base.origin() {
            return self.transport.send(request)?.successful();
        }
        request.headers.extend(self.authorization.lock().clone().map(|value| (AUTHORIZATION, value)));
        let mut response = self.transport.send(request.clone())?;
        if response.status() == StatusCode::UNAUTHORIZED && response.url().origin() == self.base.origin() {
            let login = self.login.get_or_init(|| Login::find(self.name, self.settings));
            if let Some(value) =
                token::authorize(&self.transport, &response, &self.name.repository, login.credential())?
            {
                *self.authorization.lock() = Some(value.clone());
                request.headers.insert(AUTHORIZATION, value);
                response = self.transport.send(request.clone())?;
            }
        }
        if response.status() == StatusCode::UNAUTHORIZED && response.url().origin() != self.base.origin() {
            return self.send_anonymously(request, &response);
        }
        // A server that has seen a credential could repeat it in its message.
        if response.status().is_success() || self.is_logged_in() {
            return response.successful();
        }
        // The status is enough of an explanation if the body is unusable.
        let body: Value = serde_json::from_slice(&response.document().unwrap_or_default()).unwrap_or_default();
        Err(response.failure(body["errors"][0]["message"].as_str()))
    }

    /// Answers the challenge of a host to which the registry has redirected. A challenge says where to send the password,
    /// so this one gets only an anonymous token.
    fn send_anonymously(&self, mut request: Request, denial: &Response<'_>) -> Attempt<Response<'_>> {
        let send = || {
            let token = token::authorize(&self.transport, denial, &self.name.repository, None)?;
            request.headers.insert(AUTHORIZATION, token.ok_or_else(|| denial.failure(None))?);
            request.url = denial.url().clone();
            self.transport.send(request)?.successful()
        };
        send().map_err(|failure| match failure.error.kind() == ErrorKind::Unauthorized {
            true => {
                failure.error.hint("no login follows a redirect, so name a private image by its own registry").into()
            }
            false => failure,
        })
    }

    /// Repeats `attempt` after transient failures, with exponential backoff.
    pub fn retry<T>(&self, mut attempt: impl FnMut() -> Attempt<T>) -> Result<T> {
        let doubling = std::iter::successors(Some(self.settings.retry_delay), |delay| delay.checked_mul(2));
        let mut backoff = doubling.take(MAX_RETRIES);
        loop {
            let Failure { error, retry_after } = match attempt() {
                Ok(value) => return Ok(value),
                Err(failure) => failure,
            };
            let Some((requested, own)) = retry_after.zip(backoff.next()) else { return Err(self.with_hint(error)) };
            let delay = requested.max(own);
            (self.progress)(Progress::Retrying { reason: error.to_string(), delay });
            #[expect(clippy::disallowed_methods, reason = "a backoff has no condition to wait for")]
            std::thread::sleep(delay);
        }
    }

    fn is_logged_in(&self) -> bool {
        self.login.get().and_then(Login::credential).is_some()
    }

    fn with_hint(&self, error: Error) -> Error {
        let registry = &self.name.registry;
        match error.kind() {
            ErrorKind::Unauthorized => error.hint(self.login.get().unwrap_or(&Login::Missing).hint(registry)),
            ErrorKind::RateLimited if self.is_logged_in() => {
                error.hint("keep the image cache between runs to pull less")
            }
            ErrorKind::RateLimited => {
                error.hint(format!("a login usually raises the limit: run \"docker login {registry}\""))
            }
            ErrorKind::NotFound => error.hint("check the name and the tag"),
            ErrorKind::Unavailable | ErrorKind::Invalid | ErrorKind::Io => error,
        }
    }
}
