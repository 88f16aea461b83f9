//! Runs the scenarios of a sweep. In a simulation, the runs of an update share a checkpoint after its setup.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZero;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use futures_util::future::join_all;
use squall_lab::objects::assigned_fields;
use squall_lab::runner::{
    self, Backend, Capacity, Checkpoints, ClientOptions, Observer, Record, RunOptions, Slot, Stage,
};
use squall_lab::series::Series;
use squall_server::flags::ClientAccess;
use tempfile::TempDir;

use crate::cell::{Afterwards, Finding};
use crate::inputs;
use crate::map::{Grid, Map};
use crate::plan::Strike;
use crate::remedy;
use crate::row::{self, ClientKind, Row};
use crate::secrets::Secrets;
use crate::step::{Step, Writes};
use crate::story::Baseline;
use crate::update::{Size, Stages, Update};

/// The kinds of cluster that the standard rows need.
const CLUSTERS_PER_UPDATE: usize = 5;
/// How far a simulation may trail the clock of its program. Up to that, the program only sees slow responses.
const MAX_LAG: Duration = Duration::from_secs(2);
/// How often a run that trails it further is repeated.
const MAX_REPEATS: usize = 3;
/// The most cells for each CPU that may wait at once: in a simulation, and on real processes.
const WAITING_SIMULATIONS: usize = 32;
const WAITING_CLUSTERS: usize = 8;

/// What determines the runs of a sweep, apart from its updates.
pub struct Settings {
    /// The program and its subcommand, for the commands that repeat a cell.
    pub command: String,
    /// The arguments of those commands.
    pub arguments: Vec<String>,
    /// The shard that runs.
    pub series: Series,
    /// Where the cells run. The default is a simulation, unless a pod runs a real program.
    pub backend: Option<Backend>,
    /// The seed of the simulations, and of the order of the cells.
    pub seed: u64,
    /// The mutant to enable.
    pub mutant: Option<String>,
    /// What a program may use outside its sandbox.
    pub access: ClientAccess,
    /// The rows, if not the standard ones.
    pub faults: Vec<String>,
    /// How long the faults last, if not as long as usual.
    pub duration: Option<Duration>,
    /// Which writes are steps.
    pub writes: Writes,
    /// Where requests go.
    pub requests: Requests,
    /// The time limit of the update, if the user has set one.
    pub timeout: Option<Duration>,
    /// The kinds and fields that are not compared.
    pub ignored: Vec<String>,
    /// The secret values on the command line.
    pub secrets: Secrets,
}

/// Which Services get requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Requests {
    /// Those of the scenario's own `load` steps.
    OfScenario,
    /// Those of the workloads that the update changes.
    ChangedWorkloads,
    /// The one with this name, as `NAME` or `NAME.NAMESPACE`.
    Service(String),
}

/// What the runs of a sweep have in common.
pub struct Sweeper {
    pub(crate) options: RunOptions,
    pub(crate) capacity: Capacity,
    pub(crate) rows: Vec<Row>,
    pub(crate) client: ClientKind,
    pub(crate) secrets: Secrets,
    pub(crate) size: Size,
    pub(crate) updates: Vec<Recorded>,
    checkpoints: Checkpoints,
}

/// An update, and what it does without faults.
pub(crate) struct Recorded {
    pub update: Update,
    pub steps: Vec<Step>,
    pub baseline: Baseline,
}

/// The error for an update whose pods turn out to have real programs.
#[derive(Debug, thiserror::Error)]
#[error("the update cannot run in a simulation: {0}")]
pub(crate) struct NeedsProcesses(pub String);

/// The run of one cell.
pub struct CellRun {
    /// Its result.
    pub finding: Finding,
    /// What the lab has recorded, with secrets masked.
    pub record: Record,
    /// The directory of its cluster.
    pub dir: TempDir,
}

impl Sweeper {
    /// Runs each update without faults. Also returns the map, which has no cells yet. `dir` must outlive the sweeper.
    pub async fn prepare(mut updates: Vec<Update>, settings: &Settings, dir: &Path) -> anyhow::Result<(Self, Map)> {
        let dir = &dir.canonicalize()?;
        let mut client = inputs::copy(&mut updates, dir, settings.access.clone())?;
        client.access.allow_path.extend(remedy::provide(&updates, dir)?);
        let record = async |backend| Self::record_all(&updates, settings, backend, client.clone(), dir).await;
        let (sweeper, grids) = match record(settings.backend.unwrap_or(Backend::Simulation)).await {
            Err(error) if error.is::<NeedsProcesses>() && settings.backend.is_none() => {
                record(Backend::Processes).await
            }
            recorded => recorded,
        }?;
        let map = Map {
            format_version: Default::default(),
            summary: Vec::new(),
            command: settings.command.clone(),
            arguments: sweeper.secrets.mask_command(&settings.arguments),
            backend: sweeper.options.backend,
            faults: sweeper.rows.iter().map(|row| row.name.clone()).collect(),
            size: 0,
            left_out_by: BTreeSet::new(),
            interrupted: false,
            differences: BTreeSet::new(),
            ignored: settings.ignored.iter().cloned().chain(assigned_fields()).collect(),
            series: settings.series.clone(),
            updates: grids,
        };
        Ok((sweeper, map))
    }

    /// Ends the checkpoints.
    pub async fn close(self) {
        self.checkpoints.close().await;
    }

    /// Runs each update without faults, for cells on this backend.
    async fn record_all(
        updates: &[Update],
        settings: &Settings,
        backend: Backend,
        client: ClientOptions,
        dir: &Path,
    ) -> anyhow::Result<(Self, Vec<Grid>)> {
        let obstacle = updates.iter().find_map(|it| it.with(&[], Size::Full)[1].needs_processes_beside_clients());
        // The steps of Squall's own commands come from a simulation, so that a cell has the same ID on both backends.
        let has_programs = obstacle.is_some() || client.files.is_some();
        if let Some(reason) = obstacle.filter(|_| backend == Backend::Simulation) {
            bail!(NeedsProcesses(settings.secrets.mask(&reason)));
        }
        if has_programs {
            squall_platform::linux::require("a sweep of a real program")?;
        }
        let first_backend = if has_programs { backend } else { Backend::Simulation };
        let mut sweeper = Self::new(updates, settings, backend, client, dir)?;
        let mut grids = Vec::new();
        for update in updates.iter().cloned() {
            let operation = format!("running {} without faults", update.name);
            let grid = sweeper.record(update, settings, first_backend).await;
            grids.push(grid.map_err(|error| match error.downcast() {
                Ok(NeedsProcesses(reason)) => anyhow!(NeedsProcesses(sweeper.secrets.mask(&reason))),
                Err(error) => anyhow!(sweeper.secrets.mask(&format!("{operation}: {error:#}"))),
            })?);
        }
        Ok((sweeper, grids))
    }

    fn new(
        updates: &[Update],
        settings: &Settings,
        backend: Backend,
        client_options: ClientOptions,
        dir: &Path,
    ) -> anyhow::Result<Self> {
        let is_program = updates.iter().any(|update| update.client_kind() == ClientKind::Program);
        let client = if is_program { ClientKind::Program } else { ClientKind::Commands };
        // The number of status writes depends on the cluster, and a mutant may need any part of it.
        let is_lean = updates.iter().all(|update| update.setup.cluster.lean);
        let is_reduced = is_lean && settings.mutant.is_none() && settings.writes == Writes::Decisions;
        let size = if is_reduced { Size::Needed } else { Size::Full };
        let cpus = std::thread::available_parallelism().map_or(1, NonZero::get);
        let capacity = match (backend, client) {
            (Backend::Simulation, ClientKind::Program) => Capacity::new(2 * cpus, WAITING_SIMULATIONS * cpus),
            (Backend::Simulation, ClientKind::Commands) => Capacity::new(cpus, cpus),
            (Backend::Processes, ClientKind::Program) if size == Size::Needed => {
                Capacity::new(cpus, WAITING_CLUSTERS * cpus)
            }
            (Backend::Processes, _) => Capacity::new(1, 1),
        };
        let defaults = row::defaults(client, updates.first().map_or(Afterwards::Repeat, |update| update.afterwards));
        Ok(Self {
            options: RunOptions {
                backend,
                seed: settings.seed,
                client: client_options,
                ..RunOptions::new(client.timing(), settings.mutant.clone(), dir.to_owned())
            },
            rows: row::select(&settings.faults, &defaults, settings.duration, client).map_err(anyhow::Error::msg)?,
            secrets: settings.secrets.clone(),
            updates: Vec::new(),
            checkpoints: Checkpoints::new(dir, capacity.ceiling()).keeping(updates.len() * CLUSTERS_PER_UPDATE),
            capacity,
            client,
            size,
        })
    }

    /// Installs the old version on each kind of cluster that these cells need. Otherwise the cells would gather behind an
    /// installation that waits, and then all start at once.
    pub(crate) async fn install(&self, cells: impl Iterator<Item = (usize, Vec<Strike>)>) {
        if self.options.backend == Backend::Simulation && self.client == ClientKind::Program {
            let faults = |strikes: &[Strike]| Vec::from_iter(strikes.iter().map(|strike| strike.fault));
            let kinds: BTreeMap<_, _> = cells.map(|(update, it)| ((update, faults(&it)), (update, it))).collect();
            let install = async |(update, strikes): (usize, Vec<Strike>)| {
                let [scenario, _] = self.stages(update, &strikes);
                let _slot = self.capacity.admit().await;
                // The cells report any failure.
                drop(self.checkpoints.prepare(&[Stage { scenario, files: Vec::new() }], &self.options).await);
            };
            join_all(kinds.into_values().map(install)).await;
        }
    }

    /// Runs a cell of an update, and judges it by what that update does without faults.
    pub(crate) async fn run_cell(&self, update: usize, stages: Stages, slot: Slot<'_>) -> anyhow::Result<CellRun> {
        let (mut record, dir) = self.run_in(slot, stages, &self.options).await?;
        let stopped = record.arms.first().and_then(|arm| arm.stopped.as_ref());
        if let Some(problem) = stopped.filter(|_| self.options.client.files.is_some() && record.client.is_none()) {
            bail!("the update has not run: {problem}");
        }
        let baseline = &self.updates[update].baseline;
        let secrets = self.secrets.with_objects_of(&record);
        let finding = Finding::of(&record, Some(baseline), &secrets);
        secrets.mask_record(&mut record);
        Ok(CellRun { finding, record, dir })
    }

    /// Returns the number of requests that a run without any update loses.
    pub(crate) async fn loss_of(&self, stages: Stages) -> anyhow::Result<usize> {
        let (record, _dir) = self.run(stages, &self.options).await?;
        Ok(Finding::of(&record, None, &self.secrets).failed_requests)
    }

    pub(crate) fn stages(&self, update: usize, strikes: &[Strike]) -> Stages {
        self.updates[update].update.with(&self.places(update, strikes), self.size)
    }

    /// Returns the result of a cell that could not be run.
    pub(crate) fn finding_of(&self, error: &anyhow::Error) -> Finding {
        Finding::of_error(self.secrets.mask(&format!("{error:#}")))
    }

    /// Returns the row and the step of each strike.
    pub(crate) fn places(&self, update: usize, strikes: &[Strike]) -> Vec<(&Row, &Step)> {
        strikes.iter().map(|it| (&self.rows[it.fault], &self.updates[update].steps[it.step])).collect()
    }

    pub(crate) async fn run(&self, stages: Stages, options: &RunOptions) -> anyhow::Result<(Record, TempDir)> {
        self.run_in(self.capacity.admit().await, stages, options).await
    }

    /// Runs a scenario, and repeats it with fewer neighbors while its simulation falls behind the real clock.
    async fn run_in(
        &self,
        mut slot: Slot<'_>,
        stages: Stages,
        options: &RunOptions,
    ) -> anyhow::Result<(Record, TempDir)> {
        let stages = stages.map(|scenario| Stage { scenario, files: Vec::new() });
        let mut repeats = 0..MAX_REPEATS;
        loop {
            // An abandoned simulator may still write here, until `close` has waited for it. Its files then go with the parent.
            let dir = tempfile::tempdir_in(&self.options.dir).context("creating a temporary directory")?;
            let options = RunOptions { dir: dir.path().to_owned(), ..options.clone() };
            let record = match options.backend {
                Backend::Processes => runner::run(&stages[1].scenario, &options, Observer::for_notes(|_| {})).await?,
                Backend::Simulation => self.checkpoints.run(&stages, &options).await?,
            };
            let Some(lag) = record.client.as_ref().map(|client| client.lag).filter(|lag| *lag > MAX_LAG) else {
                slot.finish();
                return Ok((record, dir));
            };
            ensure!(
                repeats.next().is_some(),
                "this machine was too busy: the simulation fell {lag:.1?} behind the clock of the program"
            );
            slot = slot.with_fewer_neighbors().await;
        }
    }
}
