//! What a command needs from a connection to the REST API of a [`Target`](crate::Target). The crate `squall-remote`
//! implements it, so that a build can leave that client out.

use async_trait::async_trait;
use squall_api::Error;
use squall_api::error::Reason;
use squall_client::Client;

/// The `status.reason` of a local error, such as a failed connection. Local errors are disguised as API errors, because
/// a [`Connection`] can pass only API errors to its [`Client`].
const CONNECTION_FAILED: &str = "ConnectionFailed";

/// A read-only connection to a cluster's REST API. Nothing is sent until a request is made.
#[async_trait]
pub trait Connection: Send + Sync {
    /// Returns the URL of the apiserver.
    fn server(&self) -> &str;

    /// Logs in now, so that a login plugin can prompt the user before the command prints anything.
    async fn log_in(&self) -> Result<(), Error>;

    /// Returns a client whose reads go to the cluster, and whose writes fail without being sent.
    fn client(&self, secrets: Secrets) -> Result<Client, squall_client::Error>;

    /// Returns the version of the apiserver, such as `v1.36.3`.
    async fn version(&self) -> Result<String, Error>;

    /// Returns a gRPC client if the server is a Squall cluster. This detects Squall even if another program, such as
    /// envtest, wrote the kubeconfig. If the gRPC client cannot use this kubeconfig, returns `None` and sends no
    /// request.
    async fn squall_client(&self) -> anyhow::Result<Option<Client>>;
}

/// What a client reads of a Secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Secrets {
    /// The whole object.
    Complete,
    /// Only its name, type and age, in one namespace at a time. Secrets cannot be watched.
    NamesOnly,
}

/// How the user learns of a problem that does not end the command.
#[derive(Debug, Clone, Copy)]
pub enum Warnings {
    /// Warnings are printed with this function. A watch continues after an outage.
    Print(fn(&str)),
    /// The command shows a full-screen view, so nothing may be printed. During an outage, a watch returns an error.
    FullScreen,
}

impl Warnings {
    pub fn print(self, line: &str) {
        match self {
            Self::Print(print) => print(line),
            Self::FullScreen => {}
        }
    }
}

/// Returns whether the error comes from a failed connection or login, rather than from a response of the server.
#[must_use]
pub fn is_connection_error(error: &Error) -> bool {
    error.status.reason == CONNECTION_FAILED
}

/// Returns an error for which [`is_connection_error`] holds. It has the status code of `similar`.
pub fn connection_error(similar: Reason, message: String) -> Error {
    let mut error = Error::new(similar, message, None);
    CONNECTION_FAILED.clone_into(&mut error.status.reason);
    error
}
