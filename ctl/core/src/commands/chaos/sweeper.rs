//! Runs the scenarios of a sweep. In a simulation, the runs of an update share a checkpoint after its setup.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZero;
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use futures_util::future::join_all;
use squall_cluster::own_name;
use squall_lab::runner::{
    self, Backend, Capacity, Checkpoints, ClientOptions, ClientRecord, Observer, Record, RunOptions, Slot, Stage,
    Write, Writer,
};
use squall_lab::scenario::{self, built_in};
use squall_lab::series::Series;
use squall_server::until_next_tick;
use squall_sweep::cell::{Afterwards, Baseline, Finding, Outcome};
use squall_sweep::goal::Goal;
use squall_sweep::map::{Grid, Map};
use squall_sweep::plan::Strike;
use squall_sweep::race;
use squall_sweep::row::{self, ClientKind, Row};
use squall_sweep::secrets::Secrets;
use squall_sweep::services::{self, MAX_SERVICES};
use squall_sweep::step::{self, Step, Writes};
use squall_sweep::update::{Size, Stages, Update};
use tempfile::TempDir;

use super::run::{DEFAULT_SEED, mutant_of};
use super::sweep_inputs;
use crate::cli::{Global, SweepArgs};
use crate::failure::Failure;
use crate::inputs::checksum;

/// The kinds of cluster that the standard rows need.
const CLUSTERS_PER_UPDATE: usize = 5;
/// A cell waits for a program, and then for the workloads, this many times as long as a run without faults took.
const PATIENCE_FACTOR: u32 = 4;
const MIN_PATIENCE: Duration = Duration::from_secs(60);
/// The workloads may also have to outwait the longest backoff of Kubernetes.
const MIN_SETTLE: Duration = Duration::from_secs(300);
/// How far a simulation may trail the clock of its program. Up to that, the program only sees slow responses.
const MAX_LAG: Duration = Duration::from_secs(2);
/// How often a run that trails it further is repeated.
const MAX_REPEATS: usize = 3;
/// The most cells for each CPU that may wait at once: in a simulation, and on real processes.
const WAITING_SIMULATIONS: usize = 32;
const WAITING_CLUSTERS: usize = 8;
/// How many of the fields that cannot be compared a map names.
const MAX_UNCOMPARED: usize = 3;
const UNSTABLE_ORDER: &str = "The program makes other writes if the cluster responds slowly. If it writes in parallel, its \
    steps can have other numbers in the next sweep.";
const SANDBOX_HINT: &str = "A program gets only a copy of this directory, the programs in PATH and its own cluster. To \
    give it more, see --allow-path, --allow-env and --allow-network.";

/// What the runs of a sweep have in common.
pub struct Sweeper {
    pub options: RunOptions,
    pub capacity: Capacity,
    pub rows: Vec<Row>,
    pub client: ClientKind,
    pub secrets: Secrets,
    size: Size,
    updates: Vec<Recorded>,
    checkpoints: Checkpoints,
    _files: TempDir,
}

/// An update, and what it does without faults.
struct Recorded {
    update: Update,
    steps: Vec<Step>,
    baseline: Baseline,
}

/// The error for an update whose pods turn out to have real programs.
#[derive(Debug, thiserror::Error)]
#[error("the update cannot run in a simulation: {0}")]
struct NeedsProcesses(String);

/// The run of one cell.
pub struct CellRun {
    pub finding: Finding,
    pub record: Record,
    pub dir: TempDir,
}

impl Sweeper {
    /// Runs each update without faults. Also returns the map, which has no cells yet.
    pub async fn prepare(args: &SweepArgs, global: &Global) -> Result<(Self, Map), Failure> {
        let mut recorded = Self::record_all(args, global, args.backend).await?;
        if recorded.is_err() && args.backend.is_none() {
            recorded = Self::record_all(args, global, Some(Backend::Processes)).await?;
        }
        let (sweeper, grids) =
            recorded.map_err(|error| Failure::error(sweep_inputs::secrets(args).mask(&error.to_string())))?;
        let arguments = sweep_inputs::arguments(args, global.namespace.as_deref());
        let selection = arguments.iter().cloned().chain(args.quick.then(|| "--quick".to_owned()));
        let map = Map {
            format_version: Default::default(),
            summary: Vec::new(),
            command: format!("{} chaos sweep", own_name()),
            arguments: sweep_inputs::masked_line(&arguments, &sweeper.secrets),
            backend: sweeper.options.backend,
            faults: sweeper.rows.iter().map(|row| row.name.clone()).collect(),
            size: 0,
            left_out_by: BTreeSet::new(),
            interrupted: false,
            differences: BTreeSet::new(),
            series: Series::new(checksum(&Vec::from_iter(selection)), args.shard),
            updates: grids,
        };
        Ok((sweeper, map))
    }

    /// Runs each update without faults, for cells on the `chosen` backend. The default is a simulation.
    async fn record_all(
        args: &SweepArgs,
        global: &Global,
        chosen: Option<Backend>,
    ) -> Result<Result<(Self, Vec<Grid>), NeedsProcesses>, Failure> {
        let files = tempfile::tempdir().map_err(Failure::error)?;
        built_in::unpack(files.path())?;
        let updates = sweep_inputs::updates(args, global, files.path()).await?;
        let obstacle = updates.iter().find_map(|it| it.with(&[], Size::Full)[1].needs_processes_beside_clients());
        let backend = match (chosen, &obstacle) {
            (Some(Backend::Processes), _) | (None, Some(_)) => Backend::Processes,
            (Some(Backend::Simulation), Some(reason)) => return Ok(Err(NeedsProcesses(reason.clone()))),
            (Some(Backend::Simulation) | None, None) => Backend::Simulation,
        };
        let mut sweeper = Self::new(args, &updates, backend, files)?;
        // The steps of Squall's own commands come from a simulation, so that a cell has the same ID on both backends.
        let has_programs = obstacle.is_some() || sweeper.options.client.files.is_some();
        if has_programs {
            crate::require_linux("a sweep of a real program")?;
        }
        let first_backend = if has_programs { backend } else { Backend::Simulation };
        let mut grids = Vec::new();
        for mut update in updates {
            update.set_timing(sweeper.client);
            let operation = format!("running {} without faults", update.name);
            match sweeper.record(update, args, first_backend).await.map_err(anyhow::Error::downcast) {
                Ok(grid) => grids.push(grid),
                Err(Ok(needs_processes)) => return Ok(Err(needs_processes)),
                Err(Err(error)) => {
                    return Err(Failure::error(sweeper.secrets.mask(&format!("{operation}: {error:#}"))));
                }
            }
        }
        Ok(Ok((sweeper, grids)))
    }

    fn new(args: &SweepArgs, updates: &[Update], backend: Backend, files: TempDir) -> Result<Self, Failure> {
        let setup = &updates.first().context("there is no update")?.setup;
        let has_program = |update: &Update| {
            let [_, whole] = update.with(&[], Size::Full);
            whole.arms.iter().flat_map(scenario::Arm::all_steps).any(|it| matches!(it, scenario::Step::Program(_)))
        };
        // Every cell copies this copy, so that an edit during the sweep changes nothing.
        let copy = files.path().canonicalize().map_err(Failure::error)?.join("working-directory");
        let copy = updates.iter().any(has_program).then_some(copy);
        copy.iter().try_for_each(|copy| runner::copy_directory(&setup.dir, copy))?;
        let is_program = updates.iter().any(|update| update.client_kind() == ClientKind::Program);
        let client = if is_program { ClientKind::Program } else { ClientKind::Commands };
        let mutant = mutant_of(setup, args.mutant.as_deref())?;
        // The number of status writes depends on the cluster, and a mutant may need any part of it.
        let size = if setup.cluster.lean && mutant.is_none() && !args.all_writes { Size::Needed } else { Size::Full };
        let cpus = std::thread::available_parallelism().map_or(1, NonZero::get);
        let capacity = match (backend, client) {
            (Backend::Simulation, ClientKind::Program) => Capacity::new(2 * cpus, WAITING_SIMULATIONS * cpus),
            (Backend::Simulation, ClientKind::Commands) => Capacity::new(cpus, cpus),
            (Backend::Processes, ClientKind::Program) if size == Size::Needed => {
                Capacity::new(cpus, WAITING_CLUSTERS * cpus)
            }
            (Backend::Processes, _) => Capacity::new(1, 1),
        };
        let checkpoints = Checkpoints::new(files.path(), capacity.ceiling());
        Ok(Self {
            capacity,
            options: RunOptions {
                backend,
                seed: args.seed.unwrap_or(DEFAULT_SEED),
                client: ClientOptions { access: sweep_inputs::access(args)?, files: copy },
                ..RunOptions::new(client.timing(), mutant, files.path().to_owned())
            },
            rows: row::select(&args.fault, args.duration, client).map_err(Failure::error)?,
            secrets: sweep_inputs::secrets(args),
            updates: Vec::new(),
            checkpoints: checkpoints.keeping(updates.len() * CLUSTERS_PER_UPDATE),
            client,
            size,
            _files: files,
        })
    }

    /// Installs the old version on each kind of cluster that these cells need. Otherwise the cells would gather behind an
    /// installation that waits, and then all start at once.
    pub async fn install(&self, cells: impl Iterator<Item = (usize, Vec<Strike>)>) {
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

    pub async fn run_cell(&self, update: usize, strikes: &[Strike], slot: Slot<'_>) -> anyhow::Result<CellRun> {
        let (mut record, dir) = self.run_in(slot, self.stages(update, strikes), &self.options).await?;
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

    /// Returns the number of requests that the fault of a row loses without any update.
    pub async fn loss_without_update(&self, update: usize, row: &Row) -> anyhow::Result<usize> {
        let (record, _dir) =
            self.run(self.updates[update].update.without_update(row, self.size), &self.options).await?;
        Ok(Finding::of(&record, None, &self.secrets).failed_requests)
    }

    /// Ends the checkpoints.
    pub async fn close(self) {
        self.checkpoints.close().await;
    }

    fn stages(&self, update: usize, strikes: &[Strike]) -> Stages {
        let Recorded { update, steps, .. } = &self.updates[update];
        let strikes = Vec::from_iter(strikes.iter().map(|it| (&self.rows[it.fault], &steps[it.step].position)));
        update.with(&strikes, self.size)
    }

    /// Runs an update twice. The first run shows which workloads change, and the two together what varies by chance.
    async fn record(&mut self, mut update: Update, args: &SweepArgs, backend: Backend) -> anyhow::Result<Grid> {
        let options = RunOptions { backend, ..self.options.clone() };
        let other_seed = RunOptions { seed: options.seed.wrapping_add(1), ..options.clone() };
        let (first, _) = self.run(update.without_faults(self.size), &other_seed).await?;
        let end = first.history.state_at(first.duration);
        if let Some(reason) = end.pods().find_map(scenario::real_pod).filter(|_| backend == Backend::Simulation) {
            bail!(NeedsProcesses(reason));
        }
        let other = self.check(&first)?;
        let has_programs = options.client.files.is_some();
        if has_programs {
            // A program may write the time in seconds, which must differ between the two runs.
            tokio::time::sleep(until_next_tick(Duration::from_secs(1), squall_platform::time::system_time())).await;
        }
        let mut limits = Vec::new();
        let mut services = match &args.service {
            Some(name) => vec![services::named(name, first.arms[0].namespace(), &first)],
            None if args.update.is_empty() => Vec::new(),
            None => services::of_changed_workloads(&first),
        };
        for service in services.split_off(services.len().min(MAX_SERVICES)) {
            limits.push(format!(
                "service/{service} got no requests, because only {MAX_SERVICES} Services do; see --service."
            ));
        }
        let size = if backend == Backend::Simulation && !has_programs { Size::Full } else { self.size };
        let (mut record, mut again, mut delayed) = loop {
            if !args.update.is_empty() {
                update.send_requests(&services);
            }
            let run = async || self.run(update.without_faults(size), &options).await.map(|(record, _)| record);
            // The loss of a program varies without another seed, and thus without another installation.
            let repeat = async { if has_programs && !services.is_empty() { run().await.map(Some) } else { Ok(None) } };
            let runs =
                tokio::try_join!(run(), repeat, self.delayed_writes(&update, writes_of_client(&first), &options))?;
            let mut loads = runs.0.arms.iter().skip(1).enumerate().filter(|_| args.service.is_none());
            let Some((index, problem)) = loads.find_map(|(index, arm)| Some((index, arm.stopped.as_ref()?))) else {
                break runs;
            };
            limits.push(format!("service/{} got no requests: {problem}.", services.remove(index)));
        };
        let client = self.check(&record)?;
        let mut without_faults = Finding::of(&record, None, &self.secrets);
        // A short loss can fall between two requests. Every cell that meets it would then blame its fault.
        if without_faults.outcome == Outcome::Finished
            && again.is_none()
            && !services.is_empty()
            && !args.update.is_empty()
        {
            again = Some(self.run(update.without_faults(size), &other_seed).await?.0);
        }
        let loss = |finding: &Finding| (finding.outcome, finding.failed_requests);
        let again = again.map(|record| Finding::of(&record, None, &self.secrets));
        if let Some(worse) = again.filter(|it| it.outcome == Outcome::LostRequests && loss(it) > loss(&without_faults))
        {
            without_faults = worse;
        }
        let count = writes_of_client(&record);
        let goal = Goal::new(&client, &other, &args.ignore);
        let uncompared = Vec::from_iter(goal.uncompared());
        if !uncompared.is_empty() {
            let (count, examples) = (uncompared.len(), uncompared[..uncompared.len().min(MAX_UNCOMPARED)].join(", "));
            limits.push(format!("Runs without faults differ in {count} places, which are not compared: {examples}."));
        }
        step::generalize(&mut record.writes, &first.writes);
        update.client.writes = Some(count);
        let mut waits = Vec::new();
        if self.client == ClientKind::Program {
            waits = race::waits(&record, &first);
            step::generalize(&mut delayed, &first.writes);
            if !race::sort(&mut record.writes, &delayed) && count > 1 {
                limits.push(UNSTABLE_ORDER.to_owned());
            }
        }
        let steps = step::of_run(&record, if args.all_writes { Writes::All } else { Writes::Decisions }, &waits);
        if self.client == ClientKind::Program && args.timeout.is_none() {
            let patience = record.duration.saturating_sub(client.from) * PATIENCE_FACTOR;
            // The cluster may take as long to recover from a fault as the fault lasts.
            let delay = self.rows.iter().filter_map(Row::length).max().unwrap_or_default().saturating_mul(2);
            update.client.within = patience.max(MIN_PATIENCE).saturating_add(delay);
            update.settle = Some(patience.max(MIN_SETTLE).saturating_add(delay));
        }
        let mut loaded = record.arms.iter().filter_map(|arm| Some(arm.load.as_ref()?.service.clone()));
        let grid = Grid {
            name: update.name.clone(),
            service: loaded.next(),
            other_services: loaded.collect(),
            limits: limits.iter().map(|text| self.secrets.mask(text)).collect(),
            without_update: BTreeMap::new(),
            without_faults,
            steps: steps.clone(),
            cells: Vec::new(),
        };
        let afterwards = match (&args.repair, args.no_repair) {
            (_, true) => Afterwards::Nothing,
            (Some(_), false) => Afterwards::Repair,
            (None, false) => Afterwards::Repeat,
        };
        self.updates.push(Recorded { update, steps, baseline: Baseline { writes: record.writes, goal, afterwards } });
        Ok(grid)
    }

    /// Returns the writes of the run that shows which of a program's `count` writes are parallel.
    async fn delayed_writes(&self, update: &Update, count: usize, options: &RunOptions) -> anyhow::Result<Vec<Write>> {
        if self.client == ClientKind::Commands || count < 2 {
            return Ok(Vec::new());
        }
        Ok(self.run(update.with_delayed_writes(count, self.size), options).await?.0.writes)
    }

    /// Fails unless a run without faults has updated this cluster. Also learns the values of its Secrets.
    fn check(&mut self, record: &Record) -> anyhow::Result<ClientRecord> {
        self.secrets = self.secrets.with_objects_of(record);
        let hint = self.options.client.files.as_ref().map(|_| format!("\n{SANDBOX_HINT}")).unwrap_or_default();
        if let Some(problem) = record.arms.iter().find_map(|arm| arm.stopped.as_ref()) {
            bail!("{problem}{hint}");
        }
        let client = record.client.clone().ok_or_else(|| anyhow!("the update has not run"))?;
        let Finding { outcome, detail, .. } = Finding::of(record, None, &self.secrets);
        if outcome != Outcome::Violation {
            if let Some(failure) = &client.first.failure {
                bail!("{failure}{hint}");
            }
            let has_settled = record.arms.iter().flat_map(|arm| &arm.expected).all(|result| result.instead.is_none());
            ensure!(has_settled && outcome != Outcome::Unmet, "{detail}");
        }
        ensure!(
            writes_of_client(record) > 0,
            "it wrote nothing to the cluster in its kubeconfig, so there is no step to break"
        );
        Ok(client)
    }

    async fn run(&self, stages: Stages, options: &RunOptions) -> anyhow::Result<(Record, TempDir)> {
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
            let dir = tempfile::tempdir().context("creating a temporary directory")?;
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

fn writes_of_client(record: &Record) -> usize {
    record.writes.iter().filter(|write| write.writer == Writer::Client).count()
}
