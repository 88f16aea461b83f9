//! Describes a map in a few sentences.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use crate::cell::Outcome;
use crate::map::{Cell, Grid, INTERRUPTED, Map};
use crate::mark::{FailOn, Mark};
use crate::plan::Strike;
use crate::row;

/// Consecutive steps at which a fault has the same result.
struct Window<'a> {
    grid: &'a Grid,
    fault: usize,
    mark: Mark,
    steps: RangeInclusive<usize>,
}

/// Returns the summary. It starts with the worst window, and sets apart what is not due to the update.
pub fn sentences(map: &Map) -> Vec<String> {
    let marks = map.examples();
    let of_mark = |mark: Mark| compare(map, mark.verb(), |grid, cell| map.mark(grid, cell) == mark);
    let windows = map.updates.iter().flat_map(|grid| windows(map, grid));
    // Neither an inconclusive run nor a deposed leader says anything about the update.
    let harmful =
        windows.filter(|it| it.mark >= Mark::AddedLoss && !matches!(it.mark, Mark::Inconclusive | Mark::TwoLeaders));
    let worst = harmful.min_by_key(|it| (Reverse(it.mark), it.fault, Reverse(it.steps.end() - it.steps.start())));
    let mut summary = Vec::from_iter(worst.map(|window| describe(map, &window)));
    summary.push(compare(map, Mark::HalfDone.verb(), |_, cell| cell.finding.outcome == Outcome::HalfDone));
    if map.cells().any(|cell| cell.finding.second_run.is_some()) {
        let needs_person = |_: &Grid, cell: &Cell| FailOn::NeedsPerson.matches(&cell.finding, 0);
        summary.push(compare(map, Mark::NeedsPerson.verb(), needs_person));
    }
    if map.cells().any(|cell| !cell.finding.down.is_empty()) {
        summary.push(compare(map, "leaves a Service down", |_, cell| !cell.finding.down.is_empty()));
    }
    summary.push(match map.updates.iter().any(|grid| grid.service.is_some()) {
        true => compare(map, "loses requests", |_, cell| cell.finding.has_loss()),
        false => "No requests were sent.".to_owned(),
    });
    if marks.contains_key(&Mark::UsualLoss) || map.updates.iter().any(|grid| grid.without_faults.has_loss()) {
        let verb = "loses more than the fault and the update do separately";
        summary.push(compare(map, verb, |grid, cell| {
            FailOn::AddedLoss.matches(&cell.finding, map.usual_loss(grid, cell))
        }));
    }
    let rare =
        [Mark::RepairedWithDamage, Mark::Intact, Mark::RolledBack, Mark::Violation, Mark::Unmet, Mark::Inconclusive];
    summary.extend(rare.into_iter().filter(|mark| marks.contains_key(mark)).map(of_mark));
    if !marks.contains_key(&Mark::Violation) && !marks.contains_key(&Mark::TwoLeaders) {
        summary.push("No invariant was broken.".to_owned());
    }
    summary.extend(unavoidable(map));
    let (cells, misses) = (map.cells().count(), map.cells().filter(|cell| cell.finding.missed_faults > 0).count());
    summary.extend((misses > 0).then(|| format!("At {misses} of {cells} points, a fault found nothing to hit.")));
    let left_out = map.size.saturating_sub(cells);
    if left_out > 0 {
        let causes: Vec<String> = map.series.missing().into_iter().chain(map.left_out_by.iter().cloned()).collect();
        summary.push(format!("{left_out} of {} cells were left out, at random: {}.", map.size, causes.join(", ")));
    }
    summary.extend(map.interrupted.then(|| INTERRUPTED.to_owned()));
    summary
}

/// Describes the harm that the faults do whatever the update is.
fn unavoidable(map: &Map) -> Option<String> {
    let alone = map.updates.iter().flat_map(|grid| &grid.without_update).filter(|(_, lost)| **lost > 0);
    let losing: BTreeSet<&String> = alone.map(|(fault, _)| fault).collect();
    let harmed = Vec::from_iter(map.cells().filter(|cell| cell.finding.outcome == Outcome::TwoLeaders));
    // Of a pair, the fault that has deposed the leader is not known.
    let deposing =
        harmed.iter().filter(|cell| cell.strikes.len() == 1).filter_map(|cell| map.faults.get(cell.strikes[0].fault));
    let events = |faults: BTreeSet<&String>| {
        let events = Vec::from_iter(map.faults.iter().filter(|it| faults.contains(it)).map(|it| row::event(it)));
        (!events.is_empty()).then(|| format!(" if {}", events.join(" or ")))
    };
    let loss = events(losing).map(|events| format!("requests are lost without any update too{events}"));
    let leaders = (!harmed.is_empty()).then(|| {
        let (events, points) = (events(deposing.collect()).unwrap_or_default(), map.cells().count());
        format!(
            "any workload can get extra or missing pods from a deposed leader{events} ({} of {points} points)",
            harmed.len()
        )
    });
    let harms = Vec::from_iter(loss.into_iter().chain(leaders));
    (!harms.is_empty()).then(|| format!("Not due to the update: {}.", harms.join("; ")))
}

fn windows<'a>(map: &Map, grid: &'a Grid) -> Vec<Window<'a>> {
    let shown = map.shown(grid);
    let mut windows: Vec<Window<'_>> = Vec::new();
    for (fault, step) in (0..map.faults.len()).flat_map(|fault| (0..grid.steps.len()).map(move |step| (fault, step))) {
        let Some(&(mark, _)) = shown.get(&Strike { step, fault }).filter(|(_, cell)| cell.strikes.len() == 1) else {
            continue;
        };
        match windows.last_mut().filter(|it| (it.fault, it.mark, it.steps.end() + 1) == (fault, mark, step)) {
            Some(window) => window.steps = *window.steps.start()..=step,
            None => windows.push(Window { grid, fault, mark, steps: step..=step }),
        }
    }
    windows
}

fn describe(map: &Map, Window { grid, fault, mark, steps }: &Window<'_>) -> String {
    let write = |index: usize| {
        let step = &grid.steps[index];
        let object = if step.object.is_empty() { &step.position.resource } else { &step.object };
        format!("the write of {object} (step {})", index + 1)
    };
    let (first, next) = (*steps.start(), steps.end() + 1);
    // A fault strikes after its write. The window is known to end only where the next step has been tried too.
    let time = match map.shown(grid).contains_key(&Strike { step: next, fault: *fault }) {
        true => format!("between {} and {}", write(first), write(next)),
        false if next - first == 1 => format!("at {}", write(first)),
        false => format!("at any step from {} to {}", write(first), write(next - 1)),
    };
    format!("`{}` {} if {} {time}.", grid.name, mark.verb(), row::event(&map.faults[*fault]))
}

fn compare(map: &Map, verb: &str, counts: impl Fn(&Grid, &Cell) -> bool) -> String {
    let clause = |(index, grid): (usize, &Grid)| {
        let count = grid.cells.iter().filter(|cell| counts(grid, cell)).count();
        let share =
            format!("{} of {}", if count == 0 { "none".to_owned() } else { count.to_string() }, grid.cells.len());
        if index == 0 {
            format!("`{}` {verb} at {share} points", grid.name)
        } else {
            format!("`{}` at {share}", grid.name)
        }
    };
    map.updates.iter().enumerate().map(clause).collect::<Vec<_>>().join(", ") + "."
}
