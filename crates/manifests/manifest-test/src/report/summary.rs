//! The verdict, and the sentence that explains it.

use std::collections::BTreeSet;

use super::change::needs_no_test;
use super::containers;
use super::data::{ChangeReport, FileStatus, FindingStatus, Report, Verdict};
use super::problem::problems;
use super::row::Row;
use crate::check::Check;
use crate::engine::Outcome;
use crate::phrases::{count, first_few};

/// Returns the verdict and the summary sentence for an otherwise complete report.
pub fn verdict_and_summary(report: &Report, outcome: &Outcome) -> (Verdict, String) {
    let errors = || report.findings.iter().filter(|finding| finding.fails());

    let with_status = |status| report.findings.iter().filter(|finding| finding.status == status).count();
    let accepted = with_status(FindingStatus::Known) + with_status(FindingStatus::Ignored);
    let existing = with_status(FindingStatus::Existing);
    let rows = || report.workloads.iter().flat_map(|workload| &workload.rows);
    let (tested, together) = (report.tested(), report.tested_together());
    let scope = match tested {
        0 if together > 0 => format!("{} tested as an application", count(together, "workload")),
        0 => "no workload was tested".to_owned(),
        _ => format!("{} tested in {}", count(tested, "workload"), count(rows().count(), "check")),
    };
    let gaps = report.change.as_ref().map_or(0, |change| change.allowed_gaps().len());
    let (verdict, mut parts) = if errors().next().is_some() {
        let problems = Vec::from_iter(problems(report).into_iter().filter(|problem| problem.first.fails()));
        let fixes = problems.iter().filter(|problem| problem.occurrences().all(|it| it.fix.is_some())).count();
        let fixes = if fixes == 0 { String::new() } else { format!(", {fixes} with a verified fix") };
        let errors = count(problems.len(), if report.change.is_some() { "new error" } else { "error" });
        (Verdict::Fail, upgrade_outage(report).into_iter().chain([format!("{errors}{fixes}"), scope]).collect())
    } else if let Some(warning) = report.warnings.first() {
        (Verdict::Inconclusive, vec![warning.clone()])
    } else if let Some(first) = report.change.as_ref().and_then(|change| change.untested.first()) {
        (
            Verdict::Inconclusive,
            vec![format!("a part of the change was not tested ({}: {})", first.what, first.reason), scope],
        )
    } else if gaps > 0 {
        (
            Verdict::Pass,
            vec![format!("no new errors, but {} of the change could not be tested", count(gaps, "part")), scope],
        )
    } else if let Some(change) = report.change.as_ref().filter(|_| together == 0 && needs_no_test(outcome)) {
        (Verdict::Pass, vec![change_without_test(report, change, outcome)])
    } else if tested + together == 0 {
        let why = match report.skipped.first() {
            Some(first) => format!("{}: {}", first.what, first.reason),
            None if !report.workloads.is_empty() => "none of them works".to_owned(),
            None => "the manifests have no Deployment, StatefulSet or DaemonSet".to_owned(),
        };
        (Verdict::Inconclusive, vec![format!("{scope} ({why})")])
    } else {
        let result = match rows().any(Row::has_losses) {
            _ if accepted + existing > 0 => "no new errors",
            true => "no avoidable errors",
            false => "no errors",
        };
        (Verdict::Pass, vec![result.to_owned(), scope])
    };
    let removed = report.change.iter().map(|change| &change.removed).filter(|removed| !removed.is_empty());
    let mut seen = BTreeSet::new();
    let removed = removed.map(|all| Vec::from_iter(all.iter().filter(|title| seen.insert(*title)).cloned()));
    parts.extend(removed.map(|removed| format!("the change removes {}", first_few(&removed))));
    parts.extend(containers::summarize(report));
    let fixed = report.fixed().len();
    parts.extend((fixed > 0).then(|| format!("{} fixed", count(fixed, "error"))));
    let excused = report.change.as_ref().map_or(0, |change| change.self_accepted.len());
    parts.extend((excused > 0).then(|| format!("the change itself accepts {}", count(excused, "error"))));

    parts.extend((existing > 0).then(|| count(existing, "existing finding")));
    parts.extend((accepted > 0).then(|| format!("{} accepted", count(accepted, "finding"))));
    parts.extend((!report.skipped.is_empty()).then(|| format!("{} skipped", report.skipped.len())));
    (verdict, parts.join("; "))
}

/// Describes a change that needed no workload test. The summary says "no workload is affected" only under two
/// conditions: no object changed, and every changed file was read.
fn change_without_test(report: &Report, change: &ChangeReport, outcome: &Outcome) -> String {
    let has_gaps = outcome.base.as_ref().is_some_and(|base| !base.tolerated.is_empty())
        || outcome.base.as_ref().is_some_and(|base| !base.is_cluster)
            && report.files.iter().any(|file| file.status == FileStatus::NotTested);
    match change.objects.len() {
        0 if !change.ancestors.is_empty() => {
            format!("the change restores the objects of {}", first_few(&change.ancestors))
        }
        0 if !has_gaps && change.removed.is_empty() => {
            format!("no workload is affected by the changes since {}", change.from)
        }
        0 => format!("no check applies to the changes since {}, which are listed as not tested", change.from),
        objects => format!("no check applies to the {} changed since {}", count(objects, "object"), change.from),
    }
}

/// Describes the longest outage in the check `upgrade`, among the workloads in which that check found an error.
fn upgrade_outage(report: &Report) -> Option<String> {
    let rows = report.workloads.iter().flat_map(|workload| workload.rows.iter().map(move |row| (workload, row)));
    let failed = rows.filter(|(_, row)| row.check == Check::Upgrade && row.is_bad);
    let (workload, row) = failed.max_by(|(_, one), (_, other)| one.outage_seconds.total_cmp(&other.outage_seconds))?;
    Some(format!("{} of {} in the upgrade", row.outage()?, workload.title))
}
