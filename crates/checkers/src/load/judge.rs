//! Decides whether a request succeeded, and if not, how it failed. The referee later finds out why.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use squall_platform::is_simulated;
use squall_referee::evidence::FailureMode;

use super::destination::Route;
use super::plan::Plan;
use super::response::Response;
use super::spec::{Connections, Protocol};

/// Marks an error response that an edge made itself, and says what went wrong.
const EDGE_FAILURE: &str = "squall-edge-failure";
/// The IP of the pod that the edge tried last.
const EDGE_POD: &str = "squall-edge-pod";
/// The container that another container of its pod could not reach.
const FAILED_CONTAINER: &str = "squall-failed-container";
/// A connection that breaks within this time was already closing when the request was sent.
const RACE_WINDOW: Duration = Duration::from_millis(100);
/// The same in a simulation, where each hop takes one millisecond.
const SIMULATED_RACE_WINDOW: Duration = Duration::from_millis(10);

/// The error of a failed request.
#[derive(Debug, Clone, Default, thiserror::Error)]
#[error("{message}")]
pub struct RequestError {
    /// How the request failed.
    pub mode: FailureMode,
    /// The error that the client saw.
    pub message: String,
    /// The container that another container of its pod could not reach.
    pub container: Option<Box<str>>,
}

/// What happened to one request.
#[derive(Default)]
pub struct Attempt {
    pub response: Response,
    pub end: End,
    pub duration: Duration,
    /// The local and remote address of the connection.
    pub connection: Option<(SocketAddr, SocketAddr)>,
    /// The pod that the proxy of a Service has announced.
    pub announced: Option<IpAddr>,
    /// Whether an earlier request has used the connection.
    pub is_reused: bool,
    /// The pod that responded to an earlier request on the connection.
    pub earlier_pod: Option<String>,
}

/// How an attempt ended.
#[derive(Default, PartialEq, Eq)]
pub enum End {
    /// The response was read, whatever its status.
    #[default]
    Complete,
    /// The connection failed with this error.
    Broken(String),
    /// The time limit expired.
    TimedOut,
    /// The time limit expired while this NetworkPolicy blocked the connection.
    Blocked(String),
}

/// Returns the text of a healthy response, or else the error.
pub fn judge(plan: &Plan, attempt: &Attempt) -> Result<String, RequestError> {
    let response = &attempt.response;
    let Some((mode, message)) = failure(plan, attempt) else { return Ok(response.text()) };
    // A TCP edge has no headers. It resets the connection if it has no pod for it.
    let is_reset = mode == FailureMode::ConnectionError && response.status.is_none();
    let has_no_target = matches!((&plan.to.route, attempt.connection), (Route::Edge { pod_of, .. }, Some((local, _))) if pod_of(local).is_none());
    let mode = if is_reset && has_no_target { FailureMode::NoTarget } else { mode };
    Err(RequestError { mode, message, container: response.header(FAILED_CONTAINER).map(Box::from) })
}

/// Returns the pod that got a request. If no proxy has named one, that is the address that the client connected to.
pub fn pod_of(plan: &Plan, attempt: &Attempt) -> Option<IpAddr> {
    let (local, remote) = attempt.connection?;
    let forwarded = || if let Route::Edge { pod_of, .. } = &plan.to.route { pod_of(local) } else { None };
    let named = attempt.response.header(EDGE_POD).and_then(|ip| ip.parse().ok());
    Some(named.or(attempt.announced).or_else(forwarded).unwrap_or(remote.ip()))
}

/// Returns the status that the app itself gave: the gRPC status for gRPC, and else the HTTP status.
pub fn app_status(protocol: Protocol, response: &Response) -> Option<u16> {
    if response.headers.contains_key(EDGE_FAILURE) || response.headers.contains_key(FAILED_CONTAINER) {
        return None;
    }
    if protocol == Protocol::Grpc { response.grpc_status() } else { response.status.map(|status| status.as_u16()) }
}

/// Describes the status of a response, such as `HTTP 404 Not Found`.
pub fn describe_status(response: &Response) -> Option<String> {
    match response.grpc_status() {
        Some(code) => Some(format!("gRPC status {code}")),
        None => response.status.map(|status| format!("HTTP {status}")),
    }
}

fn failure(plan: &Plan, attempt: &Attempt) -> Option<(FailureMode, String)> {
    let Attempt { response, end, .. } = attempt;
    let spec = &plan.spec;
    // A stream without a hold may never end, so the client ends it.
    let is_ended_by_client = match end {
        End::TimedOut => spec.stream && spec.hold.is_none() && response.status.is_some(),
        End::Complete => plan.reads_first_data_only && response.has_data(),
        End::Blocked(policy) => {
            let message =
                format!("no connection within {:?}: blocked by the NetworkPolicy {policy}", spec.time_limit());
            return Some((FailureMode::Blocked { policy: policy.clone() }, message));
        }
        End::Broken(error) => return Some((broken_mode(plan, attempt), error.clone())),
    };
    if *end == End::TimedOut && !is_ended_by_client {
        return Some((FailureMode::Timeout, format!("no response within {:?}", spec.time_limit())));
    }
    if spec.protocol == Protocol::Tcp || app_status(spec.protocol, response).is_some_and(|code| plan.accepts(code)) {
        return None;
    }
    let status = describe_status(response).unwrap_or_default();
    let message = format!("{status}: {}", response.first_line());
    let pod = response.pod_name();
    if let Some(reason) = response.header(EDGE_FAILURE) {
        return Some((edge_mode(reason, plan, attempt), message));
    }
    if response.headers.contains_key(FAILED_CONTAINER) {
        return Some((FailureMode::ContainerError { pod }, message));
    }
    match (spec.protocol == Protocol::Grpc && response.is_grpc(), response.grpc_status()) {
        (true, None) if is_ended_by_client => None,
        (true, None) => Some((broken_mode(plan, attempt), "the call ended without a gRPC status".to_owned())),
        (true, Some(_)) if spec.stream && response.has_data() => Some((FailureMode::Cut { pod }, message)),
        _ => Some((FailureMode::ErrorResponse { pod }, message)),
    }
}

/// Classifies a request whose connection failed.
fn broken_mode(plan: &Plan, attempt: &Attempt) -> FailureMode {
    let spec = &plan.spec;
    let pod = attempt.response.pod_name().or_else(|| attempt.earlier_pod.clone());
    let is_idle_tcp = spec.protocol == Protocol::Tcp && !spec.is_long();
    let was_in_flight = !is_idle_tcp && (attempt.response.status.is_some() || outlasted_race(attempt));
    // A short request on its own connection fails only if the pod was still getting new connections at its end.
    let may_outlive_endpoint = spec.is_long() || spec.connections == Connections::Kept;
    if was_in_flight && may_outlive_endpoint && attempt.connection.is_some() {
        FailureMode::Cut { pod }
    } else if attempt.is_reused {
        FailureMode::IdleClosed { pod }
    } else {
        FailureMode::ConnectionError
    }
}

/// Classifies an error response that the edge made itself.
fn edge_mode(reason: &str, plan: &Plan, attempt: &Attempt) -> FailureMode {
    match reason {
        "cut" if plan.spec.is_long() && outlasted_race(attempt) => FailureMode::Cut { pod: None },
        "cut" | "refused" => FailureMode::ConnectionError,
        "idle-closed" => FailureMode::IdleClosed { pod: None },
        "timeout" => FailureMode::Timeout,
        "no-target" => FailureMode::NoTarget,
        other => FailureMode::EdgeRejected { reason: other.to_owned() },
    }
}

fn outlasted_race(attempt: &Attempt) -> bool {
    attempt.duration >= if is_simulated() { SIMULATED_RACE_WINDOW } else { RACE_WINDOW }
}
