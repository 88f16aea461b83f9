//! What a load sends, and which responses it accepts.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The default timeout of a request, not counting its hold.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(5);

/// The requests of a load. The default is `GET` over HTTP/1.1, on a new connection each.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RequestSpec {
    /// The protocol.
    pub protocol: Protocol,
    /// Whether a client keeps its connection.
    pub connections: Connections,
    /// The HTTP method. Defaults to `GET`, or to `POST` for gRPC.
    pub method: Option<String>,
    /// Additional request headers.
    pub headers: BTreeMap<String, String>,
    /// The request body. For gRPC, this is the encoded message.
    pub body: Option<String>,
    /// The healthy statuses.
    pub status: Status,
    /// How long the server is asked to take for each request.
    pub hold: Option<Duration>,
    /// Whether the response is a stream.
    pub stream: bool,
    /// The time limit for a request. Defaults to [`DEFAULT_TIMEOUT`] plus the hold.
    pub timeout: Option<Duration>,
}

/// The protocol of a load.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Protocol {
    /// HTTP/1.1.
    #[default]
    Http1,
    /// HTTP/2 without TLS, with prior knowledge.
    Http2,
    /// gRPC without TLS.
    Grpc,
    /// Plain TCP. A connection succeeds if it stays open for a moment, or if the server sends a greeting.
    Tcp,
    /// The first of HTTP/1.1, gRPC, HTTP/2 and TCP that the server speaks.
    Auto,
}

/// How the clients of a load use connections.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Connections {
    /// Each request opens a new connection.
    #[default]
    New,
    /// Each client keeps its connection until the server ends it.
    Kept,
}

/// The statuses that count as healthy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(from = "StatusForm", into = "StatusForm")]
pub enum Status {
    /// Any 2xx status, or the gRPC status `OK`.
    #[default]
    Success,
    /// Exactly these HTTP or gRPC status codes.
    Codes(Vec<u16>),
    /// Like `Success`, plus what the server returns during the warm-up, except for 5xx and `UNAVAILABLE`.
    Baseline,
}

/// The statuses that count as healthy.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected `success`, `baseline`, a status code or a list of status codes")]
enum StatusForm {
    /// One HTTP or gRPC status code.
    Code(u16),
    /// Several status codes.
    Codes(Vec<u16>),
    /// A rule.
    Named(StatusName),
}

/// A rule for healthy statuses.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum StatusName {
    /// Any 2xx status, or the gRPC status `OK`.
    Success,
    /// Like `success`, plus what the server returns during the warm-up, except for 5xx and `UNAVAILABLE`.
    Baseline,
}

impl RequestSpec {
    /// Returns whether a request is meant to stay open for a while.
    #[must_use]
    pub fn is_long(&self) -> bool {
        self.stream || self.hold.is_some_and(|hold| !hold.is_zero())
    }

    /// Returns the time limit for a request.
    #[must_use]
    pub fn time_limit(&self) -> Duration {
        self.timeout.unwrap_or_else(|| DEFAULT_TIMEOUT.saturating_add(self.hold.unwrap_or_default()))
    }
}

impl Display for Protocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Http1 => "http1",
            Self::Http2 => "http2",
            Self::Grpc => "grpc",
            Self::Tcp => "tcp",
            Self::Auto => "auto",
        })
    }
}

impl From<StatusForm> for Status {
    fn from(form: StatusForm) -> Self {
        match form {
            StatusForm::Code(code) => Self::Codes(vec![code]),
            StatusForm::Codes(codes) => Self::Codes(codes),
            StatusForm::Named(StatusName::Success) => Self::Success,
            StatusForm::Named(StatusName::Baseline) => Self::Baseline,
        }
    }
}

impl From<Status> for StatusForm {
    fn from(status: Status) -> Self {
        match status {
            Status::Success => Self::Named(StatusName::Success),
            Status::Codes(codes) => Self::Codes(codes),
            Status::Baseline => Self::Named(StatusName::Baseline),
        }
    }
}
