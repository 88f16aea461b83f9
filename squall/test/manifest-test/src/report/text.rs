//! The output of `--verbose`: every check and every finding, grouped by chart, overlay or group of manifests. The
//! summary comes last.

use std::collections::{BTreeMap, BTreeSet};

use squall_collections::Order;

use super::containers;
use super::data::{FindingReport, FindingStatus, FixReport, Report, WorkloadReport};
use super::page::{Page, Terminal};
use super::row::Row;
use crate::finding::{Severity, Standing};
use crate::manual;
use crate::observation::Cause;

/// If there are more workloads than this, each workload gets one line instead of a table.
const MAX_TABLES: usize = 3;
/// The width of the first column of a table.
const TITLE_WIDTH: usize = 29;
/// The maximum number of checks on a workload's line.
const MAX_CHECKS_ON_LINE: usize = 4;

/// Returns the whole report as plain text.
#[must_use]
pub fn text(report: &Report, terminal: Terminal) -> String {
    let mut page = Page::new(terminal);
    report.change.iter().for_each(|change| page.sentence(&change.sentence(), 2));
    for target in &report.targets {
        page.sentence(&format!("== {} ({})", target.name, target.about), 3);
        for workload in report.workloads.iter().filter(|workload| workload.target == target.name) {
            if report.workloads.len() <= MAX_TABLES {
                table(&mut page, workload);
            } else {
                page.sentence(&one_line(workload), 2);
            }
        }
        findings(&mut page, &Vec::from_iter(report.findings.iter().filter(|finding| finding.target == target.name)));
    }
    for remark in containers::remarks(report) {
        page.sentence(&format!("{}  {}", remark.label.to_uppercase(), remark.text), 2);
        remark.log.iter().for_each(|line| page.line(&format!("  | {line}")));
    }
    footnotes(report).for_each(|(label, text)| page.sentence(&format!("{label}  {text}"), 2));
    report.all_warnings().iter().for_each(|text| page.sentence(&format!("WARNING  {text}"), 2));
    report.fixed().iter().for_each(|text| page.sentence(&format!("FIXED  {text}"), 2));
    page.sentence(&format!("{}: {} ({:.0} s)", report.verdict.label(), report.sentence, report.seconds), 2);
    page.finish()
}

fn findings(page: &mut Page, findings: &[&FindingReport]) {
    let headline = |finding: &FindingReport| format!("{}  {} [{}]", finding.label(), finding.headline(), finding.rule);
    let mut open = Vec::from_iter(findings.iter().filter(|finding| finding.is_open()));
    open.order_by_key(|finding| (finding.severity, finding.impact.harm));
    for finding in &open {
        page.line("");
        page.sentence(&headline(finding), 4);
        for line in explanation(finding) {
            // An indented line is YAML.
            if line.starts_with(' ') {
                page.line(&format!("  {line}"));
            } else {
                page.sentence(&format!("  {line}"), 4);
            }
        }
        page.sentence(&format!("  help: {}", manual::rule_reference(finding.rule)), 4);
    }
    if !open.is_empty() {
        page.line("");
    }
    for finding in findings.iter().filter(|it| matches!(it.status, FindingStatus::Known | FindingStatus::Ignored)) {
        let reason = finding.reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
        page.sentence(&(headline(finding) + &reason), 2);
    }
    existing(findings).iter().for_each(|line| page.sentence(line, 2));
    notes(findings).iter().for_each(|note| page.sentence(&format!("NOTE  {note}"), 2));
}

/// Returns the remarks that apply to the whole test, each with its label.
fn footnotes(report: &Report) -> impl Iterator<Item = (&'static str, &String)> {
    let lists = [
        ("NOT TESTED", &report.untested),
        ("NO EFFECT", &report.no_effect),
        ("METHOD", &report.method),
        ("PROGRAM", &report.programs),
        ("ASSUMED", &report.assumed),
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
    lines.extend(finding.impact.sentence.iter().map(|sentence| format!("impact: {sentence}")));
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

/// Returns a line of evidence for a finding. The line lists the checks that exposed the finding. It also gives the
/// finding's basis, such as the manifests or an assumption. Returns `None` if the finding is not about a workload.
pub fn evidence(finding: &FindingReport) -> Option<String> {
    let checks: Vec<&str> = finding.checks.iter().map(|check| check.name()).collect();
    let seen = if checks.is_empty() { String::new() } else { format!("seen in: {}; ", checks.join(", ")) };
    finding.workload.as_ref().map(|_| format!("{seen}basis: {}", finding.basis))
}

/// Returns the lines that say how to make a fix.
fn instructions(fix: &FixReport) -> Vec<String> {
    if fix.edits.iter().all(|edit| edit.diff.is_some() && edit.yaml == fix.yaml) {
        // Print only the patch, because the headline already names the file.
        return indented(&fix.yaml);
    }
    let steps = fix.edits.iter().map(|edit| format!("{}:\n{}", edit.instruction, indented(&edit.yaml).join("\n")));
    steps.flat_map(|step| indented(&step)).collect()
}

fn indented(text: &str) -> Vec<String> {
    text.lines().map(|line| format!("  {line}")).collect()
}

/// Summarizes the findings that already exist in the old version. Each workload gets one line.
fn existing(findings: &[&FindingReport]) -> Vec<String> {
    let mut rules: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
    for finding in findings.iter().filter(|it| it.status == FindingStatus::Existing && it.severity != Severity::Note) {
        let state = if finding.standing == Some(Standing::Unknown) { "unknown" } else { "also" };
        rules
            .entry((finding.label(), finding.workload.as_ref().unwrap_or(&finding.file), state))
            .or_default()
            .insert(finding.rule.id());
    }
    let line = |((label, subject, state), rules)| {
        format!("{label}  {subject}: {state} in the old version [{}]", Vec::from_iter(rules).join(", "))
    };
    rules.into_iter().map(line).collect()
}

fn table(page: &mut Page, workload: &WorkloadReport) {
    page.sentence(&format!("{}: {}", workload.title, workload.about), 4);
    let mut previous = "";
    let width = workload.rows.iter().map(|row| row.impact().len()).max().unwrap_or(0);
    let mut add = |title: &str, impact: String, why: &str, cause: Option<&Cause>| {
        let cells = format!("{title:<TITLE_WIDTH$}{impact:<width$}");
        let line = format!("{cells}   {why}");
        if why.is_empty() || page.fits(&line) {
            page.sentence(line.trim_end(), TITLE_WIDTH);
        } else {
            page.sentence(cells.trim_end(), TITLE_WIDTH);
            page.sentence(&format!("{:TITLE_WIDTH$}{why}", ""), TITLE_WIDTH);
        }
        cause.iter().flat_map(|cause| &cause.log).for_each(|line| page.line(&format!("      | {line}")));
    };
    for row in &workload.rows {
        let is_repeated = !row.why.is_empty() && std::mem::replace(&mut previous, &row.why) == row.why;
        let why = if is_repeated { "same cause as above" } else { &row.why };
        add(&format!("  {}", row.title), row.impact(), why, row.causes.first().filter(|_| !is_repeated));
        for client in &row.clients {
            // If the check's row lost requests too, omit the client's log. That row may already show the same log.
            let cause = client.causes.first().filter(|_| row.lost == 0);
            add(&format!("    {}", client.title()), client.impact(), client.why, cause);
        }
    }
    workload.failure.iter().for_each(|failure| page.sentence(&format!("  never works: {failure}"), 4));
}

fn one_line(workload: &WorkloadReport) -> String {
    let mut lossy: Vec<&Row> = workload.rows.iter().filter(|row| row.has_losses()).collect();
    lossy.order_by_key(|row| (!row.is_bad, std::cmp::Reverse(row.lost)));
    let describe = |row: &&Row| format!("{} {}", row.check, row.brief());
    let worst: Vec<String> = lossy.iter().take(MAX_CHECKS_ON_LINE).map(describe).collect();
    let checks = crate::phrases::count(workload.rows.len(), "check");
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
