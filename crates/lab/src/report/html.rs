//! Formats scenario runs as one self-contained HTML file, without scripts, fonts or network requests.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

use maud::{DOCTYPE, Markup, PreEscaped, html};
use squall_collections::Order;

use super::Summary;
use super::chart::{self, Chart};
use super::updates::{side_by_side, updates};
use crate::runner::Record;
use squall_referee::evidence::{ArmRecord, FailedRequest};
use squall_referee::judge::Judgement;
use squall_referee::verdict::{Outcome, Verdict};

const STYLE: &str = include_str!("style.css");
/// The maximum number of failed requests to list. Further requests are only counted.
const MAX_LISTED: usize = 200;

/// The maximum number of runs for which all details are shown. With more runs, only those that did not pass are shown
/// in full.
const MAX_DETAILED_RUNS: usize = 50;

/// Formats all runs as one page, the worst first.
#[must_use]
pub fn html(runs: &[Summary]) -> String {
    if let [run] = runs
        && !run.section.is_empty()
    {
        return document(&format!("{}: {}", run.scenario, run.outcome), "", &PreEscaped(run.section.clone()));
    }
    let title = match (runs.iter().filter(|run| run.outcome != Outcome::Pass).count(), runs.len()) {
        (0, total) => format!("All {total} runs passed"),
        (1, 1) => "The run did not pass".to_owned(),
        (count, total) => format!("{count} of {total} runs did not pass"),
    };
    // Several runs can have the same name, so a section is identified by the run's position.
    let with_anchor = |(run, number): (_, usize)| (run, has_section(run, runs.len()).then(|| format!("run-{number}")));
    let mut ordered: Vec<_> = runs.iter().zip(1..).map(with_anchor).collect();
    ordered.order_by_key(|(run, _)| Reverse(run.outcome));
    let body = html! {
        h1 { (title) }
        (overview(&ordered))
        @for (run, anchor) in &ordered {
            @if let Some(anchor) = anchor { div.scenario id=(anchor) { (PreEscaped(&run.section)) } }
        }
    };
    document(&title, "", &body)
}

fn has_section(run: &Summary, total: usize) -> bool {
    !run.section.is_empty() && (total <= MAX_DETAILED_RUNS || run.outcome != Outcome::Pass)
}

/// Wraps `body` in a self-contained HTML document. `extra_style` has further CSS rules.
#[must_use]
pub fn document(title: &str, extra_style: &'static str, body: &Markup) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) }
                style { (PreEscaped(STYLE)) (PreEscaped(extra_style)) }
            }
            body {
                (body)
                footer { "Squall " (env!("CARGO_PKG_VERSION")) }
            }
        }
    };
    page.into_string()
}

/// Formats text between backticks as code.
#[must_use]
pub fn prose(text: &str) -> Markup {
    html! {
        @for (index, part) in text.split('`').enumerate() {
            @if index % 2 == 0 { (part) } @else { code { (part) } }
        }
    }
}

fn class(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Pass => "pass",
        Outcome::Degraded => "degraded",
        Outcome::Inconclusive => "inconclusive",
        Outcome::Fail => "fail",
    }
}

fn badge(outcome: Outcome) -> Markup {
    html! { span class=(format!("badge {}", class(outcome))) { (outcome) } }
}

/// Lists the runs, each with a link to its section if it has one.
fn overview(runs: &[(&Summary, Option<String>)]) -> Markup {
    html! {
        ul.overview {
            @for (run, anchor) in runs {
                li {
                    (badge(run.outcome)) " "
                    @if let Some(anchor) = anchor { a href={ "#" (anchor) } { (run.scenario) } } @else { (run.scenario) }
                    span.meta { (format!(", {:.0} s", run.seconds)) }
                    @if let Some(reason) = run.reasons.first() { br; (reason.text) }
                }
            }
        }
    }
}

/// Formats the section for one run: first what went wrong, then what happened, and last what was checked.
#[must_use]
pub fn section(record: &Record) -> String {
    let (verdict, journal) = (&record.verdict, record.journal.as_deref());
    let section = html! {
        section {
            h1 { (badge(verdict.outcome)) " " (record.title) @if let Some(seed) = record.seed { " (seed\u{a0}" (seed) ")" } }
            p.meta {
                code { (record.scenario) } ", " (format!("{:.0} s", record.seconds)) ", timing " (record.timing)
                @if let Some(mutant) = &record.mutant { ", mutant " code { (mutant) } }
            }
            @if !verdict.reasons.is_empty() {
                ul.reasons {
                    @for reason in &verdict.reasons { li { (badge(reason.outcome)) " " (reason.text) } }
                }
            }
            @for rollout in verdict.tolerated_rollouts() { p.degraded { b { (rollout.namespace) ": " } (prose(&rollout.to_string())) } }
            @if let Some(judgement) = &verdict.referee { (violations(judgement, journal)) }
            (failed_requests(record))
            (availability_tables(verdict))
            h2 { "What happened" }
            @for paragraph in record.explain.split("\n\n") { p { (prose(paragraph)) } }
            @for difference in &record.differences { p { b { "Known difference: " } (prose(difference)) } }
            @let comparison = side_by_side(&updates(record));
            @if !comparison.is_empty() { pre { (comparison.join("\n")) } }
            @let versions = chart::versions(record);
            div.arms { @for arm in &record.arms { (arm_section(record, arm, &versions)) } }
            (legend(&versions))
            (faults(record))
            (logs(record))
            (checks(verdict, journal))
            (notes(record))
        }
    };
    section.into_string()
}

fn arm_section(record: &Record, arm: &ArmRecord, versions: &[String]) -> Markup {
    let requests = &arm.requests;
    let succeeded: usize = requests.succeeded.values().sum();
    html! {
        article {
            h2 { (arm.name) }
            (Chart::new(record, arm, versions).draw())
            @if let Some(stopped) = &arm.stopped { p.no { "stopped: " (stopped) } }
            ul.expected {
                @for expected in &arm.expected {
                    @match &expected.instead {
                        None => li.yes { (expected.text) },
                        Some(instead) => li.no {
                            (expected.text) "; " (instead)
                            @for why in &expected.why { br; (why) }
                        },
                    }
                }
            }
            @if succeeded + requests.failed > 0 {
                p.meta {
                    (succeeded) " requests succeeded ("
                    @for (index, (version, count)) in requests.succeeded.iter().enumerate() {
                        @if index > 0 { ", " }
                        (count) " by " (version)
                    }
                    "), " (requests.failed) " failed; median " (format!("{:.1}", requests.median_ms))
                    " ms, p99 " (format!("{:.1}", requests.p99_ms)) " ms, max "
                    (format!("{:.0}", requests.slowest_ms)) " ms"
                }
            }
        }
    }
}

fn legend(versions: &[String]) -> Markup {
    html! {
        p.legend {
            @for (index, version) in versions.iter().enumerate() {
                span { i class=(format!("key v{}", index % chart::COLORS)) {} (version) " ready" }
            }
            span { i.key.line {} "available, as reported by controllers" }
            span { i.key.band {} "fault active" }
            span { i.key.good {} "requests succeeded" }
            span { i.key.bad {} "requests failed" }
        }
    }
}

fn faults(record: &Record) -> Markup {
    if record.faults.is_empty() {
        return html! {};
    }
    html! {
        h2 { "Faults and their receipts" }
        table {
            thead { tr { th { "arm" } th { "fault" } th { "from" } th { "to" } th { "took effect" } th { "receipt" } } }
            tbody {
                @for fault in &record.faults {
                    tr {
                        td { (fault.arm) }
                        td { (fault.text) }
                        td { (seconds(fault.from)) }
                        td { (seconds(fault.to)) }
                        td { @if fault.receipt.took_effect { "yes" } @else { b.no { "no" } } }
                        td { (fault.receipt.text) }
                    }
                }
            }
        }
    }
}

/// Says which invariants held, and gives the results of the other checks.
fn checks(verdict: &Verdict, journal: Option<&Path>) -> Markup {
    html! {
        h2 { "What was checked" }
        @match &verdict.referee {
            None => p.no { "The history is incomplete and cannot be judged." },
            Some(judgement) => (held_invariants(judgement)),
        }
        @if let Some(journal) = journal {
            p.meta { "Inspect any revision with " code { "squall ui " (journal.display()) } }
        }
        @if let Some(checked) = &verdict.checked {
            p {
                (checked.acknowledged) " acknowledged writes, " (checked.unknown)
                " writes without a response, " (checked.reads) " reads, " (checked.watched)
                " watch events and " (checked.steps) " counter steps were checked: "
                (checked.violations.len()) " violations."
            }
        }
        @if let Some((revision, hash)) = &verdict.agreed {
            p { "At the end, all apiservers have the state hash " code { (hash) } " at revision " (revision) "." }
        }
        @if let Some(worst) = &verdict.cpu { p.meta { "Worst CPU contention on this machine: " (worst) "." } }
    }
}

fn held_invariants(judgement: &Judgement) -> Markup {
    let is_held = |name: &&str| judgement.violations.iter().all(|violation| violation.invariant != *name);
    let held: Vec<&str> = judgement.invariants.iter().copied().filter(is_held).collect();
    let revisions = &judgement.revisions;
    html! {
        details {
            summary {
                (held.len()) " of " (judgement.invariants.len()) " invariants held for the " (judgement.changes)
                " changes in revisions " (revisions.start()) " to " (revisions.end())
            }
            ul.expected { @for name in &held { li.yes { (name) } } }
        }
    }
}

/// Formats the first violation of each invariant. If the apiserver's journal (its log of writes) was kept, each one
/// includes the command that shows it in the UI.
fn violations(judgement: &Judgement, journal: Option<&Path>) -> Markup {
    let first_violation = |name: &&str| judgement.violations.iter().find(|violation| violation.invariant == *name);
    let mut firsts: Vec<_> = judgement.invariants.iter().filter_map(first_violation).collect();
    firsts.order_by_key(|first| first.revision);
    html! {
        @if !firsts.is_empty() {
            h2 { "Violated invariants" }
            table {
                thead { tr { th { "invariant" } th { "first bad revision" } th { "written by" } th { "finding" } } }
                tbody {
                    @for first in firsts {
                        tr {
                            td.no { (first.invariant) }
                            td { (first.revision) }
                            td { (first.writer) }
                            td {
                                (first.message)
                                @if let Some(journal) = journal {
                                    br; code { "squall ui " (journal.display()) " --revision " (first.revision) }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn availability_tables(verdict: &Verdict) -> Markup {
    html! {
        @if !verdict.outages.is_empty() {
            h2 { "No ready endpoint under load" }
            table {
                thead { tr { th { "service" } th { "from" } th { "to" } th { "attributed to" } } }
                tbody {
                    @for outage in &verdict.outages {
                        tr {
                            td { (outage.arm) "/" (outage.service) }
                            td { (seconds(outage.from)) }
                            td { (seconds(outage.to)) }
                            td { (outage.attributed_to) }
                        }
                    }
                }
            }
        }
        @if !verdict.dips.is_empty() {
            h2 { "Fewer ready pods than required" }
            table {
                thead { tr { th { "workload" } th { "from" } th { "to" } th { "fewest" } th { "required" } th { "attributed to" } } }
                tbody {
                    @for dip in &verdict.dips {
                        tr {
                            td { (dip.workload) }
                            td { (seconds(dip.from)) }
                            td { (seconds(dip.to)) }
                            td { (dip.fewest) }
                            td { (dip.required) }
                            td { (dip.attributed_to) }
                        }
                    }
                }
            }
        }
    }
}

/// Formats the failed requests by cause, the most frequent first. A click on a cause lists its requests.
fn failed_requests(record: &Record) -> Markup {
    let mut by_cause: BTreeMap<(&str, &str), Vec<&FailedRequest>> = BTreeMap::new();
    for arm in &record.arms {
        for failure in &arm.requests.failures {
            by_cause.entry((&arm.name, &failure.attributed_to)).or_default().push(failure);
        }
    }
    let mut causes = Vec::from_iter(by_cause);
    causes.order_by_key(|(_, failures)| Reverse(failures.len()));
    let listed_per_cause = MAX_LISTED.div_ceil(causes.len().max(1));
    html! {
        @if !causes.is_empty() { h2 { "Failed requests" } }
        @for ((arm, cause), failures) in &causes {
            details.cause {
                summary { b.no { (failures.len()) " failed" } @if record.arms.len() > 1 { " in " (arm) } ": " (cause) }
                table {
                    thead { tr { th { "started" } th { "duration" } th { "error" } } }
                    tbody {
                        @for failure in failures.iter().take(listed_per_cause) {
                            tr { td { (seconds(failure.at)) } td { (seconds(failure.duration)) } td { (failure.error) } }
                        }
                    }
                }
                @if failures.len() > listed_per_cause { p.meta { "and " (failures.len() - listed_per_cause) " more" } }
            }
        }
    }
}

/// Formats the log of each container that ran a real program instead of a simulated image. The failed requests to the
/// container's pod are interleaved with its log lines.
fn logs(record: &Record) -> Markup {
    html! {
        @if !record.logs.is_empty() { h2 { "Container logs" } }
        @for log in &record.logs {
            @let failures = record.arms.iter().flat_map(|arm| &arm.requests.failures);
            @let failed: Vec<_> = failures.filter(|failure| failure.pod_ip == Some(log.address)).collect();
            @let client_errors = failed.iter().take(MAX_LISTED).map(|failure| (failure.at, format!("» client error: {}", failure.error)));
            @let log_lines = log.lines.iter().skip(log.lines.len().saturating_sub(MAX_LISTED)).map(|line| (line.at, line.text.clone()));
            @let lines = { let mut lines: Vec<_> = log_lines.chain(client_errors).collect(); lines.order_by_key(|(at, _)| *at); lines };
            details {
                summary { (log.pod) ", " (log.container) ": " (failed.len()) " failed requests" }
                pre { @for (at, text) in &lines { (format!("{:7.2} s  {text}\n", at.as_secs_f64())) } }
            }
        }
    }
}

fn notes(record: &Record) -> Markup {
    html! {
        details {
            summary { "Timeline" }
            table {
                tbody {
                    @for note in &record.notes {
                        tr { td { (seconds(note.at)) } td { (note.arm) } td { code { (note.text) } } }
                    }
                }
            }
        }
    }
}

/// Formats a time, with a no-break space before the unit.
fn seconds(time: std::time::Duration) -> String {
    format!("{:.1}\u{a0}s", time.as_secs_f64())
}
