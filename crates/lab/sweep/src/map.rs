//! The result of a sweep: for each update, a grid with its steps across and the faults down.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_collections::Order;
use squall_lab::report::Summary;
use squall_lab::runner::Backend;
use squall_lab::series::{FormatVersion, MergeError, Series};
use squall_referee::verdict::{Outcome as Verdict, Reason};

use crate::cell::{Finding, Outcome};
use crate::plan::Strike;
use crate::step::Step;

/// The result of a sweep.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Map {
    /// The version of this format.
    #[serde(default)]
    pub format_version: FormatVersion<1>,
    /// The result in a few sentences.
    pub summary: Vec<String>,
    /// The program and its subcommand.
    pub command: String,
    /// The arguments that determine the runs.
    pub arguments: String,
    /// Where the cells have run.
    pub backend: Backend,
    /// The names of the faults.
    pub faults: Vec<String>,
    /// The number of cells in the whole sweep.
    pub size: usize,
    /// Why not all of them have run.
    pub left_out_by: BTreeSet<String>,
    /// The known differences from Kubernetes that any cell has touched.
    #[serde(default)]
    pub differences: BTreeSet<String>,
    /// The shards in this result.
    #[serde(flatten)]
    pub series: Series,
    /// One grid for each arm of the scenario.
    pub updates: Vec<Grid>,
}

/// The results for one update.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Grid {
    /// The name of the arm.
    pub name: String,
    /// The Service that got requests.
    pub service: Option<String>,
    /// The result of the run without faults.
    pub without_faults: Finding,
    /// The writes of that run. IDs and maps number them from 1.
    pub steps: Vec<Step>,
    /// The runs with faults.
    pub cells: Vec<Cell>,
}

/// One run with faults.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Cell {
    /// The value of `--cell`, such as `deployment/kill-node@4`.
    pub id: String,
    /// One fault or two.
    pub strikes: Vec<Strike>,
    /// What happened.
    #[serde(flatten)]
    pub finding: Finding,
    /// The command that repeats the run.
    pub replay: String,
}

impl Map {
    /// Adds the result of a run.
    pub fn add(&mut self, update: usize, strikes: Vec<Strike>, finding: Finding) {
        let parts: Vec<String> =
            strikes.iter().map(|strike| format!("{}@{}", self.faults[strike.fault], strike.step + 1)).collect();
        let id = format!("{}/{}", self.updates[update].name, parts.join("+"));
        let replay = self.replay(&id, if self.backend == Backend::Processes { "--backend processes" } else { "" });
        self.updates[update].cells.push(Cell { id, strikes, finding, replay });
    }

    /// Returns the update and the strikes of the cell with this ID.
    pub fn find(&self, id: &str) -> Result<(usize, Vec<Strike>), String> {
        let (name, parts) = id.split_once('/').unwrap_or((id, ""));
        let names: Vec<&str> = self.updates.iter().map(|grid| grid.name.as_str()).collect();
        let update = names
            .iter()
            .position(|known| *known == name)
            .ok_or_else(|| format!("a cell starts with the name of an update: {}", names.join(", ")))?;
        let steps = self.updates[update].steps.len();
        let strike = |part: &str| {
            let (fault, step) = part.split_once('@')?;
            let step = step.parse::<usize>().ok()?.checked_sub(1).filter(|step| *step < steps)?;
            Some(Strike { step, fault: self.faults.iter().position(|known| known == fault)? })
        };
        let strikes = parts.split_terminator('+').map(strike).collect::<Option<_>>();
        Ok((
            update,
            strikes.ok_or_else(|| {
                format!(
                    "a cell is {name}/FAULT@STEP, with a step from 1 to {steps} and one of {}",
                    self.faults.join(", ")
                )
            })?,
        ))
    }

    /// Returns the command that repeats a cell, with further flags.
    #[must_use]
    pub fn replay(&self, id: &str, flags: &str) -> String {
        let words = [&self.command, "--cell", id, flags, &self.arguments];
        words.into_iter().filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
    }

    /// Adds the results of another shard.
    pub fn merge(&mut self, other: Self) -> Result<(), MergeError> {
        let identity = |map: &Self| {
            let steps: Vec<_> =
                map.updates.iter().flat_map(|grid| &grid.steps).map(|step| step.position.clone()).collect();
            (map.arguments.clone(), map.backend, map.size, steps)
        };
        if identity(self) != identity(&other) {
            return Err(MergeError::OtherInputs);
        }
        self.series.merge(&other.series)?;
        self.left_out_by.extend(other.left_out_by);
        self.differences.extend(other.differences);
        self.updates.iter_mut().zip(other.updates).for_each(|(own, other)| own.cells.extend(other.cells));
        Ok(())
    }

    /// Returns all cells.
    pub fn cells(&self) -> impl Iterator<Item = &Cell> {
        self.updates.iter().flat_map(|grid| &grid.cells)
    }

    /// Sorts the cells, and writes the summary.
    pub fn conclude(&mut self) {
        self.updates.iter_mut().for_each(|grid| grid.cells.order_by(|one, other| one.strikes.cmp(&other.strikes)));
        let has = |outcome| self.cells().any(|cell| cell.finding.outcome == outcome);
        let mut summary = vec![self.compare("is left half done", |finding| finding.outcome == Outcome::HalfDone)];
        summary.push(match self.updates.iter().any(|grid| grid.service.is_some()) {
            true => self.compare("loses requests", |finding| {
                finding.failed_requests > 0 || finding.outcome == Outcome::LostRequests
            }),
            false => "No requests were sent.".to_owned(),
        });
        for (outcome, verb) in [
            (Outcome::Violation, "breaks an invariant"),
            (Outcome::TwoLeaders, "is harmed by a deposed leader"),
            (Outcome::Unmet, "misses an expectation"),
            (Outcome::Inconclusive, "is inconclusive"),
        ] {
            summary.extend(has(outcome).then(|| self.compare(verb, |finding| finding.outcome == outcome)));
        }
        summary.extend(
            (!has(Outcome::Violation) && !has(Outcome::TwoLeaders)).then(|| "No invariant was broken.".to_owned()),
        );
        let misses = self.cells().filter(|cell| cell.finding.missed_faults > 0).count();
        summary.extend(
            (misses > 0)
                .then(|| format!("At {misses} of {} points, a fault found nothing to hit.", self.cells().count())),
        );
        let left_out = self.size.saturating_sub(self.cells().count());
        if left_out > 0 {
            let causes: Vec<String> =
                self.series.missing().into_iter().chain(self.left_out_by.iter().cloned()).collect();
            summary.push(format!("{left_out} of {} cells were left out, at random: {}.", self.size, causes.join(", ")));
        }
        self.summary = summary;
    }

    /// Returns the worst verdict of all runs. A sweep in which no fault took effect proves nothing.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        let has_hit = self.cells().any(|cell| cell.finding.missed_faults < cell.strikes.len());
        let findings =
            self.cells().map(|cell| &cell.finding).chain(self.updates.iter().map(|grid| &grid.without_faults));
        findings
            .map(|finding| finding.outcome.verdict())
            .fold(if has_hit { Verdict::Pass } else { Verdict::Inconclusive }, Verdict::max)
    }

    /// Returns each cell as a test case.
    #[must_use]
    pub fn test_cases(&self) -> Vec<Summary> {
        let case = |Cell { id, finding, replay, .. }: &Cell| {
            let outcome = finding.outcome.verdict();
            let text = format!("{}: {}\n{replay}", finding.outcome.legend().1, finding.detail);
            let reasons = Vec::from_iter((outcome != Verdict::Pass).then_some(Reason { outcome, text }));
            Summary { scenario: id.clone(), seconds: 0.0, outcome, reasons, section: String::new(), series: None }
        };
        self.cells().map(case).collect()
    }

    fn compare(&self, verb: &str, counts: impl Fn(&Finding) -> bool) -> String {
        let clause = |(index, grid): (usize, &Grid)| {
            let count = grid.cells.iter().filter(|cell| counts(&cell.finding)).count();
            let share =
                format!("{} of {}", if count == 0 { "none".to_owned() } else { count.to_string() }, grid.cells.len());
            if index == 0 {
                format!("`{}` {verb} at {share} points", grid.name)
            } else {
                format!("`{}` at {share}", grid.name)
            }
        };
        self.updates.iter().enumerate().map(clause).collect::<Vec<_>>().join(", ") + "."
    }
}

impl Grid {
    /// Returns the cell to show at each place. Of the pairs that start there, that is the worst.
    #[must_use]
    pub fn shown(&self) -> BTreeMap<Strike, &Cell> {
        let mut shown: BTreeMap<Strike, &Cell> = BTreeMap::new();
        for (first, cell) in self.cells.iter().filter_map(|cell| Some((*cell.strikes.first()?, cell))) {
            if shown.get(&first).is_none_or(|worst| worst.finding.outcome < cell.finding.outcome) {
                shown.insert(first, cell);
            }
        }
        shown
    }

    /// Returns what a reader of the grid must know.
    #[must_use]
    pub fn remarks(&self) -> Vec<String> {
        let Finding { outcome, detail, .. } = &self.without_faults;
        let usual = (*outcome > Outcome::Finished)
            .then(|| format!("Even the run without faults {}: {detail}", outcome.legend().1));
        let has_pairs = self.cells.iter().any(|cell| cell.strikes.len() > 1);
        usual
            .into_iter()
            .chain(has_pairs.then(|| "Each place shows the worst pair of faults that starts there.".to_owned()))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use schemars::generate::SchemaSettings;

    #[test]
    fn schema_is_current() {
        let mut schema =
            SchemaSettings::draft2020_12().for_serialize().into_generator().into_root_schema_for::<super::Map>();
        schema.insert("title".to_owned(), "Output of squall chaos sweep -o json".into());
        let text = serde_json::to_string_pretty(&schema).unwrap() + "\n";
        expect_test::expect_file!["../../../../docs/reference/schemas/sweep-result.json"].assert_eq(&text);
    }
}
