//! Draws a map for a terminal with 80 columns.

use std::collections::{BTreeMap, BTreeSet};

use squall_lab::runner::Backend;

use crate::map::{Grid, Map};
use crate::mark::Mark;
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
        let services =
            Vec::from_iter(grid.service.iter().chain(&grid.other_services).map(|it| format!("service/{it}")));
        let load =
            if services.is_empty() { String::new() } else { format!(", with requests to {}", services.join(", ")) };
        lines.push(format!("The steps of {}{load}:", grid.name));
        lines.extend(grid.steps.iter().zip(1..).map(|(step, number)| format!("{number:4}  {}", step.text)));
        lines.push(String::new());
    }
    lines.extend(map.updates.iter().flat_map(|grid| draw(map, grid)));
    let examples = map.examples();
    lines.extend(fill(examples.keys().map(|mark| format!("{} {}", mark.legend().0, mark.legend().1)), "   ", ""));
    lines.push(String::new());
    lines.extend(map.summary.iter().flat_map(|sentence| wrap(sentence)));
    for (mark, cell) in examples.range(Mark::AddedLoss..).rev() {
        lines.push(String::new());
        for line in format!("Example of \"{}\": {}", mark.legend().1, cell.finding.explanation()).lines() {
            // The indented lines are the output of a command.
            lines.extend(if line.starts_with(' ') { vec![line.to_owned()] } else { wrap(line) });
        }
        lines.push(format!("  {}", cell.replay));
    }
    lines.push(String::new());
    for difference in &map.differences {
        lines.extend(wrap(&format!("Known difference: {difference}.")).into_iter().chain([String::new()]));
    }
    let elsewhere =
        if map.backend == Backend::Simulation { "--backend processes to run it on real processes, or " } else { "" };
    lines.extend(wrap(&format!(
        "Repeat any cell with --cell UPDATE/FAULT@STEP. Add {elsewhere}--ui to open it in a browser."
    )));
    lines.join("\n") + "\n"
}

fn draw(map: &Map, grid: &Grid) -> Vec<String> {
    let shown = map.shown(grid);
    let mark = |step, fault| shown.get(&Strike { step, fault }).map(|(mark, _)| *mark);
    let mut varying = Vec::new();
    let mut uniform: BTreeMap<Mark, Vec<&str>> = BTreeMap::new();
    for (fault, name) in map.faults.iter().enumerate() {
        let marks: BTreeSet<Mark> = (0..grid.steps.len()).filter_map(|step| mark(step, fault)).collect();
        match (marks.first(), marks.len()) {
            (Some(only), 1) => uniform.entry(*only).or_default().push(name),
            (Some(_), _) => varying.push(fault),
            (None, _) => {}
        }
    }
    let width = shown.keys().filter(|strike| varying.contains(&strike.fault)).map(|strike| strike.step + 1).max();
    let is_name_apart = grid.name.chars().count() > LABEL_WIDTH || width.is_none();
    let mut lines = Vec::from_iter(is_name_apart.then(|| grid.name.clone()));
    let all_steps: Vec<usize> = (0..width.unwrap_or(0)).collect();
    for steps in all_steps.chunks(STEPS_PER_BLOCK) {
        let ticks: String = steps.iter().step_by(TICK).map(|step| format!("{:<1$}", step + 1, 2 * TICK)).collect();
        lines.push(format!("{:LABEL_WIDTH$}   {}", if is_name_apart { "" } else { &grid.name }, ticks.trim_end()));
        for fault in &varying {
            let symbol = |step: &usize| [' ', mark(*step, *fault).map_or(' ', |mark| mark.legend().0)];
            let symbols: String = steps.iter().flat_map(symbol).collect();
            lines.push(format!("  {:LABEL_WIDTH$}{symbols}", map.faults[*fault]).trim_end().to_owned());
        }
    }
    let has_all_cells = map.cells().count() == map.size;
    for (mark, names) in uniform.iter().rev() {
        let label = format!("  {} at each {}", mark.legend().0, if has_all_cells { "step" } else { "step tried" });
        let names = names.join(", ");
        let words = [format!("{label:0$}", LABEL_WIDTH + 2)].into_iter().chain(names.split(' ').map(str::to_owned));
        lines.extend(fill(words, " ", &" ".repeat(LABEL_WIDTH + 3)));
    }
    lines.push(String::new());
    let losses = map.losses(grid);
    if !losses.is_empty() {
        lines.push("  Failed requests:".to_owned());
        lines.extend(losses.iter().map(|(name, loss)| format!("  {name:LABEL_WIDTH$} {loss}")));
        lines.push(String::new());
    }
    lines.extend(grid.remarks().iter().flat_map(|remark| wrap(remark).into_iter().chain([String::new()])));
    lines
}

fn wrap(text: &str) -> Vec<String> {
    fill(text.split_whitespace().map(str::to_owned), " ", "")
}

/// Joins as many items as fit on each line. All lines but the first start with `indent`.
fn fill(items: impl Iterator<Item = String>, separator: &str, indent: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for item in items {
        match lines.last_mut().filter(|line| line.chars().chain(item.chars()).count() + separator.len() <= WIDTH) {
            Some(line) => line.extend([separator, &item]),
            None => lines.push(if lines.is_empty() { item } else { format!("{indent}{item}") }),
        }
    }
    lines
}
