//! Draws a map for a terminal with 80 columns.

use std::collections::BTreeSet;

use squall_lab::runner::Backend;
use squall_referee::verdict::Outcome as Verdict;

use crate::map::{Grid, Map};
use crate::mark::{FailOn, Mark};
use crate::plan::Strike;
use crate::problem::{self, Problem};
use crate::{remedy, row, summary};

const WIDTH: usize = 80;
const LABEL_WIDTH: usize = 20;
/// Each step takes two columns. A longer update continues in another block.
const STEPS_PER_BLOCK: usize = 29;
/// The distance between the steps that get a number.
const TICK: usize = 5;

/// The most problems, and the most steps of an update, that a summary lists.
const MAX_PROBLEMS: usize = 5;
const MAX_STEPS: usize = 12;

/// Returns one screen: the verdict, the important problems, the steps of the client, and the grids.
#[must_use]
pub fn summary(map: &Map, verdict: Verdict, fail_on: &[FailOn]) -> String {
    let mut problems = problem::important(map, fail_on);
    let hidden = problems.split_off(problems.len().min(MAX_PROBLEMS)).len();
    let mut parts = vec![headline(map, verdict)];
    parts.extend(problems.iter().map(describe));
    parts.extend(map.updates.iter().map(|grid| steps(grid, |by_client| by_client, MAX_STEPS)));
    let has_client_rows = map.faults.iter().any(|name| row::is_of_client(name));
    parts.push(grids(map, |name| !has_client_rows || row::is_of_client(name)));
    let mut remarks = Vec::from_iter(map.updates.iter().flat_map(|grid| remarks(map, grid)).chain(summary::gaps(map)));
    remarks
        .extend(problems.iter().any(Problem::names_script).then(|| format!("--remedy FILE saves {}.", remedy::NAME)));
    remarks.push(match hidden {
        0 => "--details shows the rest.".to_owned(),
        _ => format!("--details shows the rest, with {hidden} more causes."),
    });
    parts.push(wrap(&remarks.join(" ")));
    joined(&parts)
}

/// Returns all problems, steps and losses.
#[must_use]
pub fn details(map: &Map, verdict: Verdict) -> String {
    let mut parts = vec![headline(map, verdict)];
    for problem in problem::all(map) {
        let evidence = format!("For example, {}", problem.example().finding.explanation());
        // The indented lines are the output of a command.
        let evidence = evidence.lines().flat_map(|it| if it.starts_with(' ') { vec![it.to_owned()] } else { wrap(it) });
        parts.push(describe(&problem));
        // Otherwise the description has said it all.
        parts.extend((problem.mark >= Mark::NeedsPerson).then(|| evidence.collect()));
    }
    parts.extend(map.updates.iter().map(|grid| steps(grid, |_| true, usize::MAX)));
    parts.push(grids(map, |_| true));
    for grid in &map.updates {
        let losses =
            Vec::from_iter(map.losses(grid).iter().map(|(name, loss)| format!("  {name:LABEL_WIDTH$} {loss}")));
        parts.extend(
            (!losses.is_empty()).then(|| [vec![format!("Failed requests of {}:", grid.name)], losses].concat()),
        );
        parts.extend(remarks(map, grid).iter().map(|remark| wrap(remark)));
    }
    parts.push(summary::details(map).iter().chain(&summary::gaps(map)).flat_map(|sentence| wrap(sentence)).collect());
    parts.extend(map.differences.iter().map(|difference| wrap(&format!("Known difference: {difference}."))));
    let elsewhere =
        if map.backend == Backend::Simulation { "--backend processes to run it on real processes, or " } else { "" };
    parts.push(wrap(&format!(
        "Repeat any cell with --cell UPDATE/FAULT@STEP. Add {elsewhere}--ui to open it in a browser."
    )));
    joined(&parts)
}

fn joined(parts: &[Vec<String>]) -> String {
    Vec::from_iter(parts.iter().filter(|lines| !lines.is_empty()).map(|lines| lines.join("\n") + "\n")).join("\n")
}

fn headline(map: &Map, verdict: Verdict) -> Vec<String> {
    let mut sentences = summary::results(map);
    sentences.iter_mut().take(1).for_each(|first| first.insert_str(0, &format!("{verdict}: ")));
    sentences.iter().flat_map(|sentence| wrap(sentence)).collect()
}

fn describe(problem: &Problem<'_>) -> Vec<String> {
    let hanging = |label: String, text: &str| {
        let indent = " ".repeat(label.len() + 1);
        fill([label].into_iter().chain(words(text)), " ", &indent)
    };
    let mut lines = hanging(problem.mark.legend().0.to_string(), &problem.title());
    lines.extend(
        problem.facts().into_iter().flat_map(|(label, text)| hanging(format!("  {:8}", format!("{label}:")), &text)),
    );
    let labels = ["Output:"].into_iter().chain(std::iter::repeat(""));
    lines.extend(labels.zip(problem.last_output()).map(|(label, line)| format!("  {label:8} {line}")));
    lines.push(format!("  Replay:  {}", problem.example().replay));
    lines
}

/// Lists the first `limit` steps of those that are wanted, by whether the client makes them.
pub(crate) fn steps(grid: &Grid, is_wanted: impl Fn(bool) -> bool, limit: usize) -> Vec<String> {
    let services = Vec::from_iter(grid.service.iter().chain(&grid.other_services).map(|it| format!("service/{it}")));
    let load = if services.is_empty() { String::new() } else { format!(", with requests to {}", services.join(", ")) };
    let mut wanted = grid.steps.iter().zip(1..).filter(|(step, _)| is_wanted(step.by_client));
    let mut lines = vec![format!("The steps of {}{load}:", grid.name)];
    lines.extend(wanted.by_ref().take(limit).map(|(step, number)| format!("{number:4}  {}", step.text)));
    lines.extend(
        Some(wanted.count()).filter(|more| *more > 0).map(|more| format!("      and {more} more of the client")),
    );
    lines
}

/// Returns what a reader of a grid must know. With several grids, each remark names its update.
pub(crate) fn remarks(map: &Map, grid: &Grid) -> Vec<String> {
    let named = |remark| if map.updates.len() > 1 { format!("`{}`: {remark}", grid.name) } else { remark };
    grid.remarks().into_iter().map(named).collect()
}

/// Draws the grids and their legend. The rows whose names are not wanted share one line.
pub(crate) fn grids(map: &Map, is_wanted: impl Fn(&str) -> bool) -> Vec<String> {
    let legend = map.marks().into_iter().map(|mark| format!("{} {}", mark.legend().0, mark.legend().1));
    map.updates
        .iter()
        .flat_map(|grid| draw(map, grid, |fault| map.faults.get(fault).is_some_and(|name| is_wanted(name))))
        .chain(fill(legend, "   ", ""))
        .collect()
}

fn draw(map: &Map, grid: &Grid, is_wanted: impl Fn(usize) -> bool) -> Vec<String> {
    let (shown, (mut varying, mut uniform)) = (map.shown(grid), map.folded(grid));
    uniform.values_mut().chain([&mut varying]).for_each(|faults| faults.retain(|fault| is_wanted(*fault)));
    uniform.retain(|_, faults| !faults.is_empty());
    let mark = |step, fault| shown.get(&Strike { step, fault }).map(|(mark, _)| *mark);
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
    for (mark, faults) in uniform.iter().rev() {
        let names = Vec::from_iter(faults.iter().map(|fault| map.faults[*fault].as_str())).join(", ");
        let label = format!("  {:LABEL_WIDTH$}", map.label_of_folded(*mark) + ":");
        lines.extend(fill(
            [label].into_iter().chain(names.split(' ').map(str::to_owned)),
            " ",
            &" ".repeat(LABEL_WIDTH + 3),
        ));
    }
    let others = BTreeSet::from_iter(shown.iter().filter(|(strike, _)| !is_wanted(strike.fault)).map(|(_, it)| it.0));
    let symbols = Vec::from_iter(others.iter().map(|mark| mark.legend().0.to_string())).join(" ");
    lines.extend((!symbols.is_empty()).then(|| format!("  {:LABEL_WIDTH$} {symbols}", "other rows have")));
    lines
}

fn wrap(text: &str) -> Vec<String> {
    fill(words(text).into_iter(), " ", "")
}

/// Splits a text at its spaces, except between backticks, so that a command can be copied.
fn words(text: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match words.last_mut().filter(|last| last.matches('`').count() % 2 == 1) {
            Some(command) => command.extend([" ", word]),
            None => words.push(word.to_owned()),
        }
    }
    words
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
