//! Draws a map as one HTML page without scripts. A click on a cell shows its details.

use maud::{Markup, html};
use squall_lab::report::html::{document, prose};
use squall_lab::runner::Backend;

use crate::map::{Cell, Grid, Map};
use crate::mark::Mark;
use crate::plan::Strike;
use crate::problem::{self, Problem};
use crate::remedy;

/// Returns the page.
#[must_use]
pub fn html(map: &Map) -> String {
    let problems = problem::all(map);
    let body = html! {
        @if let Some((headline, others)) = map.summary.split_first() {
            h1 { (prose(headline)) }
            p { @for sentence in others { (prose(sentence)) " " } }
        }
        p.meta { code { (map.command) " " (map.arguments) } }
        @for problem in &problems { (describe(problem)) }
        @if problems.iter().any(Problem::names_script) {
            details { summary { (remedy::NAME) } pre.script { (remedy::SCRIPT) } }
        }
        p.legend {
            @for mark in map.marks() { span { b.cell.(class(mark)) { (mark.legend().0) } " " (mark.legend().1) } }
            span { "Select a cell to repeat it." }
        }
        div.arms { @for grid in &map.updates { (draw(map, grid)) } }
        @if !map.ignored.is_empty() {
            details.meta {
                summary { "What is not compared" }
                ul {
                    @for field in map.updates.iter().flat_map(|grid| &grid.volatile) { li { code { (field) } ", except that it changes" } }
                    @for field in &map.ignored { li { (field) } }
                }
            }
        }
        @for difference in &map.differences { p.meta { b { "Known difference: " } (prose(difference)) } }
    };
    document("Each fault at each step", include_str!("map.css"), &body)
}

fn describe(problem: &Problem<'_>) -> Markup {
    html! {
        details.problem open[problem.mark >= Mark::HalfDone] {
            summary { b.cell.(class(problem.mark)) { (problem.mark.legend().0) } " " (prose(&problem.title())) }
            dl {
                @for (label, text) in problem.facts() { dt { (label) } dd.evidence { (prose(&text)) } }
                @if !problem.last_output().is_empty() { dt { "Output" } dd.evidence { (problem.last_output().join("\n")) } }
                dt { "Replay" } dd { code { (problem.example().replay) } }
            }
        }
    }
}

fn draw(map: &Map, grid: &Grid) -> Markup {
    let (shown, (varying, uniform)) = (map.shown(grid), map.folded(grid));
    let table = |faults: &[usize]| {
        html! {
            table.map {
                thead { tr { th { "fault at step" } @for (step, number) in grid.steps.iter().zip(1..) { th title=(step.text) { (number) } } } }
                tbody {
                    @for &fault in faults {
                        tr {
                            th scope="row" { (map.faults[fault]) }
                            @for step in 0..grid.steps.len() {
                                td { @if let Some((mark, cell)) = shown.get(&Strike { step, fault }) { (link(*mark, cell)) } }
                            }
                        }
                    }
                }
            }
        }
    };
    html! {
        article {
            h2 { (grid.name) }
            @for remark in grid.remarks() { p.meta { (remark) } }
            @if !varying.is_empty() { (table(&varying)) }
            @for (mark, faults) in uniform.iter().rev() {
                @let names = Vec::from_iter(faults.iter().map(|fault| map.faults[*fault].as_str()));
                details.folded { summary { b { (map.label_of_folded(*mark)) } ": " (names.join(", ")) } (table(faults)) }
            }
            @for (name, loss) in map.losses(grid) { p.meta { "Failed requests with " (name) ": " (loss) } }
            ol.meta { @for step in &grid.steps { li { (step.text) } } }
            @for (mark, cell) in shown.values() { (details(map, grid, *mark, cell)) }
        }
    }
}

fn link(mark: Mark, cell: &Cell) -> Markup {
    let (symbol, meaning) = mark.legend();
    html! { a.cell.(class(mark)) href={ "#" (cell.id) } aria-label={ (cell.id) ": " (meaning) } { (symbol) } }
}

fn details(map: &Map, grid: &Grid, mark: Mark, cell: &Cell) -> Markup {
    let ways = [("In the simulation", ""), ("On real processes", "--backend processes"), ("In the web UI", "--ui")];
    let ways = &ways[usize::from(map.backend == Backend::Processes)..];
    html! {
        aside id=(cell.id) {
            // No element has this ID, so the page stays where it is.
            a.close href="#closed" { "Close" }
            h2 { (cell.id) ": " (mark.legend().1) }
            @for strike in &cell.strikes {
                @if let Some(step) = grid.steps.get(strike.step) { p { "Step " (strike.step + 1) ": " (step.text) } }
            }
            p.evidence { (cell.finding.explanation()) }
            @if let Some(finding) = &cell.with_remedy {
                p.evidence { "With the remedy: " (Mark::of(finding, map.usual_loss(grid, cell)).legend().1) ". " (finding.explanation()) }
            }
            dl { @for (place, flags) in ways { dt { (place) } dd { code { (map.replay(&cell.id, flags)) } } } }
        }
    }
}

const fn class(mark: Mark) -> &'static str {
    match mark {
        Mark::NoEffect => "idle",
        Mark::UsualLoss => "usual",
        Mark::Finished => "finished",
        Mark::AddedLoss | Mark::TwoLeaders | Mark::Intact | Mark::Repaired | Mark::RolledBack => "lost",
        Mark::RepairedWithLoss | Mark::HalfDone | Mark::NeedsPerson | Mark::RepairedWithDamage => "half",
        Mark::Inconclusive => "unknown",
        Mark::Unmet | Mark::Violation => "broken",
    }
}
