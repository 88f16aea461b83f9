//! The findings of a report, with their fixes and the choices that they leave to the user.

use schemars::JsonSchema;
use serde::Serialize;

use crate::check::Check;
use crate::finding::{Severity, Standing};
use crate::report::impact::Impact;
use crate::rule::Rule;

/// A finding.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FindingReport {
    /// The rule that produced the finding.
    pub rule: Rule,
    /// How serious the finding is.
    pub severity: Severity,
    /// Whether the user has accepted the finding.
    pub status: FindingStatus,
    /// How the finding compares with the old version. It is absent unless a change is tested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub standing: Option<Standing>,
    /// The reason that `squall.yaml` gives for ignoring the finding.
    pub reason: Option<String>,
    /// The name of the chart, overlay or group of manifests.
    pub target: String,
    /// The workload's name in the report.
    pub workload: Option<String>,
    /// The object or container that the finding is about.
    pub object: String,
    /// The file.
    pub file: String,
    /// The line.
    pub line: u64,
    /// What is wrong.
    pub message: String,
    /// Further lines, such as a diagnosis or the output of Helm.
    pub details: Vec<String>,
    /// The checks that exposed the problem.
    pub checks: Vec<Check>,
    /// What the finding is based on: the manifests, the user's program or image, or an assumption.
    pub basis: String,
    /// The verified fix.
    pub fix: Option<FixReport>,
    /// The choice that the user has to make, or the result of a fix that could not be verified.
    pub decision: Option<DecisionReport>,
    /// The text that identifies the finding in a baseline file.
    pub id: String,
    /// Who is affected, when, and for how long.
    #[schemars(with = "Option<String>")]
    pub(crate) impact: Impact,
    /// The log that `details` quotes.
    #[serde(skip)]
    pub(crate) log: Vec<String>,
    /// The text at `line` in `file`.
    #[serde(skip)]
    pub(crate) source: Option<String>,
    /// Whether `basis` names something about the app that the user should confirm.
    #[serde(skip)]
    pub(crate) is_conditional: bool,
}

/// Whether the user has accepted a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum FindingStatus {
    /// The finding is not accepted.
    New,
    /// The finding is in the baseline, a file that lists known errors.
    Known,
    /// The tested change does not answer for the finding. `standing` says why.
    Existing,
    /// `squall.yaml` ignores the finding.
    Ignored,
}

/// A verified fix.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FixReport {
    /// The changes, as strategic merge patches or new objects.
    pub yaml: String,
    /// The results before and after the fix. For example, `rollout 23 → 0` means that the failed requests in the check
    /// `rollout` fell from 23 to 0.
    pub verified: String,
    /// The downside of the fix.
    pub trade_off: Option<String>,
    /// The changes of `yaml`, as edits to the user's files.
    pub edits: Vec<EditReport>,
    /// The changes of `yaml` as a short diff.
    #[serde(skip)]
    pub(crate) excerpt: String,
    /// Why the fix has to be made by hand; `None` if `--fix` makes it.
    #[serde(skip)]
    pub obstacle: Option<String>,
    /// What the fix does not solve.
    #[serde(skip)]
    pub(crate) remaining: Vec<String>,
}

/// A part of a fix, as an edit of one file.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct EditReport {
    /// The file.
    pub file: String,
    /// What to do, such as `set in charts/web/values.yaml`.
    pub instruction: String,
    /// The chart values or the patch.
    pub yaml: String,
    /// The edit as a unified diff; `None` if Squall cannot edit the file safely.
    pub diff: Option<String>,
}

/// A choice that the user has to make.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DecisionReport {
    /// The options and their consequences.
    pub text: String,
    /// The change that the text describes; may be empty.
    pub yaml: String,
    /// The change of `yaml` as a short diff.
    #[serde(skip)]
    pub(crate) excerpt: String,
}

impl FindingReport {
    /// Whether the finding fails the test.
    #[must_use]
    pub fn fails(&self) -> bool {
        self.severity == Severity::Error && self.status == FindingStatus::New
    }

    /// Whether the finding is an error or advice (not a note), and the user has not accepted it.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.severity != Severity::Note && self.status == FindingStatus::New
    }

    /// Returns the title of the workload, or else the object, or else the file.
    pub(crate) fn subject(&self) -> &str {
        self.workload.as_ref().unwrap_or(if self.object.is_empty() { &self.file } else { &self.object })
    }

    /// Returns the finding's label in a report, such as `ERROR`.
    pub(crate) fn label(&self) -> &'static str {
        match (self.status, self.severity) {
            (FindingStatus::Known, _) => "KNOWN",
            (FindingStatus::Existing, _) if self.standing == Some(Standing::Unknown) => "UNCOVERED",
            (FindingStatus::Existing, _) => "EXISTING",
            (FindingStatus::Ignored, _) => "IGNORED",
            (FindingStatus::New, Severity::Error) => "ERROR",
            (FindingStatus::New, Severity::Advice) => "ADVICE",
            (FindingStatus::New, Severity::Note) => "NOTE",
        }
    }

    /// Returns the location, the object and the message on one line.
    pub(crate) fn headline(&self) -> String {
        let object = if self.object.is_empty() { String::new() } else { format!(" {}:", self.object) };
        format!("{}:{}:{object} {}", self.file, self.line, self.message)
    }
}
