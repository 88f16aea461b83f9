//! A finding: what is wrong, what that rests on, and what to do about it.

use serde::Serialize;
use squall_referee::evidence::Breaker;

use crate::change::Change;
use crate::check::Check;
use crate::observation::Observation;
use crate::rule::Rule;
use crate::target::Location;

/// Something that a rule has found.
#[derive(Debug, Clone)]
pub struct Finding {
    /// The rule.
    pub rule: Rule,
    /// How much it matters.
    pub severity: Severity,
    /// The index of its workload; `None` if it is about a file or another object.
    pub workload: Option<usize>,
    /// The object or container that the location is about.
    pub object: String,
    /// The line to change.
    pub location: Location,
    /// What is wrong.
    pub message: String,
    /// Further lines, such as the diagnosis of `squall why`.
    pub details: Vec<String>,
    /// A stable word for what tells this finding from others of its rule and workload.
    pub cause: String,
    /// The checks that showed it; none if the manifests alone do.
    pub checks: Vec<Check>,
    /// What it assumes about the app.
    pub assumption: Option<&'static str>,
    /// What to do about it.
    pub remedy: Remedy,
    /// Whether the user has accepted it.
    pub status: Status,
}

/// How much a finding matters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// It fails the test.
    Error,
    /// It may be intended, or depends on a number that Squall chose.
    Advice,
    /// No manifest can change it.
    Note,
}

/// Whether the user has accepted a finding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Status {
    /// Not yet.
    New,
    /// The baseline has it.
    Known,
    /// The project file ignores it, for this reason.
    Ignored(String),
}

/// What to do about a finding.
#[derive(Debug, Clone)]
pub enum Remedy {
    /// The message says it all.
    None,
    /// A change that does no harm, and that a second run must verify.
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
    /// What the changes cost.
    pub trade_off: Option<String>,
    /// What must disappear.
    pub symptom: Symptom,
    /// What the second run showed.
    pub verification: Verification,
}

/// A measurable effect of a problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Symptom {
    /// Requests that failed for one kind of cause.
    Lost(Breaker),
    /// Requests that failed.
    AnyLost,
    /// A step that did not finish.
    Stall,
    /// A drain that could not evict a pod.
    EvictionRefused,
    /// A rollout that was reported as failed.
    DeadlineExceeded,
    /// Requests that failed while all pods shared a node or a zone.
    Concentrated,
    /// Pods that were removed although they were needed.
    Shrunk,
    /// Container restarts.
    Restarts,
    /// Working pods that a broken version replaced, beyond those that the strategy gives up.
    Replaced {
        /// `maxUnavailable`.
        tolerated: usize,
    },
    /// No request could be sent at all.
    Unreachable,
}

/// What a second run with all fixes showed about one of them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Verification {
    /// The symptom in each check that was repeated.
    pub comparisons: Vec<Comparison>,
    /// What got worse for the workload.
    pub regressions: Vec<String>,
}

/// A symptom before and after the fixes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Comparison {
    /// The check.
    pub check: Check,
    /// The measure before.
    pub before: usize,
    /// The measure afterwards; `None` if the check did not finish.
    pub after: Option<usize>,
}

impl Symptom {
    /// Measures the symptom in an observation. Zero means that it is absent.
    #[must_use]
    pub fn measure(self, observation: &Observation) -> usize {
        match self {
            Self::Lost(breaker) => observation.lost_to(breaker),
            Self::AnyLost => observation.lost(),
            Self::Stall => observation.stall.is_some().into(),
            Self::EvictionRefused => observation.eviction_refused.into(),
            Self::DeadlineExceeded => observation.deadline_exceeded.into(),
            Self::Concentrated => (observation.is_concentrated && observation.lost() > 0).into(),
            Self::Shrunk => observation.shrunk,
            Self::Restarts => observation.restarts,
            Self::Replaced { tolerated } => {
                observation.pods.saturating_sub(observation.surviving_pods).saturating_sub(tolerated)
            }
            Self::Unreachable => (observation.requests == observation.lost()).into(),
        }
    }
}

impl Verification {
    /// Whether the symptom is gone from every repeated check, and nothing got worse. A smaller symptom is not enough.
    #[must_use]
    pub fn is_verified(&self) -> bool {
        let is_gone = self.comparisons.iter().all(|comparison| comparison.after == Some(0));
        !self.comparisons.is_empty() && is_gone && self.regressions.is_empty()
    }
}

impl Finding {
    /// Returns an error without a workload, checks or a remedy.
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
            cause: String::new(),
            checks: Vec::new(),
            assumption: None,
            remedy: Remedy::None,
            status: Status::New,
        }
    }

    /// Makes it advice if `condition` holds.
    #[must_use]
    pub fn advice_if(self, condition: bool) -> Self {
        Self { severity: if condition { Severity::Advice } else { self.severity }, ..self }
    }

    /// Sets its cause.
    #[must_use]
    pub fn caused_by(self, cause: impl Into<String>) -> Self {
        Self { cause: cause.into(), ..self }
    }

    /// Proposes a fix.
    #[must_use]
    pub fn with_fix(self, changes: Vec<Change>, symptom: Symptom, trade_off: Option<&str>) -> Self {
        let fix =
            Fix { changes, symptom, trade_off: trade_off.map(str::to_owned), verification: Verification::default() };
        Self { remedy: Remedy::Fix(fix), ..self }
    }

    /// Leaves the remedy to the user.
    #[must_use]
    pub fn with_decision(self, text: impl Into<String>, changes: Vec<Change>) -> Self {
        Self { remedy: Remedy::Decision { text: text.into(), changes }, ..self }
    }

    /// Returns its fix, unless it has none or is ignored.
    #[must_use]
    pub fn fix(&self) -> Option<&Fix> {
        match &self.remedy {
            Remedy::Fix(fix) if !matches!(self.status, Status::Ignored(_)) => Some(fix),
            Remedy::Fix(_) | Remedy::None | Remedy::Decision { .. } => None,
        }
    }

    /// Whether it fails the test.
    #[must_use]
    pub fn fails(&self) -> bool {
        self.severity == Severity::Error && self.status == Status::New
    }
}
