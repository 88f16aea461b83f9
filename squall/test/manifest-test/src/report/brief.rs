//! The default output: the verdict, each error with its impact and its fix, and what was not tested.

use std::collections::BTreeSet;

use anstyle::Style;
use squall_collections::Order;

use super::containers;
use super::data::{EditReport, FindingReport, FindingStatus, FixReport, Report, Verdict};
use super::omission::merged;
use super::page::{BOLD, CYAN, GREEN, PLAIN, Page, RED, Terminal, YELLOW};
use super::problem::{MAX_OCCURRENCES, Problem, problems, rank};
use crate::finding::{Severity, Standing};
use crate::phrases::{first_few, first_of};

/// The width of the labels below a headline.
const LABEL_WIDTH: usize = 9;

/// Returns the short text report. It has only what the user has to act on.
#[must_use]
pub fn brief(report: &Report, terminal: Terminal) -> String {
    let mut page = Page::new(terminal);
    let color = match report.verdict {
        Verdict::Pass if report.passes_in_part() => YELLOW,
        Verdict::Pass => GREEN,
        Verdict::Fail => RED,
        Verdict::Inconclusive => YELLOW,
    };
    remark(&mut page, color, report.verdict.label(), &format!("{} ({:.0} s)", report.sentence, report.seconds));
    report.change.iter().for_each(|change| page.sentence(&change.sentence(), 2));
    let (errors, advice): (Vec<_>, Vec<_>) = problems(report).into_iter().partition(|problem| problem.first.fails());
    for (index, problem) in errors.iter().enumerate() {
        page.line("");
        error(&mut page, problem, &errors[..index]);
    }
    if !errors.is_empty() {
        page.line("");
    }
    for container in containers::remarks(report).filter(|remark| remark.is_shortfall) {
        remark(&mut page, YELLOW, &container.label.to_uppercase(), &container.text);
        container.log.iter().for_each(|line| page.line(&format!("  | {line}")));
    }
    merged(&report.untested, &report.omissions).iter().for_each(|text| remark(&mut page, YELLOW, "NOT TESTED", text));
    report.all_warnings().iter().for_each(|text| remark(&mut page, YELLOW, "WARNING", text));
    report.fixed().iter().for_each(|text| remark(&mut page, GREEN, "FIXED", text));
    existing_errors(&mut page, report);
    advice_line(&mut page, report, &advice);
    page.finish()
}

/// Returns a hint to print after [`brief`]. The hint suggests flags such as `--diff` or `--verbose`, and may be empty.
#[must_use]
pub fn next_step(report: &Report, terminal: Terminal) -> String {
    let mut page = Page::new(terminal);
    let fixes = report.findings.iter().filter(|finding| finding.fails()).filter_map(|finding| finding.fix.as_ref());
    let has_advice = report.findings.iter().any(|it| it.is_open() && it.severity == Severity::Advice);
    if fixes.flat_map(|fix| &fix.edits).any(|edit| edit.diff.is_some()) {
        page.sentence("Run with --diff to see every verified fix, or with --fix to apply them.", 0);
    } else if report.verdict == Verdict::Inconclusive
        && report
            .change
            .as_ref()
            .is_some_and(|it| !it.untested.is_empty() && it.untested.iter().all(|gap| it.existing_gaps.contains(gap)))
    {
        page.sentence("The change has not caused these gaps. To let it pass, add --allow-existing-gaps.", 0);
    } else if !has_advice && report.verdict != Verdict::Pass {
        page.sentence("Run with --verbose to see the checks and the assumptions.", 0);
    }
    page.finish()
}

fn error(page: &mut Page, problem: &Problem<'_>, earlier: &[Problem<'_>]) {
    let finding = problem.first;
    remark(page, RED, finding.label(), &format!("{} [{}]", page.styled(BOLD, &finding.message), finding.rule));
    field(page, "at", &format!("{}:{}  {}", finding.file, finding.line, finding.object));
    if let Some(source) = &finding.source {
        page.line(&format!("{}{source}", page.styled(CYAN, &format!("{:>1$} | ", finding.line, LABEL_WIDTH - 1))));
    }
    for detail in &finding.details {
        page.sentence(&format!("{:LABEL_WIDTH$}{} {detail}", "", page.styled(CYAN, "=")), LABEL_WIDTH + 2);
    }
    finding.impact.sentence.iter().for_each(|sentence| field(page, "impact", sentence));
    if !problem.others.is_empty() {
        field(page, "also in", &first_of(&problem.other_names(), MAX_OCCURRENCES));
    }
    if finding.is_conditional {
        field(page, "basis", &finding.basis);
    }
    remedy(page, finding);
    problem.consequence_sentences(earlier).iter().for_each(|sentence| field(page, "related", sentence));
    if let Some(line) = problem.accepting_line() {
        field(page, "accept", "if this downtime is fine, add this to squall.yaml:");
        page.sentence(&format!("{:LABEL_WIDTH$}  {}", "", page.styled(GREEN, &line)), LABEL_WIDTH + 4);
    }
}

fn remedy(page: &mut Page, finding: &FindingReport) {
    match (&finding.fix, &finding.decision) {
        (Some(fix), _) => {
            if fix.edits.is_empty() {
                field(page, "fix", "make this change (verified)");
                diff(page, fix.excerpt.lines());
            }
            fix.edits.iter().for_each(|one| edit(page, fix, one));
            let caveats = Vec::from_iter(fix.trade_off.iter().chain(&fix.remaining).map(String::as_str));
            if !caveats.is_empty() {
                field(page, "note", &caveats.join("; "));
            }
        }
        (None, Some(decision)) => {
            field(page, "decide", &decision.text);
            diff(page, decision.excerpt.lines());
        }
        (None, None) => field(page, "help", finding.rule.remedy()),
    }
}

fn edit(page: &mut Page, fix: &FixReport, edit: &EditReport) {
    field(page, "fix", &format!("{} (verified)", edit.instruction));
    match &edit.diff {
        Some(text) => diff(page, changed_lines(text)),
        None if edit.yaml == fix.yaml => diff(page, fix.excerpt.lines()),
        None => diff(page, edit.yaml.lines().map(|line| format!("+{line}"))),
    }
}

/// Returns the changed lines of a unified diff. Each group of adjacent lines starts with a header, such as
/// `@@ line 12`.
fn changed_lines(diff: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let (mut number, mut is_in_run) = (0_u64, false);
    for line in diff.lines().skip_while(|line| !line.starts_with("@@")) {
        let is_change = line.starts_with(['+', '-']);
        if let Some(range) = line.strip_prefix("@@ -") {
            number = range.split([',', ' ']).next().and_then(|start| start.parse().ok()).unwrap_or(1).max(1);
        } else if is_change {
            lines.extend((!is_in_run).then(|| format!("@@ line {number}")));
            lines.push(line.to_owned());
        }
        number += u64::from(line.starts_with([' ', '-']));
        is_in_run = is_change || (is_in_run && line.starts_with('\\'));
    }
    lines
}

fn diff(page: &mut Page, lines: impl IntoIterator<Item = impl AsRef<str>>) {
    for line in lines {
        let style = match line.as_ref().chars().next() {
            Some('+') => GREEN,
            Some('-') => RED,
            Some('@') => CYAN,
            _ => PLAIN,
        };
        page.line(&format!("{:LABEL_WIDTH$}  {}", "", page.styled(style, line.as_ref())));
    }
}

/// Lists the errors that already exist in the old version. They do not fail the test, but they still affect this
/// deploy.
fn existing_errors(page: &mut Page, report: &Report) {
    let is_existing = |it: &&FindingReport| it.status == FindingStatus::Existing && it.severity == Severity::Error;
    let mut errors = Vec::from_iter(report.findings.iter().filter(is_existing));
    errors.order_by_key(|finding| rank(finding));
    let (uncovered, existing): (Vec<_>, Vec<_>) =
        errors.into_iter().partition(|it| it.standing == Some(Standing::Unknown));
    for (errors, note) in [(existing, ""), (uncovered, "; the old version could not be tested for this")] {
        if let Some(label) = errors.first().map(|first| first.label()) {
            remark(page, YELLOW, label, &(outline(errors, |_| true) + note));
        }
    }
}

fn advice_line(page: &mut Page, report: &Report, advice: &[Problem<'_>]) {
    let all = match report.findings.iter().filter(|it| it.is_open() && it.severity == Severity::Advice).count() {
        0 => return,
        1 => "it".to_owned(),
        count => format!("all {count} findings"),
    };
    // Advice may matter more than any error if it is about the tested change, or about harm that lasts.
    let is_urgent = |it: &FindingReport| report.change.is_some() || it.impact.harm.is_lasting();
    let rules = outline(advice.iter().map(|problem| problem.first).collect(), is_urgent);
    remark(page, YELLOW, "ADVICE", &format!("{rules}; --verbose explains {all}"));
}

/// Lists the rules that reported `findings`. Includes the first finding's message if `is_urgent` is true for it.
fn outline(mut findings: Vec<&FindingReport>, is_urgent: impl Fn(&FindingReport) -> bool) -> String {
    let mut seen = BTreeSet::new();
    findings.retain(|finding| seen.insert(finding.rule));
    first_few(&Vec::from_iter(findings.iter().enumerate().map(|(index, it)| match index == 0 && is_urgent(it) {
        true => format!("{} ({}: {})", it.rule, it.subject(), it.message),
        false => format!("{} ({})", it.rule, it.subject()),
    })))
}

fn remark(page: &mut Page, color: Style, label: &str, text: &str) {
    page.sentence(&format!("{}: {text}", page.styled(color.bold(), label)), 2);
}

fn field(page: &mut Page, label: &str, text: &str) {
    let padding = LABEL_WIDTH - label.len();
    page.sentence_after(&format!("{:padding$}{}: ", "", page.styled(CYAN, label)), text, LABEL_WIDTH + 2);
}
