//! Findings: what is wrong, the evidence for it, and the remedy.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;
use squall_application::Failure;
use squall_manifest_files::change::Change;
use squall_manifest_files::target::Location;
use squall_manifest_model::{Fact, Model, Setting};
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::observation::{ClientKind, Observation};
use crate::rule::{Harm, Property, Rule};

/// A problem that a rule has found.
#[derive(Debug, Clone)]
pub struct Finding {
    /// The rule.
    pub rule: Rule,
    /// How serious the problem is.
    pub severity: Severity,
    /// The index of the affected workload; `None` for a finding about a file or another object.
    pub workload: Option<usize>,
    /// The name of the object or container at `location`.
    pub object: String,
    /// The line to change.
    pub location: Location,
    /// What is wrong.
    pub message: String,
    /// Further lines, such as the diagnosis of `squall why`.
    pub details: Vec<String>,
    /// The log that `details` quotes.
    pub log: Vec<String>,
    /// A stable key that distinguishes this finding from others with the same rule and workload.
    pub cause: String,
    /// What has the problem, if one finding stands for several things, such as the paths of a route. The old version has the
    /// finding only if it has the problem for each of them.
    pub subjects: BTreeMap<String, Location>,
    /// The checks that exposed the problem; empty if the manifests alone show it.
    pub checks: Vec<Check>,
    /// The problem's effect, such as failed requests, as measured by `checks`.
    pub symptom: Option<Symptom>,
    /// What the finding assumes about the app.
    pub assumption: Option<&'static str>,
    /// The full text that reports show after `basis:`. If it is set, reports do not show `assumption`.
    pub basis: Option<String>,
    /// Squall's guesses that the finding depends on. A finding that depends on a guess is never an error.
    pub guesses: Vec<Guess>,
    /// Whether the problem keeps the workload from working at all.
    pub is_fatal: bool,
    /// Whether the act of deploying does the harm. The finding then keeps [`Status::New`] even if the old version has
    /// it too.
    pub is_recurring: bool,
    /// Whether the harm ends by itself, although the rule normally reports lasting harm.
    pub is_temporary: bool,
    /// The harm, if it is worse than what the rule normally reports.
    pub harm: Option<Harm>,
    /// The failure of the whole application that the finding reports.
    pub failure: Option<Box<Failure>>,
    /// How to resolve the problem.
    pub remedy: Remedy,
    /// Whether the finding is new, already known or ignored.
    pub status: Status,
    /// How the finding compares with the old version.
    pub standing: Standing,
}

/// How a finding compares with the old version. Only an error that is new or worse fails the test of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Standing {
    /// The old version does not have it.
    New,
    /// The old version has it, but with less harm.
    Worse,
    /// The old version has it too, or an earlier version that the change returns to.
    Existing,
    /// The old version does not work well enough to tell.
    Unknown,
}

/// An unconfirmed condition that a finding depends on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Guess {
    /// Completes the sentence "This holds only if ...".
    pub condition: String,
    /// The setting that the user can add to `squall.yaml` to confirm the condition.
    pub setting: Option<Setting>,
}

/// How serious a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// The finding fails the test.
    Error,
    /// The behavior may be intended, or depends on a value that Squall chose.
    Advice,
    /// No manifest change can prevent the behavior.
    Note,
}

/// Whether a finding is new, already known or ignored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Status {
    /// The finding is neither known nor ignored.
    New,
    /// The finding is in the baseline, which is the file of known findings.
    Known,
    /// The change does not answer for the finding; see [`Standing`].
    Existing,
    /// `squall.yaml` ignores the finding, for the given reason.
    Ignored(String),
}

/// How to resolve a finding.
#[derive(Debug, Clone)]
pub enum Remedy {
    /// There is no remedy beyond the message.
    None,
    /// A safe change, which further runs must verify.
    Fix(Fix),
    /// A choice that only the user can make. Squall never applies it.
    Decision {
        /// The options and their consequences.
        text: String,
        /// The change that the text describes, if there is one.
        changes: Vec<Change>,
    },
}

/// A proposed fix.
#[derive(Debug, Clone)]
pub struct Fix {
    /// The changes.
    pub changes: Vec<Change>,
    /// The downside of the changes.
    pub trade_off: Option<String>,
    /// The symptom that the fix must remove.
    pub symptom: Symptom,
    /// The result of the runs with the fix.
    pub verification: Verification,
}

/// A measurable effect of a problem.
///
/// The *main stream* is the requests that a check sends to a workload's Service, each on a new connection. Some checks
/// also run *additional clients*, such as clients that keep their connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Symptom {
    /// The main stream's failed requests with the given kind of cause.
    Lost(CauseKind),
    /// One additional client's failed requests with the given kind of cause.
    ClientLost(ClientKind, CauseKind),
    /// All failed requests with the given kind of cause, from the main stream and from the additional clients.
    LostByAny(CauseKind),
    /// The requests that reached a terminating pod too late to be accepted. They came from a node or from the *edge*,
    /// which is the ingress controller or load balancer.
    Misrouted,
    /// All failed requests of the main stream.
    AnyLost,
    /// A moment without a ready pod, even if terminating pods still served every request.
    NoReadyPod,
    /// A step of a check, such as a rollout, that did not finish.
    Stall,
    /// A drain that could not evict a pod.
    EvictionRejected,
    /// A rollout that was reported as failed.
    DeadlineExceeded,
    /// Requests failed while all pods shared a node or a zone.
    Concentrated,
    /// Pods that were removed although they were needed.
    Shrunk,
    /// Container restarts.
    Restarts,
    /// The number of healthy pods that a broken version replaced, minus `tolerated`.
    Replaced {
        /// The number of pods that the strategy allows to be replaced (`maxUnavailable`).
        tolerated: usize,
    },
    /// No request could be sent at all.
    Unreachable,
    /// No request through the edge succeeded.
    EdgeUnreachable,
    /// The finding's [`Failure`], which the checks of a single workload never show.
    InApplication,
}

/// Whether one fix worked, according to the runs in which it was applied.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Verification {
    /// The symptom before and after the fixes, for the checks that exposed it.
    pub comparisons: Vec<Comparison>,
    /// The symptom before and after the fixes with real containers, if the fix was tried with them.
    pub real: Option<Comparison>,
    /// What got worse, either for the fixed workload or for another workload that it affects.
    pub regressions: Vec<String>,
    /// The figures that got worse without being a regression, by workload index and check.
    pub costs: BTreeMap<(usize, Check), String>,
    /// The problems that remain even if the symptom is gone, such as failed requests of the additional clients.
    pub remaining: Vec<String>,
    /// The checks that apply to the workload, but did not finish with the fix.
    pub unfinished: BTreeSet<Check>,
    /// The number of checks that finished with the fix.
    pub checks: usize,
}

/// A symptom before and after the fixes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Comparison {
    /// The check.
    pub check: Check,
    /// The measurement before the fixes.
    pub before: usize,
    /// The measurement after the fixes; `None` if the check did not finish.
    pub after: Option<usize>,
}

impl Symptom {
    /// Whether the symptom is a number of failed requests.
    #[must_use]
    pub const fn counts_requests(self) -> bool {
        matches!(self, Self::Lost(_) | Self::ClientLost(..) | Self::LostByAny(_) | Self::Misrouted | Self::AnyLost)
    }

    /// If the symptom counts the main stream's failed requests with one kind of cause, returns that kind.
    #[must_use]
    pub const fn main_cause(self) -> Option<CauseKind> {
        if let Self::Lost(kind) | Self::LostByAny(kind) = self {
            Some(kind)
        } else if matches!(self, Self::Misrouted) {
            Some(CauseKind::EarlyEnd)
        } else {
            None
        }
    }

    /// Measures the symptom in an observation. Zero means that it is absent.
    #[must_use]
    pub fn measure(self, observation: &Observation) -> usize {
        match self {
            Self::Lost(cause_kind) => observation.lost_to(cause_kind),
            Self::ClientLost(client, cause_kind) => {
                observation.clients.get(&client).map_or(0, |client| client.lost_to(cause_kind))
            }
            Self::LostByAny(cause_kind) => {
                observation.all_causes().filter(|cause| cause.breaker == cause_kind).map(|cause| cause.lost).sum()
            }
            Self::Misrouted => {
                let through_edge = Self::ClientLost(ClientKind::Edge, CauseKind::EarlyEnd);
                observation.lost_to(CauseKind::EarlyEnd) + through_edge.measure(observation)
            }
            Self::AnyLost => observation.lost(),
            Self::InApplication => 0,
            Self::NoReadyPod => (observation.had_no_ready_pod && observation.requests > 0).into(),
            Self::Stall => observation.stall.is_some().into(),
            Self::EvictionRejected => observation.eviction_rejected.into(),
            Self::DeadlineExceeded => observation.deadline_exceeded.into(),
            Self::Concentrated => (observation.is_concentrated && observation.lost() > 0).into(),
            Self::Shrunk => observation.shrunk,
            Self::Restarts => observation.restarts,
            Self::Replaced { tolerated } => {
                observation.pods.saturating_sub(observation.surviving_pods).saturating_sub(tolerated)
            }
            Self::Unreachable => (observation.requests == observation.lost()).into(),
            Self::EdgeUnreachable => {
                observation.clients.get(&ClientKind::Edge).is_none_or(|edge| edge.requests == edge.lost()).into()
            }
        }
    }
}

impl Verification {
    /// Whether the symptom is gone from every repeated check, and nothing got worse. It is not enough that the symptom
    /// is reduced.
    #[must_use]
    pub fn is_verified(&self) -> bool {
        let is_gone = self.comparisons.iter().chain(&self.real).all(|comparison| comparison.after == Some(0));
        !self.comparisons.is_empty() && is_gone && self.is_harmless()
    }

    /// Whether every check so far finished, and nothing got worse.
    #[must_use]
    pub fn is_harmless(&self) -> bool {
        self.regressions.is_empty() && self.unfinished.is_empty()
    }
}

impl Finding {
    /// Creates an error finding without a workload, checks or a remedy.
    #[must_use]
    pub fn new(rule: Rule, object: String, location: Location, message: String) -> Self {
        Self {
            rule,
            severity: Severity::Error,
            workload: None,
            object,
            location,
            message,
            details: Vec::new(),
            log: Vec::new(),
            cause: String::new(),
            subjects: BTreeMap::new(),
            checks: Vec::new(),
            symptom: None,
            assumption: None,
            basis: None,
            guesses: Vec::new(),
            is_fatal: false,
            is_recurring: false,
            is_temporary: false,
            harm: None,
            failure: None,
            remedy: Remedy::None,
            status: Status::New,
            standing: Standing::New,
        }
    }

    /// Records how the finding compares with the old version, and so whether the change answers for it.
    pub fn set_standing(&mut self, standing: Standing) {
        self.standing = standing;
        if matches!(self.status, Status::New | Status::Existing) {
            self.status =
                if matches!(standing, Standing::New | Standing::Worse) { Status::New } else { Status::Existing };
        }
    }

    /// Whether `other` reports the same problem, given that both have the same subject. A list index in the cause is ignored,
    /// because any insertion shifts it.
    #[must_use]
    pub fn has_same_cause(&self, other: &Self) -> bool {
        let [own, others] = [self, other]
            .map(|it| it.cause.split(['[', ']']).filter(|part| *part == it.cause || part.parse::<usize>().is_err()));
        self.rule == other.rule && own.eq(others)
    }

    /// Whether the finding rests on something about the app that the user should confirm.
    #[must_use]
    pub fn is_conditional(&self, model: &Model) -> bool {
        let has_unknown_shutdown = self.workload.is_some_and(|index| model.workloads[index].has_unknown_shutdown());
        self.assumption.is_some()
            || (self.basis.is_some() && self.rule.has(Property::NeedsUsers) && has_unknown_shutdown)
    }

    /// Whether the finding shows that its version does not work, whichever version came before.
    #[must_use]
    pub fn is_defect(&self) -> bool {
        let is_rejection = self.workload.is_none() && self.checks.is_empty() && self.rule.harm().is_some();
        self.severity == Severity::Error && (self.is_fatal || is_rejection)
    }

    /// Lowers the severity to [`Severity::Advice`] if `condition` holds.
    #[must_use]
    pub fn advice_if(self, condition: bool) -> Self {
        Self { severity: if condition { Severity::Advice } else { self.severity }, ..self }
    }

    /// Records that the problem keeps the workload from working at all.
    #[must_use]
    pub fn fatal(self) -> Self {
        Self { is_fatal: true, ..self }
    }

    /// Records that the act of deploying does the harm.
    #[must_use]
    pub fn recurring(self) -> Self {
        Self { is_recurring: true, ..self }
    }

    /// Records that the finding depends on `fact`. If that fact is a guess, reports show `condition`.
    #[must_use]
    pub fn resting_on<T>(mut self, fact: &Fact<T>, condition: impl Into<String>) -> Self {
        let guess = Guess { condition: condition.into(), setting: fact.setting.clone() };
        self.guesses.extend(fact.is_guessed().then_some(guess));
        self
    }

    /// Turns the finding into new advice. Use this instead of [`Status::Existing`] if a problem of the old version will
    /// block the rollout of the tested change.
    pub fn warn_of_old_blocker(&mut self) {
        self.standing = Standing::Existing;
        (self.severity, self.status) = (self.severity.max(Severity::Advice), Status::New);
        self.details.push("the old version has this problem too, and this change starts a rollout".to_owned());
    }

    /// Sets the cause.
    #[must_use]
    pub fn caused_by(self, cause: impl Into<String>) -> Self {
        Self { cause: cause.into(), ..self }
    }

    /// Sets the symptom. For [`Symptom::NoReadyPod`], also records the assumption under which requests would fail.
    #[must_use]
    pub fn shown_by(self, symptom: Symptom) -> Self {
        let assumption = "the app starts more slowly than its old pods exit; otherwise set `startsIn` in squall.yaml";
        Self {
            symptom: Some(symptom),
            assumption: (symptom == Symptom::NoReadyPod).then_some(assumption).or(self.assumption),
            ..self
        }
    }

    /// Sets the text that reports show after `basis:`.
    #[must_use]
    pub fn with_basis(self, text: impl Into<String>) -> Self {
        Self { basis: Some(text.into()), ..self }
    }

    /// Proposes a fix.
    #[must_use]
    pub fn with_fix(self, changes: Vec<Change>, symptom: Symptom, trade_off: Option<&str>) -> Self {
        let fix =
            Fix { changes, symptom, trade_off: trade_off.map(str::to_owned), verification: Verification::default() };
        Self { symptom: Some(symptom), remedy: Remedy::Fix(fix), ..self }
    }

    /// Leaves the remedy to the user.
    #[must_use]
    pub fn with_decision(self, text: impl Into<String>, changes: Vec<Change>) -> Self {
        Self { remedy: Remedy::Decision { text: text.into(), changes }, ..self }
    }

    /// Returns the proposed fix. Returns `None` if the finding is ignored, or also exists in the old version.
    #[must_use]
    pub fn fix(&self) -> Option<&Fix> {
        match &self.remedy {
            Remedy::Fix(fix) if matches!(self.status, Status::New | Status::Known) => Some(fix),
            Remedy::Fix(_) | Remedy::None | Remedy::Decision { .. } => None,
        }
    }

    /// Whether the finding fails the test.
    #[must_use]
    pub fn fails(&self) -> bool {
        self.severity == Severity::Error && self.status == Status::New
    }
}
