//! The observations of a scenario other than its history: arms, requests, faults and their receipts, leaders, and
//! checker results.
//!
//! All times are relative to the start of the recording.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize, Serializer};

/// The record of one arm of a scenario.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ArmRecord {
    /// The arm's name.
    pub name: String,
    /// The arm's namespace, if it differs from the arm's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// The error that stopped the arm early. The expectations of a stopped arm are not checked.
    pub stopped: Option<Problem>,
    /// The steps that were started, in order.
    pub steps: Vec<StepRecord>,
    /// Each expectation, and whether it held.
    pub expected: Vec<ExpectationResult>,
    /// The Service under load, or `None` if the arm had no load.
    #[serde(rename = "loaded")]
    pub load: Option<LoadRecord>,
    /// The requests of the arm's load.
    pub requests: Requests,
    /// Whether failed client requests are expected in this arm and do not degrade the verdict.
    pub clients_may_fail: bool,
    /// The minimum numbers of ready pods that the arm must keep.
    pub floors: Vec<Floor>,
}

impl ArmRecord {
    /// Returns the namespace of the arm's objects.
    #[must_use]
    pub fn namespace(&self) -> &str {
        self.namespace.as_deref().unwrap_or(&self.name)
    }
}

/// An error during a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The description for the user.
    pub text: String,
    /// The time limit that expired, in which case an overloaded machine may be the real cause. `None` if the error is
    /// not a timeout.
    pub timed_out: Option<Duration>,
}

impl Problem {
    /// Creates a problem that an overloaded machine cannot explain.
    #[must_use]
    pub fn definite(text: String) -> Self {
        Self { text, timed_out: None }
    }

    /// Creates a problem for something that did not happen within `limit`.
    #[must_use]
    pub fn timeout(text: String, limit: Duration) -> Self {
        Self { text, timed_out: Some(limit) }
    }
}

impl Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Serialize for Problem {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.text)
    }
}

/// A minimum number of ready pods. Once an arm has reached this number, it must never fall below it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Floor {
    /// The number of ready pods, excluding terminating pods.
    pub ready: usize,
    /// Counts only pods with these labels. If empty, all pods of the arm count.
    #[serde(default)]
    pub labels: BTreeMap<String, String>,
}

impl Display for Floor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "there are never fewer than {} ready pods", self.ready)?;
        let labels: Vec<String> = self.labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
        if labels.is_empty() { Ok(()) } else { write!(f, " with {}", labels.join(",")) }
    }
}

/// A Service under load.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LoadRecord {
    /// The Service's name.
    pub service: String,
    /// The time of the first request.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// The time of the last request.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
}

/// One step of an arm.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StepRecord {
    /// The step's description, as in the scenario.
    pub text: String,
    /// When the step started.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// When the step ended.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
    /// The error of an optional step that did not succeed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missed: Option<String>,
    /// What kept the condition of an `await` step from holding.
    #[serde(skip)]
    pub obstacle: Option<Obstacle>,
}

/// Why a condition did not hold when its step ended.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Obstacle {
    /// The last observed state.
    pub state: String,
    /// The explanations of `squall why` for the objects of the condition.
    pub diagnosis: Vec<String>,
    /// The blocker that made the step give up early, or `None` if the step timed out.
    pub blocker: Option<Blocker>,
}

/// The reason why a rollout cannot finish.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Blocker {
    /// The apiserver rejects the pods, for example because of a quota.
    PodsRejected,
    /// A pod does not fit on any node.
    Unschedulable,
    /// A container cannot start or keeps exiting.
    ContainerFails,
}

/// The result of checking an expectation.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExpectationResult {
    /// The description of the condition.
    pub text: String,
    /// The state that was observed instead, or `None` if the expectation held.
    pub instead: Option<String>,
    /// The explanations of `squall why` for the objects of the condition.
    pub why: Vec<String>,
    /// The basis for the result.
    #[serde(skip)]
    pub basis: Basis,
}

/// The basis for deciding whether an expectation held.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Basis {
    /// The expectation had to hold within this time.
    Time(Duration),
    /// The expectation counts failed requests, each of which is attributed to a cause.
    FailedRequests,
    /// The recorded history is conclusive.
    #[default]
    History,
}

/// The requests of an arm's load.
#[derive(Debug, Clone, Default, Serialize)]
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
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FailedRequest {
    /// When the request started.
    #[serde(with = "squall_api::duration")]
    pub at: Duration,
    /// The time until the request failed.
    #[serde(with = "squall_api::duration")]
    #[serde(rename = "took")]
    pub duration: Duration,
    /// The error that the client saw.
    pub error: String,
    /// The IP of the pod that received the request, if known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pod_ip: Option<IpAddr>,
    /// The cause: a pod, a period without endpoints, a fault, or a user step.
    #[serde(rename = "chargedTo")]
    pub attributed_to: String,
    /// The category of the cause.
    #[serde(rename = "breaker")]
    pub cause_kind: CauseKind,
    /// Whether a delayed process is enough to explain the failure, so that an overloaded machine may be the real cause.
    #[serde(skip)]
    pub may_be_overload: bool,
}

/// The category of cause for a failed request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize)]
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
    /// No specific cause was found. The failure is attributed to the last user step, if any.
    #[default]
    Unknown,
}

/// The record of a fault in a scenario.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FaultRecord {
    /// The arm that injected the fault.
    pub arm: String,
    /// The fault's name.
    pub name: String,
    /// The fault's description, such as `kill raft-leader`.
    pub text: String,
    /// The affected members and commands.
    pub victims: Vec<String>,
    /// When the fault was injected.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// When the fault was healed.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
    /// The fault's effect, as far as it is known.
    pub receipt: Receipt,
    /// How the fault affects requests to Services.
    pub harm: Harm,
}

impl FaultRecord {
    /// Returns when the victims recovered. A restart ends immediately, regardless of when it is healed.
    #[must_use]
    pub fn recovered_at(&self) -> Duration {
        if matches!(self.harm, Harm::Restarts(_)) { self.from } else { self.to }
    }
}

/// How a fault affects requests to Services. Each set holds the names of the affected nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Harm {
    /// No node is affected, only the control plane.
    #[default]
    ControlPlane,
    /// The nodes stop, along with their pods and connections.
    #[serde(rename = "ends")]
    Stops(BTreeSet<String>),
    /// The nodes stop and restart immediately.
    Restarts(BTreeSet<String>),
    /// Connections between the nodes are reset.
    Resets(BTreeSet<String>),
    /// The nodes stop responding but keep their connections open, or the traffic between them is delayed.
    #[serde(rename = "silences")]
    Stalls(BTreeSet<String>),
    /// The nodes keep serving, but do not receive endpoint updates.
    #[serde(rename = "deafens")]
    StaleEndpoints(BTreeSet<String>),
}

impl Harm {
    /// Returns the affected nodes, or `None` if only the control plane is affected.
    #[must_use]
    pub fn nodes(&self) -> Option<&BTreeSet<String>> {
        match self {
            Self::ControlPlane => None,
            Self::Stops(nodes)
            | Self::Restarts(nodes)
            | Self::Resets(nodes)
            | Self::Stalls(nodes)
            | Self::StaleEndpoints(nodes) => Some(nodes),
        }
    }
}

/// The effect of a fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Receipt {
    /// Whether the fault had an effect.
    #[serde(rename = "bit")]
    pub took_effect: bool,
    /// Whether injecting or healing the fault failed, so that its effect is unknown.
    pub failed: bool,
    /// A description of the effect.
    pub text: String,
}

impl Receipt {
    /// Returns the receipt of a fault that could not be injected or healed.
    #[must_use]
    pub fn failed(text: String) -> Self {
        Self { took_effect: false, failed: true, text }
    }
}

/// A period in which one member was the leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Lane {
    /// The role: `Raft` or `controllers`.
    #[serde(rename = "what")]
    pub role: &'static str,
    /// The leader's name, or an empty string if there was no leader.
    pub leader: String,
    /// The Raft term or the Lease's transition count.
    pub epoch: u64,
    /// When the member was first observed as the leader.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// When the member was last observed as the leader.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
}

/// A sample of CPU contention: the total time for which the lab's clients and processes ran, and for which they were
/// runnable but waited for a CPU.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CpuSample {
    /// The start of the sample.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// The end of the sample.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
    /// The total run time.
    #[serde(with = "squall_api::duration")]
    pub ran: Duration,
    /// The total time spent waiting for a CPU.
    #[serde(with = "squall_api::duration")]
    pub waited: Duration,
    /// The total time of all CPUs of the machine, minus their known idle time.
    #[serde(with = "squall_api::duration")]
    pub available: Duration,
}

impl Display for CpuSample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, ran, waited, available } = self;
        let [from, to, ran, waited, all] = [from, to, ran, waited, available].map(Duration::as_secs_f64);
        write!(f, "between {from:.1} s and {to:.1} s, the lab's clients and processes used {ran:.1} s ")?;
        write!(f, "of {all:.1} s of CPU time and waited {waited:.1} s for a CPU")
    }
}

/// The results of the checkers: clients that write, read and watch ConfigMaps and verify every response.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CheckerResults {
    /// The number of acknowledged writes. Each was verified to be stored.
    pub acknowledged: u64,
    /// The number of writes without a response, whose outcome was read back.
    pub unknown: u64,
    /// The number of reads. No read may return stale data.
    pub reads: u64,
    /// The number of increments of a shared counter. No increment may be lost or applied twice.
    pub steps: u64,
    /// The number of watch events. No event may be missed.
    pub watched: u64,
    /// The longest time in which no write was acknowledged, in seconds.
    pub longest_silence_seconds: f64,
    /// The descriptions of all consistency violations.
    pub violations: Vec<String>,
}
