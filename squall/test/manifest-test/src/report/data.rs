//! The data of a report, which is also its JSON format.

mod environment;
mod finding;

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;
use squall_lab::runner::Backend;
use squall_manifest_files::gap::Cause;

pub use self::environment::{Action, EnvironmentReport, ObjectChange};
pub use self::finding::{DecisionReport, EditReport, FindingReport, FindingStatus, FixReport};
use super::container_data::{ContainerReport, RealRunReport};
use super::omission::Omission;
use super::row::Row;
use crate::phrases::first_few;
use crate::verdict::{Entry, State};

/// The result of a test. The JSON form is a stable public format, so some keys differ from the Rust field names.
///
/// No string in a report contains control characters, except for line breaks in YAML.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(title = "Result of squall test", description = "The output of `squall test -o json`.")]
pub struct Report {
    /// The overall result.
    pub verdict: Verdict,
    /// Whether everything was tested. A test can pass although it is partial.
    pub coverage: Coverage,
    /// A one-sentence summary.
    pub sentence: String,
    /// The change that was tested, if the manifests were compared with an old version.
    pub change: Option<ChangeReport>,
    /// The targets (charts, overlays and groups of plain manifests) that contain at least one object.
    pub targets: Vec<TargetReport>,
    /// Each workload that was deployed.
    #[serde(rename = "apps")]
    pub workloads: Vec<WorkloadReport>,
    /// Every finding.
    pub findings: Vec<FindingReport>,
    /// The workloads, charts and overlays that were not tested.
    pub skipped: Vec<SkippedReport>,
    /// Everything that was not tested, including the entries of `skipped`, one sentence each.
    pub untested: Vec<String>,
    /// The entries of `untested` that the default output merges into one sentence if they have the same reason.
    #[serde(skip)]
    pub(super) omissions: Vec<Omission>,
    /// The files that look like manifests but cannot change a cluster, one sentence for each reason.
    pub no_effect: Vec<String>,
    /// Each file that looks like a manifest. A test of a change lists each changed file instead.
    pub files: Vec<FileReport>,
    /// Sentences that say how the checks ran: in the simulation or as real processes.
    pub method: Vec<String>,
    /// The random seed that each simulated check uses for its first run.
    pub seed: u64,
    /// The real programs that ran.
    pub programs: Vec<String>,
    /// How each container was tested. Without real images, this is absent, and all containers are simulated.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub containers: Vec<ContainerReport>,
    /// The checks that were repeated with real containers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub real_runs: Vec<RealRunReport>,
    /// The assumptions of the test.
    pub assumed: Vec<String>,
    /// Problems with the test machine, as opposed to the manifests.
    #[serde(rename = "doubts")]
    pub warnings: Vec<String>,
    /// How long the test took.
    pub seconds: f64,
}

/// The overall result of a test.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// There is no new error. Workloads were tested, or the tested change affects none.
    Pass,
    /// There is a new error.
    Fail,
    /// No workload was tested, a part of the change remained untested, or the test machine could not run the test.
    #[default]
    Inconclusive,
}

/// Whether a test covers all of a change, or all workloads if it is not about a change.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Coverage {
    /// Each part was tested, or has no effect.
    #[default]
    Complete,
    /// At least one part was not tested.
    Partial,
}

/// A chart, an overlay or a group of plain manifests.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetReport {
    /// The name of the target.
    pub name: String,
    /// The kind of target and its number of objects.
    pub about: String,
    /// Whether its checks ran in the simulation or as real processes.
    pub backend: Backend,
    /// The workloads and Jobs that ran together in the check `application` or `cold-start`.
    pub application: Vec<String>,
    /// The call graph.
    #[serde(skip)]
    pub(super) connections: Vec<squall_application::Connection>,
}

/// A workload, and what happened to it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WorkloadReport {
    /// The workload's name in the report, unique within its target.
    pub title: String,
    /// The name of the workload's target.
    pub target: String,
    /// A short description, such as `3 pods behind service web`.
    pub about: String,
    /// The location of the definition.
    pub at: String,
    /// What happened in each check.
    pub rows: Vec<Row>,
    /// Why the workload does not work at all.
    #[serde(rename = "unsettled")]
    pub failure: Option<String>,
}

/// A file, and whether it was tested.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct FileReport {
    /// The file, or an excluded directory.
    pub file: String,
    /// Whether it was tested.
    pub status: FileStatus,
    /// Why it was not tested, or has no effect.
    pub reason: Option<String>,
}

/// Whether a file was tested.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum FileStatus {
    /// A tested workload is built from the file, or the file has an error.
    Tested,
    /// It cannot change a cluster.
    NoEffect,
    /// It may change a cluster, and was not tested.
    NotTested,
}

/// The change that a test is about.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ChangeReport {
    /// The name of the old version, such as `origin/main`.
    pub from: String,
    /// The targets and workloads that did not change, and that were therefore not tested.
    pub unchanged: Vec<String>,
    /// The objects that the change adds, changes or removes, such as `k8s: Service web`.
    pub objects: Vec<String>,
    /// The workloads that the change removes, such as `Deployment web`.
    pub removed: Vec<String>,
    /// The untested parts of the change that keep the test from passing.
    pub untested: Vec<SkippedReport>,
    /// What the deploy tool, such as Helm or kubectl, does with each changed target.
    pub deploys: Vec<DeployReport>,
    /// The untested parts of the change, except those that the change itself has made untestable. With `--allow-existing-gaps`,
    /// none of them is in `untested`.
    pub existing_gaps: Vec<SkippedReport>,
    /// Each changed file and object, and whether it was tested. The untested ones come first.
    pub account: Vec<Entry>,
    /// The earlier commits that the change was compared with, because it repairs or reverts the old version.
    pub ancestors: Vec<String>,
    /// The errors of the old version that the change fixes.
    pub fixed: Vec<Mention>,
    /// The errors that pass only because the change also edits `squall.yaml` or the baseline.
    pub self_accepted: Vec<Mention>,
    /// What the change does in each environment. It is empty in a comparison with a cluster.
    pub environments: Vec<EnvironmentReport>,
}

/// An error that is not among the new findings.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub struct Mention {
    /// The identifier of the rule.
    pub rule: &'static str,
    /// The name of the target.
    pub target: String,
    /// The object or container; empty for the whole target.
    pub object: String,
    /// What is or was wrong.
    pub message: String,
}

/// The predicted result of one run of a deploy tool.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DeployReport {
    /// The name of the target.
    pub target: String,
    /// `upgrade`, or `rollback` after an upgrade that succeeds.
    pub operation: &'static str,
    /// Whether the tool reports success, assuming that the programs in its hooks (such as Helm hooks) succeed.
    pub succeeds: bool,
    /// The objects of either version that exist afterwards, such as `Secret web`.
    pub objects: Vec<String>,
}

/// Something that was not tested.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SkippedReport {
    /// The file.
    pub file: String,
    /// The line.
    pub line: u64,
    /// The name of what was skipped.
    pub what: String,
    /// Why it was not tested.
    pub reason: String,
}

impl Report {
    /// Returns `name`. If the report has several targets, `target` follows in parentheses.
    pub(super) fn with_target(&self, name: &str, target: &str) -> String {
        if self.targets.len() > 1 { format!("{name} ({target})").trim_start().to_owned() } else { name.to_owned() }
    }

    /// Describes errors in one sentence each. An error that several targets have is described once.
    fn describe(&self, mentions: &[Mention]) -> Vec<String> {
        let mut targets: BTreeMap<_, Vec<String>> = BTreeMap::new();
        mentions
            .iter()
            .for_each(|it| targets.entry((it.rule, &it.object, &it.message)).or_default().push(it.target.clone()));
        let sentences = targets.into_iter().map(|((rule, object, message), targets)| match object.is_empty() {
            true => format!("{}: {message} [{rule}]", first_few(&targets)),
            false => format!("{}: {message} [{rule}]", self.with_target(object, &first_few(&targets))),
        });
        sentences.collect()
    }

    /// Returns what the tested change fixes.
    pub(super) fn fixed(&self) -> Vec<String> {
        self.change.iter().flat_map(|change| self.describe(&change.fixed)).collect()
    }

    /// Returns the warnings about the test machine, and about whatever lets the tested change pass unexamined.
    pub(super) fn all_warnings(&self) -> Vec<String> {
        let mut warnings = self.warnings.clone();
        if let Some(change) = &self.change {
            let accepted = self.describe(&change.self_accepted).into_iter();
            warnings.extend(
                accepted.map(|it| format!("this change accepts its own error in squall.yaml or the baseline: {it}")),
            );
            let gaps = change.allowed_gaps();
            warnings.extend(
                (!gaps.is_empty()).then(|| {
                    format!("this change touches what could not be tested before either: {}", first_few(&gaps))
                }),
            );
        }
        warnings
    }

    /// Whether the test passes although a part of it was not tested. No format shows such a result in green.
    pub(super) fn passes_in_part(&self) -> bool {
        self.verdict == Verdict::Pass && self.coverage == Coverage::Partial
    }

    /// Returns the number of workloads that finished a check.
    #[must_use]
    pub fn tested(&self) -> usize {
        self.workloads.iter().filter(|workload| !workload.rows.is_empty()).count()
    }

    /// Returns how many workloads and Jobs ran together, in the check `application` or `cold-start`.
    #[must_use]
    pub fn tested_together(&self) -> usize {
        self.targets.iter().map(|target| target.application.len()).sum()
    }

    /// Returns whether the test did not pass and has a gap: nothing was tested, a part of the change was skipped, or
    /// the test machine had a problem.
    #[must_use]
    pub fn is_incomplete(&self) -> bool {
        let lacks_change = self.change.as_ref().is_some_and(|change| !change.untested.is_empty());
        self.verdict != Verdict::Pass
            && (self.tested() + self.tested_together() == 0 || !self.warnings.is_empty() || lacks_change)
    }
}

impl ChangeReport {
    /// Returns the names of the parts that pass only because of `--allow-existing-gaps`, although they cannot be tested.
    fn allowed_gaps(&self) -> Vec<String> {
        let existing = self.account.iter().filter(|entry| entry.state == State::NotTested(Cause::ExistingObstacle));
        let allowed = existing.filter(|entry| self.untested.iter().all(|gap| gap.what != entry.what));
        Vec::from_iter(BTreeSet::from_iter(allowed.map(|entry| entry.what.clone())))
    }

    /// Names the versions that the manifests were compared with.
    pub(super) fn versions(&self) -> String {
        match self.ancestors.as_slice() {
            [] => self.from.clone(),
            all => format!("{}, and with {} where the change repairs or reverts it", self.from, first_few(all)),
        }
    }

    /// Says what the manifests were compared with.
    pub(super) fn sentence(&self) -> String {
        match self.unchanged.len() {
            0 => format!("Compared with {}", self.versions()),
            unchanged => format!("Compared with {}; {unchanged} unchanged and not tested", self.versions()),
        }
    }
}

impl Verdict {
    /// Returns the label at the start of the summary line.
    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::Pass => "PASS",
            Self::Fail => "FAIL",
            Self::Inconclusive => "INCONCLUSIVE",
        }
    }
}
