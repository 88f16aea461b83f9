//! Draws a map for a terminal with 80 columns.

use crate::cell::Outcome;
use crate::map::{Grid, Map};
use crate::plan::Strike;

const WIDTH: usize = 80;
const LABEL_WIDTH: usize = 20;
/// Each step takes two columns. A longer update continues in another block.
const STEPS_PER_BLOCK: usize = 29;
/// The distance between the steps that get a number.
const TICK: usize = 5;

/// Returns the steps, the grids, the summary, and a command for each kind of trouble.
#[must_use]
pub fn text(map: &Map) -> String {
    let mut lines = Vec::new();
    for grid in &map.updates {
        let load = grid.service.as_ref().map(|name| format!(", with requests to service/{name}")).unwrap_or_default();
        lines.push(format!("The steps of {}{load}:", grid.name));
        lines.extend(grid.steps.iter().zip(1..).map(|(step, number)| format!("{number:4}  {}", step.text)));
        lines.push(String::new());
    }
    lines.extend(map.updates.iter().flat_map(|grid| draw(map, grid)));
    let examples = Outcome::ALL.map(|outcome| map.cells().find(|cell| cell.finding.outcome == outcome));
    let legend = examples.iter().flatten().map(|cell| cell.finding.outcome.legend());
    lines.extend(fill(legend.map(|(symbol, meaning)| format!("{symbol} {meaning}")), "   "));
    lines.push(String::new());
    lines.extend(map.summary.iter().flat_map(|sentence| wrap(sentence)));
    for cell in examples.iter().flatten().rev().filter(|cell| cell.finding.outcome > Outcome::Finished) {
        lines.push(String::new());
        lines.extend(wrap(&format!("Example of \"{}\": {}", cell.finding.outcome.legend().1, cell.finding.detail)));
        lines.push(format!("  {}", cell.replay));
    }
    lines.push(String::new());
    for difference in &map.differences {
        lines.extend(wrap(&format!("Known difference: {difference}.")).into_iter().chain([String::new()]));
    }
    lines.extend(wrap("Repeat any cell with --cell UPDATE/FAULT@STEP. Add --backend processes to run it on real processes, or --ui to open it in a browser."));
    lines.join("\n") + "\n"
}

fn draw(map: &Map, grid: &Grid) -> Vec<String> {
    let shown = grid.shown();
    let mut lines = Vec::new();
    let is_name_long = grid.name.chars().count() > LABEL_WIDTH;
    lines.extend(is_name_long.then(|| grid.name.clone()));
    for first in (0..grid.steps.len()).step_by(STEPS_PER_BLOCK) {
        let steps = first..grid.steps.len().min(first + STEPS_PER_BLOCK);
        let ticks: Vec<String> =
            steps.clone().step_by(TICK).map(|step| format!("{:<1$}", step + 1, 2 * TICK)).collect();
        lines.push(format!(
            "{:LABEL_WIDTH$}   {}",
            if is_name_long { "" } else { &grid.name },
            ticks.concat().trim_end()
        ));
        for (fault, name) in map.faults.iter().enumerate() {
            let symbol = |step| shown.get(&Strike { step, fault }).map_or(' ', |cell| cell.finding.outcome.legend().0);
            let symbols: String = steps.clone().flat_map(|step| [' ', symbol(step)]).collect();
            lines.push(format!("  {name:LABEL_WIDTH$}{symbols}").trim_end().to_owned());
        }
        lines.push(String::new());
    }
    lines.extend(grid.remarks().iter().flat_map(|remark| wrap(remark).into_iter().chain([String::new()])));
    lines
}

fn wrap(text: &str) -> Vec<String> {
    fill(text.split_whitespace().map(str::to_owned), " ")
}

/// Joins as many items as fit on each line.
fn fill(items: impl Iterator<Item = String>, separator: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for item in items {
        match lines.last_mut().filter(|line| line.chars().chain(item.chars()).count() + separator.len() <= WIDTH) {
            Some(line) => line.extend([separator, &item]),
            None => lines.push(item),
        }
    }
    lines
}
