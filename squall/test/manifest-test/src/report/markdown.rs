//! The report as a comment on a pull request: the verdict, the findings with their fixes, what the change will
//! do, and collapsed evidence.

use std::collections::BTreeMap;

use squall_lab::report::markdown::{code, code_block, inline};

use super::data::{Report, Verdict, WorkloadReport};
use super::omission::merged;
use super::review::{Entry, Review, Snippet, Syntax};
use crate::phrases::first_few;

/// Once the comment reaches this size, no more items are added. GitHub rejects a comment of more than 65,536
/// characters.
const MAX_BYTES: usize = 60_000;
/// Once the comment reaches this size, each further finding gets only one line.
const MAX_DETAILED_BYTES: usize = 30_000;
/// The space for each list that is not collapsed.
const MAX_LIST_BYTES: usize = 6_000;
/// The space that each collapsed section leaves free for each section after it.
const RESERVED_BYTES: usize = 2_000;

/// Returns the report as Markdown that fits in a GitHub comment. All text from manifests is escaped.
#[must_use]
pub fn markdown(report: &Report) -> String {
    let review = Review::of(report);
    let mut page = header(report);
    let warnings: Vec<String> = report.all_warnings().iter().map(|text| format!("> ⚠️ {}\n\n", inline(text))).collect();
    let limit = page.len() + MAX_LIST_BYTES;
    push_items(&mut page, &warnings, limit);

    if !review.open.is_empty() {
        page.push_str(&format!("#### {}\n\n", review.heading));
    }
    let mut remaining = Vec::new();
    for entry in &review.open {
        // If the test fails, each piece of advice gets only one line.
        let is_urgent = entry.finding.fails() || report.verdict != Verdict::Fail;
        let block = (is_urgent && remaining.is_empty()).then(|| finding(entry));
        match block.filter(|block| page.len() + block.len() <= MAX_DETAILED_BYTES) {
            Some(block) => page.push_str(&block),
            None => remaining.push(finding_line(entry)),
        }
    }

    let fixed = Vec::from_iter(report.fixed().iter().map(|text| format!("- ✅ {}\n", inline(text))));
    for (title, items) in [("Fixed by this change", fixed), ("What will happen", effects(report))] {
        if !items.is_empty() {
            page.push_str(&format!("#### {title}\n\n"));
            let limit = page.len() + MAX_LIST_BYTES;
            push_items(&mut page, &items, limit);
            page.push('\n');
        }
    }

    let sections = sections(report, &review, remaining);
    for (later, (title, items)) in (0..sections.len()).rev().zip(sections) {
        page.push_str(&format!("<details><summary>{title} ({})</summary>\n\n", items.len()));
        push_items(&mut page, &items, MAX_BYTES - later * RESERVED_BYTES);
        page.push_str("\n</details>\n");
    }
    page
}

fn header(report: &Report) -> String {
    let mark = match report.verdict {
        Verdict::Pass if report.passes_in_part() => "⚠️",
        Verdict::Pass => "✅",
        Verdict::Fail => "❌",
        Verdict::Inconclusive => "❔",
    };
    let verdict = format!("### {mark} {}: {}", report.verdict.label(), inline(&report.sentence));
    let base = report.change.iter().map(|change| format!("{}.", inline(&change.sentence())));
    paragraphs([verdict].into_iter().chain(base))
}

/// Returns the title and the items of each collapsed section that is not empty. `remaining` has one line for each new
/// finding that is not shown in full.
fn sections(report: &Report, review: &Review<'_>, remaining: Vec<String>) -> Vec<(&'static str, Vec<String>)> {
    let list =
        |label: &str, texts: &[String]| Vec::from_iter(texts.iter().map(|text| format!("- {label}{}\n", inline(text))));
    let mut sections = vec![
        ("More findings", remaining),
        ("Rendered diff", diffs(report)),
        ("Already there before this change", review.existing.iter().map(finding_line).collect()),
        ("Accepted findings", review.accepted.iter().map(finding_line).collect()),
        ("Real and simulated containers", list("", &review.containers)),
        ("Not tested", list("Not tested: ", &merged(&report.untested, &report.omissions))),
        ("Checks by workload", report.workloads.iter().map(|one| workload(report, one)).collect()),
        ("Method, assumptions and notes", list("", &review.remarks)),
    ];
    sections.retain(|(_, items)| !items.is_empty());
    sections
}

fn effects(report: &Report) -> Vec<String> {
    let environments = report.change.iter().flat_map(|change| &change.environments);
    let items = environments.map(|environment| {
        let lines = String::from_iter(environment.summary().iter().map(|line| format!("  - {}\n", inline(line))));
        format!("- In {}\n{lines}", code(&environment.name))
    });
    items.collect()
}

/// Returns each distinct diff once. The shortest come first, so that a large object cannot displace the others.
fn diffs(report: &Report) -> Vec<String> {
    let mut places: BTreeMap<_, Vec<String>> = BTreeMap::new();
    for environment in report.change.iter().flat_map(|change| &change.environments) {
        for it in &environment.objects {
            places.entry((it.diff.len(), &it.object, &it.diff)).or_default().push(code(&environment.name));
        }
    }
    let blocks = places.into_iter().map(|((_, object, diff), places)| {
        paragraphs([format!("###### {} in {}", code(object), first_few(&places)), code_block("diff", diff)])
    });
    blocks.collect()
}

/// Appends as many items as fit within `limit` bytes. Then appends the number of omitted items.
fn push_items(page: &mut String, items: &[String], limit: usize) {
    for (index, item) in items.iter().enumerate() {
        if page.len() + item.len() > limit {
            let left = items.len() - index;
            page.push_str(&format!("\n_{left} more did not fit. The HTML report (`--report`) has everything._\n\n"));
            return;
        }
        page.push_str(item);
    }
}

fn finding(entry: &Entry<'_>) -> String {
    let finding = entry.finding;
    let mark = if finding.fails() { "❌" } else { "⚠️" };
    let mut lines = vec![
        format!("{mark} **{}** {}", finding.label(), inline(&finding.message)),
        format!("{} {}", code(&entry.location()), inline(&entry.subject)),
    ];
    lines.extend(finding.impact.sentence.iter().map(|impact| format!("**Impact:** {}.", inline(impact))));
    lines.extend((!entry.others.is_empty()).then(|| format!("**Also in:** {}.", inline(&entry.others.join(", ")))));
    let mut blocks = vec![lines.join("<br>"), snippet(&entry.details())];
    if let Some(fix) = &finding.fix {
        for part in Snippet::of_fix(fix) {
            blocks.extend([format!("**Fix:** {}", inline(part.caption.unwrap_or_default())), snippet(&part)]);
        }
        blocks.extend(fix.trade_off.iter().map(|trade_off| format!("**Trade-off:** {}.", inline(trade_off))));
    }
    if let Some(decision) = &finding.decision {
        blocks.extend([format!("**Your decision:** {}", inline(&decision.text)), code_block("yaml", &decision.yaml)]);
    }
    blocks.extend(entry.consequences.iter().map(|sentence| format!("**Related:** {}", inline(sentence))));
    if let Some(line) = &entry.accepting_line {
        blocks
            .extend(["**If this downtime is fine,** add this to `squall.yaml`:".to_owned(), code_block("yaml", line)]);
    }
    let verified = finding.fix.as_ref().map(|fix| format!("Verified: {}. ", inline(&fix.verified)));
    blocks.push(format!("<sub>{}{}.</sub>", verified.unwrap_or_default(), inline(&entry.basis())));
    blocks.push("---".to_owned());
    paragraphs(blocks)
}

fn finding_line(entry: &Entry<'_>) -> String {
    let finding = entry.finding;
    let reason = finding.reason.as_ref().map(|reason| format!(": {}", inline(reason))).unwrap_or_default();
    let others = if entry.others.is_empty() { String::new() } else { format!(" and {} more", entry.others.len()) };
    let place = format!("{} {}{others}", code(&entry.location()), inline(&entry.subject));
    format!(
        "- **{}** {}: {} (`{}`){reason}\n",
        finding.label(),
        place.trim_end(),
        inline(&finding.message),
        finding.rule
    )
}

fn snippet(snippet: &Snippet<'_>) -> String {
    let language = match snippet.syntax {
        Syntax::Diff => "diff",
        Syntax::Yaml => "yaml",
        Syntax::Text => "text",
    };
    code_block(language, &snippet.text)
}

fn workload(report: &Report, workload: &WorkloadReport) -> String {
    let rows = workload.rows.iter().flat_map(|row| {
        let clients = row.clients.iter();
        let clients =
            clients.map(|client| format!("| ↳ {} | {} | {} |\n", client.title(), client.impact(), client.why));
        [format!("| {} | {} | {} |\n", row.title, row.impact(), inline(&row.why))].into_iter().chain(clients)
    });
    let body = match &workload.failure {
        Some(failure) => format!("It never works: {}", inline(failure)),
        None => format!("| check | failed | why |\n| --- | --- | --- |\n{}", rows.collect::<String>()),
    };
    let title = report.with_target(&workload.title, &workload.target);
    paragraphs([format!("##### {}: {}", inline(&title), inline(&workload.about)), body])
}

fn paragraphs(blocks: impl IntoIterator<Item = String>) -> String {
    blocks.into_iter().filter(|block| !block.is_empty()).map(|block| format!("{}\n\n", block.trim_end())).collect()
}
