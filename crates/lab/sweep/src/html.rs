//! Draws a map as one HTML page without scripts. A click on a cell shows its details.

use maud::{Markup, html};
use squall_lab::report::html::{document, prose};

use crate::cell::Outcome;
use crate::map::{Cell, Grid, Map};
use crate::plan::Strike;

/// Returns the page.
#[must_use]
pub fn html(map: &Map) -> String {
    let present = Outcome::ALL.into_iter().filter(|outcome| map.cells().any(|cell| cell.finding.outcome == *outcome));
    let body = html! {
        @if let Some((headline, others)) = map.summary.split_first() {
            h1 { (prose(headline)) }
            p { @for sentence in others { (prose(sentence)) " " } }
        }
        p.meta { code { (map.command) " " (map.arguments) } }
        p.legend {
            @for outcome in present { span { b.cell.(class(outcome)) { (outcome.legend().0) } " " (outcome.legend().1) } }
            span { "Select a cell to repeat it." }
        }
        div.arms { @for grid in &map.updates { (draw(map, grid)) } }
        @for difference in &map.differences { p.meta { b { "Known difference: " } (prose(difference)) } }
    };
    document("Each fault at each step", include_str!("map.css"), &body)
}

fn draw(map: &Map, grid: &Grid) -> Markup {
    let shown = grid.shown();
    html! {
        article {
            h2 { (grid.name) }
            @for remark in grid.remarks() { p.meta { (remark) } }
            table.map {
                thead { tr { th { "fault at step" } @for (step, number) in grid.steps.iter().zip(1..) { th title=(step.text) { (number) } } } }
                tbody {
                    @for (fault, name) in map.faults.iter().enumerate() {
                        tr {
                            th scope="row" { (name) }
                            @for step in 0..grid.steps.len() {
                                td { @if let Some(cell) = shown.get(&Strike { step, fault }) { (link(cell)) } }
                            }
                        }
                    }
                }
            }
            ol.meta { @for step in &grid.steps { li { (step.text) } } }
            @for cell in shown.values() { (details(map, grid, cell)) }
        }
    }
}

fn link(cell: &Cell) -> Markup {
    let (symbol, meaning) = cell.finding.outcome.legend();
    html! { a.cell.(class(cell.finding.outcome)) href={ "#" (cell.id) } aria-label={ (cell.id) ": " (meaning) } { (symbol) } }
}

fn details(map: &Map, grid: &Grid, cell: &Cell) -> Markup {
    let ways = [("In the simulation", ""), ("On real processes", "--backend processes"), ("In the web UI", "--ui")];
    html! {
        aside id=(cell.id) {
            // No element has this ID, so the page stays where it is.
            a.close href="#closed" { "Close" }
            h2 { (cell.id) ": " (cell.finding.outcome.legend().1) }
            @for strike in &cell.strikes {
                @if let Some(step) = grid.steps.get(strike.step) { p { "Step " (strike.step + 1) ": " (step.text) } }
            }
            p { (cell.finding.detail) }
            dl { @for (place, flags) in ways { dt { (place) } dd { code { (map.replay(&cell.id, flags)) } } } }
        }
    }
}

const fn class(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::NoEffect => "idle",
        Outcome::Finished => "finished",
        Outcome::LostRequests | Outcome::TwoLeaders => "lost",
        Outcome::HalfDone => "half",
        Outcome::Inconclusive => "unknown",
        Outcome::Unmet | Outcome::Violation => "broken",
    }
}
