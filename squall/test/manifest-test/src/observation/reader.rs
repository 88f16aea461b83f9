//! Extracts each workload's behavior from the record of a run.
//!
//! A run executes a scenario on a test cluster. The scenario has several arms: lists of steps that run in parallel. See
//! [`crate::plan`] for how workloads and checks map to arms.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use squall_collections::Order;
use squall_lab::runner::{ProgramLog, Record};
use squall_lab::scenario::{ALL_NODES, Await, Condition, Protocol, Step};
use squall_manifest_model::{Model, Workload};
use squall_referee::evidence::{ArmRecord, CauseKind, CpuSample, FailedRequest, FailureMode, StepRecord};
use squall_referee::history::Subject;
use squall_referee::verdict::Outcome;

use super::trace::{Stream, Trace};
use super::{Cause, ClientObservation, Evidence, Observation, RunResult, StartFailure, WorkloadResult};
use crate::check::Check;
use crate::plan::{ClientArm, Plan, Task, Window, WorkloadArm, skipped_toleration};
use crate::timeline::{PodState, Timeline};

/// While the Service has ready pods, a series of failures must last this long to count as an outage. A shorter series
/// can happen by chance if only some pods are broken.
const MIN_OUTAGE: Duration = Duration::from_secs(5);
/// The minimum number of failed requests in an outage, while the Service has ready pods.
const MIN_OUTAGE_REQUESTS: usize = 20;
/// An app is overloaded if a quarter of its responses take this much longer than usual.
const SLOW_RESPONSE: Duration = Duration::from_secs(1);
/// The maximum delay between a failed request and the log lines about it.
const LOG_DELAY: Duration = Duration::from_secs(1);
/// The number of log lines that are kept for a failed request.
const LOG_LINES: usize = 8;

/// Extracts the result from the record of run number `run`.
///
/// Simulation results are cached with `plan` as the key, so they must not depend on any part of `model` that is missing
/// from `plan`.
#[must_use]
pub fn read(model: &Model, plan: &Plan, record: &Record, run: usize) -> RunResult {
    // The test accounts for the differences from Kubernetes by itself.
    let reasons = record.verdict.reasons.iter().filter(|reason| !record.differences.contains(&reason.text));
    let inconclusive = reasons.filter(|reason| reason.outcome == Outcome::Inconclusive);
    let mut result =
        RunResult { warnings: inconclusive.map(|reason| reason.text.clone()).collect(), ..RunResult::default() };
    if plan.check.is_of_application() {
        match squall_application::Observation::read(record) {
            Ok(observation) => result.application = Some(observation),
            Err(error) => result.warnings.push(format!("the test cluster failed: {error:#}")),
        }
        return result;
    }
    for (planned, arm) in plan.scenario.arms.iter().zip(&record.arms).take(plan.namespace_arms) {
        let commands = planned.steps.iter().zip(&arm.steps).filter(|(step, _)| matches!(step, Step::Ctl(_)));
        result.warnings.extend(commands.filter_map(|(_, step)| step.missed.clone()));
        result.warnings.extend(arm.stopped.iter().map(|problem| format!("the test cluster failed: {problem}")));
    }
    result.warnings.extend(unexpected_hook_failure(model, plan, record));
    let is_reliable = result.warnings.is_empty();
    let mut timelines = Timeline::by_workload(&record.history);
    for workload_arm in &plan.workloads {
        let workload = &model.workloads[workload_arm.workload];
        let arm = &record.arms[workload_arm.arm];
        let timeline = timelines.remove(workload.title.as_str()).unwrap_or_default();
        let reader = Reader { model, plan, record, index: workload_arm.workload, workload, arm, timeline, run };
        let observation = workload_arm.window.and_then(|window| reader.observe(window));
        let must_lose_pod = plan.check == Check::NodeLost && workload_arm.has_one_pod;
        if must_lose_pod && observation.as_ref().is_some_and(|observation| observation.surviving_pods > 0) {
            result.warnings.push(format!("node-lost missed {}: its pod ran on another node", workload.title));
        }
        // Compute how long the Service took to respond. A barrier is a step at which the arms wait for each other. At
        // every barrier but the first, this arm only waits for other workloads, so subtract that time.
        let setup = plan.scenario.arms[workload_arm.arm].steps.iter().zip(&arm.steps).take(workload_arm.setup_steps);
        let barriers = setup.filter(|(step, _)| matches!(step, Step::Barrier(_))).skip(1);
        let waited: Duration = barriers.map(|(_, step)| step.to.saturating_sub(step.from)).sum();
        let serving_after = arm.load.as_ref().map(|load| load.from.saturating_sub(waited));
        let mut own = WorkloadResult { start_failure: None, serving_after, observation };
        if let Some(problem) = &arm.stopped {
            own.start_failure = start_failure(workload, plan.check, workload_arm, arm).filter(|_| is_reliable);
            if own.start_failure.is_none() {
                result.warnings.push(format!("some checks did not run for {}: {problem}", workload.title));
            }
            // An upgrade or a rollback starts from the old version. If that version does not start, do not blame the
            // new one: the report lists the check as missing instead.
            own.start_failure.take_if(|_| plan.check.has_two_versions());
        }
        result.workloads.insert(workload_arm.workload, own);
    }
    result
}

/// The steps of an upgrade for one Job that runs its real image.
struct JobSteps<'a> {
    name: &'a str,
    wait: &'a StepRecord,
    /// The pause between the Job and the next stage of the upgrade.
    pause: &'a StepRecord,
}

fn jobs_of_upgrade<'a>(plan: &'a Plan, record: &'a Record) -> Vec<JobSteps<'a>> {
    let mut jobs = Vec::new();
    for (planned, arm) in plan.scenario.arms.iter().zip(&record.arms).take(plan.namespace_arms) {
        let mut pause = None;
        for (step, done) in planned.steps.iter().zip(&arm.steps).rev() {
            match step {
                Step::Sleep(_) => pause = Some(done),
                Step::Await(Await { condition: Condition::Job(job), .. }) => {
                    jobs.extend(pause.map(|pause| JobSteps { name: &job.name, wait: done, pause }));
                }
                _ => pause = None,
            }
        }
    }
    jobs.order_by_key(|job| job.wait.from);
    jobs
}

/// Describes a deploy hook (such as a Helm hook) that failed in this run, although it succeeded in the earlier run that
/// measured the real images.
fn unexpected_hook_failure(model: &Model, plan: &Plan, record: &Record) -> Option<String> {
    jobs_of_upgrade(plan, record).into_iter().find_map(|job| {
        let problem = job.wait.missed.as_ref()?;
        let task =
            Task::all(model).find(|task| task.name() == job.name && task.is_awaited() && task.failure().is_none())?;
        Some(format!("{} succeeds only in some runs: {problem}", task.document.title()))
    })
}

/// Returns why a workload did not start. Returns `None` if neither its manifests nor its program can be to blame.
fn start_failure(
    workload: &Workload,
    check: Check,
    workload_arm: &WorkloadArm,
    arm: &ArmRecord,
) -> Option<StartFailure> {
    let last = arm.steps.last().filter(|_| arm.steps.len() <= workload_arm.setup_steps)?;
    let is_real = workload.is_real();
    match &last.obstacle {
        Some(obstacle) => (is_real || obstacle.blocker.is_some()).then(|| StartFailure::NotReady(obstacle.clone())),
        None => arm
            .stopped
            .as_ref()
            .filter(|_| is_real || check.has_two_versions())
            .map(|problem| StartFailure::NoResponse(problem.text.clone())),
    }
}

/// Reads the observations of one workload.
struct Reader<'a> {
    model: &'a Model,
    plan: &'a Plan,
    record: &'a Record,
    /// The index of the workload.
    index: usize,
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
        let failures = self.failures(self.arm).filter(|failure| span.contains(&failure.at));
        let changes = self.record.history.changes.iter().filter(|change| span.contains(&change.at));
        let revisions = changes.map(|change| change.revision);
        let clients = self.plan.clients.iter().filter(|client| client.workload == self.index);
        let last_request = self.arm.requests.all.iter().map(|request| request.at).filter(|at| span.contains(at)).max();
        let load = self.arm.load.as_ref();
        Some(Observation {
            requests: self.arm.requests.all.iter().filter(|request| span.contains(&request.at)).count(),
            rate: self.rate(),
            outage: self.outage(failures.clone().collect()),
            ends_in_outage: failures.clone().any(|failure| Some(failure.at) == last_request),
            causes: causes(failures, |failure| self.log_of(failure)),
            clients: clients.filter_map(|client| Some((client.kind, self.observe_client(client)?))).collect(),
            is_plain_tcp: load.is_some_and(|load| load.protocol == Protocol::Tcp.to_string()),
            healthy_status: load.and_then(|load| load.status),
            stall: steps.iter().find_map(|step| step.obstacle.clone()),
            eviction_rejected: self.is_eviction_rejected(&span),
            deadline_exceeded: self.timeline.deadlines.iter().any(|at| span.contains(at)),
            is_concentrated: self.is_concentrated(&original),
            pods: original.len(),
            surviving_pods: states.iter().map(survivors).min().unwrap_or(0),
            had_no_ready_pod: states.iter().any(Vec::is_empty),
            shrunk: peak.saturating_sub(states.last().map_or(0, Vec::len)),
            restarts: self.timeline.restarts.iter().filter(|at| span.contains(*at)).count(),
            overload: self.overload(),
            harmful_job: self.harmful_job(&span),
            failed_hook: self.workload.runs_images.then(|| self.failed_hook(&original)).flatten(),
            evidence: Evidence {
                run: self.run,
                same_as: None,
                seed: self.record.seed,
                revisions: [revisions.clone().min().unwrap_or(0), revisions.max().unwrap_or(0)],
                from: span.start,
                to: span.end,
                trace: self.trace(&span),
            },
        })
    }

    fn trace(&self, span: &Range<Duration>) -> Trace {
        let history = &self.record.history;
        let stream = |client: Option<_>, arm: &ArmRecord| {
            let successes = arm.requests.all.iter().filter(|it| it.version.is_some() && span.contains(&it.at));
            let failures = self
                .failures(arm)
                .filter(|it| span.contains(&it.at) || (client.is_some() && it.at + it.duration >= span.start));
            Stream::new(client, successes.map(|it| it.at), failures, history)
        };
        let clients = self.plan.clients.iter().filter(|client| client.workload == self.index);
        let clients = clients.filter_map(|client| Some(stream(Some(client.kind), self.record.arms.get(client.arm)?)));
        let mut trace = Trace::of_pods(history, &self.workload.title, span);
        if let Some(load) = &self.arm.load {
            trace.service = format!("{}/{}", self.arm.namespace(), load.service);
            trace.streams.push(stream(None, self.arm));
            trace.streams.extend(clients.filter(|stream| !stream.failed.is_empty()));
        }
        trace
    }

    /// Returns what happened to an additional client, such as one that keeps its connection. The observation starts
    /// with the check, and ends with the client's arm.
    fn observe_client(&self, client: &ClientArm) -> Option<ClientObservation> {
        let arm = self.record.arms.get(client.arm)?;
        let Some(start) = arm.steps.get(client.start).map(|step| step.to) else {
            let failure = arm.stopped.as_ref().map(|problem| problem.text.clone());
            return Some(ClientObservation { failure, ..ClientObservation::default() });
        };
        let end = arm.steps.last()?.to;
        // A long request may have started before the check.
        let overlaps = |at: Duration, duration: Duration| at < end && at + duration >= start;
        let failures = self.failures(arm).filter(|failure| overlaps(failure.at, failure.duration));
        Some(ClientObservation {
            requests: arm.requests.all.iter().filter(|request| overlaps(request.at, request.duration)).count(),
            causes: causes(failures, |failure| self.log_of(failure)),
            protocol: arm.load.as_ref().map(|load| load.protocol.clone()).unwrap_or_default(),
            failure: None,
        })
    }

    fn failed_hook(&self, pods: &[PodState]) -> Option<String> {
        self.record.history.changes.iter().find_map(|change| {
            let Subject::Event(event) = &change.object else { return None };
            let is_own = pods.iter().any(|pod| pod.uid == event.involved_object.uid);
            (is_own && event.reason == "FailedPreStopHook").then(|| event.message.clone())
        })
    }

    /// Returns the log of the pod that failed a request. An error response from a real image does not name its pod. In
    /// that case, uses the pod that logged the most lines at that time.
    fn log_of(&self, failure: &FailedRequest) -> Vec<String> {
        if failure.cause_kind != CauseKind::ErrorResponse || !self.workload.runs_images {
            return ProgramLog::lines_before(&self.record.logs, failure);
        }
        let span = failure.at..failure.at + failure.duration + LOG_DELAY;
        let own = self.record.logs.iter().filter(|log| self.timeline.at(failure.at).contains_key(&log.pod));
        let written = own.map(|log| log.lines.iter().filter(|line| span.contains(&line.at)).collect::<Vec<_>>());
        let lines = written.max_by_key(Vec::len).unwrap_or_default();
        lines.iter().skip(lines.len().saturating_sub(LOG_LINES)).map(|line| line.text.clone()).collect()
    }

    fn harmful_job(&self, span: &Range<Duration>) -> Option<String> {
        let is_harmful = |job: &JobSteps<'_>| {
            let after = job.pause.from..job.pause.to;
            let sent = self.arm.requests.all.iter().filter(|request| after.contains(&request.at)).count();
            span.contains(&after.start)
                && self.failures(self.arm).filter(|one| after.contains(&one.at)).count() * 2 > sent
        };
        jobs_of_upgrade(self.plan, self.record).into_iter().find(is_harmful).map(|job| job.name.to_owned())
    }

    fn overload(&self) -> Option<String> {
        let is_starved = |period: &&CpuSample| period.waited > period.ran + period.to.saturating_sub(period.from);
        let slow = SLOW_RESPONSE + self.workload.facts.answers_in.unwrap_or_default();
        let requests = &self.arm.requests.all;
        let has_queue = || requests.iter().filter(|request| request.duration > slow).count() * 4 > requests.len();
        match self.record.verdict.cpu.as_ref().filter(is_starved) {
            _ if !self.workload.runs_images => None,
            Some(period) => Some(format!("the machine was overloaded: {period}")),
            None => has_queue()
                .then(|| format!("the app was overloaded: a quarter of its responses took more than {slow:?}")),
        }
    }

    /// Returns the failed requests of an arm. Leaves out the timeouts that are due to overload.
    fn failures<'a>(&self, arm: &'a ArmRecord) -> impl Iterator<Item = &'a FailedRequest> + Clone + use<'a> {
        let ignores_timeouts = self.overload().is_some() && !self.plan.check.is_node_failure();
        arm.requests.failures.iter().filter(move |failure| !(ignores_timeouts && failure.mode == FailureMode::Timeout))
    }

    fn rate(&self) -> u32 {
        self.workload.facts.traffic.rate.unwrap_or(self.plan.rate)
    }

    fn is_concentrated(&self, pods: &[PodState]) -> bool {
        let nodes: BTreeSet<&str> = pods.iter().map(|pod| pod.node.as_str()).collect();
        let share_a_fate = match self.plan.check {
            Check::Zone => nodes.iter().all(|node| self.model.cluster.is_in_failing_zone(node)),
            _ => nodes.len() == 1,
        };
        pods.len() > 1 && share_a_fate
    }

    /// Returns the length of the longest outage. If the test shortened the pod's toleration of a dead node, adds the
    /// skipped time back.
    fn outage(&self, failures: Vec<&FailedRequest>) -> Duration {
        let has_waited =
            self.plan.check == Check::NodeLost && failures.iter().any(|one| one.cause_kind == CauseKind::Gap);
        let skipped =
            if has_waited { skipped_toleration(self.workload, self.plan.setup.backend) } else { Duration::ZERO };
        longest_outage(failures, self.rate()) + skipped
    }

    /// Whether a drain timed out because it could not evict one of the workload's pods, rather than because an evicted
    /// pod shut down slowly.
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
    failures.order_by_key(|failure| failure.at);
    let series = failures.chunk_by(|earlier, later| later.at.saturating_sub(earlier.at) < interval * 3 / 2);
    let outages = series.filter_map(|series| {
        let length = interval * u32::try_from(series.len()).ok()?;
        let is_long = length >= MIN_OUTAGE && series.len() >= MIN_OUTAGE_REQUESTS;
        (is_long || series.iter().any(|failure| failure.cause_kind == CauseKind::Gap)).then_some(length)
    });
    outages.max().unwrap_or_default()
}

/// Groups failed requests by the kind of their cause.
fn causes<'a>(
    failures: impl Iterator<Item = &'a FailedRequest>,
    log_of: impl Fn(&FailedRequest) -> Vec<String>,
) -> Vec<Cause> {
    let mut causes: BTreeMap<CauseKind, Cause> = BTreeMap::new();
    for failure in failures {
        let cause = causes.entry(failure.cause_kind).or_insert_with(|| Cause {
            breaker: failure.cause_kind,
            lost: 0,
            first: failure.attributed_to.clone(),
            error: failure.error.clone(),
            container: failure.container.clone(),
            at: failure.at,
            log: log_of(failure),
        });
        cause.lost += 1;
    }
    let mut causes: Vec<Cause> = causes.into_values().collect();
    causes.order_by_key(|cause| std::cmp::Reverse(cause.lost));
    causes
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
