//! Describes a map in a few sentences.

use std::collections::BTreeSet;

use crate::cell::Outcome;
use crate::map::{Cell, Grid, Map};
use crate::mark::{FailOn, Mark};
use crate::{problem, row};

/// Returns the whole summary. It starts with the worst window, and sets apart what is not due to the update.
pub fn sentences(map: &Map) -> Vec<String> {
    // Neither an inconclusive run nor a deposed leader says anything about the update.
    let worst = problem::all(map).into_iter().find(|it| !matches!(it.mark, Mark::Inconclusive | Mark::TwoLeaders));
    let window = worst.and_then(|it| Some(format!("`{}` {} if {}.", it.update(), it.mark.verb(), it.first_window()?)));
    window.into_iter().chain(results(map)).chain(details(map)).chain(gaps(map)).collect()
}

/// Returns the sentences that count the results.
pub fn results(map: &Map) -> Vec<String> {
    let marks = map.marks();
    let mut summary = Vec::new();
    if map.cells().any(|cell| cell.finding.second_run.is_some()) {
        let needs_person = |_: &Grid, cell: &Cell| FailOn::NeedsPerson.matches(&cell.finding, 0);
        summary.push(compare(map, Mark::NeedsPerson.verb(), needs_person));
    }
    summary.push(compare(map, Mark::HalfDone.verb(), |_, cell| cell.finding.outcome == Outcome::HalfDone));
    if map.cells().any(|cell| !cell.finding.down.is_empty()) {
        summary.push(compare(map, "leaves a Service down", |_, cell| !cell.finding.down.is_empty()));
    }
    summary.push(match map.updates.iter().any(|grid| grid.service.is_some()) {
        true => compare(map, "loses requests", |_, cell| cell.finding.has_loss()),
        false => "No requests were sent.".to_owned(),
    });
    let rare =
        [Mark::RepairedWithDamage, Mark::Intact, Mark::RolledBack, Mark::Violation, Mark::Unmet, Mark::Inconclusive];
    let of_mark = |mark: Mark| compare(map, mark.verb(), |grid, cell| map.mark(grid, cell) == mark);
    summary.extend(rare.into_iter().filter(|mark| marks.contains(mark)).map(of_mark));
    summary
}

/// Returns the sentences that a short report leaves out.
pub fn details(map: &Map) -> Vec<String> {
    let marks = map.marks();
    let mut summary = Vec::new();
    if marks.contains(&Mark::UsualLoss) || map.updates.iter().any(|grid| grid.without_faults.has_loss()) {
        let verb = "loses more than the fault and the update do separately";
        summary.push(compare(map, verb, |grid, cell| {
            FailOn::AddedLoss.matches(&cell.finding, map.usual_loss(grid, cell))
        }));
    }
    if !marks.contains(&Mark::Violation) && !marks.contains(&Mark::TwoLeaders) {
        summary.push("No invariant was broken.".to_owned());
    }
    summary.extend(unavoidable(map));
    let (cells, misses) = (map.cells().count(), map.cells().filter(|cell| cell.finding.missed_faults > 0).count());
    summary.extend((misses > 0).then(|| format!("At {misses} of {cells} points, a fault found nothing to hit.")));
    summary
}

/// Returns the sentences that say what has not run.
pub fn gaps(map: &Map) -> Vec<String> {
    let mut summary = Vec::new();
    let left_out = map.size.saturating_sub(map.cells().count());
    if left_out > 0 {
        let causes: Vec<String> = map.series.missing().into_iter().chain(map.left_out_by.iter().cloned()).collect();
        summary.push(format!("{left_out} of {} cells were left out, at random: {}.", map.size, causes.join("; ")));
    }
    summary.extend(map.doubt().map(str::to_owned));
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
