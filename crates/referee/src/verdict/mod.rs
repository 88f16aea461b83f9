//! The verdict on a scenario: an outcome and its reasons. A scenario consists of *arms*, which are lists of steps that
//! run concurrently.
//!
//! - `outage` finds the periods in which a Service under load had no ready endpoint.
//! - `dips` finds the periods in which a workload had too few ready pods.
//! - `cause` finds the likely cause of an outage or a dip.
//! - `attribution` attributes each failed request to a cause, which `request_cause` finds. That search uses the modules
//!   `listings`, `pod_exits` and `pod_lifetimes`, and `connection_cause` for requests that had reached a pod.
//! - `service_port` finds the pods that requests cannot reach after a change to the ports of their Service.
//! - `floor` checks the minimum number of ready pods of an arm.
//! - `unfinished` finds the rollouts that had not finished at the end. `final_state` judges a cluster that has no scenario.
//! - `two_leaders` finds the violations that a cluster without fencing shares with Kubernetes.
//! - `overload` decides whether the machine was too busy for timeouts to be meaningful.

mod attribution;
mod cause;
mod connection_cause;
mod dips;
mod final_state;
#[cfg(test)]
mod fixtures;
mod floor;
mod listings;
mod outage;
mod overload;
mod pod_exits;
mod pod_lifetimes;
mod request_cause;
mod service_port;
mod two_leaders;
mod unfinished;

use std::fmt::{self, Display};
use std::ops::RangeInclusive;
use std::time::Duration;

pub use dips::{Dip, DipFinder};
pub use final_state::ServiceLosses;
pub use outage::Outage;
pub use overload::{around, explains_timeout};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_collections::Order;
pub use unfinished::{Unfinished, pending_work, unfinished_rollouts};

use crate::evidence::{
    ArmRecord, CheckerResults, CpuSample, DecidedBy, ExpectationResult, FaultRecord, LeaderRole, LeaderTerm, Problem,
};
use crate::history::{History, World};
use crate::invariants::{self, Scope};
use crate::judge::{Judge, Judgement};

const WHOLE_RUN: RangeInclusive<Duration> = Duration::ZERO..=Duration::MAX;

/// The outcome of a scenario, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    /// All checks passed, no client request failed, and each Service under load always had a ready pod.
    Pass,
    /// All checks passed, but client requests failed, a Service under load temporarily had no ready pod, or a rollout is stuck.
    Degraded,
    /// The run proves nothing: a fault had no effect, a change was not recorded, or the machine was too busy.
    Inconclusive,
    /// A requirement was violated.
    Fail,
}

impl Outcome {
    /// Returns the exit code of a command that ran a scenario. Code 2 is reserved for an invalid command line.
    #[must_use]
    pub const fn exit_code(self) -> u8 {
        match self {
            Self::Pass => 0,
            Self::Fail => 1,
            Self::Degraded => 3,
            Self::Inconclusive => 4,
        }
    }
}

impl Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Pass => "PASS",
            Self::Degraded => "DEGRADED",
            Self::Inconclusive => "INCONCLUSIVE",
            Self::Fail => "FAIL",
        })
    }
}

/// A reason for an outcome other than a pass.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Reason {
    /// The outcome that this reason alone would cause.
    pub outcome: Outcome,
    /// The description for the user.
    pub text: String,
}

/// The verdict on a scenario.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Verdict {
    /// The worst outcome of all reasons.
    pub outcome: Outcome,
    /// Every reason, worst first.
    pub reasons: Vec<Reason>,
    /// Whether the cluster itself misbehaved, whatever the arms expected.
    #[serde(skip)]
    pub is_cluster_at_fault: bool,
    /// The result of checking the invariants, or `None` if the history is incomplete.
    pub referee: Option<Judgement>,
    /// The results of the store consistency checks, or `None` if the scenario had no checking clients.
    pub checked: Option<CheckerResults>,
    /// The periods with too few ready pods, and their causes.
    pub dips: Vec<Dip>,
    /// The periods in which a Service under load had no ready endpoint, and their causes.
    pub outages: Vec<Outage>,
    /// The rollouts that had not finished at the end. A stuck one degrades the outcome, unless its arm expects that.
    pub unfinished: Vec<Unfinished>,
    /// The revision and hash of the final state that all apiservers share.
    pub agreed: Option<(u64, String)>,
    /// The period with the worst CPU contention, or `None` if it is unknown.
    #[serde(rename = "processor")]
    pub cpu: Option<CpuSample>,
}

impl Verdict {
    /// Returns the unfinished rollouts that are not among the reasons.
    #[must_use]
    pub fn tolerated_rollouts(&self) -> Vec<&Unfinished> {
        self.unfinished.iter().filter(|rollout| !self.reasons.contains(&Reason::from(*rollout))).collect()
    }

    /// Adds reasons, and updates the outcome.
    pub fn add_reasons(&mut self, reasons: Vec<Reason>) {
        self.reasons.extend(reasons);
        self.reasons.order_by_key(|reason| std::cmp::Reverse(reason.outcome));
        self.outcome = self.reasons.first().map_or(Outcome::Pass, |worst| worst.outcome);
    }
}

/// Everything that the verdict is based on.
pub struct Evidence<'a> {
    /// The expectations and the requests of each arm.
    pub arms: &'a mut [ArmRecord],
    /// Every fault, with the evidence of whether it took effect.
    pub faults: &'a [FaultRecord],
    /// Whether it is enough that one fault takes effect. Otherwise every fault must take effect.
    pub faults_may_miss: bool,
    /// Whether the cluster has had the time to clean up. Otherwise, what is wrong with its final state proves nothing.
    pub is_settled: bool,
    /// Whether the store rejects the writes of a deposed leader. Kubernetes does not.
    pub is_fenced: bool,
    /// The `(revision, state hash)` that all apiservers share at the end.
    pub agreed: Result<(u64, u64), Problem>,
    /// The results of the store consistency checks.
    pub checked: Result<CheckerResults, Problem>,
    /// What the history shows, or why it is incomplete.
    pub recorded: Result<Review, String>,
    /// Messages about removed pods that still accept connections.
    pub zombies: Vec<String>,
    /// A description of the first cluster process that exited unexpectedly, if any.
    pub unexpected_exit: Option<String>,
    /// The leaders over time.
    pub terms: &'a [LeaderTerm],
    /// The samples of CPU contention, in order.
    pub cpu: &'a [CpuSample],
}

/// The result of one pass over a history.
pub struct Review {
    /// The violations.
    pub judgement: Judgement,
    /// The periods with too few ready pods.
    pub dips: DipFinder,
    /// The final state.
    pub end: World,
    /// The changes, which only the requests and the expectations of arms need. Empty if they were not kept.
    pub history: History,
}

impl Review {
    /// Reviews a history that covers these revisions.
    #[must_use]
    pub fn of(revisions: RangeInclusive<u64>, history: History) -> Self {
        let mut judge = Judge::new(history.start.clone(), history.time_divisor);
        let mut dips = DipFinder::new(&history.start);
        judge.read(&history, |step| dips.observe(step));
        let (judgement, end) = judge.finish(revisions);
        Self { judgement, dips, end, history }
    }
}

/// Computes the verdict. Also returns the history, for use in reports.
#[must_use]
pub fn compute_verdict(evidence: Evidence<'_>) -> (Verdict, History) {
    let (mut judgement, dips, end, history) = match evidence.recorded {
        Ok(Review { judgement, dips, end, history }) => (Ok(judgement), dips, end, history),
        Err(error) => (Err(error), DipFinder::default(), World::default(), History::default()),
    };
    let outages = complete_arms(evidence.arms, evidence.faults, &history);
    let mut reasons = Reasons { all: Vec::new(), cpu: evidence.cpu, too_busy: None };
    evidence.zombies.into_iter().for_each(|zombie| reasons.add(Outcome::Fail, zombie));
    if let Some(unexpected_exit) = evidence.unexpected_exit {
        reasons.add(Outcome::Fail, format!("a member exited unexpectedly: {unexpected_exit}"));
    }
    add_fault_reasons(evidence.faults, evidence.faults_may_miss, &mut reasons);
    let agreed = reasons.ok_or_fail(evidence.agreed, "the apiservers disagree on the final state");
    let checked = reasons.ok_or_fail(evidence.checked, "acknowledged writes cannot be read back");
    for violation in checked.iter().flat_map(|checked| &checked.violations) {
        reasons.add(Outcome::Fail, violation.clone());
    }
    if let (Ok(judgement), false) = (&mut judgement, evidence.is_fenced) {
        judgement.violations.retain(|violation| violation.invariant != invariants::deposed::RULE.name);
    }
    match &judgement {
        Ok(judgement) => judgement.violations.iter().for_each(|violation| {
            if violation.is_of_two_leaders && !evidence.is_fenced {
                return reasons.add(Outcome::Degraded, two_leaders::describe(violation, evidence.faults));
            }
            let leader = describe_leader(evidence.terms, violation.at);
            let mut rules = invariants::ALL.iter().map(|invariant| &invariant.rule);
            let is_final =
                rules.any(|rule| rule.name == violation.invariant && matches!(rule.scope, Scope::FinalState));
            match is_final && !evidence.is_settled {
                true => reasons.add(Outcome::Inconclusive, format!("{violation}; the cluster has not settled yet")),
                false => reasons.add(Outcome::Fail, format!("{violation}; {leader}")),
            }
        }),
        Err(error) => reasons.add(Outcome::Inconclusive, format!("the history is incomplete: {error}")),
    }
    let is_cluster_at_fault = reasons.all.iter().any(|reason| reason.outcome == Outcome::Fail);
    for arm in evidence.arms.iter() {
        add_arm_reasons(arm, &mut reasons);
        outages
            .iter()
            .filter(|outage| outage.arm == arm.name)
            .for_each(|outage| add_outage_reason(arm, outage, &mut reasons));
    }
    let dips = dips.finish(evidence.arms, evidence.faults);
    let reasons = reasons.sorted();
    let verdict = Verdict {
        outcome: reasons.first().map_or(Outcome::Pass, |worst| worst.outcome),
        reasons,
        is_cluster_at_fault,
        referee: judgement.ok(),
        checked: checked.filter(|checked| checked.acknowledged > 0),
        dips,
        outages,
        unfinished: unfinished_rollouts(&end),
        agreed: agreed.map(|(revision, hash)| (revision, format!("{hash:016x}"))),
        cpu: overload::worst(evidence.cpu, Duration::ZERO),
    };
    (verdict, history)
}

/// Adds two things from the history to each arm's record: the causes of its failed requests, and the results of its
/// `neverFewer` checks. Returns the outages of all arms.
fn complete_arms(arms: &mut [ArmRecord], faults: &[FaultRecord], history: &History) -> Vec<Outage> {
    let outages: Vec<Outage> = arms.iter().flat_map(|arm| outage::outages(arm, faults, history)).collect();
    attribution::attribute_failures(arms, faults, &outages, history);
    // The expectations of an arm that stopped with an error are not checked.
    for arm in arms.iter_mut().filter(|arm| arm.stopped.is_none()) {
        let results = arm.floors.iter().map(|floor| {
            let instead = floor::check(floor, arm, history).err();
            ExpectationResult { text: floor.to_string(), instead, why: Vec::new(), decided_by: DecidedBy::History }
        });
        let results: Vec<ExpectationResult> = results.collect();
        arm.expected.extend(results);
    }
    outages
}

/// Makes the run inconclusive for each fault that had no effect. With `may_miss`, one effective fault is sufficient.
fn add_fault_reasons(faults: &[FaultRecord], may_miss: bool, reasons: &mut Reasons<'_>) {
    let enough = may_miss && faults.iter().any(|fault| fault.receipt.took_effect);
    for fault in faults.iter().filter(|fault| !fault.receipt.took_effect && (fault.receipt.failed || !enough)) {
        let FaultRecord { arm, name, text, receipt, .. } = fault;
        let place = if arm.is_empty() { String::new() } else { format!("{arm}: ") };
        reasons.add(Outcome::Inconclusive, format!("{place}the fault {name} ({text}) had no effect: {}", receipt.text));
    }
}

/// Adds the reason for an outage, even if no client noticed it. An outage that lasts until the end is a failure.
fn add_outage_reason(arm: &ArmRecord, outage: &Outage, reasons: &mut Reasons<'_>) {
    let Outage { arm: name, service, from, to, final_cause, attributed_to } = outage;
    let start_seconds = from.as_secs_f64();
    if let Some(why) = final_cause {
        let text = format!("{name}: the service {service} has had no ready endpoint since {start_seconds:.1} s: {why}");
        // If a timeout ended the load early, the Service might still have recovered.
        let timed_out = arm.stopped.as_ref().and_then(|stopped| stopped.timed_out);
        let text = format!("{text}; attributed to {attributed_to}");
        reasons.add_problem(Outcome::Fail, Problem { text, timed_out }, &[*from..=Duration::MAX]);
    } else if !arm.clients_may_fail {
        let seconds = to.saturating_sub(*from).as_secs_f64();
        let text = format!("{name}: the service {service} had no ready endpoint for {seconds:.1} s");
        reasons
            .add(Outcome::Degraded, format!("{text}, starting at {start_seconds:.1} s, attributed to {attributed_to}"));
    }
}

/// Describes the controller leader at time `at`.
fn describe_leader(terms: &[LeaderTerm], at: Duration) -> String {
    let mut controllers = terms.iter().filter(|term| term.role == LeaderRole::Controllers && term.from <= at);
    match controllers.next_back() {
        Some(term) => format!("{} was the leader (election {})", term.leader, term.epoch),
        None => "no leader was seen".to_owned(),
    }
}

fn add_arm_reasons(arm: &ArmRecord, reasons: &mut Reasons<'_>) {
    let name = &arm.name;
    // A time limit starts with the last step, or after it.
    let (from, to) = arm.steps.last().map(|step| (step.from, step.to)).unwrap_or_default();
    if let Some(stopped) = &arm.stopped {
        reasons.add_problem(
            Outcome::Fail,
            Problem { text: format!("{name}: a step failed: {stopped}"), timed_out: stopped.timed_out },
            &[from..=to.saturating_add(stopped.timed_out.unwrap_or_default())],
        );
    }
    // If a slow process could explain a failed request, treat the failure like a timeout. The time limit is zero,
    // because even a brief delay can fail a request.
    let request_time_limit = Some(Duration::ZERO);
    let doubtful = arm.requests.failures.iter().filter(|failure| failure.may_be_overload);
    let mut doubtful: Vec<_> = doubtful.map(|failure| failure.at..=failure.at + failure.duration).collect();
    doubtful.dedup_by_key(|period| (period.start().as_secs(), period.end().as_secs()));
    // Expectations are checked when all arms have finished.
    let since_last_step = [from..=Duration::MAX];
    for expected in &arm.expected {
        if let Some(instead) = &expected.instead {
            let why: String = expected.why.iter().map(|why| format!("\n    {why}")).collect();
            let text = format!("{name}: expected that {}; {instead}{why}", expected.text);
            let (timed_out, periods) = match expected.decided_by {
                DecidedBy::Time(limit) => (Some(limit), &since_last_step[..]),
                DecidedBy::FailedRequests => (request_time_limit, &doubtful[..]),
                DecidedBy::History => (None, &[][..]),
            };
            reasons.add_problem(Outcome::Fail, Problem { text, timed_out }, periods);
        }
    }
    if arm.requests.failed > 0 && !arm.clients_may_fail {
        let text = format!("{name}: {}", attribution::summary(&arm.requests));
        reasons.add_problem(Outcome::Degraded, Problem { text, timed_out: request_time_limit }, &doubtful);
    }
}

/// Collects the reasons for an outcome. On a machine that was too busy, a timeout is inconclusive rather than a
/// failure.
struct Reasons<'a> {
    all: Vec<Reason>,
    cpu: &'a [CpuSample],
    /// The period in which the machine was too busy, if it explains a problem.
    too_busy: Option<CpuSample>,
}

impl Reasons<'_> {
    fn add(&mut self, outcome: Outcome, text: String) {
        self.all.push(Reason { outcome, text });
    }

    /// Adds a problem that arose in one of `periods`. Overload at any other time does not excuse it.
    fn add_problem(&mut self, outcome: Outcome, problem: Problem, periods: &[RangeInclusive<Duration>]) {
        let mut samples = periods.iter().map(|period| around(self.cpu, period.clone()));
        match problem.timed_out.and_then(|limit| samples.find_map(|samples| explains_timeout(samples, limit))) {
            Some(busy) => {
                self.too_busy.get_or_insert(busy);
                self.add(Outcome::Inconclusive, format!("{}; the machine may be the cause", problem.text));
            }
            None => self.add(outcome, problem.text),
        }
    }

    /// Returns the value of `result`, or adds its problem as a failure.
    fn ok_or_fail<T>(&mut self, result: Result<T, Problem>, what: &str) -> Option<T> {
        let add = |problem: Problem| {
            self.add_problem(Outcome::Fail, Problem { text: format!("{what}: {problem}"), ..problem }, &[WHOLE_RUN]);
        };
        result.map_err(add).ok()
    }

    /// Returns the reasons, worst first. A busy machine is listed before the problems that it may have caused.
    fn sorted(mut self) -> Vec<Reason> {
        if let Some(busy) = self.too_busy {
            let text = format!("this machine was too busy: {busy}");
            self.all.insert(0, Reason { outcome: Outcome::Inconclusive, text });
        }
        self.all.order_by_key(|reason| std::cmp::Reverse(reason.outcome));
        self.all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::evidence::{FailedRequest, FailureMode, Harm, Receipt, Requests, StepRecord};

    const TIME: DecidedBy = DecidedBy::Time(Duration::from_secs(2));

    /// The evidence of a test run. The default run passes.
    struct Run {
        arm: ArmRecord,
        took_effect: bool,
        is_complete: bool,
        is_busy: bool,
        checked: CheckerResults,
    }

    impl Default for Run {
        fn default() -> Self {
            let arm = ArmRecord { name: "arm".to_owned(), ..ArmRecord::default() };
            Self { arm, took_effect: true, is_complete: true, is_busy: false, checked: CheckerResults::default() }
        }
    }

    fn fault(took_effect: bool) -> FaultRecord {
        let receipt = Receipt { took_effect, failed: false, text: "nothing was sent".to_owned() };
        FaultRecord { receipt, victims: Vec::new(), ..fixtures::fault("cut", 0..1, Harm::ControlPlane) }
    }

    fn verdict(run: Run) -> Verdict {
        let recorded =
            if run.is_complete { Ok(Review::of(0..=0, History::default())) } else { Err("missed".to_owned()) };
        let waited = if run.is_busy { Duration::from_secs(4) } else { Duration::ZERO };
        let [from, to, ran, available] = [0, 3, 1, 6].map(Duration::from_secs);
        let (verdict, _) = compute_verdict(Evidence {
            is_settled: true,
            is_fenced: true,
            arms: &mut [run.arm],
            faults: &[fault(run.took_effect)],
            faults_may_miss: false,
            agreed: Ok((1, 2)),
            checked: Ok(run.checked),
            recorded,
            zombies: Vec::new(),
            unexpected_exit: None,
            terms: &[],
            cpu: &[CpuSample { from, to, ran, waited, available }],
        });
        verdict
    }

    fn expecting(decided_by: DecidedBy, instead: Option<&str>) -> ArmRecord {
        let text = "it holds".to_owned();
        let instead = instead.map(str::to_owned);
        let expected = vec![ExpectationResult { text, instead, why: Vec::new(), decided_by }];
        ArmRecord { expected, ..Run::default().arm }
    }

    fn stopped(problem: Problem) -> ArmRecord {
        ArmRecord { stopped: Some(problem), ..Run::default().arm }
    }

    fn with_failed_request(mode: FailureMode) -> ArmRecord {
        let failures = vec![FailedRequest { mode, ..FailedRequest::default() }];
        ArmRecord { requests: Requests { failed: 1, failures, ..Requests::default() }, ..Run::default().arm }
    }

    #[test]
    fn worst_reason_determines_outcome() {
        let outcome = |instead, took_effect, is_complete| {
            verdict(Run { arm: expecting(TIME, instead), took_effect, is_complete, ..Run::default() }).outcome
        };
        assert_eq!(outcome(None, true, true), Outcome::Pass);
        assert_eq!(outcome(None, false, true), Outcome::Inconclusive);
        assert_eq!(outcome(None, true, false), Outcome::Inconclusive);
        assert_eq!(outcome(Some("not so"), false, false), Outcome::Fail);
    }

    #[test]
    fn overload_excuses_only_what_happened_around_it() {
        let mut early = with_failed_request(FailureMode::Timeout);
        early.requests.failures[0].at = Duration::from_secs(4);
        let mut late = early.clone();
        late.requests.failures[0].at = Duration::from_secs(20);
        let after_step = |arm: ArmRecord, seconds| {
            let (from, to) = (Duration::from_secs(seconds), Duration::from_secs(seconds + 2));
            let step = StepRecord { text: String::new(), from, to, missed: None, is_mutating: false, obstacle: None };
            ArmRecord { steps: vec![step], ..arm }
        };
        let timeout = || stopped(Problem::timeout("waited 2s".to_owned(), Duration::from_secs(2)));
        for (arm, outcome) in [
            (early, Outcome::Inconclusive),
            (late, Outcome::Degraded),
            (after_step(timeout(), 2), Outcome::Inconclusive),
            (after_step(timeout(), 20), Outcome::Fail),
            (after_step(expecting(TIME, Some("no")), 2), Outcome::Inconclusive),
            (after_step(expecting(TIME, Some("no")), 20), Outcome::Fail),
        ] {
            assert_eq!(verdict(Run { arm: arm.clone(), is_busy: true, ..Run::default() }).outcome, outcome, "{arm:?}");
        }
    }

    /// Each case lists its outcome on an idle machine and on a busy machine.
    #[test]
    fn busy_machine_makes_timeouts_inconclusive_but_not_violations() {
        let text = || "waited 60s".to_owned();
        let lost = CheckerResults { violations: vec!["a write was lost".to_owned()], ..CheckerResults::default() };
        let of = |arm: ArmRecord| (arm, CheckerResults::default());
        for (case, (arm, checked), idle, busy) in [
            ("nothing", of(Run::default().arm), Outcome::Pass, Outcome::Pass),
            ("a lost write", (Run::default().arm, lost), Outcome::Fail, Outcome::Fail),
            (
                "a step out of time",
                of(stopped(Problem::timeout(text(), Duration::from_secs(9)))),
                Outcome::Fail,
                Outcome::Inconclusive,
            ),
            ("a wrong step", of(stopped(Problem::definite(text()))), Outcome::Fail, Outcome::Fail),
            ("too late", of(expecting(TIME, Some("no"))), Outcome::Fail, Outcome::Inconclusive),
            ("too few pods", of(expecting(DecidedBy::History, Some("no"))), Outcome::Fail, Outcome::Fail),
            ("a timeout", of(with_failed_request(FailureMode::Timeout)), Outcome::Degraded, Outcome::Inconclusive),
            (
                "an error response",
                of(with_failed_request(FailureMode::ErrorResponse { pod: None })),
                Outcome::Degraded,
                Outcome::Degraded,
            ),
        ] {
            let run = |is_busy| Run { arm: arm.clone(), checked: checked.clone(), is_busy, ..Run::default() };
            assert_eq!([verdict(run(false)).outcome, verdict(run(true)).outcome], [idle, busy], "{case}");
            let reports_busy_machine = verdict(run(true)).reasons.first().is_some_and(|reason| {
                reason.text.starts_with("this machine was too busy: between 0.0 s and 3.0 s")
                    && reason.text.contains("4.0 s")
            });
            assert_eq!(reports_busy_machine, busy == Outcome::Inconclusive, "{case}");
        }
    }
}
