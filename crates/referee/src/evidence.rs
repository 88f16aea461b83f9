//! The evidence of a scenario beside its history: arms, requests, faults with their receipts, leaders, checkers.
//!
//! Times count from the start of the recording.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize, Serializer};

/// One arm of a scenario.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ArmRecord {
    /// The arm's name.
    pub name: String,
    /// Its namespace, if that has another name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// The error of the step that ended the arm early. Nothing is expected of such an arm.
    pub stopped: Option<Problem>,
    /// The steps that were begun, in order.
    pub steps: Vec<StepRecord>,
    /// Each expectation, and whether it held.
    pub expected: Vec<Expected>,
    /// The service that its load was for; `None` without a load.
    pub loaded: Option<Loaded>,
    /// The requests of its load.
    pub requests: Requests,
    /// Failed client requests are the point of the arm and do not degrade the verdict.
    pub clients_may_fail: bool,
    /// The numbers of ready pods that it never falls below.
    pub floors: Vec<Floor>,
}

impl ArmRecord {
    /// Returns the namespace of its objects.
    #[must_use]
    pub fn namespace(&self) -> &str {
        self.namespace.as_deref().unwrap_or(&self.name)
    }
}

/// Something that did not go as it should.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The description for the user.
    pub text: String,
    /// The time that ran out, so that a busy machine may be the real cause; `None` if it has another one.
    pub ran_out: Option<Duration>,
}

impl Problem {
    /// A problem that has another cause than a busy machine.
    #[must_use]
    pub fn real(text: String) -> Self {
        Self { text, ran_out: None }
    }

    /// Something that did not happen within a time.
    #[must_use]
    pub fn late(text: String, limit: Duration) -> Self {
        Self { text, ran_out: Some(limit) }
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

/// A number of ready pods that an arm never falls below once it has reached it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Floor {
    /// The number of ready pods, without those that terminate.
    pub ready: usize,
    /// The labels of the counted pods; none counts all pods of the arm.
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

/// A service under load.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Loaded {
    /// The service's name.
    pub service: String,
    /// The first request.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// The last request.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
}

/// One step of an arm.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StepRecord {
    /// The step's description, as in the scenario.
    pub text: String,
    /// The beginning of the step.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// The end of the step.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
    /// Why a step did not succeed that may fail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missed: Option<String>,
    /// What kept the condition of an `await` step from holding.
    #[serde(skip)]
    pub obstacle: Option<Obstacle>,
}

/// Why a condition did not hold when its step ended.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Obstacle {
    /// The last state that was seen.
    pub state: String,
    /// What `squall why` said about the objects of the condition.
    pub diagnosis: Vec<String>,
    /// What made the step give up early; `None` if it waited until its timeout.
    pub blocker: Option<Blocker>,
}

/// Why waiting will not finish a rollout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Blocker {
    /// The apiserver rejects its pods, for example because of a quota.
    PodsRejected,
    /// No node fits one of its pods.
    Unschedulable,
    /// A container cannot be started, or exits again and again.
    ContainerFails,
}

/// An expectation of a scenario.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Expected {
    /// The description of the condition.
    pub text: String,
    /// The state that was observed instead; `None` if the expectation held.
    pub instead: Option<String>,
    /// The reasons of the objects that it is about, as `ctl why` knows them at that moment.
    pub why: Vec<String>,
    /// How it is known whether it held.
    #[serde(skip)]
    pub basis: Basis,
}

/// How it is known whether an expectation held.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Basis {
    /// It had to hold within this time.
    Time(Duration),
    /// It is about lost requests, and each of them has a cause.
    LostRequests,
    /// The whole history shows it.
    #[default]
    History,
}

/// The requests of an arm's load.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Requests {
    /// The number of answers, by the version that answered.
    pub answered: BTreeMap<String, usize>,
    /// The number of failures.
    pub failed: usize,
    /// The slowest answer, in milliseconds.
    pub slowest_ms: f64,
    /// The median of the answers, in milliseconds.
    pub median_ms: f64,
    /// The 99th percentile of the answers, in milliseconds.
    pub p99_ms: f64,
    /// Each failure.
    pub failures: Vec<FailedRequest>,
    /// Every request, in the order in which they ended.
    #[serde(skip)]
    pub all: Vec<TimedRequest>,
}

/// A request as a timeline shows it.
#[derive(Debug, Clone)]
pub struct TimedRequest {
    /// The beginning of the request.
    pub at: Duration,
    /// The time until its answer or its failure.
    pub took: Duration,
    /// The version that answered; `None` if the request failed.
    pub version: Option<String>,
}

/// A request that failed.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FailedRequest {
    /// The beginning of the request.
    #[serde(with = "squall_api::duration")]
    pub at: Duration,
    /// The time until it failed.
    #[serde(with = "squall_api::duration")]
    pub took: Duration,
    /// The error that the client saw.
    pub error: String,
    /// The address of the pod that got the request, if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pod_ip: Option<IpAddr>,
    /// The cause: a pod, a gap without endpoints, a fault, a step of the user.
    pub charged_to: String,
    /// The sort of cause.
    pub breaker: Breaker,
    /// A process that was late is enough to explain it, so that a busy machine may be the real cause.
    #[serde(skip)]
    pub may_be_lateness: bool,
}

/// What broke the connection of a request that failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Breaker {
    /// A pod that answered with an error.
    BadAnswer,
    /// A pod that got requests before it listened.
    EarlyStart,
    /// A pod that ended while nodes still sent it requests.
    EarlyEnd,
    /// A pod whose program ended by itself.
    Crash,
    /// A time in which the service had no ready endpoint.
    Gap,
    /// A fault that ended, froze or cut off a node.
    Fault,
    /// Something else: the last step of a user, or nothing that is known.
    #[default]
    Unknown,
}

/// A fault of a scenario.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FaultRecord {
    /// The arm that it belongs to.
    pub arm: String,
    /// The name of its step.
    pub name: String,
    /// The fault's description, such as `kill raft-leader`.
    pub text: String,
    /// The affected members and commands.
    pub victims: Vec<String>,
    /// The moment at which it began.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// The moment at which it was healed.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
    /// The fault's effect, as far as it is known.
    pub receipt: Receipt,
    /// Its harm to the requests of services.
    pub harm: Harm,
}

impl FaultRecord {
    /// Returns when its victims were well again. A restart is over at once, whenever it is healed.
    #[must_use]
    pub fn over(&self) -> Duration {
        if matches!(self.harm, Harm::Restarts(_)) { self.from } else { self.to }
    }
}

/// The harm of a fault to the requests of services. The nodes are those that it breaks, by name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Harm {
    /// It breaks no node, but at most what the control plane does for them.
    #[default]
    ControlPlane,
    /// The nodes end, and their pods and connections with them.
    Ends(BTreeSet<String>),
    /// The nodes end, and start again at once.
    Restarts(BTreeSet<String>),
    /// Connections between the nodes are reset.
    Resets(BTreeSet<String>),
    /// The nodes answer nothing and close nothing, or what they send each other is held up.
    Silences(BTreeSet<String>),
    /// The nodes serve, but do not hear which pods have ended.
    Deafens(BTreeSet<String>),
}

impl Harm {
    /// The nodes that it breaks; `None` for the control plane.
    #[must_use]
    pub fn nodes(&self) -> Option<&BTreeSet<String>> {
        match self {
            Self::ControlPlane => None,
            Self::Ends(nodes)
            | Self::Restarts(nodes)
            | Self::Resets(nodes)
            | Self::Silences(nodes)
            | Self::Deafens(nodes) => Some(nodes),
        }
    }
}

/// The effect of a fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Receipt {
    /// The fault had an effect.
    pub bit: bool,
    /// The fault could not be injected or healed: its effect is unknown.
    pub failed: bool,
    /// A description of the effect.
    pub text: String,
}

impl Receipt {
    /// The receipt of a fault that could not be injected or healed.
    #[must_use]
    pub fn failed(text: String) -> Self {
        Self { bit: false, failed: true, text }
    }
}

/// A span of time with one leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Lane {
    /// The role: `Raft` or `controllers`.
    pub what: &'static str,
    /// The leader's name; empty while there was none.
    pub leader: String,
    /// The Raft term, or the number of times that the Lease changed hands.
    pub epoch: u64,
    /// The first moment at which it was seen to lead.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// The last moment at which it was seen to lead.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
}

/// How long the lab's own clients and processes ran in a span of time, all together, and how long they were ready to run but
/// had to wait for a processor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ProcessorTime {
    /// The beginning of the span.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// The end of the span.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
    /// The time that they ran.
    #[serde(with = "squall_api::duration")]
    pub ran: Duration,
    /// The time that they waited.
    #[serde(with = "squall_api::duration")]
    pub waited: Duration,
    /// The time of all processors of the machine, but for that in which they are known to have been idle.
    #[serde(with = "squall_api::duration")]
    pub available: Duration,
}

impl Display for ProcessorTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, ran, waited, available } = self;
        let [from, to, ran, waited, all] = [from, to, ran, waited, available].map(Duration::as_secs_f64);
        write!(f, "between {from:.1} s and {to:.1} s, the lab's clients and processes had {ran:.1} s ")?;
        write!(f, "of {all:.1} s of the processors, and waited {waited:.1} s for them")
    }
}

/// The findings of clients that write, read and watch config maps and check every answer.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Checked {
    /// Acknowledged writes, each of which was found again.
    pub acknowledged: u64,
    /// Writes without an answer; their outcome was read back.
    pub unknown: u64,
    /// Reads, none of which may go back in time.
    pub reads: u64,
    /// Steps of a counter that several clients increment, none of which may be lost or applied twice.
    pub steps: u64,
    /// Watch events, none of which may be missed.
    pub watched: u64,
    /// The longest time in which no write was acknowledged, in seconds.
    pub longest_silence_seconds: f64,
    /// Contradictions, as sentences.
    pub violations: Vec<String>,
}
