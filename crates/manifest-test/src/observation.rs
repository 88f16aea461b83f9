//! Extracts each workload's behavior in each check from the record of a run.
//!
//! A run executes a scenario on a test cluster. The scenario has several arms: lists of steps that run in parallel. See
//! [`crate::plan`] for how workloads and checks map to arms.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use squall_lab::runner::{ProgramLog, Record};
use squall_lab::scenario::{ALL_NODES, Step};
use squall_referee::evidence::{ArmRecord, Blocker, CauseKind, FailedRequest, Obstacle};
use squall_referee::verdict::Outcome;

use crate::check::Check;
use crate::model::{Model, Workload};
use crate::plan::{Plan, Window, WorkloadArm, ZONES, has_impossible_request, node_name, skipped_toleration};
use crate::timeline::{PodState, Timeline};

/// Requests that fail in a row although the Service has ready pods count as an outage from this duration on. A shorter
/// series can happen by chance while only some of the pods are broken.
const MIN_OUTAGE: Duration = Duration::from_secs(5);

/// The observed behavior of one workload, across one or more runs.
#[derive(Debug, Clone, Default)]
pub struct Behavior {
    /// Why the workload never reached its first check.
    pub start_failure: Option<StartFailure>,
    /// What happened in each check, with the seed that did the most harm.
    pub observations: BTreeMap<Check, Observation>,
    /// What happened with each seed, for the checks that ran with several.
    pub by_seed: BTreeMap<Check, Vec<Observation>>,
    /// What happened in the checks that were repeated with clients that retry.
    pub with_retries: BTreeMap<Check, Observation>,
}

/// Why a workload never reached its first check.
#[derive(Debug, Clone)]
pub enum StartFailure {
    /// The pods did not become ready.
    NotReady(Obstacle),
    /// The real program is ready, but its Service does not respond.
    NoResponse(String),
}

/// What happened to a workload in a check.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Observation {
    /// The number of requests.
    pub requests: usize,
    /// The number of requests per second.
    pub rate: u32,
    /// The longest time in which every request failed.
    pub outage: Duration,
    /// The causes of failed requests, most frequent first.
    pub causes: Vec<Cause>,
    /// What kept a step from finishing.
    pub stall: Option<Obstacle>,
    /// Whether a single-node drain timed out while evicting one of the workload's pods.
    pub eviction_rejected: bool,
    /// Whether the Deployment reported `ProgressDeadlineExceeded`.
    pub deadline_exceeded: bool,
    /// Whether the workload had several pods, all on one node or all in the zone that failed.
    pub is_concentrated: bool,
    /// The number of ready pods at the start of the check.
    pub pods: usize,
    /// The minimum number of those original pods that were ready during the check.
    pub surviving_pods: usize,
    /// Whether there was a moment without any ready pod.
    pub had_no_ready_pod: bool,
    /// The peak number of ready pods minus the final number.
    pub shrunk: usize,
    /// The number of container restarts.
    pub restarts: usize,
    /// The part of the run's record that covers this check.
    pub evidence: Evidence,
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
}

/// The result of one run.
#[derive(Debug, Default)]
pub struct RunResult {
    /// The behavior of each observed workload, by index.
    pub behaviors: BTreeMap<usize, Behavior>,
    /// The time until each workload's Service first responded, by index.
    pub serving_after: BTreeMap<usize, Duration>,
    /// What went wrong with the test cluster, as opposed to the manifests.
    pub warnings: Vec<String>,
}

impl Behavior {
    /// Adds what happened in a check with one more seed.
    pub fn add(&mut self, check: Check, observation: Observation) {
        let Some(worst) = self.observations.get_mut(&check) else {
            self.observations.insert(check, observation);
            return;
        };
        self.by_seed.entry(check).or_insert_with(|| vec![worst.clone()]).push(observation.clone());
        let harm = |one: &Observation| (one.eviction_rejected, one.stall.is_some(), one.outage, one.lost());
        if harm(&observation) > harm(worst) {
            *worst = observation;
        }
    }

    /// Returns what happened in a check with each seed; nothing if the check did not run.
    #[must_use]
    pub fn trials(&self, check: Check) -> &[Observation] {
        match self.by_seed.get(&check) {
            Some(trials) => trials,
            None => self.observations.get(&check).map(std::slice::from_ref).unwrap_or_default(),
        }
    }
}

impl Observation {
    /// Whether a request failed or something did not finish.
    #[must_use]
    pub fn has_failure(&self) -> bool {
        self.lost() > 0 || self.stall.is_some() || self.eviction_rejected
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
}

/// Extracts the result from the record of run number `run`.
#[must_use]
pub fn read(model: &Model, plan: &Plan, record: &Record, run: usize) -> RunResult {
    let inconclusive = record.verdict.reasons.iter().filter(|reason| reason.outcome == Outcome::Inconclusive);
    let mut result =
        RunResult { warnings: inconclusive.map(|reason| reason.text.clone()).collect(), ..RunResult::default() };
    for (planned, arm) in plan.scenario.arms.iter().zip(&record.arms).take(plan.namespace_arms) {
        let commands = planned.steps.iter().zip(&arm.steps).filter(|(step, _)| matches!(step, Step::Ctl(_)));
        result.warnings.extend(commands.filter_map(|(_, step)| step.missed.clone()));
        result.warnings.extend(arm.stopped.iter().map(|problem| format!("the test cluster failed: {problem}")));
    }
    let is_reliable = result.warnings.is_empty();
    let mut timelines = Timeline::by_workload(&record.history);
    for workload_arm in &plan.workloads {
        let workload = &model.workloads[workload_arm.workload];
        let arm = &record.arms[workload_arm.arm];
        let timeline = timelines.remove(workload.title.as_str()).unwrap_or_default();
        let reader = Reader { plan, record, workload, arm, timeline, run };
        let observations = workload_arm.window.and_then(|window| Some((plan.check, reader.observe(window)?)));
        let is_spared = |(check, observation): &(Check, Observation)| {
            *check == Check::NodeLost && workload.has_one_pod() && observation.surviving_pods > 0
        };
        if observations.as_ref().is_some_and(is_spared) {
            result.warnings.push(format!("node-lost missed {}: its pod ran on another node", workload.title));
        }
        result.serving_after.extend(arm.load.as_ref().map(|load| (workload_arm.workload, load.from)));
        let mut behavior = Behavior { observations: observations.into_iter().collect(), ..Behavior::default() };
        if let Some(problem) = &arm.stopped {
            behavior.start_failure = start_failure(workload, workload_arm, arm).filter(|_| is_reliable);
            if behavior.start_failure.is_none() {
                result.warnings.push(format!("some checks did not run for {}: {problem}", workload.title));
            }
        }
        result.behaviors.insert(workload_arm.workload, behavior);
    }
    result
}

/// Returns why a workload did not start. Returns `None` unless its manifests or its program could be the cause.
fn start_failure(workload: &Workload, workload_arm: &WorkloadArm, arm: &ArmRecord) -> Option<StartFailure> {
    let last = arm.steps.last().filter(|_| arm.steps.len() <= workload_arm.setup_steps)?;
    let is_real = workload.program().is_some();
    match &last.obstacle {
        Some(obstacle) => (is_real || obstacle.blocker.is_some()).then(|| StartFailure::NotReady(obstacle.clone())),
        None => arm.stopped.as_ref().filter(|_| is_real).map(|problem| StartFailure::NoResponse(problem.text.clone())),
    }
}

impl StartFailure {
    /// Whether the pods are unschedulable only because the test cluster is too small.
    #[must_use]
    pub fn is_test_cluster_too_small(&self, workload: &Workload) -> bool {
        let is_unschedulable =
            matches!(self, Self::NotReady(obstacle) if obstacle.blocker == Some(Blocker::Unschedulable));
        is_unschedulable && !has_impossible_request(workload)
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
        CauseKind::Unknown => "the cause is unknown",
    }
}

/// Reads the observations of one workload.
struct Reader<'a> {
    plan: &'a Plan,
    record: &'a Record,
    workload: &'a Workload,
    arm: &'a ArmRecord,
    timeline: Timeline,
    run: usize,
}

impl Reader<'_> {
    /// Returns the observation for a check; `None` if the arm stopped before the end of the check.
    fn observe(&self, window: Window) -> Option<Observation> {
        let steps = self.arm.steps.get(window.start..=window.end)?;
        let span = steps.first()?.to..steps.last()?.to;
        let ready = |pods: &BTreeMap<String, PodState>| -> Vec<PodState> {
            pods.values().filter(|pod| pod.is_ready).cloned().collect()
        };
        let original = ready(self.timeline.at(span.start));
        let later = self.timeline.states.iter().filter(|(at, _)| span.contains(at));
        let states: Vec<Vec<PodState>> =
            [original.clone()].into_iter().chain(later.map(|(_, pods)| ready(pods))).collect();
        let survivors =
            |state: &Vec<PodState>| state.iter().filter(|pod| original.iter().any(|old| old.uid == pod.uid)).count();
        let peak = states.iter().map(Vec::len).max().unwrap_or(0);
        let failures = self.arm.requests.failures.iter().filter(|failure| span.contains(&failure.at));
        let changes = self.record.history.changes.iter().filter(|change| span.contains(&change.at));
        let revisions = changes.map(|change| change.revision);
        Some(Observation {
            requests: self.arm.requests.all.iter().filter(|request| span.contains(&request.at)).count(),
            rate: self.plan.rate,
            outage: self.outage(failures.clone().collect()),
            causes: causes(failures, &self.record.logs),
            stall: steps.iter().find_map(|step| step.obstacle.clone()),
            eviction_rejected: self.is_eviction_rejected(&span),
            deadline_exceeded: self.timeline.deadlines.iter().any(|at| span.contains(at)),
            is_concentrated: is_concentrated(&original, self.plan.check),
            pods: original.len(),
            surviving_pods: states.iter().map(survivors).min().unwrap_or(0),
            had_no_ready_pod: states.iter().any(Vec::is_empty),
            shrunk: peak.saturating_sub(states.last().map_or(0, Vec::len)),
            restarts: self.timeline.restarts.iter().filter(|at| span.contains(*at)).count(),
            evidence: Evidence {
                run: self.run,
                seed: self.record.seed,
                revisions: [revisions.clone().min().unwrap_or(0), revisions.max().unwrap_or(0)],
                from: span.start,
                to: span.end,
            },
        })
    }

    /// Returns the length of the longest outage, including any wait that the test cluster skipped.
    fn outage(&self, failures: Vec<&FailedRequest>) -> Duration {
        let has_waited =
            self.plan.check == Check::NodeLost && failures.iter().any(|one| one.cause_kind == CauseKind::Gap);
        let skipped =
            if has_waited { skipped_toleration(self.workload, self.plan.setup.backend) } else { Duration::ZERO };
        longest_outage(failures, self.plan.rate) + skipped
    }

    /// Whether a drain timed out while a pod on the drained node had not even started to terminate. A pod that only
    /// shuts down slowly does not count.
    fn is_eviction_rejected(&self, span: &Range<Duration>) -> bool {
        let arms = self.plan.scenario.arms.iter().zip(&self.record.arms).take(self.plan.namespace_arms);
        let namespace_arms = arms.filter(|(_, arm)| arm.namespace() == self.arm.namespace());
        namespace_arms.flat_map(|(planned, arm)| planned.steps.iter().zip(&arm.steps)).any(|(step, record)| {
            // Ignore the drain of all nodes at once. A PodDisruptionBudget is meant to slow that drain down.
            let Step::Drain(drain) = step else { return false };
            let has_timed_out = drain.node != ALL_NODES && record.missed.is_some() && span.contains(&record.to);
            has_timed_out && self.timeline.at(record.to).values().any(|pod| pod.node == drain.node)
        })
    }
}

/// Returns the longest time in which every request failed. Requests are evenly spaced at `rate` per second.
fn longest_outage(mut failures: Vec<&FailedRequest>, rate: u32) -> Duration {
    let interval = Duration::from_secs(1) / rate.max(1);
    failures.sort_by_key(|failure| failure.at);
    let series = failures.chunk_by(|earlier, later| later.at.saturating_sub(earlier.at) < interval * 3 / 2);
    let outages = series.filter_map(|series| {
        let length = interval * u32::try_from(series.len()).ok()?;
        (length >= MIN_OUTAGE || series.iter().any(|failure| failure.cause_kind == CauseKind::Gap)).then_some(length)
    });
    outages.max().unwrap_or_default()
}

fn is_concentrated(pods: &[PodState], check: Check) -> bool {
    let nodes: BTreeSet<&str> = pods.iter().map(|pod| pod.node.as_str()).collect();
    let in_failed_zone =
        |node: &&str| ZONES.iter().enumerate().any(|(index, zone)| *zone == ZONES[0] && node_name(index) == *node);
    pods.len() > 1 && if check == Check::Zone { nodes.iter().all(in_failed_zone) } else { nodes.len() == 1 }
}

/// Groups failed requests by the kind of their cause.
fn causes<'a>(failures: impl Iterator<Item = &'a FailedRequest>, logs: &[ProgramLog]) -> Vec<Cause> {
    let mut causes: BTreeMap<CauseKind, Cause> = BTreeMap::new();
    for failure in failures {
        let cause = causes.entry(failure.cause_kind).or_insert_with(|| Cause {
            breaker: failure.cause_kind,
            lost: 0,
            first: failure.attributed_to.clone(),
            error: failure.error.clone(),
            at: failure.at,
            log: ProgramLog::lines_before(logs, failure),
        });
        cause.lost += 1;
    }
    let mut causes: Vec<Cause> = causes.into_values().collect();
    causes.sort_by_key(|cause| std::cmp::Reverse(cause.lost));
    causes
}

#[cfg(test)]
pub mod fixtures {
    //! Observations for the tests of other modules.

    use super::*;

    /// Returns an observation of 1,000 requests, of which `lost` failed.
    pub fn losing(breaker: CauseKind, lost: usize) -> Observation {
        let cause =
            Cause { breaker, lost, first: String::new(), error: String::new(), at: Duration::ZERO, log: Vec::new() };
        Observation {
            requests: 1_000,
            rate: 10,
            causes: Vec::from_iter((lost > 0).then_some(cause)),
            ..Observation::default()
        }
    }

    /// Returns a behavior with some observations.
    pub fn behavior(observations: impl IntoIterator<Item = (Check, Observation)>) -> Behavior {
        let mut behavior = Behavior::default();
        observations.into_iter().for_each(|(check, observation)| behavior.add(check, observation));
        behavior
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outage_is_the_longest_series_of_failures_that_is_no_coincidence() {
        let outage = |series: &[(Range<u64>, CauseKind)]| {
            let failures = series.iter().flat_map(|(ticks, cause_kind)| {
                ticks.clone().map(|tick| FailedRequest {
                    at: Duration::from_millis(100 * tick),
                    cause_kind: *cause_kind,
                    ..FailedRequest::default()
                })
            });
            longest_outage(failures.collect::<Vec<_>>().iter().collect(), 10).as_millis()
        };
        assert_eq!(outage(&[(0..8, CauseKind::EarlyEnd), (9..12, CauseKind::EarlyEnd)]), 0);
        assert_eq!(outage(&[(0..8, CauseKind::EarlyEnd), (8..30, CauseKind::Gap), (31..40, CauseKind::Gap)]), 3_000);
        assert_eq!(outage(&[(0..500, CauseKind::Fault)]), 50_000);
    }
}
