//! The report for a terminal or a CI log. The summary comes last.

use std::collections::{BTreeMap, BTreeSet};

use super::containers;
use super::data::{FindingReport, FindingStatus, FixReport, Report, Verdict, WorkloadReport};
use super::row::Row;
use crate::finding::Severity;
use crate::manual;

/// If there are more workloads than this, each workload gets one line instead of a table.
const MAX_TABLES: usize = 3;
/// The maximum number of checks on a workload's line.
const MAX_CHECKS_ON_LINE: usize = 4;

/// Returns the report as plain text.
#[must_use]
pub fn text(report: &Report) -> String {
    let has_tables = report.verdict != Verdict::Pass && report.workloads.len() <= MAX_TABLES;
    let mut lines = Vec::new();
    if let Some(change) = &report.change {
        lines.push(match change.unchanged.len() {
            0 => format!("Compared with {}", change.from),
            unchanged => format!("Compared with {}; {unchanged} unchanged and not tested", change.from),
        });
    }
    for target in &report.targets {
        lines.push(format!("== {} ({})", target.name, target.about));
        for workload in report.workloads.iter().filter(|workload| workload.target == target.name) {
            lines.extend(if has_tables { table(workload) } else { vec![one_line(workload)] });
        }
        let findings: Vec<&FindingReport> =
            report.findings.iter().filter(|finding| finding.target == target.name).collect();
        let mut open: Vec<&FindingReport> = findings.iter().copied().filter(|finding| finding.is_open()).collect();
        open.sort_by_key(|finding| finding.severity);
        for finding in &open {
            lines.extend([String::new(), format!("{}  {} [{}]", finding.label(), finding.headline(), finding.rule)]);
            lines.extend(explanation(finding).into_iter().map(|line| format!("  {line}")));
            lines.push(format!("  help: {}", manual::rule_reference(finding.rule)));
        }
        lines.extend((!open.is_empty()).then(String::new));
        for finding in
            findings.iter().filter(|finding| matches!(finding.status, FindingStatus::Known | FindingStatus::Ignored))
        {
            let reason = finding.reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
            lines.push(format!("{}  {} [{}]{reason}", finding.label(), finding.headline(), finding.rule));
        }
        lines.extend(existing(&findings));
        lines.extend(notes(&findings).into_iter().map(|note| format!("NOTE  {note}")));
    }
    for remark in containers::remarks(report) {
        lines.push(format!("{}  {}", remark.label.to_uppercase(), remark.text));
        lines.extend(remark.log.iter().map(|line| format!("  | {line}")));
    }
    lines.extend(footnotes(report).map(|(label, text)| format!("{label}  {text}")));
    lines.push(format!("{}: {} ({:.0} s)", report.verdict.label(), report.sentence, report.seconds));
    lines.join("\n") + "\n"
}

/// Returns the remarks that apply to the whole test, each with its label.
pub fn footnotes(report: &Report) -> impl Iterator<Item = (&'static str, &String)> {
    let lists = [
        ("NOT TESTED", &report.untested),
        ("NO EFFECT", &report.no_effect),
        ("METHOD", &report.method),
        ("PROGRAM", &report.programs),
        ("ASSUMED", &report.assumed),
        ("WARNING", &report.warnings),
    ];
    lists.into_iter().flat_map(|(label, texts)| texts.iter().map(move |text| (label, text)))
}

/// Returns the findings that have the severity `Note`, as sentences. A note that several workloads share appears once.
pub fn notes(findings: &[&FindingReport]) -> Vec<String> {
    let mut groups: Vec<(&FindingReport, Vec<&str>)> = Vec::new();
    for note in
        findings.iter().filter(|finding| finding.severity == Severity::Note && finding.status == FindingStatus::New)
    {
        let workload = note.workload.as_deref().unwrap_or_default();
        match groups.iter_mut().find(|(first, _)| first.message == note.message) {
            Some((_, workloads)) => workloads.push(workload),
            None => groups.push((note, vec![workload])),
        }
    }
    let sentence = |(note, workloads): &(&FindingReport, Vec<&str>)| {
        let detail = note.details.first().filter(|_| workloads.len() == 1).map(|detail| format!(" ({detail})"));
        format!("{}: {}{}", workloads.join(", "), note.message, detail.unwrap_or_default())
    };
    groups.iter().map(sentence).collect()
}

/// Returns the lines below the headline of a finding. JUnit and SARIF use them too.
pub fn explanation(finding: &FindingReport) -> Vec<String> {
    let mut lines: Vec<String> = finding.details.iter().map(|line| format!("| {line}").trim_end().to_owned()).collect();
    lines.extend(evidence(finding));
    if let Some(fix) = &finding.fix {
        lines.push(format!("FIX (verified: {})", fix.verified));
        lines.extend(instructions(fix));
        lines.extend(fix.trade_off.iter().map(|trade_off| format!("trade-off: {trade_off}")));
    }
    if let Some(decision) = &finding.decision {
        lines.push(format!("DECIDE  {}", decision.text));
        lines.extend(indented(&decision.yaml));
    }
    lines
}

/// Returns a line that names the checks that exposed a finding, and what the finding is based on (such as the manifests
/// or an assumption). Returns `None` if the finding is not about a workload.
pub fn evidence(finding: &FindingReport) -> Option<String> {
    let checks: Vec<&str> = finding.checks.iter().map(|check| check.name()).collect();
    let seen = if checks.is_empty() { String::new() } else { format!("seen in: {}; ", checks.join(", ")) };
    finding.workload.as_ref().map(|_| format!("{seen}basis: {}", finding.basis))
}

/// Returns the lines that say how to make a fix.
fn instructions(fix: &FixReport) -> Vec<String> {
    if fix.edits.iter().all(|edit| edit.diff.is_some() && edit.yaml == fix.yaml) {
        // The patch is for the file that the headline names.
        return indented(&fix.yaml);
    }
    let steps = fix.edits.iter().map(|edit| format!("{}:\n{}", edit.instruction, indented(&edit.yaml).join("\n")));
    steps.flat_map(|step| indented(&step)).collect()
}

fn indented(text: &str) -> Vec<String> {
    text.lines().map(|line| format!("  {line}")).collect()
}

/// Returns one line for each workload that has findings which the old version has too.
fn existing(findings: &[&FindingReport]) -> Vec<String> {
    let mut rules: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for finding in findings.iter().filter(|it| it.status == FindingStatus::Existing && it.severity != Severity::Note) {
        rules.entry(finding.workload.as_ref().unwrap_or(&finding.file)).or_default().insert(finding.rule.id());
    }
    let line = |(subject, rules)| {
        format!("EXISTING  {subject}: also in the old version [{}]", Vec::from_iter(rules).join(", "))
    };
    rules.into_iter().map(line).collect()
}

fn table(workload: &WorkloadReport) -> Vec<String> {
    let mut lines = vec![format!("{}: {}", workload.title, workload.about)];
    let mut previous = "";
    let width = workload.rows.iter().map(|row| row.impact().len()).max().unwrap_or(0);
    for row in &workload.rows {
        let is_repeated = !row.why.is_empty() && std::mem::replace(&mut previous, &row.why) == row.why;
        let why = if is_repeated { "same cause as above" } else { &row.why };
        lines.push(format!("  {:<27}{:<width$}   {why}", row.title, row.impact()).trim_end().to_owned());
        let log = row.causes.first().filter(|_| !is_repeated).into_iter().flat_map(|cause| &cause.log);
        lines.extend(log.map(|line| format!("      | {line}")));
        for client in &row.clients {
            let line = format!("    {:<25}{:<width$}   {}", client.title(), client.impact(), client.why);
            lines.push(line.trim_end().to_owned());
            // The row above may have shown the same log.
            let log = client.causes.first().filter(|_| row.lost == 0).into_iter().flat_map(|cause| &cause.log);
            lines.extend(log.map(|line| format!("      | {line}")));
        }
    }
    lines.extend(workload.failure.iter().map(|failure| format!("  never works: {failure}")));
    lines
}

fn one_line(workload: &WorkloadReport) -> String {
    let mut lossy: Vec<&Row> = workload.rows.iter().filter(|row| row.has_losses()).collect();
    lossy.sort_by_key(|row| (!row.is_bad, std::cmp::Reverse(row.lost)));
    let describe = |row: &&Row| format!("{} {}", row.check, row.brief());
    let worst: Vec<String> = lossy.iter().take(MAX_CHECKS_ON_LINE).map(describe).collect();
    let checks = super::phrases::count(workload.rows.len(), "check");
    let result = match &workload.failure {
        Some(failure) => format!("never works: {failure}"),
        None if workload.rows.iter().all(|row| row.requests == 0) => checks,
        None if lossy.is_empty() => format!("no request lost in {checks}"),
        None => {
            let more = if lossy.len() > worst.len() { ", …" } else { "" };
            format!("requests lost in {} of {checks}: {}{more}", lossy.len(), worst.join(", "))
        }
    };
    format!("{}: {}; {result}", workload.title, workload.about)
}
