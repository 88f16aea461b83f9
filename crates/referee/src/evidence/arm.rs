//! The record of an arm: its steps, its expectations and the error that stopped it. An arm is one of a scenario's step
//! lists, which run concurrently.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

use super::requests::Requests;

/// The record of one arm. An arm is one of a scenario's step lists, which run concurrently.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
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
#[derive(Debug, Clone, PartialEq, Eq, JsonSchema)]
#[schemars(with = "String")]
pub struct Problem {
    /// The description for the user.
    pub text: String,
    /// The time limit that expired, or `None` if the error is not a timeout. A timeout may be caused by an overloaded
    /// machine instead of a bug.
    pub timed_out: Option<Duration>,
}

impl Problem {
    /// Creates a problem that is not a timeout, so an overloaded machine cannot be its cause.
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

/// A minimum number of ready pods. Once this many pods are ready, the count must never fall below it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LoadRecord {
    /// The Service's name.
    pub service: String,
    /// The number of the Service port at the start of the load.
    #[serde(skip)]
    pub port: Option<u16>,
    /// The time of the first request.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub from: Duration,
    /// The time of the last request.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub to: Duration,
    /// The protocol of the requests: `http1`, `http2`, `grpc` or `tcp`.
    pub protocol: String,
    /// The HTTP status that the load learned to be healthy, if it has `status: baseline`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// What chose the pod for a request.
    #[serde(skip)]
    pub routing: Routing,
}

/// What chooses the pod for a request, and how much later than a node it may learn that a pod is going away.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Routing {
    /// The Service proxy of a node, or cluster DNS.
    #[default]
    Nodes,
    /// An ingress controller or a load balancer, with its removal delay.
    Edge(Duration),
    /// The client, which looks up the addresses of the pods at most once in this time.
    Client(Duration),
}

impl Routing {
    /// Returns how much longer than a node this may send requests to a pod that is no longer an endpoint.
    #[must_use]
    pub const fn delay(self) -> Duration {
        match self {
            Self::Nodes => Duration::ZERO,
            Self::Edge(delay) | Self::Client(delay) => delay,
        }
    }
}

/// One step of an arm.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StepRecord {
    /// The step's description, as in the scenario.
    pub text: String,
    /// When the step started.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub from: Duration,
    /// When the step ended.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub to: Duration,
    /// The error of an optional step that did not succeed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missed: Option<String>,
    /// Whether the step changes the cluster, so that it may be the cause of later failures.
    #[serde(skip)]
    pub is_mutating: bool,
    /// What kept the condition of an `await` step from holding, or a `load` step from starting.
    #[serde(skip)]
    pub obstacle: Option<Obstacle>,
}

/// Why a condition did not hold when its step ended.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Obstacle {
    /// The last observed state.
    pub state: String,
    /// The output of `squall why` for each object that the condition refers to.
    pub diagnosis: Vec<String>,
    /// The blocker that made the step give up early, or `None` if the step timed out.
    pub blocker: Option<Blocker>,
    /// The end of the log of the first failing container, if it runs a real program.
    pub log: Vec<String>,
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
    /// A pod waits for a volume that is attached to another node.
    VolumeInUse,
}

/// The result of checking an expectation.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ExpectationResult {
    /// The description of the condition.
    pub text: String,
    /// The state that was observed instead, or `None` if the expectation held.
    pub instead: Option<String>,
    /// The output of `squall why` for each object that the condition refers to.
    pub why: Vec<String>,
    /// The evidence that decided the result.
    #[serde(skip)]
    pub decided_by: DecidedBy,
}

/// The evidence that decided whether an expectation held. It determines whether an overloaded machine may have caused a
/// failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum DecidedBy {
    /// The result depends on a time limit of this length.
    Time(Duration),
    /// The result depends on the number of failed requests.
    FailedRequests,
    /// The recorded history decides the result, regardless of timing.
    #[default]
    History,
}
