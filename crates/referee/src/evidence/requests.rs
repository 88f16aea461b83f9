//! The requests that a scenario's `load` step sent to a Service, and how and why some of them failed.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;

/// The requests that a `load` step sent to a Service.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Requests {
    /// The number of successful requests, by the version that served them.
    #[serde(rename = "answered")]
    pub succeeded: BTreeMap<String, usize>,
    /// The number of failed requests.
    pub failed: usize,
    /// The slowest response time, in milliseconds.
    pub slowest_ms: f64,
    /// The median response time, in milliseconds.
    pub median_ms: f64,
    /// The 99th percentile of the response time, in milliseconds.
    pub p99_ms: f64,
    /// The failed requests.
    pub failures: Vec<FailedRequest>,
    /// Every request, in order of completion.
    #[serde(skip)]
    pub all: Vec<TimedRequest>,
}

/// A request as shown in a timeline.
#[derive(Debug, Clone)]
pub struct TimedRequest {
    /// When the request started.
    pub at: Duration,
    /// The time until the response or the failure.
    pub duration: Duration,
    /// The version that responded, or `None` if the request failed.
    pub version: Option<String>,
}

/// A request that failed.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FailedRequest {
    /// When the request started.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub at: Duration,
    /// The time until the request failed.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    #[serde(rename = "took")]
    pub duration: Duration,
    /// The error that the client saw.
    pub error: String,
    /// How the request failed.
    #[serde(skip)]
    pub mode: FailureMode,
    /// The IP of the pod that received the request, if known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pod_ip: Option<IpAddr>,
    /// The container that another container of the pod could not reach.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub container: Option<String>,
    /// The cause: a pod, a period without endpoints, a fault, or a user step.
    #[serde(rename = "chargedTo")]
    pub attributed_to: String,
    /// The category of the cause.
    #[serde(rename = "breaker")]
    pub cause_kind: CauseKind,
    /// Whether a slow process alone could explain the failure. If so, the real cause may be an overloaded machine.
    #[serde(skip)]
    pub may_be_overload: bool,
}

/// How a request failed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum FailureMode {
    /// The client received an error response.
    ErrorResponse {
        /// The name of the pod that responded, if the response includes it.
        pod: Option<String>,
    },
    /// The client received no response in time.
    Timeout,
    /// The connection was refused, or closed before the response.
    #[default]
    ConnectionError,
    /// An established connection broke while the request was in flight.
    Cut {
        /// The name of the pod, if a response on the connection included it.
        pod: Option<String>,
    },
    /// A kept connection was closed just as the request was sent.
    IdleClosed {
        /// The name of the pod, if an earlier response on the connection included it.
        pod: Option<String>,
    },
    /// A container responded that it could not reach another container of its pod.
    ContainerError {
        /// The name of the pod, if the response includes it.
        pod: Option<String>,
    },
    /// A NetworkPolicy kept the client from connecting to the pod.
    Blocked {
        /// The name of the policy.
        policy: String,
    },
    /// The edge had no pod to send the request to.
    NoTarget,
    /// The edge rejected the request, or gave up on it.
    EdgeRejected {
        /// The reason that the edge gave: `no-route`, `blocked` or `route-timeout`.
        reason: String,
    },
}

/// The category of cause for a failed request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum CauseKind {
    /// A pod responded with an error.
    #[serde(rename = "badAnswer")]
    ErrorResponse,
    /// A pod received requests before it was listening.
    EarlyStart,
    /// A pod exited while nodes were still routing requests to it.
    EarlyEnd,
    /// A pod's program exited on its own.
    Crash,
    /// The Service had no ready endpoint.
    Gap,
    /// A fault stopped, froze or partitioned a node.
    Fault,
    /// A request in flight or a stream was cut when its pod exited, was killed or was deregistered.
    CutShort,
    /// A pod closed an idle connection just as the client used it.
    IdleClosed,
    /// A container of a terminating pod exited while another container still needed it.
    ContainerEnded,
    /// A container of a new pod did not listen yet when another container needed it.
    ContainerLate,
    /// The edge had no target, although the Service had ready pods.
    Unregistered,
    /// The edge had no route, a NetworkPolicy blocked it, or the route's timeout expired.
    EdgeRejected,
    /// A NetworkPolicy blocked a client that was allowed when the load started.
    Blocked,
    /// No specific cause was found. The failure is attributed to the last user step, if any.
    #[default]
    Unknown,
}
