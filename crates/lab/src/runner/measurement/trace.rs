//! What a measurement is about, and what it records.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::scenario::{Load, Protocol};

/// A workload whose pods are measured. Its containers must have no `preStop` hook, so that the deletion of a pod sends
/// their stop signals at once.
#[derive(Debug, Clone)]
pub struct Subject {
    /// The name of the arm that waits for the workload to start.
    pub arm: String,
    /// The pod annotation whose value is the name of that arm.
    pub annotation: &'static str,
    /// The containers by name, each with the port on which it serves.
    pub containers: BTreeMap<String, Option<Endpoint>>,
    /// How long a container may take until it responds.
    pub start_timeout: Duration,
    /// How long a container of a ready pod may take until its first healthy response.
    pub response_timeout: Duration,
    /// How long to wait for a container to exit after its stop signal.
    pub stop_timeout: Duration,
}

/// A port of a container.
#[derive(Debug, Clone)]
pub struct Endpoint {
    /// The port.
    pub port: u16,
    /// The requests to send. They go to the pod instead of the load's Service.
    pub load: Load,
    /// Whether the measurement fails if the port does not respond.
    pub is_required: bool,
}

/// What the containers of a workload did, by name.
pub type PodTrace = BTreeMap<String, ContainerTrace>;

/// What a container did.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ContainerTrace {
    /// The protocol of its port; `None` if no port responded.
    pub protocol: Option<Protocol>,
    /// The shortest time from its start to its first response.
    pub start: Option<Duration>,
    /// The shortest time from its start until its startup probe succeeded.
    pub probed_start: Option<Duration>,
    /// The time from the stop signal to its exit, or to the end of the observation.
    pub runs_for: Duration,
    /// The time from the stop signal to the last new connection that it served.
    pub accepts_for: Duration,
    /// When it exited.
    pub exit: Exit,
    /// What became of the connections that were open at the stop signal.
    pub held: HeldConnections,
}

/// When a container exited after its stop signal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Exit {
    /// While clients still tried to connect.
    #[default]
    UnderLoad,
    /// After the clients had stopped.
    WhenQuiet,
    /// Not within [`Subject::stop_timeout`].
    Never,
}

/// The state of open connections just after a container stopped accepting new ones.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct HeldConnections {
    /// What became of an open request.
    pub request: OpenRequest,
    /// Whether an idle connection was closed; `None` if there was none.
    pub closes_idle: Option<bool>,
}

/// What became of a request that was open at the stop signal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum OpenRequest {
    /// No request could be kept open.
    #[default]
    Unknown,
    /// The server had accepted the request, and closed the connection without a response.
    Cut,
    /// The server responded, or announced its shutdown with HTTP/2's `GOAWAY`.
    Finished,
    /// The server responded, and kept serving further requests on the connection.
    KeptAlive,
}

/// The results of one run.
#[derive(Debug, Clone)]
pub struct Measurements {
    /// The result of each subject, in their order.
    pub workloads: Vec<Result<PodTrace, Failure>>,
    /// The Jobs that had not succeeded when the deployment ended.
    pub failed_jobs: Vec<FailedJob>,
}

/// A Job that has not succeeded.
#[derive(Debug, Clone, Default)]
pub struct FailedJob {
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
    /// What happened.
    pub reason: String,
    /// Whether it has only not finished yet.
    pub is_running: bool,
    /// The end of the log of its last container.
    pub log: Vec<String>,
}

/// Why a workload could not be measured.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Failure {
    /// What happened.
    pub reason: String,
    /// The end of the log of the container that failed.
    pub log: Vec<String>,
    /// The name of that container, if it has exited.
    pub exited: Option<String>,
}
