//! Runs the scenarios of a sweep. In a simulation, the runs of an update share one checkpoint after its setup.

use std::collections::BTreeSet;
use std::num::NonZero;

use anyhow::{Context, bail, ensure};
use squall_cluster::{TimingProfile, own_name};
use squall_lab::runner::{self, Backend, Checkpoints, NoteKind, Observer, Record, RunOptions, Stage, Write};
use squall_lab::scenario::{Scenario, built_in, command_line};
use squall_sweep::cell::{Finding, Outcome};
use squall_sweep::map::{Grid, Map};
use squall_sweep::plan::Strike;
use squall_sweep::row::{self, Row};
use squall_sweep::step::{self, Step, Writes};
use squall_sweep::subject::{Manifests, chapter};
use squall_sweep::update::Update;
use tempfile::TempDir;

use super::find;
use super::run::{DEFAULT_SEED, check_images_of, mutant_of, select_arm};
use crate::cli::SweepArgs;
use crate::failure::Failure;
use crate::inputs::checksum;
use squall_lab::series::Series;

/// What the runs of a sweep have in common.
pub struct Sweeper {
    pub options: RunOptions,
    pub parallelism: usize,
    rows: Vec<Row>,
    updates: Vec<Recorded>,
    checkpoints: Checkpoints,
    _files: TempDir,
}

/// An update, and what it does without faults.
struct Recorded {
    update: Update,
    steps: Vec<Step>,
    writes: Vec<Write>,
}

/// The run of one cell.
pub struct CellRun {
    pub finding: Finding,
    pub record: Record,
    pub dir: TempDir,
}

impl Sweeper {
    /// Runs each update without faults. Also returns the map, which has no cells yet.
    pub async fn prepare(args: &SweepArgs, namespace: Option<&str>) -> Result<(Self, Map), Failure> {
        let files = tempfile::tempdir().map_err(Failure::error)?;
        built_in::unpack(files.path())?;
        let scenario = scenario(args, namespace, &files)?;
        // The steps come from a simulation if possible, so that a cell has the same ID on both backends.
        let first_backend = match (scenario.needs_processes(), args.backend) {
            (None, _) => Backend::Simulation,
            (Some(_), Backend::Processes) => Backend::Processes,
            (Some(reason), Backend::Simulation) => {
                return Err(Failure::error(format!(
                    "the update cannot run in a simulation: {reason}; use --backend processes"
                )));
            }
        };
        let options = RunOptions::new(
            TimingProfile::Fast,
            mutant_of(&scenario, args.mutant.as_deref())?,
            files.path().to_owned(),
        );
        let cpus = std::thread::available_parallelism().map_or(1, NonZero::get);
        let mut sweeper = Self {
            options: RunOptions { backend: args.backend, seed: args.seed.unwrap_or(DEFAULT_SEED), ..options },
            parallelism: if args.backend == Backend::Simulation { cpus } else { 1 },
            rows: row::select(&args.fault, args.duration).map_err(Failure::error)?,
            updates: Vec::new(),
            checkpoints: Checkpoints::new(files.path(), cpus),
            _files: files,
        };
        let writes = if args.all_writes { Writes::All } else { Writes::Decisions };
        let mut grids = Vec::new();
        for update in Update::of_arms(&scenario).map_err(Failure::error)? {
            let operation = format!("running {} without faults", update.name);
            grids.push(sweeper.record(update, first_backend, writes).await.context(operation)?);
        }
        let map = Map {
            format_version: Default::default(),
            summary: Vec::new(),
            command: format!("{} chaos sweep", own_name()),
            arguments: arguments(args, namespace),
            backend: args.backend,
            faults: sweeper.rows.iter().map(|row| row.name.clone()).collect(),
            size: 0,
            left_out_by: BTreeSet::new(),
            differences: BTreeSet::new(),
            series: Series::new(checksum(&shlex::split(&arguments(args, namespace)).unwrap_or_default()), args.shard),
            updates: grids,
        };
        Ok((sweeper, map))
    }

    pub async fn run_cell(&self, update: usize, strikes: &[Strike]) -> anyhow::Result<CellRun> {
        let Recorded { update, steps, writes } = &self.updates[update];
        let strikes: Vec<_> =
            strikes.iter().map(|strike| (&self.rows[strike.fault], &steps[strike.step].position)).collect();
        let (record, dir) = self.run(update, update.with(&strikes), self.options.backend).await?;
        Ok(CellRun { finding: Finding::of(&record, writes), record, dir })
    }

    /// Ends the checkpoints.
    pub async fn close(self) {
        self.checkpoints.close().await;
    }

    async fn record(&mut self, update: Update, backend: Backend, writes: Writes) -> anyhow::Result<Grid> {
        let (record, _dir) = self.run(&update, update.with(&[]), backend).await?;
        let without_faults = Finding::of(&record, &[]);
        if let Some(problem) = record.arms.iter().find_map(|arm| arm.stopped.as_ref()) {
            bail!("{problem}");
        }
        if without_faults.outcome != Outcome::Violation {
            ensure!(without_faults.outcome < Outcome::Inconclusive, "{}", without_faults.detail);
            if let Some(failure) = record.notes.iter().find(|note| note.kind == NoteKind::CommandFailed) {
                bail!("{}", failure.text);
            }
        }
        let steps = step::of_run(&record, writes);
        ensure!(!steps.is_empty(), "it changes nothing in its namespace, so there is no step to break");
        let service = record.arms.iter().find_map(|arm| Some(arm.load.as_ref()?.service.clone()));
        let grid = Grid { name: update.name.clone(), service, without_faults, steps: steps.clone(), cells: Vec::new() };
        self.updates.push(Recorded { update, steps, writes: record.writes });
        Ok(grid)
    }

    async fn run(&self, update: &Update, scenario: Scenario, backend: Backend) -> anyhow::Result<(Record, TempDir)> {
        let dir = tempfile::tempdir().context("creating a temporary directory")?;
        let options = RunOptions { backend, dir: dir.path().to_owned(), ..self.options.clone() };
        let record = match backend {
            Backend::Processes => runner::run(&scenario, &options, Observer::for_notes(|_| {})).await?,
            Backend::Simulation => {
                let stages = [update.setup.clone(), scenario].map(|scenario| Stage { scenario, files: Vec::new() });
                self.checkpoints.run(&stages, &options).await?
            }
        };
        Ok((record, dir))
    }
}

fn scenario(args: &SweepArgs, namespace: Option<&str>, files: &TempDir) -> Result<Scenario, Failure> {
    let fallback_namespace = if args.check_store { "update" } else { "default" };
    let mut scenario = match (&args.scenario, &args.filename[..]) {
        (Some(name_or_path), _) => find(name_or_path, files.path())?,
        (None, []) => chapter(files.path())?,
        (None, paths) => {
            Manifests { paths, command: &args.update, service: args.service.as_deref(), namespace, fallback_namespace }
                .scenario()?
        }
    };
    let cluster = &mut scenario.cluster;
    cluster.recovery = args.recovery.unwrap_or(cluster.recovery);
    // A lean cluster drops the requests of a frozen client, which the store must be able to reject, or to apply.
    cluster.lean &= !args.check_store && cluster.recovery.is_default();
    if args.check_store && cluster.checkers == 0 {
        (cluster.checkers, cluster.readers, cluster.watchers) = (1, 1, 1);
    }
    let name = scenario.name.clone();
    check_images_of(&scenario, &name)?;
    select_arm(scenario, &name, args.arm.as_deref())
}

/// Returns the arguments that determine what happens in a cell.
fn arguments(args: &SweepArgs, namespace: Option<&str>) -> String {
    let mut words = Vec::from_iter(args.scenario.clone());
    let single = [
        ("--arm", args.arm.clone()),
        ("--service", args.service.clone()),
        ("--namespace", namespace.map(str::to_owned)),
        ("--for", args.duration.map(squall_api::duration::format)),
        ("--seed", args.seed.map(|seed| seed.to_string())),
        ("--recovery", args.recovery.map(|recovery| recovery.as_str().to_owned())),
        ("--mutant", args.mutant.clone()),
    ];
    let files = args.filename.iter().map(|path| ("-f", Some(path.display().to_string())));
    let faults = args.fault.iter().map(|fault| ("--fault", Some(fault.clone())));
    words.extend(
        files.chain(faults).chain(single).filter_map(|(flag, value)| Some([flag.to_owned(), value?])).flatten(),
    );
    let switches =
        [("--all-writes", args.all_writes), ("--check-store", args.check_store), ("--", !args.update.is_empty())];
    words.extend(switches.into_iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag.to_owned()));
    words.extend(args.update.iter().cloned());
    command_line::join(&words)
}
