//! GET requests with time limits and retries (client-go: `rest/with_retry.go`).

use std::error::Error as StdError;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::header::{ACCEPT, RETRY_AFTER};
use http::{Request, Response, StatusCode};
use http_body_util::{BodyExt, Full, Limited};
use hyper_util::client::legacy::Error as HttpError;
use serde_json::Value;
use squall_api::Error;
use squall_api::error::Reason;
use squall_kubeconfig::{Target, connection_error};
use tokio::sync::Mutex;

use super::errors::from_response;
use super::session::{Session, Sessions};
use crate::connector::Body;
use crate::login::Prompts;
use crate::proxy;

/// The media type of objects and lists.
pub const JSON: &str = "application/json";
/// Slightly longer than the apiserver's own limit of 60 seconds, so that the user gets the server's more specific
/// error.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(65);
/// The maximum size of a response after decompression. Long lists are paginated.
const MAX_RESPONSE_BYTES: usize = 128 << 20;
/// The maximum number of retries that a server can ask for with `Retry-After`.
const MAX_RETRIES: usize = 10;
/// The maximum number of retries after a connection was closed without a response.
const MAX_RECONNECTS: usize = 2;

/// An authenticated, read-only HTTP client for one apiserver.
pub struct Transport {
    /// The lock is held during a login, so that concurrent requests share one login.
    sessions: Mutex<Sessions>,
    /// The server and the proxy, for error messages.
    route: String,
    /// The limit for each wait for the server.
    pub timeout: Duration,
}

impl Transport {
    pub fn new(target: Target, timeout: Option<Duration>) -> anyhow::Result<Self> {
        target.validate()?;
        let url = target.url()?;
        let proxy = proxy::find(&url, target.cluster.proxy_url.as_deref())?;
        let through = proxy.as_ref().map(|proxy| format!(" through the proxy {}", proxy::address(proxy)));
        Ok(Self {
            route: format!("{}{}", url.as_str().trim_end_matches('/'), through.unwrap_or_default()),
            sessions: Mutex::new(Sessions::new(target, proxy)),
            timeout: timeout.unwrap_or(DEFAULT_TIMEOUT),
        })
    }

    /// Logs in now instead of at the first request. `renewals` says whether later logins may prompt the user.
    pub async fn log_in(&self, renewals: Prompts) -> Result<(), Error> {
        let mut sessions = self.sessions.lock().await;
        sessions.get(None).await?;
        sessions.prompts = renewals;
        Ok(())
    }

    /// Returns the JSON document at a path.
    pub async fn read(&self, path: &str, accept: &str) -> Result<Value, Error> {
        self.parse(&self.read_bytes(path, accept).await?)
    }

    pub async fn read_bytes(&self, path: &str, accept: &str) -> Result<Bytes, Error> {
        self.collect(self.open(path, accept).await?).await
    }

    /// Parses a response as JSON. Other content, such as a login page, is reported as a connection error, because it
    /// cannot come from an apiserver.
    pub fn parse(&self, body: &[u8]) -> Result<Value, Error> {
        serde_json::from_slice(body).map_err(|error| self.unreachable(&format!("the response is not JSON: {error}")))
    }

    /// Returns the body of a successful response as soon as the headers arrive.
    pub async fn open(&self, path: &str, accept: &str) -> Result<Body, Error> {
        let mut retries = 0..MAX_RETRIES;
        let mut waited = Duration::ZERO;
        loop {
            let response = self.send_logged_in(path, accept).await?;
            let code = response.status();
            if code.is_success() {
                return Ok(response.into_body());
            }
            let delay = retry_after(&response).filter(|delay| waited.saturating_add(*delay) < self.timeout);
            let body = self.collect(response.into_body()).await?;
            let Some(delay) = retries.next().and(delay) else { return Err(from_response(code, &body)) };
            tokio::time::sleep(delay).await;
            waited = waited.saturating_add(delay);
        }
    }

    /// Returns the error for a connection that failed. It shows only the innermost cause, because the outer errors just
    /// name library layers.
    pub fn broken(&self, error: &(dyn StdError + 'static)) -> Error {
        self.unreachable(&causes(error).last().unwrap_or(error).to_string())
    }

    pub fn timed_out(&self) -> Error {
        self.unreachable(&format!("no response within {:?} (--request-timeout)", self.timeout))
    }

    /// Sends a request. After a 401, logs in again. If the new credentials differ, repeats the request with them.
    async fn send_logged_in(&self, path: &str, accept: &str) -> Result<Response<Body>, Error> {
        let session = self.session(None).await?;
        let response = self.send(&session, path, accept).await?;
        if response.status() != StatusCode::UNAUTHORIZED {
            return Ok(response);
        }
        let renewed = self.session(Some(&session)).await?;
        if renewed.credentials == session.credentials { Ok(response) } else { self.send(&renewed, path, accept).await }
    }

    async fn session(&self, rejected: Option<&Arc<Session>>) -> Result<Arc<Session>, Error> {
        self.sessions.lock().await.get(rejected).await
    }

    async fn send(&self, session: &Session, path: &str, accept: &str) -> Result<Response<Body>, Error> {
        let mut reconnects = 0..MAX_RECONNECTS;
        loop {
            let request = Request::get(path).header(ACCEPT, accept).body(Full::default());
            let request = request.map_err(|error| Error::bad_request(error.to_string()))?;
            match self.in_time(session.client.send(request)).await? {
                Ok(response) => {
                    if response.status() != StatusCode::UNAUTHORIZED {
                        session.mark_accepted();
                    }
                    return Ok(response);
                }
                Err(error) if was_connected(&*error) && reconnects.next().is_some() => {}
                Err(error) => return Err(self.broken(&*error)),
            }
        }
    }

    async fn collect(&self, body: Body) -> Result<Bytes, Error> {
        let collected = self.in_time(Limited::new(body, MAX_RESPONSE_BYTES).collect()).await?;
        collected.map(|body| body.to_bytes()).map_err(|error| self.broken(&*error))
    }

    async fn in_time<T>(&self, future: impl Future<Output = T>) -> Result<T, Error> {
        tokio::time::timeout(self.timeout, future).await.map_err(|_| self.timed_out())
    }

    fn unreachable(&self, cause: &str) -> Error {
        connection_error(Reason::ServiceUnavailable, format!("unable to connect to the server {}: {cause}", self.route))
    }
}

fn retry_after(response: &Response<Body>) -> Option<Duration> {
    let is_transient = response.status() == StatusCode::TOO_MANY_REQUESTS || response.status().is_server_error();
    let seconds = response.headers().get(RETRY_AFTER).filter(|_| is_transient)?.to_str().ok()?.parse().ok()?;
    Some(Duration::from_secs(seconds))
}

fn was_connected(error: &(dyn StdError + 'static)) -> bool {
    !causes(error).any(|cause| cause.downcast_ref().is_some_and(HttpError::is_connect))
}

fn causes<'a>(error: &'a (dyn StdError + 'static)) -> impl Iterator<Item = &'a (dyn StdError + 'static)> {
    std::iter::successors(Some(error), |error| (*error).source())
}
