//! What happened to each workload in each check. `reader` extracts it from the record of a run.
//!
//! Every check sends a *main stream* of requests to a workload's Service, each on a new connection. Some checks also
//! run additional *clients*; see [`ClientKind`].

mod encoding;
#[cfg(test)]
pub mod fixtures;
pub mod reader;
pub mod trace;

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use squall_lab::scenario::Protocol;
use squall_manifest_model::{Shutdown, Workload};
use squall_referee::evidence::{Blocker, CauseKind, Obstacle};

use crate::check::Check;
pub use crate::plan::ClientKind;
use crate::plan::{edge_rate, has_impossible_request};

/// The observed behavior of one workload, across one or more runs.
#[derive(Debug, Clone, Default)]
pub struct Behavior {
    /// Why the workload never reached its first check.
    pub start_failure: Option<StartFailure>,
    /// What happened in each check. If a check ran with several random seeds, this is its worst run.
    pub observations: BTreeMap<Check, Observation>,
    /// What happened with each seed, for the checks that ran with several.
    pub by_seed: BTreeMap<Check, Vec<Observation>>,
    /// What happened in the checks that were repeated with clients that retry.
    pub with_retries: BTreeMap<Check, Observation>,
    /// What happened in the `rollout` check with each of [`Shutdown::ALTERNATIVES`], if the app's shutdown is unknown.
    pub by_shutdown: BTreeMap<Shutdown, Observation>,
    /// Squall guesses facts such as "this workload has no users", which exempt it from requests, checks or rules. These
    /// are the errors that the workload would have if the guesses were wrong, with one message per rule. See
    /// `engine::guesses`.
    pub errors_without_guesses: BTreeMap<&'static str, String>,
}

/// Why a workload never reached its first check.
#[derive(Debug, Clone)]
pub enum StartFailure {
    /// The pods did not become ready.
    NotReady(Obstacle),
    /// The pods run the user's real code and are ready, but their Service does not respond.
    NoResponse(String),
}

/// What happened to a workload in a check. The requests are those of the main stream.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Observation {
    /// The number of requests.
    pub requests: usize,
    /// The number of requests per second.
    pub rate: u32,
    /// The longest time in which every request failed.
    pub outage: Duration,
    /// Whether requests still failed at the end of the check.
    pub ends_in_outage: bool,
    /// The causes of failed requests, most frequent first.
    pub causes: Vec<Cause>,
    /// What happened to the additional clients.
    pub clients: BTreeMap<ClientKind, ClientObservation>,
    /// Whether the main stream only opened TCP connections, and sent no requests on them.
    pub is_plain_tcp: bool,
    /// The HTTP status that a real program returned before the check. During the check, this status counts as healthy.
    pub healthy_status: Option<u16>,
    /// What kept a step of the check from finishing.
    pub stall: Option<Obstacle>,
    /// Whether a single-node drain timed out while evicting one of the workload's pods.
    pub eviction_rejected: bool,
    /// Whether the Deployment reported `ProgressDeadlineExceeded`.
    pub deadline_exceeded: bool,
    /// Whether the workload had several pods, all on one node or all in the zone that failed.
    pub is_concentrated: bool,
    /// The number of ready pods at the start of the check.
    pub pods: usize,
    /// How many of those original pods were still ready at the worst moment of the check.
    pub surviving_pods: usize,
    /// Whether there was a moment without any ready pod.
    pub had_no_ready_pod: bool,
    /// The peak number of ready pods minus the final number.
    pub shrunk: usize,
    /// The number of container restarts.
    pub restarts: usize,
    /// Evidence of an overloaded machine or app in a run with real images. The text is a clause for use in messages.
    pub overload: Option<String>,
    /// The name of the first Job that ran its real image and seems to have broken the workload: most requests failed
    /// right after the Job.
    pub harmful_job: Option<String>,
    /// The kubelet's message about a `preStop` hook that failed in a real image.
    pub failed_hook: Option<String>,
    /// Where this check is in the record of the run.
    pub evidence: Evidence,
}

/// What happened to an additional client in a check.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ClientObservation {
    /// The number of requests.
    pub requests: usize,
    /// The causes of failed requests, most frequent first.
    pub causes: Vec<Cause>,
    /// The protocol that the client spoke.
    pub protocol: String,
    /// Why the client never got a healthy response, and so sent no requests during the check.
    pub failure: Option<String>,
}

/// A cause of failed requests.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Cause {
    /// The kind of cause.
    pub breaker: CauseKind,
    /// The number of failed requests.
    pub lost: usize,
    /// A description of what caused the first failure.
    pub first: String,
    /// The error that the client saw for the first failure.
    pub error: String,
    /// For the first failure, the container that another container of the same pod could not reach.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub container: Option<String>,
    /// The time of the first failure, from the start of the run.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub at: Duration,
    /// The last log lines of the pod that failed the first request, if the pod runs a real program.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub log: Vec<String>,
}

/// The part of a run that an observation comes from.
#[derive(Debug, Clone, Default, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Evidence {
    /// The number of the run, starting at 1.
    pub run: usize,
    /// Another workload that was simulated in place of this one, because both behave identically in a simulation. The
    /// run uses the object names of that other workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub same_as: Option<String>,
    /// The seed of the run, if it was simulated.
    pub seed: Option<u64>,
    /// The first and the last revision of the store.
    pub revisions: [u64; 2],
    /// The start time, from the start of the run.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub from: Duration,
    /// The end time, from the start of the run.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub to: Duration,
    /// The pods and the requests in that time.
    #[serde(skip)]
    pub trace: trace::Trace,
}

/// The result of one run.
#[derive(Debug, Clone, Default)]
pub struct RunResult {
    /// What happened to each observed workload, by index.
    pub workloads: BTreeMap<usize, WorkloadResult>,
    /// What happened to the whole application, if the run tested that.
    pub application: Option<squall_application::Observation>,
    /// What went wrong with the test cluster, as opposed to the manifests.
    pub warnings: Vec<String>,
}

/// What happened to a workload in one run.
#[derive(Debug, Clone, Default)]
pub struct WorkloadResult {
    /// Why the workload never reached the check.
    pub start_failure: Option<StartFailure>,
    /// The time until its Service first responded.
    pub serving_after: Option<Duration>,
    /// What happened in the check; `None` if the check does not apply or did not finish.
    pub observation: Option<Observation>,
}

impl Behavior {
    /// Records the result of a check for one more seed.
    pub fn add(&mut self, check: Check, observation: Observation) {
        let Some(worst) = self.observations.get_mut(&check) else {
            self.observations.insert(check, observation);
            return;
        };
        self.by_seed.entry(check).or_insert_with(|| vec![worst.clone()]).push(observation.clone());
        let harm = |one: &Observation| {
            (one.eviction_rejected, one.stall.is_some(), one.outage, one.lost(), one.lost_by_clients())
        };
        if harm(&observation) > harm(worst) {
            *worst = observation;
        }
    }

    /// Returns this behavior without the requests that failed because one container of a pod could not reach another.
    #[must_use]
    pub fn without_container_losses(mut self) -> Self {
        let is_kept = |cause: &Cause| !matches!(cause.breaker, CauseKind::ContainerEnded | CauseKind::ContainerLate);
        for observation in self.observations.values_mut().chain(self.by_seed.values_mut().flatten()) {
            observation.causes.retain(is_kept);
            observation.clients.values_mut().for_each(|client| client.causes.retain(is_kept));
        }
        self
    }

    /// Returns one observation for each seed of a check. The result is empty if the check did not run.
    #[must_use]
    pub fn trials(&self, check: Check) -> &[Observation] {
        match self.by_seed.get(&check) {
            Some(trials) => trials,
            None => self.observations.get(&check).map(std::slice::from_ref).unwrap_or_default(),
        }
    }
}

impl Observation {
    /// Returns the number of failed requests divided by the requests per second, at the Service or through the edge, whichever
    /// is more.
    #[must_use]
    pub fn downtime(&self, check: Check) -> Duration {
        let through_edge =
            Duration::from_secs(self.edge().map_or(0, ClientObservation::avoidable) as u64) / edge_rate(check);
        through_edge.max(Duration::from_secs(self.lost() as u64) / self.rate.max(1))
    }

    /// Returns the requests through the ingress controller or load balancer, if the check sent any.
    #[must_use]
    pub fn edge(&self) -> Option<&ClientObservation> {
        self.clients.get(&ClientKind::Edge).filter(|edge| edge.requests > 0)
    }

    /// Whether an upgrade or a rollback left the workload down.
    #[must_use]
    pub const fn stays_down(&self, check: Check) -> bool {
        check.has_two_versions() && self.ends_in_outage && !self.outage.is_zero()
    }

    /// Whether a request failed, a step stalled or an eviction was rejected.
    #[must_use]
    pub fn has_failure(&self) -> bool {
        self.lost() > 0 || self.lost_by_clients() > 0 || self.stall.is_some() || self.eviction_rejected
    }

    /// Returns the number of failed requests.
    #[must_use]
    pub fn lost(&self) -> usize {
        self.causes.iter().map(|cause| cause.lost).sum()
    }

    /// Returns the number of requests that failed for one kind of cause.
    #[must_use]
    pub fn lost_to(&self, cause_kind: CauseKind) -> usize {
        self.causes.iter().find(|cause| cause.breaker == cause_kind).map_or(0, |cause| cause.lost)
    }

    /// Returns the causes of the main stream, and then those of each additional client.
    pub fn all_causes(&self) -> impl Iterator<Item = &Cause> {
        self.causes.iter().chain(self.clients.values().flat_map(|client| &client.causes))
    }

    /// Returns the sum of [`ClientObservation::avoidable`] over all additional clients.
    #[must_use]
    pub fn lost_by_clients(&self) -> usize {
        self.clients.values().map(ClientObservation::avoidable).sum()
    }
}

impl ClientObservation {
    /// Whether the client spoke this protocol.
    #[must_use]
    pub fn spoke(&self, protocol: Protocol) -> bool {
        self.protocol == protocol.to_string()
    }

    /// Returns the number of failed requests.
    #[must_use]
    pub fn lost(&self) -> usize {
        self.causes.iter().map(|cause| cause.lost).sum()
    }

    /// Returns the number of requests that failed for one kind of cause.
    #[must_use]
    pub fn lost_to(&self, cause_kind: CauseKind) -> usize {
        self.causes.iter().find(|cause| cause.breaker == cause_kind).map_or(0, |cause| cause.lost)
    }

    /// Returns the number of avoidable failures. A failure is unavoidable if the server closed an idle connection just
    /// as the client reused it. No server can prevent that race, and HTTP clients retry after it.
    #[must_use]
    pub fn avoidable(&self) -> usize {
        self.lost() - self.lost_to(CauseKind::IdleClosed)
    }
}

impl StartFailure {
    /// Whether the pods are unschedulable only because the test cluster is too small.
    #[must_use]
    pub fn is_test_cluster_too_small(&self, workload: &Workload) -> bool {
        let is_unschedulable =
            matches!(self, Self::NotReady(obstacle) if obstacle.blocker == Some(Blocker::Unschedulable));
        is_unschedulable && !has_impossible_request(workload) && !workload.placement.is_conclusive
    }
}

/// Describes a kind of cause of failed requests.
#[must_use]
pub const fn describe_cause_kind(cause_kind: CauseKind) -> &'static str {
    match cause_kind {
        CauseKind::EarlyEnd => "pods exit while nodes still send them requests",
        CauseKind::EarlyStart => "new pods get requests before they listen",
        CauseKind::Crash => "pods get requests while their program restarts",
        CauseKind::ErrorResponse => "pods are ready and respond with errors",
        CauseKind::Gap => "the Service has no ready pod for a while",
        CauseKind::Fault => "a dead node's pods get requests until it is marked as not ready",
        CauseKind::CutShort => "pods go away while requests are open",
        CauseKind::IdleClosed => "an idle connection is closed just as its client uses it",
        CauseKind::ContainerEnded => "a container exits while the rest of its pod serves requests",
        CauseKind::ContainerLate => "pods get requests before all of their containers listen",
        CauseKind::Unregistered => "the edge has no target although pods are ready",
        CauseKind::EdgeRejected => "the edge does not deliver the requests",
        CauseKind::Blocked => "a NetworkPolicy locks the clients out",
        CauseKind::Unknown => "the cause is unknown",
    }
}
