//! The result of a test. `build` puts it into words once, as a [`Report`], and each format only lays those words out.

mod build;
mod expressions;
mod fixed;
mod html;
mod junit;
mod markdown;
mod patch;
mod sarif;
mod summary;
#[cfg(test)]
mod tests;
mod text;

use serde::Serialize;

pub use crate::escape::visible;
pub use fixed::fixed_manifests;
pub use html::html;
pub use junit::junit;
pub use markdown::markdown;
pub use sarif::sarif;
pub use text::text;

use crate::check::Check;
use crate::finding::Severity;
use crate::observation::{Cause, Evidence};
use crate::rule::Rule;

/// The result of a test. Its JSON form is a public format, in which some keys are older than their Rust names.
///
/// Every string in it is free of control characters, except for the line breaks of YAML.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The result as a whole.
    pub verdict: Verdict,
    /// The result in a sentence.
    pub sentence: String,
    /// The targets that have objects.
    pub targets: Vec<TargetReport>,
    /// Each workload that was deployed.
    #[serde(rename = "apps")]
    pub workloads: Vec<WorkloadReport>,
    /// Every finding.
    pub findings: Vec<FindingReport>,
    /// The workloads, charts and overlays that were not tested.
    pub skipped: Vec<SkippedReport>,
    /// Everything that was not tested, including [`Self::skipped`], one sentence each.
    pub untested: Vec<String>,
    /// The real programs that ran.
    pub programs: Vec<String>,
    /// What was assumed.
    pub assumed: Vec<String>,
    /// What went wrong in the lab.
    #[serde(rename = "doubts")]
    pub warnings: Vec<String>,
    /// The findings with a fix, in the form of earlier releases.
    #[serde(rename = "mends")]
    pub fixes: Vec<FixSummary>,
    /// The notes and decisions, in the form of earlier releases.
    #[serde(rename = "keeps")]
    pub notes: Vec<NoteSummary>,
    /// The location and the message of each rejected file or object, in the form of earlier releases.
    pub refused: Vec<[String; 2]>,
    /// How long the test took.
    pub seconds: f64,
}

/// The result as a whole.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// Workloads were tested, and there is no new error.
    Pass,
    /// There is a new error.
    Fail,
    /// No workload was tested, or the lab failed.
    #[default]
    Inconclusive,
}

/// A chart, an overlay or a group of plain manifests.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TargetReport {
    /// Its name.
    pub name: String,
    /// What it is, and how many objects it has.
    pub about: String,
}

/// A workload, and what happened to it.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct WorkloadReport {
    /// Its title, which is unique in its target.
    pub title: String,
    /// The name of its target.
    pub target: String,
    /// What it is: `3 pods behind service web`.
    pub about: String,
    /// Where it is defined.
    pub at: String,
    /// What happened in each check.
    pub rows: Vec<Row>,
    /// Why it does not work at all.
    #[serde(rename = "unsettled")]
    pub failure: Option<String>,
}

/// What happened to a workload in a check.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    /// The check.
    #[serde(rename = "question")]
    pub check: Check,
    /// The title of the check.
    pub title: &'static str,
    /// The number of requests.
    pub requests: usize,
    /// The number of failed ones.
    pub lost: usize,
    /// What went wrong; empty if nothing did.
    pub why: String,
    /// Whether an error that the project file does not ignore showed in it.
    pub is_bad: bool,
    /// Where the check is in the runs.
    pub evidence: Evidence,
    /// The causes of the failed requests.
    pub causes: Vec<Cause>,
}

/// A finding.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FindingReport {
    /// Its rule.
    pub rule: Rule,
    /// How much it matters.
    pub severity: Severity,
    /// Whether the user has accepted it.
    pub status: FindingStatus,
    /// The reason for which the project file ignores it.
    pub reason: Option<String>,
    /// The name of its target.
    pub target: String,
    /// The title of its workload.
    pub workload: Option<String>,
    /// The object or container at the line.
    pub object: String,
    /// The file.
    pub file: String,
    /// The line.
    pub line: u64,
    /// What is wrong.
    pub message: String,
    /// Further lines, such as a diagnosis or the output of Helm.
    pub details: Vec<String>,
    /// The checks that showed it.
    pub checks: Vec<Check>,
    /// What it rests on.
    pub basis: String,
    /// The verified fix.
    pub fix: Option<FixReport>,
    /// The choice that the user has to make, or what became of a fix that could not be verified.
    pub decision: Option<DecisionReport>,
    /// Its line in a baseline.
    pub id: String,
}

/// Whether the user has accepted a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum FindingStatus {
    /// Not yet.
    New,
    /// The baseline has it.
    Known,
    /// The project file ignores it.
    Ignored,
}

/// A verified fix.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FixReport {
    /// The changes, as strategic merge patches or new objects.
    pub yaml: String,
    /// What the second run showed: `rollout 23 → 0`.
    pub verified: String,
    /// What the fix costs.
    pub trade_off: Option<String>,
}

/// A choice that the user has to make.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DecisionReport {
    /// The options and their consequences.
    pub text: String,
    /// The change that the text describes; may be empty.
    pub yaml: String,
}

/// Something that was not tested.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SkippedReport {
    /// The file.
    pub file: String,
    /// The line.
    pub line: u64,
    /// What it is.
    pub what: String,
    /// Why it was not tested.
    pub reason: String,
}

/// A finding with a fix, in the form of earlier releases.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FixSummary {
    /// The rule.
    pub rule: Rule,
    /// The title of the workload.
    pub app: String,
    /// The file.
    pub file: String,
    /// The line.
    pub line: u64,
    /// The object or container at the line.
    pub about: String,
    /// What is wrong.
    pub why: String,
    /// The changes, one line of YAML each.
    pub change: String,
    /// What the second run showed.
    pub tried: String,
    /// Whether the fix is verified.
    pub is_proven: bool,
    /// The symptom in all repeated checks together, before and after.
    pub sums: [usize; 2],
}

/// A note or a decision, in the form of earlier releases.
#[derive(Debug, Clone, Serialize)]
pub struct NoteSummary {
    /// The title of the workload.
    pub app: String,
    /// The note.
    pub text: String,
    /// The failed requests without and with retries: `240 → 0`; empty if that was not tried.
    pub tried: String,
}

impl Report {
    /// Returns the number of workloads that finished a check.
    #[must_use]
    pub fn tested(&self) -> usize {
        self.workloads.iter().filter(|workload| !workload.rows.is_empty()).count()
    }
}

impl Verdict {
    /// Returns the word with which a summary begins.
    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::Pass => "PASS",
            Self::Fail => "FAIL",
            Self::Inconclusive => "INCONCLUSIVE",
        }
    }
}

impl FindingReport {
    /// Whether it fails the test.
    #[must_use]
    pub fn fails(&self) -> bool {
        self.severity == Severity::Error && self.status == FindingStatus::New
    }

    /// Whether it is an error or advice that the user has not accepted.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.severity != Severity::Note && self.status == FindingStatus::New
    }

    fn label(&self) -> &'static str {
        match (self.status, self.severity) {
            (FindingStatus::Known, _) => "KNOWN",
            (FindingStatus::Ignored, _) => "IGNORED",
            (FindingStatus::New, Severity::Error) => "ERROR",
            (FindingStatus::New, Severity::Advice) => "ADVICE",
            (FindingStatus::New, Severity::Note) => "NOTE",
        }
    }

    /// Returns the location, the object and the message on one line.
    fn headline(&self) -> String {
        let object = if self.object.is_empty() { String::new() } else { format!(" {}:", self.object) };
        format!("{}:{}:{object} {}", self.file, self.line, self.message)
    }
}
