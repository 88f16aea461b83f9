//! Groups the cells of a map by their causes, and describes each cause once. All reports show these descriptions.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::cause::Cause;
use crate::cell::{Finding, Outcome, SecondRun, listed};
use crate::map::{Cell, Grid, Map};
use crate::mark::{FailOn, Mark};
use crate::plan::Strike;
use crate::{remedy, row};

/// How many of the last lines of a command's output are shown.
const OUTPUT_LINES: usize = 2;

/// The cells of one update that have the same mark for the same reason.
pub struct Problem<'a> {
    map: &'a Map,
    grid: &'a Grid,
    /// Their mark.
    pub mark: Mark,
    /// They are ordered by their rows, and then by their steps.
    cells: Vec<&'a Cell>,
}

/// What tells two problems with one mark apart.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Reason<'a> {
    Known(&'a Cause),
    /// The second run has destroyed these objects.
    Destroys(&'a [String]),
    /// The second run ends with these words. Those with digits are left out, because they may be random.
    Fails(Vec<&'a str>),
    /// The second run succeeds, but leaves this difference first.
    Leaves(Option<&'a String>),
    Other,
}

/// Returns the problems, worst first.
#[must_use]
pub fn all(map: &Map) -> Vec<Problem<'_>> {
    let mut groups = BTreeMap::new();
    for (update, grid) in map.updates.iter().enumerate() {
        for cell in &grid.cells {
            let mark = map.mark(grid, cell);
            let down = Some(&cell.finding.down).filter(|_| cell.finding.cause().is_none());
            let key = (Reverse(mark), update, Reason::of(&cell.finding, mark), down);
            groups.entry(key).or_insert_with(|| Problem { map, grid, mark, cells: Vec::new() }).cells.push(cell);
        }
    }
    let mut problems = Vec::from_iter(groups.into_values().filter(|it| it.mark >= Mark::AddedLoss));
    for problem in &mut problems {
        problem.cells.sort_by_key(|cell| cell.strikes.first().map(|strike| (strike.fault, strike.step)));
    }
    problems.sort_by_key(|it| (Reverse(it.mark), it.cells.iter().all(|cell| cell.finding.down.is_empty())));
    problems
}

/// Returns the problems that a summary shows: those that need a person or are worse, and those that `fail_on` names.
/// Without any of these and without `fail_on`, it shows those with the worst mark.
#[must_use]
pub fn important<'a>(map: &'a Map, fail_on: &[FailOn]) -> Vec<Problem<'a>> {
    let mut problems = all(map);
    let worst = problems.first().map(|problem| problem.mark).filter(|_| fail_on.is_empty());
    problems.retain(|Problem { grid, mark, cells, .. }| {
        let is_named = |cell: &&Cell| fail_on.iter().any(|it| it.matches(&cell.finding, map.usual_loss(grid, cell)));
        *mark >= Mark::HalfDone || Some(*mark) == worst || cells.iter().any(is_named)
    });
    problems
}

impl<'a> Reason<'a> {
    fn of(finding: &'a Finding, mark: Mark) -> Self {
        match &finding.second_run {
            Some(SecondRun { cause: Some(cause), .. }) => Self::Known(cause),
            Some(SecondRun { damage, .. }) if !damage.is_empty() => Self::Destroys(damage),
            Some(SecondRun { error: Some(error), .. }) => {
                let words = error.lines().last().unwrap_or_default().split(' ');
                Self::Fails(words.filter(|word| !word.contains(|letter: char| letter.is_ascii_digit())).collect())
            }
            Some(SecondRun { left, .. }) if mark == Mark::NeedsPerson => Self::Leaves(left.first()),
            Some(_) | None => Self::Other,
        }
    }
}

impl<'a> Problem<'a> {
    /// Returns the cell that stands for all.
    #[must_use]
    pub fn example(&self) -> &'a Cell {
        self.cells[0]
    }

    /// Names the cause, or else the result.
    #[must_use]
    pub fn title(&self) -> String {
        let finding = &self.example().finding;
        let what = match (Reason::of(finding, self.mark), self.map.updates.len()) {
            (Reason::Known(cause), 1) => cause.to_string(),
            (Reason::Known(cause), _) => format!("In `{}`: {cause}", self.grid.name),
            (Reason::Destroys(_), _) => format!("`{}` destroys what it should keep", self.grid.name),
            (Reason::Fails(_), _) => format!("The second run of `{}` fails", self.grid.name),
            (Reason::Leaves(_), _) => {
                format!("The second run of `{}` exits as usual, but does not finish it", self.grid.name)
            }
            (Reason::Other, _) => format!("`{}` {}", self.grid.name, self.mark.verb()),
        };
        format!("{what} ({}).", count(self.cells.len()))
    }

    /// Returns the labelled facts: the window, what is left, and the remedy.
    #[must_use]
    pub fn facts(&self) -> Vec<(&'static str, String)> {
        let Finding { detail, second_run, .. } = &self.example().finding;
        let mut facts = vec![("When", self.window())];
        match second_run.as_ref().filter(|_| self.mark >= Mark::NeedsPerson) {
            Some(SecondRun { left, compared_with_old, damage, cause, .. }) => {
                let version = if *compared_with_old { ", compared with the old version" } else { "" };
                facts.extend((*cause == Some(Cause::Overlap)).then(|| ("Result", format!("{detail}."))));
                facts.extend((!damage.is_empty()).then(|| ("Deleted", format!("{}.", listed(damage)))));
                facts.extend((!left.is_empty()).then(|| ("Left", format!("{}{version}.", listed(left)))));
                facts.extend(cause.as_ref().map(|cause| self.remedy(cause)));
            }
            None if second_run.is_some() => facts.push(("Result", format!("Before the second run: {detail}"))),
            None => facts.push(("Result", detail.clone())),
        }
        facts
    }

    /// Returns the end of the output of a second run that has failed for an unknown cause.
    #[must_use]
    pub fn last_output(&self) -> Vec<&'a str> {
        let run =
            self.example().finding.second_run.as_ref().filter(|it| matches!(it.cause, None | Some(Cause::Overlap)));
        let lines = Vec::from_iter(run.iter().flat_map(|run| &run.error).flat_map(|it| it.lines().map(str::trim)));
        lines[lines.len().saturating_sub(OUTPUT_LINES)..].to_vec()
    }

    /// Returns whether the remedy refers to the script.
    #[must_use]
    pub fn names_script(&self) -> bool {
        self.example().finding.cause().is_some_and(|cause| cause.advice().contains(remedy::NAME))
    }

    /// Describes the longest series of steps in the first row, as in "the client is killed between …".
    pub(crate) fn first_window(&self) -> Option<String> {
        let Self { map, grid, cells, .. } = self;
        let fault = self.example().strikes.first()?.fault;
        let in_row = cells.iter().filter_map(|cell| cell.strikes.first()).filter(|strike| strike.fault == fault);
        let steps = Vec::from_iter(BTreeSet::from_iter(in_row.map(|strike| strike.step)));
        let series = steps.chunk_by(|step, next| step + 1 == *next).min_by_key(|series| Reverse(series.len()))?;
        let object = |index: usize| {
            grid.steps
                .get(index)
                .map(|step| if step.object.is_empty() { &step.position.resource } else { &step.object })
        };
        let write = |index: usize| Some(format!("the write of {} (step {})", object(index)?, index + 1));
        let (first, next) = (*series.first()?, series.last()? + 1);
        // A fault strikes after its write. The window is known to end only where the next step has been tried too.
        let time = match map.shown(grid).contains_key(&Strike { step: next, fault }) {
            true if object(first) == object(next) => {
                format!("between two writes of {} (steps {} and {})", object(first)?, first + 1, next + 1)
            }
            true => format!("between {} and {}", write(first)?, write(next)?),
            false if series.len() == 1 => format!("at {}", write(first)?),
            false => format!("at any step from {} to {}", write(first)?, write(next - 1)?),
        };
        let pair = if self.example().strikes.len() > 1 { ", and a second fault follows" } else { "" };
        Some(format!("{} {time}{pair}", row::event(map.faults.get(fault)?)))
    }

    /// Returns the name of the update.
    pub(crate) fn update(&self) -> &'a str {
        &self.grid.name
    }

    fn window(&self) -> String {
        let rows = BTreeSet::from_iter(self.cells.iter().filter_map(|cell| Some(cell.strikes.first()?.fault)));
        let others =
            Vec::from_iter(rows.into_iter().skip(1).filter_map(|it| self.map.faults.get(it)).map(String::as_str));
        let also = if others.is_empty() { String::new() } else { format!("; also with {}", others.join(", ")) };
        format!("{}{also}.", self.first_window().unwrap_or_default())
    }

    /// A remedy is verified if each of the cells has run with it, has been hit as before, needs no person any more,
    /// and loses no more requests.
    fn remedy(&self, cause: &Cause) -> (&'static str, String) {
        let (Some(command), Cause::PendingRelease(_)) = (&self.grid.remedy, cause) else {
            return ("Advice", cause.advice().to_owned());
        };
        let tried = Vec::from_iter(self.cells.iter().filter_map(|cell| {
            let is_hit = |it: &&Finding| it.missed_faults <= cell.finding.missed_faults;
            Some((cell, cell.with_remedy.as_ref().filter(|it| is_hit(it) && it.outcome != Outcome::Inconclusive)?))
        }));
        let failed = Vec::from_iter(tried.iter().filter_map(|(cell, finding)| {
            let loss = self.map.usual_loss(self.grid, cell).max(cell.finding.failed_requests);
            (Mark::of(finding, loss) >= Mark::HalfDone || FailOn::AddedLoss.matches(finding, loss)).then_some(*finding)
        }));
        let remedy = format!("Deploy with `{command}`, which holds a Lease and marks the revision as failed.");
        let doubt = match (failed.first(), self.cells.len() - tried.len()) {
            (None, 0) => return ("Remedy", format!("{remedy} Verified in {}.", count(tried.len()))),
            (None, untried) => format!("It has no result for {}.", count(untried)),
            (Some(finding), _) => {
                let why = match finding.cause() {
                    Some(cause) => format!("{cause}. {}", cause.advice()),
                    None if Mark::of(finding, 0) < Mark::HalfDone => {
                        format!("{} requests fail.", finding.failed_requests)
                    }
                    None => finding.explanation(),
                };
                format!("It is not enough for {}: {why}", count(failed.len()))
            }
        };
        ("Advice", format!("{remedy} {doubt}"))
    }
}

fn count(cells: usize) -> String {
    format!("{cells} {}", if cells == 1 { "cell" } else { "cells" })
}
