//! The pods and the requests of one workload during a check, for the pictures of the HTML report and of the web UI.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_collections::Order;
use squall_referee::evidence::{CauseKind, FailedRequest};
use squall_referee::history::{ChangeType, History, Subject};

use crate::plan::{ClientKind, WORKLOAD_ANNOTATION};

/// The length of the time window in which failures count as one burst.
const BURST: Duration = Duration::from_secs(3);

/// What happened to a workload over time. Times count from the start of the run.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Trace {
    /// The start of the run on the cluster's clock, since the Unix epoch.
    pub start: Duration,
    /// The Service that got the requests, as `NAMESPACE/NAME`.
    pub service: String,
    /// The pods that existed during the check, oldest first.
    pub pods: Vec<PodTrace>,
    /// The requests, by client. The first entry is the *main stream*, which every check sends to the Service. The other
    /// entries are the additional clients that lost requests.
    pub streams: Vec<Stream>,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct PodTrace {
    pub name: String,
    pub node: String,
    /// Each phase, with the time at which it began.
    pub phases: Vec<(Duration, Phase)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    NotReady,
    Ready,
    Terminating,
    Gone,
}

/// The requests of one client.
#[derive(Debug, Clone, PartialEq)]
pub struct Stream {
    /// `None` for the main stream.
    pub client: Option<ClientKind>,
    /// The number of successful requests in each [`Self::PERIOD`] of the run.
    pub succeeded: Vec<u32>,
    /// The failed requests, oldest first.
    pub failed: Vec<LostRequest>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LostRequest {
    pub at: Duration,
    pub cause: CauseKind,
    /// The revision of the cluster's store when the request failed.
    pub revision: u64,
}

impl Trace {
    /// Returns how a workload's pods changed during `span`. `title` names the workload.
    pub(super) fn of_pods(history: &History, title: &str, span: &Range<Duration>) -> Self {
        let mut pods: BTreeMap<&str, PodTrace> = BTreeMap::new();
        for change in history.changes.iter().take_while(|change| change.at < span.end) {
            let Subject::Pod(pod) = &change.object else { continue };
            if pod.metadata.annotations.get(WORKLOAD_ANNOTATION).is_none_or(|own| own != title) {
                continue;
            }
            let phase = match () {
                () if change.change_type == ChangeType::Removed => Phase::Gone,
                () if !is_pod_active(pod) => Phase::Terminating,
                () if is_pod_ready(pod) => Phase::Ready,
                () => Phase::NotReady,
            };
            let trace = pods.entry(&pod.metadata.uid).or_default();
            trace.name.clone_from(&pod.metadata.name);
            trace.node.clone_from(&pod.spec.node_name);
            if trace.phases.last().is_none_or(|(_, last)| *last != phase) {
                trace.phases.push((change.at, phase));
            }
        }
        let mut pods = Vec::from_iter(pods.into_values());
        pods.retain(|pod| pod.phases.iter().all(|(at, phase)| *phase != Phase::Gone || *at > span.start));
        pods.order_by_key(|pod| pod.phases.first().map(|(at, _)| *at));
        // Each change gives an estimate of the run's start: the time of the write, minus the time into the run at which
        // it was recorded. A delay in recording makes an estimate too early, so use the latest one.
        let starts = history.changes.iter().filter_map(|change| {
            let written = history.authors.get(&change.revision)?.time_ms;
            Duration::from_millis(written.try_into().ok()?).checked_sub(change.at)
        });
        Self { start: starts.max().unwrap_or_default(), pods, ..Self::default() }
    }
}

impl Stream {
    pub const PERIOD: Duration = Duration::from_millis(500);

    pub(super) fn new<'a>(
        client: Option<ClientKind>,
        successes: impl Iterator<Item = Duration>,
        failures: impl Iterator<Item = &'a FailedRequest>,
        history: &History,
    ) -> Self {
        let mut succeeded = Vec::new();
        for period in successes.filter_map(|at| usize::try_from(at.as_millis() / Self::PERIOD.as_millis()).ok()) {
            succeeded.resize(succeeded.len().max(period + 1), 0);
            succeeded[period] += 1;
        }
        let lost = |failure: &FailedRequest| {
            // A long request fails when its pod goes away, not when it starts.
            let at =
                failure.at + if failure.cause_kind == CauseKind::CutShort { failure.duration } else { Duration::ZERO };
            let earlier = &history.changes[..history.changes.partition_point(|change| change.at <= at)];
            LostRequest { at, cause: failure.cause_kind, revision: earlier.last().map_or(0, |change| change.revision) }
        };
        let mut failed = Vec::from_iter(failures.map(lost));
        failed.order_by_key(|request| request.at);
        Self { client, succeeded, failed }
    }

    /// Returns each period's start time and its number of successful requests. Skips the periods that have none.
    pub fn successes(&self) -> impl Iterator<Item = (Duration, u32)> {
        (0..)
            .zip(&self.succeeded)
            .filter(|(_, count)| **count > 0)
            .map(|(period, count)| (Self::PERIOD * period, *count))
    }

    /// Finds the largest burst of failures that have one of `causes`, and returns its last request. In a tie, the
    /// earliest burst wins.
    #[must_use]
    pub fn worst_moment(&self, causes: &[CauseKind]) -> Option<LostRequest> {
        let own = Vec::from_iter(self.failed.iter().filter(|request| causes.contains(&request.cause)));
        let size = |last: &usize| last - own.partition_point(|first| first.at + BURST <= own[*last].at);
        (0..own.len()).rev().max_by_key(size).map(|last| *own[last])
    }
}
