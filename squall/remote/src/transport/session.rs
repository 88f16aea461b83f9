//! Keeps one logged-in client for all requests, and replaces it when its credentials expire or are rejected.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context as _, bail};
use http::HeaderValue;
use http::header::AUTHORIZATION;
use jiff::Timestamp;
use squall_api::Error;
use squall_api::error::Reason;
use squall_client::Trust;
use squall_kubeconfig::{Target, connection_error};
use tokio::time::Instant;
use url::Url;

use super::impersonation;
use crate::connector::{HttpClient, Server};
use crate::login::{self, Credentials, Prompts};

/// The pause between logins if a login fails or the server rejects the new credentials. Without the pause, every
/// request would prompt the user.
const LOGIN_PAUSE: Duration = Duration::from_secs(10);

/// A client with fixed credentials. It has its own connections, because a certificate is sent only in the handshake.
pub struct Session {
    pub client: HttpClient,
    pub credentials: Credentials,
    /// Whether this session replaces a rejected one, and the server has not accepted it yet.
    is_in_doubt: AtomicBool,
}

/// Logs in to create a [`Session`], and caches the result.
pub struct Sessions {
    target: Target,
    proxy: Option<Url>,
    pub prompts: Prompts,
    latest: Option<Login>,
}

struct Login {
    time: Instant,
    result: Result<Arc<Session>, Error>,
}

impl Session {
    pub fn mark_accepted(&self) {
        self.is_in_doubt.store(false, Ordering::Relaxed);
    }
}

impl Sessions {
    pub fn new(target: Target, proxy: Option<Url>) -> Self {
        Self { target, proxy, prompts: Prompts::Allowed, latest: None }
    }

    /// Returns the session for a request. If the request has just got a 401, `rejected` is the session that it used.
    pub async fn get(&mut self, rejected: Option<&Arc<Session>>) -> Result<Arc<Session>, Error> {
        if let Some(login) = self.latest.as_ref().filter(|login| login.is_current(rejected)) {
            return login.result.clone();
        }
        let result = match self.log_in().await {
            Ok(session) => Ok(Arc::new(Session { is_in_doubt: rejected.is_some().into(), ..session })),
            Err(error) => Err(connection_error(Reason::Unauthorized, format!("{error:#}"))),
        };
        self.latest = Some(Login { time: Instant::now(), result: result.clone() });
        result
    }

    async fn log_in(&self) -> anyhow::Result<Session> {
        let Target { cluster, user, .. } = &self.target;
        let trust = match (self.target.authority()?, cluster.insecure_skip_tls_verify.unwrap_or_default()) {
            (Some(_), true) => bail!("the cluster has both a certificate authority and insecure-skip-tls-verify"),
            (Some(pem), false) => Trust::Authority(pem),
            (None, true) => Trust::Anybody,
            (None, false) => Trust::System,
        };
        let mut credentials = login::log_in(&self.target, self.prompts).await?;
        // If new credentials seem to have expired, a clock is wrong. Use them until the server rejects them.
        credentials.expiry = credentials.expiry.filter(|expiry| *expiry > Timestamp::now());

        let mut headers = impersonation::headers(user).context("invalid impersonation")?;
        if let Some(authorization) = &credentials.authorization {
            let mut value = HeaderValue::try_from(authorization).context("the token contains invalid characters")?;
            value.set_sensitive(true);
            headers.insert(AUTHORIZATION, value);
        }
        let server = Server {
            url: self.target.url()?.into(),
            tls_name: cluster.tls_server_name.clone(),
            headers,
            disable_compression: cluster.disable_compression.unwrap_or_default(),
        };
        let client = HttpClient::new(server, &trust, credentials.identity.as_ref(), self.proxy.as_ref())?;
        Ok(Session { client, credentials, is_in_doubt: false.into() })
    }
}

impl Login {
    fn is_current(&self, rejected: Option<&Arc<Session>>) -> bool {
        let is_recent = self.time.elapsed() < LOGIN_PAUSE;
        match &self.result {
            Err(_) => is_recent,
            Ok(session) if rejected.is_some_and(|rejected| Arc::ptr_eq(rejected, session)) => {
                is_recent && session.is_in_doubt.load(Ordering::Relaxed)
            }
            Ok(session) => session.credentials.expiry.is_none_or(|expiry| Timestamp::now() < expiry),
        }
    }
}
