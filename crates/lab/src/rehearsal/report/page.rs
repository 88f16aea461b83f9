//! The result as one HTML file: the answers, what mends them, and the timeline of each run.

use maud::{Markup, PreEscaped, html};

use super::told::{Mend, Told, ToldApp};
use crate::report::{Summary, html as report};
use crate::stage::Record;

/// Returns the page.
#[must_use]
pub fn page(told: &Told, records: &[Record]) -> String {
    let title = format!("squall test: {}", told.sentence);
    let body = html! {
        h1 { (told.sentence) }
        @for app in &told.apps { (of_app(app)) }
        @if told.mends.iter().any(|mend| mend.is_proven) {
            h2 { "What mends it" }
            @for mend in told.mends.iter().filter(|mend| mend.is_proven) { (of_mend(mend)) }
        }
        (list("Not taken", told.refused.iter().map(|(at, problem)| format!("{at}: {problem}"))))
        (list("No field cures", told.keeps.iter().map(|keep| format!("{}: {}", keep.app, keep.text))))
        (list("Not tested", told.untested.iter().cloned()))
        (list("Assumed", told.assumed.iter().cloned()))
        (list("Doubts", told.doubts.iter().cloned()))
        h1 { "The runs" }
        @for (number, record) in (1..).zip(records) {
            div id=(format!("run-{number}")) { (PreEscaped(Summary::of(record).section)) }
        }
    };
    report::document(&title, &body)
}

fn of_app(app: &ToldApp) -> Markup {
    html! {
        h2 { (app.title) }
        p.meta { (app.about) ", " code { (app.at) } }
        @if let Some(why) = &app.unsettled { p.no { "It never works: " (why) } }
        @if !app.rows.is_empty() {
            table {
                thead { tr { th { "what happens" } th { "lost" } th { "of" } th { "why" } th { "evidence" } } }
                tbody {
                    @for row in &app.rows {
                        tr {
                            td { (row.title) }
                            td { (row.lost) }
                            td { (row.requests) }
                            td { (row.why) }
                            td {
                                a href=(format!("#run-{}", row.evidence.run)) { "run " (row.evidence.run) }
                                (format!(
                                    ", {:.1} to {:.1} s, revisions {} to {}",
                                    row.evidence.from.as_secs_f64(), row.evidence.to.as_secs_f64(),
                                    row.evidence.revisions.0, row.evidence.revisions.1,
                                ))
                                @for cause in &row.causes {
                                    br; (cause.lost) " by " (cause.first) " (" (cause.error) ")"
                                    @if !cause.log.is_empty() { pre { (cause.log.join("\n")) } }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn of_mend(mend: &Mend) -> Markup {
    html! {
        p { code { (mend.file) ":" (mend.line) } ", " (mend.about) ": " (mend.why) }
        pre { (mend.change) }
        p.meta { "tried: " (mend.tried) }
    }
}

fn list(title: &str, items: impl Iterator<Item = String>) -> Markup {
    let items: Vec<String> = items.collect();
    html! {
        @if !items.is_empty() {
            h2 { (title) }
            ul { @for item in &items { li { (item) } } }
        }
    }
}
