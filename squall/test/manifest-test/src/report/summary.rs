//! The verdict, and the sentence that explains it.

use std::collections::BTreeSet;

use super::change::needs_no_test;
use super::containers;
use super::data::{ChangeReport, Coverage, FindingStatus, Report, Verdict};
use super::problem::problems;
use super::row::Row;
use crate::check::Check;
use crate::engine::Outcome;
use crate::finding::Severity;
use crate::phrases::{count, first_few};
use crate::verdict::{Account, Conclusion, Entry, conclude};

impl Report {
    /// Adds the verdict, the coverage and the summary sentence to an otherwise complete report.
    pub(super) fn conclude(&mut self, entries: Vec<Entry>, outcome: &Outcome) {
        let account = Account {
            entries,
            new_errors: outcome.targets.iter().flat_map(|target| &target.findings).filter(|it| it.fails()).count(),
            doubts: self.warnings.len(),
            tested_workloads: self.tested() + self.tested_together(),
            expects_workloads: self.change.is_none() || !needs_no_test(outcome),
        };
        let conclusion = conclude(&account, outcome.existing_gaps);
        self.verdict = match conclusion {
            Conclusion::Errors => Verdict::Fail,
            Conclusion::Doubtful | Conclusion::Blocked | Conclusion::NothingTested => Verdict::Inconclusive,
            Conclusion::PartlyTested | Conclusion::FullyTested => Verdict::Pass,
        };
        let without_errors = conclude(&Account { new_errors: 0, ..account }, outcome.existing_gaps);
        self.coverage = if without_errors == Conclusion::FullyTested { Coverage::Complete } else { Coverage::Partial };
        self.sentence = [self.ground(conclusion), self.remarks()].concat().join("; ");
    }

    /// Returns the clauses that give the ground of the verdict.
    fn ground(&self, conclusion: Conclusion) -> Vec<String> {
        let rows = || self.workloads.iter().flat_map(|workload| &workload.rows);
        let (tested, together) = (self.tested(), self.tested_together());
        let scope = match tested {
            0 if together > 0 => format!("{} tested as an application", count(together, "workload")),
            0 => "no workload was tested".to_owned(),
            _ => format!("{} tested in {}", count(tested, "workload"), count(rows().count(), "check")),
        };
        match (conclusion, &self.change) {
            (Conclusion::Errors, _) => upgrade_outage(self).into_iter().chain([self.new_errors(), scope]).collect(),
            (Conclusion::Doubtful, _) => self.warnings.iter().take(1).cloned().collect(),
            (Conclusion::Blocked, change) => {
                let first = change.iter().flat_map(|change| change.untested.first());
                let gap = first.map(|it| format!("a part of the change was not tested ({}: {})", it.what, it.reason));
                gap.chain([scope]).collect()
            }
            (Conclusion::NothingTested, _) => {
                let why = match self.skipped.first() {
                    Some(first) => format!("{}: {}", first.what, first.reason),
                    None if !self.workloads.is_empty() => "none of them works".to_owned(),
                    None => "the manifests have no Deployment, StatefulSet or DaemonSet".to_owned(),
                };
                vec![format!("{scope} ({why})")]
            }
            (Conclusion::PartlyTested, Some(change)) => vec![untested_parts(change), scope],
            (Conclusion::FullyTested, Some(change)) if tested + together == 0 => vec![match &change.ancestors[..] {
                [] => format!("no workload is affected by the changes since {}", change.from),
                ancestors => format!("the workloads are as they were in {}", first_few(ancestors)),
            }],
            (Conclusion::PartlyTested | Conclusion::FullyTested, _) => {
                let result = match rows().any(Row::has_losses) {
                    _ if self.change.is_some() || self.accepted() > 0 => "no new errors",
                    true => "no avoidable errors",
                    false => "no errors",
                };
                vec![result.to_owned(), scope]
            }
        }
    }

    /// Returns the clauses that follow any verdict.
    fn remarks(&self) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let removed = self.change.iter().flat_map(|change| &change.removed).filter(|title| seen.insert(*title));
        let removed = Vec::from_iter(removed.cloned());
        let mut parts =
            Vec::from_iter((!removed.is_empty()).then(|| format!("the change removes {}", first_few(&removed))));
        parts.extend(containers::summarize(self));
        let (fixed, existing, accepted) = (self.fixed().len(), self.existing_errors(), self.accepted());
        let excused = self.change.as_ref().map_or(0, |change| change.self_accepted.len());
        parts.extend((fixed > 0).then(|| format!("{} fixed", count(fixed, "error"))));
        parts.extend((excused > 0).then(|| format!("the change itself accepts {}", count(excused, "error"))));
        parts.extend((existing > 0).then(|| count(existing, "existing error")));
        parts.extend((accepted > 0).then(|| format!("{} accepted", count(accepted, "finding"))));
        parts.extend((!self.skipped.is_empty()).then(|| format!("{} skipped", self.skipped.len())));
        parts
    }

    fn new_errors(&self) -> String {
        let problems = Vec::from_iter(problems(self).into_iter().filter(|problem| problem.first.fails()));
        let errors = count(problems.len(), if self.change.is_some() { "new error" } else { "error" });
        match problems.iter().filter(|problem| problem.occurrences().all(|it| it.fix.is_some())).count() {
            0 => errors,
            fixes => format!("{errors}, {fixes} with a verified fix"),
        }
    }

    fn existing_errors(&self) -> usize {
        self.findings.iter().filter(|it| it.status == FindingStatus::Existing && it.severity == Severity::Error).count()
    }

    fn accepted(&self) -> usize {
        self.findings.iter().filter(|it| matches!(it.status, FindingStatus::Known | FindingStatus::Ignored)).count()
    }
}

/// Names the untested parts of a change that passes, those with the most serious cause first.
fn untested_parts(change: &ChangeReport) -> String {
    let mut seen = BTreeSet::new();
    let gaps = change.account.iter().filter(|entry| entry.is_gap() && seen.insert(&entry.what));
    let names = Vec::from_iter(gaps.map(|entry| entry.what.clone()));
    let verb = if names.len() == 1 { "was" } else { "were" };
    format!("no new errors, but {} of the change {verb} not tested ({})", count(names.len(), "part"), first_few(&names))
}

/// Describes the longest outage in the check `upgrade`, among the workloads in which that check found an error.
fn upgrade_outage(report: &Report) -> Option<String> {
    let rows = report.workloads.iter().flat_map(|workload| workload.rows.iter().map(move |row| (workload, row)));
    let failed = rows.filter(|(_, row)| row.check == Check::Upgrade && row.is_bad);
    let (workload, row) = failed.max_by(|(_, one), (_, other)| one.outage_seconds.total_cmp(&other.outage_seconds))?;
    Some(format!("{} of {} in the upgrade", row.outage()?, workload.title))
}
