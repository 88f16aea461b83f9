//! The result of a sweep: for each update, a grid with its steps across and the faults down.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_collections::Order;
use squall_lab::report::Summary;
use squall_lab::runner::Backend;
use squall_lab::scenario::command_line;
use squall_lab::series::{FormatVersion, MergeError, Series};
use squall_lab::tap::Position;
use squall_referee::verdict::{Outcome as Verdict, Reason};

use crate::cell::{Finding, Outcome};
use crate::mark::{FailOn, Mark};
use crate::plan::Strike;
use crate::step::Step;

/// What the reports say about an interrupted sweep.
const INTERRUPTED: &str = "The sweep was interrupted, so it cannot pass.";
const NO_HIT: &str = "No fault found anything to hit, so the sweep proves nothing.";
/// How many of the volatile fields a remark names.
const MAX_VOLATILE: usize = 3;
/// How an entry of `leftOutBy` starts in an interrupted result that lacks the field `interrupted`.
const STORED_INTERRUPTION: &str = "interrupted by ";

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
    /// Whether a signal has stopped the sweep, or one of its shards. Such a sweep cannot pass.
    #[serde(default)]
    pub interrupted: bool,
    /// The known differences from Kubernetes that any cell has touched.
    #[serde(default)]
    pub differences: BTreeSet<String>,
    /// The fields that are not compared: those that the cluster assigns, and those that the user has named.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ignored: Vec<String>,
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
    /// The first Service that got requests.
    pub service: Option<String>,
    /// The other Services that got requests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_services: Vec<String>,
    /// What the sweep could not examine.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub limits: Vec<String>,
    /// The fields on which runs without faults disagree. Only whether they change is compared.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub volatile: Vec<String>,
    /// The requests that a fault loses without any update, by its name. Only faults that lost requests are tried so.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub without_update: BTreeMap<String, usize>,
    /// The result of the run without faults.
    pub without_faults: Finding,
    /// The writes of that run. IDs and maps number them from 1.
    pub steps: Vec<Step>,
    /// The runs with faults.
    pub cells: Vec<Cell>,
    /// The command with which some cells have run again, as the remedy for a pending Helm release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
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
    /// What happened with the remedy of the update, if that was tried.
    #[serde(default, rename = "withRemedy", skip_serializing_if = "Option::is_none")]
    pub with_remedy: Option<Finding>,
}

impl Map {
    /// Reads the result of this or an earlier release.
    pub fn from_json(text: &[u8]) -> serde_json::Result<Self> {
        let mut map: Self = serde_json::from_slice(text)?;
        map.interrupted |= map.left_out_by.iter().any(|cause| cause.starts_with(STORED_INTERRUPTION));
        Ok(map)
    }

    /// Adds the result of a run.
    pub fn add(&mut self, update: usize, strikes: Vec<Strike>, finding: Finding) {
        let parts: Vec<String> =
            strikes.iter().map(|strike| format!("{}@{}", self.faults[strike.fault], strike.step + 1)).collect();
        let id = format!("{}/{}", self.updates[update].name, parts.join("+"));
        let replay = self.replay(&id, if self.backend == Backend::Processes { "--backend processes" } else { "" });
        self.updates[update].cells.push(Cell { id, strikes, finding, replay, with_remedy: None });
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
        let words = [&self.command, "--cell", &command_line::join(&[id.to_owned()]), flags, &self.arguments];
        words.into_iter().filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
    }

    /// Adds the results of another shard. Its steps are matched by their writes, because the controllers may need a step
    /// more or less in the run of a program.
    pub fn merge(&mut self, other: Self) -> Result<(), MergeError> {
        let identity = |map: &Self| {
            let of_client = |grid: &Grid| -> BTreeSet<Position> {
                grid.steps.iter().filter(|step| step.by_client).map(|step| step.position.clone()).collect()
            };
            (map.arguments.clone(), map.backend, map.faults.clone(), Vec::from_iter(map.updates.iter().map(of_client)))
        };
        if identity(self) != identity(&other) {
            return Err(MergeError::OtherInputs);
        }
        self.series.merge(&other.series)?;
        self.left_out_by.extend(other.left_out_by);
        self.interrupted |= other.interrupted;
        self.differences.extend(other.differences);
        for (update, grid) in other.updates.into_iter().enumerate() {
            let own = &mut self.updates[update];
            own.without_update.extend(grid.without_update);
            own.remedy = own.remedy.take().or(grid.remedy);
            let columns = Vec::from_iter(grid.steps.into_iter().map(|step| own.column_of(step)));
            if columns.len() != own.steps.len() || !columns.iter().copied().eq(0..columns.len()) {
                self.left_out_by.insert("the controllers took other steps in some shards".to_owned());
            }
            let known: BTreeSet<Vec<Strike>> = own.cells.iter().map(|cell| cell.strikes.clone()).collect();
            for cell in grid.cells {
                let moved = |it: &Strike| Some(Strike { step: *columns.get(it.step)?, fault: it.fault });
                let valid = cell.strikes.iter().map(|it| moved(it).filter(|it| it.fault < self.faults.len()));
                match valid.collect::<Option<Vec<Strike>>>().ok_or(MergeError::OtherInputs)? {
                    strikes if strikes == cell.strikes && !known.contains(&strikes) => {
                        self.updates[update].cells.push(cell);
                    }
                    strikes if known.contains(&strikes) => self.updates[update].keep_worse(&strikes, cell),
                    strikes => {
                        self.add(update, strikes, cell.finding);
                        self.updates[update]
                            .cells
                            .last_mut()
                            .into_iter()
                            .for_each(|it| it.with_remedy.clone_from(&cell.with_remedy));
                    }
                }
            }
        }
        self.size = self.size.max(other.size).max(self.cells().count());
        Ok(())
    }

    /// Returns all cells.
    pub fn cells(&self) -> impl Iterator<Item = &Cell> {
        self.updates.iter().flat_map(|grid| &grid.cells)
    }

    /// Sorts the cells, and writes the summary.
    pub fn conclude(&mut self) {
        self.updates.iter_mut().for_each(|grid| grid.cells.order_by(|one, other| one.strikes.cmp(&other.strikes)));
        self.summary = crate::summary::sentences(self);
    }

    /// Returns the requests that the faults of a cell and the update lose separately.
    #[must_use]
    pub fn usual_loss(&self, grid: &Grid, cell: &Cell) -> usize {
        let names = cell.strikes.iter().filter_map(|strike| self.faults.get(strike.fault));
        names.filter_map(|name| grid.without_update.get(name)).sum::<usize>() + grid.without_faults.failed_requests
    }

    /// Returns what the map shows for a cell.
    #[must_use]
    pub fn mark(&self, grid: &Grid, cell: &Cell) -> Mark {
        Mark::of(&cell.finding, self.usual_loss(grid, cell))
    }

    /// Returns the marks of all cells.
    #[must_use]
    pub fn marks(&self) -> BTreeSet<Mark> {
        self.updates.iter().flat_map(|grid| grid.cells.iter().map(|cell| self.mark(grid, cell))).collect()
    }

    /// Returns the rows of a grid whose cells differ, and the others by their only mark.
    #[must_use]
    pub fn folded(&self, grid: &Grid) -> (Vec<usize>, BTreeMap<Mark, Vec<usize>>) {
        let mut marks: BTreeMap<usize, BTreeSet<Mark>> = BTreeMap::new();
        for (strike, (mark, _)) in self.shown(grid) {
            marks.entry(strike.fault).or_default().insert(mark);
        }
        let (mut varying, mut uniform) = (Vec::new(), BTreeMap::<Mark, Vec<usize>>::new());
        for (fault, marks) in marks.into_iter().filter(|(fault, _)| *fault < self.faults.len()) {
            match marks.first().filter(|_| marks.len() == 1) {
                Some(only) => uniform.entry(*only).or_default().push(fault),
                None => varying.push(fault),
            }
        }
        (varying, uniform)
    }

    /// Returns what the folded rows have in common, as in "o at each step".
    #[must_use]
    pub fn label_of_folded(&self, mark: Mark) -> String {
        format!("{} at each {}", mark.legend().0, if self.cells().count() == self.size { "step" } else { "step tried" })
    }

    /// Returns the cell to show at each place. Of the pairs that start there, that is the worst.
    #[must_use]
    pub fn shown<'a>(&self, grid: &'a Grid) -> BTreeMap<Strike, (Mark, &'a Cell)> {
        let mut shown: BTreeMap<Strike, (Mark, &Cell)> = BTreeMap::new();
        for (first, cell) in grid.cells.iter().filter_map(|cell| Some((*cell.strikes.first()?, cell))) {
            let mark = self.mark(grid, cell);
            if shown.get(&first).is_none_or(|(worst, _)| *worst < mark) {
                shown.insert(first, (mark, cell));
            }
        }
        shown
    }

    /// Says how many requests each fault has lost, if any, and why the update loses some by itself.
    #[must_use]
    pub fn losses(&self, grid: &Grid) -> Vec<(&str, String)> {
        let of_row = |(fault, name): (usize, &'_ String)| {
            let cells = grid.cells.iter().filter(|cell| cell.strikes.first().is_some_and(|it| it.fault == fault));
            let counts: BTreeSet<usize> = cells.map(|cell| cell.finding.failed_requests).collect();
            let (least, most) = counts.first().zip(counts.last().filter(|most| **most > 0))?;
            let range = if least == most { most.to_string() } else { format!("{least} to {most}") };
            let alone = grid.without_update.get(name).map(|count| format!(", and {count} without any update"));
            Some((self.faults[fault].as_str(), range + &alone.unwrap_or_default()))
        };
        let usual = grid.without_faults.has_loss().then(|| ("no fault", grid.without_faults.detail.clone()));
        usual.into_iter().chain(self.faults.iter().enumerate().filter_map(of_row)).collect()
    }

    /// Returns what decides the exit code: each cell, each update that does not pass without faults, and a further,
    /// inconclusive case if the sweep was interrupted or no fault took effect.
    #[must_use]
    pub fn test_cases(&self, fail_on: &[FailOn]) -> Vec<Summary> {
        let usual = self.updates.iter().map(|Grid { name, without_faults, .. }| {
            test_case(&format!("{name}/without faults"), without_faults, without_faults.failed_requests, fail_on)
        });
        let cells = self.updates.iter().flat_map(|grid| {
            grid.cells.iter().map(move |cell| {
                let mut case = test_case(&cell.id, &cell.finding, self.usual_loss(grid, cell), fail_on);
                case.reasons.iter_mut().for_each(|reason| reason.text.extend(["\n", &cell.replay]));
                case
            })
        });
        let doubt = self.doubt().map(|text| Summary::incomplete(text.to_owned()));
        cells.chain(usual.filter(|case| case.outcome != Verdict::Pass)).chain(doubt).collect()
    }

    /// Returns why the sweep cannot pass, whatever its cells show.
    pub(crate) fn doubt(&self) -> Option<&'static str> {
        let has_hit = self.cells().any(|cell| cell.finding.missed_faults < cell.strikes.len());
        if self.interrupted { Some(INTERRUPTED) } else { (!has_hit).then_some(NO_HIT) }
    }
}

/// Returns the verdict on one run. `fail_on` can only excuse a degraded one, and excuses nothing if it is empty.
#[must_use]
pub fn test_case(name: &str, finding: &Finding, usual_loss: usize, fail_on: &[FailOn]) -> Summary {
    let is_chosen = fail_on.is_empty() || fail_on.iter().any(|result| result.matches(finding, usual_loss));
    let outcome = match finding.outcome.verdict() {
        Verdict::Degraded if !is_chosen => Verdict::Pass,
        other => other,
    };
    let text = format!("{}: {}", Mark::of(finding, usual_loss).legend().1, finding.explanation());
    let reasons = Vec::from_iter((finding.outcome.verdict() != Verdict::Pass).then_some(Reason { outcome, text }));
    Summary { scenario: name.to_owned(), seconds: 0.0, outcome, reasons, section: String::new(), series: None }
}

impl Grid {
    /// Returns the index of the step with the same write, which is added if it is missing.
    fn column_of(&mut self, step: Step) -> usize {
        self.steps.iter().position(|own| own.position == step.position).unwrap_or_else(|| {
            self.steps.push(step);
            self.steps.len() - 1
        })
    }

    /// Takes the result of another run of a cell, if it is worse.
    fn keep_worse(&mut self, strikes: &[Strike], other: Cell) {
        let is_better =
            |cell: &&mut Cell| cell.strikes == strikes && Mark::of(&cell.finding, 0) < Mark::of(&other.finding, 0);
        if let Some(cell) = self.cells.iter_mut().find(is_better) {
            (cell.finding, cell.with_remedy) = (other.finding, other.with_remedy);
        }
    }

    /// Adds the results of the cells that have run again with the command of a remedy.
    pub(crate) fn add_trial(&mut self, command: String, findings: Vec<(Vec<Strike>, Finding)>) {
        let mut findings = BTreeMap::from_iter(findings);
        self.cells.iter_mut().for_each(|cell| cell.with_remedy = findings.remove(&cell.strikes));
        self.remedy = Some(command);
    }

    /// Returns what a reader of the grid must know.
    #[must_use]
    pub fn remarks(&self) -> Vec<String> {
        let usual = match &self.without_faults {
            Finding { outcome: Outcome::LostRequests, failed_requests: count @ 2.., .. } => {
                Some(format!("Even without faults, the update loses {count} requests; `squall test` finds the cause."))
            }
            finding => (finding.outcome > Outcome::Finished).then(|| {
                format!("Even without faults, the update {}: {}.", Mark::of(finding, 0).verb(), finding.detail)
            }),
        };
        let volatile = (!self.volatile.is_empty()).then(|| {
            let (count, examples) = (self.volatile.len(), &self.volatile[..self.volatile.len().min(MAX_VOLATILE)]);
            format!("Runs without faults differ in {count} fields, which only have to change: {}.", examples.join(", "))
        });
        let has_pairs = self.cells.iter().any(|cell| cell.strikes.len() > 1);
        usual
            .into_iter()
            .chain(self.limits.iter().cloned())
            .chain(volatile)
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
        expect_test::expect_file!["../../../docs/reference/schemas/sweep-result.json"].assert_eq(&text);
    }
}
