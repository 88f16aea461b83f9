//! The report as one HTML page: the verdict, the findings with their fixes and pictures, the call graph, the checks,
//! and the timeline of each run.

use std::collections::BTreeMap;

use maud::{Markup, PreEscaped, html};
use squall_lab::report::html::document;
use squall_lab::report::markdown::{Span, spans};

use super::call_graph::{around, call_graph};
use super::data::{FindingReport, Report, WorkloadReport};
use super::pod_chart::pod_chart;
use super::review::{Entry, Review, Snippet, Syntax};
use super::row::Row;
use crate::observation::Cause;
use crate::rule::Harm;

const STYLE: &str = include_str!("style.css");

/// Returns the page. `timelines` maps the number of each run to the HTML of its timeline.
#[must_use]
pub fn html(report: &Report, timelines: &BTreeMap<usize, String>) -> String {
    let review = Review::of(report);
    let body = html! {
        header.verdict.(report.verdict.label().to_lowercase()).partial[report.passes_in_part()] {
            h1 {
                b { (report.verdict.label()) ":" }
                @for clause in report.sentence.split_inclusive("; ") { " " span { (prose(clause.trim_end())) } }
            }
            @if let Some(change) = &report.change { p { "Compared with " b { (change.versions()) } "." } }
            @for warning in &report.all_warnings() { p { b { "Warning: " } (prose(warning)) } }
        }
        @if !review.open.is_empty() { h2 { (review.heading) " (" (review.open.len()) ")" } }
        @for entry in &review.open { (finding(entry, &pictures(report, entry.finding))) }
        (collapsed_list("Fixed by this change", &report.fixed()))
        (effects(report))
        (call_graphs(report))
        (collapsed_findings("Already there before this change", &review.existing))
        (collapsed_findings("Accepted findings", &review.accepted))
        (collapsed_list("Real and simulated containers", &review.containers))
        (collapsed_list("Not tested", &report.untested))
        @if let Some(change) = &report.change { (collapsed_list("Unchanged, so not tested", &change.unchanged)) }
        (collapsed_list("Method, assumptions and notes", &review.remarks))
        @if !report.workloads.is_empty() { h2 { "Checks by workload" } }
        @for workload in &report.workloads { (workload_section(report, workload)) }
        (runs(report, timelines))
    };
    document(&format!("squall test: {}", report.sentence), STYLE, &body)
}

fn finding(entry: &Entry<'_>, pictures: &Markup) -> Markup {
    let finding = entry.finding;
    html! {
        article.finding.(finding.label().to_lowercase()) {
            div.problem {
                h3 { span.badge { (finding.label()) } " " (prose(&finding.message)) }
                p.meta { code { (entry.location()) } " " (entry.subject) }
                @if let Some(impact) = &finding.impact.sentence { p.impact { (prose(impact)) } }
                @if let Some(reason) = &finding.reason { p { "Ignored: " (reason) } }
                (snippet(&entry.details()))
                @if !entry.others.is_empty() { p { b { "Also in: " } (entry.others.join(", ")) } }
                @for sentence in &entry.consequences { p { b { "Includes: " } (prose(sentence)) } }
            }
            div.remedy {
                @if let Some(fix) = &finding.fix {
                    @for part in Snippet::of_fix(fix) {
                        p { b { "Fix: " } (prose(part.caption.unwrap_or_default())) }
                        (snippet(&part))
                    }
                    @if let Some(trade_off) = &fix.trade_off { p { b { "Trade-off: " } (prose(trade_off)) "." } }
                    p.meta { b.yes { "✓ Verified: " } (fix.verified) }
                }
                @if let Some(decision) = &finding.decision {
                    p { b { "Your decision: " } (prose(&decision.text)) }
                    (snippet(&Snippet::yaml(&decision.yaml)))
                }
                @if let Some(line) = &entry.accepting_line {
                    p { b { "If this is intended, " } "add to squall.yaml: " code { (line) } }
                }
            }
            div.basis { (pictures) p.meta { (prose(&entry.basis())) } }
        }
    }
}

/// Draws the failing calls of a finding. If the finding is an error, also draws its timeline.
fn pictures(report: &Report, finding: &FindingReport) -> Markup {
    let is_of_one_workload = matches!(finding.impact.harm, Harm::Downtime(_))
        && !finding.checks.iter().any(|check| check.is_of_application());
    let target = report.targets.iter().find(|target| target.name == finding.target && !is_of_one_workload);
    let calls = target.map(|target| around(finding, &target.connections)).unwrap_or_default();
    html! {
        @if !calls.is_empty() { details.picture open { summary { b { "Failing calls" } } (call_graph(&calls)) } }
        @if let Some(row) = report.row_showing(finding).filter(|_| finding.fails()) { (pod_chart(row, &finding.impact)) }
        @else if let Some(moment) = finding.impact.moment { p { "Timeline: " a href={ "#run-" (moment.run) } { "run " (moment.run) } } }
    }
}

fn call_graphs(report: &Report) -> Markup {
    html! {
        @for target in report.targets.iter().filter(|target| !target.connections.is_empty()) {
            details.group open[report.targets.len() == 1 || target.connections.iter().any(|it| it.failure.is_some())] {
                summary { b { (report.with_target("Call graph", &target.name)) } }
                (call_graph(&Vec::from_iter(&target.connections)))
            }
        }
    }
}

fn snippet(snippet: &Snippet<'_>) -> Markup {
    let class = |line: &str| match line.as_bytes() {
        _ if snippet.syntax != Syntax::Diff => None,
        [b'-', b'-', b'-', b' ', ..] | [b'+', b'+', b'+', b' ', ..] | [b'@', ..] => Some("position"),
        [b'+', ..] => Some("added"),
        [b'-', ..] => Some("removed"),
        _ => None,
    };
    html! {
        @if !snippet.text.is_empty() {
            pre.snippet tabindex="0" { code { @for line in snippet.text.lines() { span class=[class(line)] { (line) "\n" } } } }
        }
    }
}

fn prose(text: &str) -> Markup {
    html! {
        @for span in spans(text) {
            @match span {
                Span::Text(text) => (text),
                Span::Code(text) => code { (text) },
            }
        }
    }
}

fn collapsed_findings(title: &str, entries: &[Entry<'_>]) -> Markup {
    collapsed(title, entries.len(), &html! { @for entry in entries { (finding(entry, &html! {})) } })
}

fn collapsed_list(title: &str, items: &[String]) -> Markup {
    collapsed(title, items.len(), &html! { ul { @for item in items { li { (prose(item)) } } } })
}

fn collapsed(title: &str, count: usize, content: &Markup) -> Markup {
    html! { @if count > 0 { details.group { summary { b { (title) } " (" (count) ")" } (content) } } }
}

fn workload_section(report: &Report, workload: &WorkloadReport) -> Markup {
    let has_errors = workload.failure.is_some() || workload.rows.iter().any(|row| row.is_bad);
    html! {
        details.group open[has_errors || report.workloads.len() == 1] {
            summary { b { (report.with_target(&workload.title, &workload.target)) } ": " (workload.about) }
            p.meta { code { (workload.at) } }
            @if let Some(failure) = &workload.failure { p.no { "It never works: " (prose(failure)) } }
            @if !workload.rows.is_empty() {
                table.checks {
                    thead { tr { th { "check" } th { "failed" } th { "why" } th { "timeline" } } }
                    tbody { @for row in &workload.rows { (check_rows(row)) } }
                }
            }
        }
    }
}

fn check_rows(row: &Row) -> Markup {
    let run = row.evidence.run;
    html! {
        tr {
            td { (row.title) }
            td.no[row.is_bad] { (row.impact()) }
            td { (causes(&row.why, &row.causes)) }
            td { a href={ "#run-" (run) } { "run " (run) } }
        }
        @for client in &row.clients {
            tr.client {
                td { "↳ " (client.title()) " (" (client.protocol) ")" }
                td { (client.impact()) }
                td { (causes(client.why, &client.causes)) }
                td {}
            }
        }
    }
}

fn causes(why: &str, causes: &[Cause]) -> Markup {
    html! {
        @if causes.is_empty() { (why) } @else {
            details {
                summary { (why) }
                @for cause in causes {
                    p.meta { (cause.lost) " by " (cause.first) " (" (cause.error) ")" }
                    @if !cause.log.is_empty() { pre { (cause.log.join("\n")) } }
                }
            }
        }
    }
}

/// Renders each timeline collapsed. The browser expands a timeline when the user follows a link to it.
fn runs(report: &Report, timelines: &BTreeMap<usize, String>) -> Markup {
    let mut rows_by_run: BTreeMap<usize, Vec<(&WorkloadReport, &Row)>> = BTreeMap::new();
    for workload in &report.workloads {
        workload.rows.iter().for_each(|row| rows_by_run.entry(row.evidence.run).or_default().push((workload, row)));
    }
    html! {
        @if !timelines.is_empty() { h2 { "Timelines" } }
        @for (number, section) in timelines {
            @let rows = rows_by_run.remove(number).unwrap_or_default();
            details.group {
                summary {
                    b { "Run " (number) }
                    @if let Some((workload, row)) = rows.first() { ": " (report.with_target(row.title, &workload.target)) }
                }
                div.run id={ "run-" (number) } {
                    @for (workload, row) in rows { p.meta { (workload.title) ": " (position_in_run(row)) } }
                    (PreEscaped(section))
                }
            }
        }
    }
}

fn position_in_run(row: &Row) -> String {
    let evidence = &row.evidence;
    let [first, last] = evidence.revisions;
    let seed = evidence.seed.map(|seed| format!(", seed {seed}")).unwrap_or_default();
    let same_as = evidence.same_as.as_ref().map(|title| format!(", simulated as {title}")).unwrap_or_default();
    format!(
        "{:.1} to {:.1} s, revisions {first} to {last}{seed}{same_as}",
        evidence.from.as_secs_f64(),
        evidence.to.as_secs_f64()
    )
}

fn effects(report: &Report) -> Markup {
    html! {
        @for environment in report.change.iter().flat_map(|change| &change.environments) {
            (collapsed(&format!("What will happen in {}", environment.name), environment.objects.len(), &html! {
                ul { @for line in environment.summary() { li { (line) } } }
                @for object in &environment.objects {
                    p { b { (object.object) } }
                    (snippet(&Snippet { caption: None, syntax: Syntax::Diff, text: object.diff.clone() }))
                }
            }))
        }
    }
}
