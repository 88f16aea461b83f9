//! Explains a failed request, and decides whether to repeat it.

use std::io;
use std::time::Duration;

use reqwest::StatusCode;
use tokio_rustls::rustls;

use crate::error::{Error, ErrorKind, excerpt};

/// The longest `Retry-After` that is worth waiting for.
const MAX_RETRY_AFTER: Duration = Duration::from_secs(10);

/// The result of one attempt.
pub type Attempt<T> = Result<T, Failure>;

#[derive(Debug)]
pub struct Failure {
    pub error: Error,
    /// The minimum delay before another attempt, or `None` if another attempt would not help.
    pub retry_after: Option<Duration>,
}

impl Failure {
    pub fn transient(message: String) -> Self {
        Self { error: Error::new(ErrorKind::Unavailable, message), retry_after: Some(Duration::ZERO) }
    }

    /// Explains a failed connection. The message omits the URL, because the query of a signed URL is a credential.
    pub fn of_connection(host: &str, error: reqwest::Error) -> Self {
        if error.is_timeout() {
            return Self::transient(format!("the connection to {host} timed out"));
        }
        let error = error.without_url();
        let cause = root_cause(&error);
        let message = format!("the connection to {host} failed: {}", excerpt(cause));
        match cause.downcast_ref() {
            Some(rustls::Error::InvalidCertificate(_)) => Error::new(ErrorKind::Unavailable, message)
                .hint(format!("to trust a private CA, save its certificate as ~/.docker/certs.d/{host}/ca.crt"))
                .into(),
            Some(rustls::Error::InvalidMessage(_)) => {
                Self::transient(format!("{message}; if it has no TLS, set SQUALL_HTTP_REGISTRIES={host}"))
            }
            _ => Self::transient(message),
        }
    }

    /// Explains an error response. `detail` is the server's own message.
    pub fn of_status(host: &str, status: StatusCode, retry_after: Option<Duration>, detail: Option<&str>) -> Self {
        let (kind, summary) = match status.as_u16() {
            401 | 403 => (ErrorKind::Unauthorized, "denied access, or the repository does not exist"),
            404 => (ErrorKind::NotFound, "does not have the image"),
            429 => (ErrorKind::RateLimited, "is limiting the rate of pulls"),
            408 | 500.. => (ErrorKind::Unavailable, "failed"),
            _ => (ErrorKind::Invalid, "rejected the request"),
        };
        let detail = detail.map(|detail| format!(": {}", excerpt(detail))).unwrap_or_default();
        let mut error = Error::new(kind, format!("{host} {summary} ({status}{detail})"));
        let delay = retry_after.unwrap_or_default();
        if delay > MAX_RETRY_AFTER {
            error = error.hint(format!("try again in {} min", delay.as_secs().div_ceil(60)));
        }
        let is_transient = matches!(kind, ErrorKind::RateLimited | ErrorKind::Unavailable) && delay <= MAX_RETRY_AFTER;
        Self { error, retry_after: is_transient.then_some(delay) }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self { error, retry_after: None }
    }
}

fn root_cause<'a>(error: &'a (dyn std::error::Error + 'static)) -> &'a (dyn std::error::Error + 'static) {
    // The `source` of an I/O error skips the error that it wraps.
    match error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
        Some(wrapped) => root_cause(wrapped),
        None => error.source().map_or(error, root_cause),
    }
}
