//! The response headers with which an edge says where a request went and why it failed.

use hyper::StatusCode;

/// The header that names the [`Failure`]. Only responses that the edge makes itself have it.
pub const FAILURE: &str = "squall-edge-failure";
/// The header with the address of the pod that the edge tried last.
pub const POD: &str = "squall-edge-pod";

/// The value for [`Failure::Refused`].
pub const REFUSED: &str = "refused";
/// The value for [`Failure::Cut`].
pub const CUT: &str = "cut";
/// The value for [`Failure::IdleClosed`].
pub const IDLE_CLOSED: &str = "idle-closed";
/// The value for [`Failure::Timeout`].
pub const TIMEOUT: &str = "timeout";
/// The value for [`Failure::RouteTimeout`].
pub const ROUTE_TIMEOUT: &str = "route-timeout";
/// The value for [`Failure::NoTarget`].
pub const NO_TARGET: &str = "no-target";
/// The value for [`Failure::NoRoute`].
pub const NO_ROUTE: &str = "no-route";
/// The value for [`Failure::Blocked`].
pub const BLOCKED: &str = "blocked";

/// The reason that an edge could not deliver a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failure {
    /// The pod refused or immediately closed a new connection.
    Refused,
    /// The connection ended while the pod had the request, or the drain timeout passed.
    Cut,
    /// The pod closed a kept connection just as the edge used it.
    IdleClosed,
    /// The pod did not accept a connection in time.
    Timeout,
    /// The response took longer than the route or the profile allows.
    RouteTimeout,
    /// The edge knows no pod for the Service.
    NoTarget,
    /// No route matches, or the route refers to a Service or port that does not exist.
    NoRoute,
    /// A NetworkPolicy does not let the edge connect to the pod.
    Blocked,
}

impl Failure {
    const ALL: [Self; 8] = [
        Self::Refused,
        Self::Cut,
        Self::IdleClosed,
        Self::Timeout,
        Self::RouteTimeout,
        Self::NoTarget,
        Self::NoRoute,
        Self::Blocked,
    ];

    /// Parses the value of the [`FAILURE`] header.
    #[must_use]
    pub fn parse(value: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|failure| failure.as_str() == value)
    }

    /// Returns the value of the [`FAILURE`] header.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Refused => REFUSED,
            Self::Cut => CUT,
            Self::IdleClosed => IDLE_CLOSED,
            Self::Timeout => TIMEOUT,
            Self::RouteTimeout => ROUTE_TIMEOUT,
            Self::NoTarget => NO_TARGET,
            Self::NoRoute => NO_ROUTE,
            Self::Blocked => BLOCKED,
        }
    }

    pub(crate) fn status(self) -> StatusCode {
        match self {
            Self::Refused | Self::Cut | Self::IdleClosed => StatusCode::BAD_GATEWAY,
            Self::Timeout | Self::RouteTimeout | Self::Blocked => StatusCode::GATEWAY_TIMEOUT,
            Self::NoTarget => StatusCode::SERVICE_UNAVAILABLE,
            Self::NoRoute => StatusCode::NOT_FOUND,
        }
    }
}
