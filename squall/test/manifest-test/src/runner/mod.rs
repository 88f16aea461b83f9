//! Runs [`Job`]s in parallel. A job is one check to run on one cluster. This is the only module that starts clusters.
//!
//! Each job becomes a [`Plan`], which lists the steps of the job's check. A *run* executes one plan with one seed.
//!
//! The module `run` executes one run, and `files` manages its directory. `results` prevents a simulation from running
//! twice. `sharing` simulates only one of several equivalent workloads (see `plan::shape`). `progress` defines what the
//! user sees meanwhile.

mod files;
mod progress;
mod results;
mod run;
mod sharing;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::Context as _;
use futures_util::stream::{self, StreamExt};
pub use progress::{Progress, ProgressCallback, with_heartbeat};
use squall_collections::Order;
use squall_lab::report::Summary;
use squall_lab::runner::measurement::{Measurements, Subject, measure};
use squall_lab::runner::{Backend, Checkpoints};
use squall_manifest_model::Model;

use self::files::{JOURNAL, Removals, SPACE_TO_FINISH, SPACE_TO_START, ensure_space, run_directory};
use self::results::{FinishedRun, Results};
use self::run::{Run, run_options};
use self::sharing::{Assignment, Shapes};
use crate::check::Check;
use crate::observation::{self, RunResult};
use crate::options::Options;
use crate::parallel;
use crate::plan::{Batch, MeasurementPlan, Plan, Variant};
use crate::schedule::Job;

/// The default number of clusters per CPU, for clusters that run as real processes. Such clusters mostly wait, so
/// several fit on one CPU.
const PROCESS_CLUSTERS_PER_CPU: usize = 4;
const MAX_PROCESS_CLUSTERS: usize = 16;
/// The number of extra simulations to start, beyond the limit on parallel runs. A simulation may have to wait for its
/// checkpoint, a saved cluster state. The extra simulations use the CPUs meanwhile.
const WAITING_SIMULATIONS: usize = 8;

/// The reason for running a set of jobs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// The report shows the results, and refers to the files of the runs.
    Report,
    /// The results are only compared with earlier ones, for example to verify a fix.
    Verification,
}

/// Executes the jobs of a whole test, and gives each run a number.
pub struct Runner<'a> {
    options: &'a Options,
    pub progress: ProgressCallback,
    /// The number of runs so far.
    runs: Cell<usize>,
    reported: RefCell<ReportedRuns>,
    results: Results<'a>,
    shapes: Shapes,
    checkpoints: Checkpoints,
    removals: Removals,
}

/// The runs that a report can refer to, by their numbers.
#[derive(Debug, Default)]
pub struct ReportedRuns {
    runs: BTreeMap<usize, Run>,
    /// Each run's section of the HTML report. This is empty if no report needs the sections.
    pub timelines: BTreeMap<usize, String>,
}

impl ReportedRuns {
    /// Returns the path of a run's journal. A run whose result was reused has no journal yet, so this creates it.
    ///
    /// # Errors
    /// If the run is unknown, or its journal cannot be created.
    pub async fn journal(&self, number: usize, options: &Options) -> anyhow::Result<PathBuf> {
        let run = self.runs.get(&number).with_context(|| format!("there is no run {number}"))?;
        let path = run.plan.scenario.dir.join(JOURNAL);
        run.provide_journal(&path, options).await.map(|()| path)
    }
}

impl<'a> Runner<'a> {
    pub fn new(options: &'a Options, progress: ProgressCallback) -> Self {
        let results = Results::new(options, progress);
        let checkpoints = Checkpoints::new(&options.directory, parallelism(options, Backend::Simulation));
        Self {
            options,
            progress,
            runs: Cell::new(0),
            reported: RefCell::default(),
            results,
            shapes: Shapes::default(),
            checkpoints,
            removals: Removals::default(),
        }
    }

    /// Ends the test.
    pub async fn finish(self) -> ReportedRuns {
        self.checkpoints.close().await;
        self.results.finish();
        self.removals.wait().await;
        self.reported.into_inner()
    }

    /// Runs jobs, and returns their results in the same order. If a run fails, its result has a warning and no data
    /// about workloads.
    pub async fn run(&mut self, jobs: &[Job<'_>], purpose: Purpose) -> Vec<RunResult> {
        let first_number = self.reserve(jobs.len());
        let is_reported = |job: &Job<'_>| purpose == Purpose::Report && job.setup.variant == Variant::Usual;
        let assignments = match self.options.is_exhaustive {
            true => jobs.iter().map(Assignment::whole).collect(),
            false => self.shapes.assign(jobs, is_reported),
        };
        let (runner, options) = (&*self, self.options);
        let mut finished: BTreeMap<usize, FinishedRun> = BTreeMap::new();
        let mut reported = BTreeMap::new();
        // The workloads that failed to start on real processes, as (`job.subject`, workload index). Later jobs skip
        // these workloads instead of waiting for them again.
        let broken = &RefCell::new(BTreeSet::new());
        // The backends take turns, because simulations use all CPUs and would disturb the timing of real processes.
        for backend in [Backend::Simulation, Backend::Processes] {
            let own = jobs.iter().zip(&assignments).zip(first_number..);
            let own = own.filter(|((job, _), _)| job.setup.backend == backend);
            let mut incomplete = own.clone().peekable();
            let mut batches: Vec<_> = own.map(|((job, assigned), number)| (job, &assigned.batch, number)).collect();
            if backend == Backend::Simulation {
                // Start the slowest runs first: those that need a special kind of cluster. If they came last, most CPUs
                // would be idle while they finish.
                batches.order_by_key(|(job, ..)| !job.setup.has_own_cluster(job.check));
            }
            let planned = parallel::map(&batches, |(job, batch, number)| plan(job, batch, *number, options));
            let runs = batches.into_iter().zip(planned).map(|((job, batch, number), planned)| async move {
                let working = without_broken(batch, job.subject, &broken.borrow());
                let Some(run) = (if working == *batch { planned } else { plan(job, &working, number, options) }) else {
                    return (number, None, FinishedRun::default());
                };
                let finished = runner.result_of(job.model, &run, is_reported(job) && options.keeps_timelines).await;
                if backend == Backend::Processes {
                    let failed = finished.result.workloads.iter().filter(|(_, result)| result.start_failure.is_some());
                    broken.borrow_mut().extend(failed.map(|(workload, _)| (job.subject, *workload)));
                }
                if !is_reported(job) {
                    runner.removals.start(run_directory(&options.directory, number));
                }
                (number, is_reported(job).then_some(run), finished)
            });
            let waiting = if backend == Backend::Simulation { WAITING_SIMULATIONS } else { 0 };
            let mut runs = stream::iter(runs).buffer_unordered(parallelism(options, backend).saturating_add(waiting));
            while let Some((number, run, result)) = runs.next().await {
                reported.extend(run.map(|run| (number, run)));
                finished.insert(number, result);
                while let Some(((job, assignment), number)) = incomplete.peek().copied()
                    && let Some(run) = finished.get_mut(&number)
                {
                    incomplete.next();
                    assignment.complete(job.model, &mut run.result);
                    if is_reported(job) {
                        runner.announce(job, &run.result);
                    }
                }
            }
        }
        self.reported.get_mut().runs.extend(reported);
        let mut results = Vec::new();
        for (number, run) in finished {
            self.reported.get_mut().timelines.extend(run.timeline.map(|timeline| (number, timeline)));
            results.push(run.result);
        }
        results
    }

    /// Returns the result of a run. Simulations are deterministic, so the result of an identical simulation is reused.
    async fn result_of(&self, model: &Model, run: &Run, needs_timeline: bool) -> FinishedRun {
        let fresh = async {
            let record = run.record(self.options, &self.checkpoints).await?;
            Ok(FinishedRun {
                result: observation::reader::read(model, &run.plan, &record, run.number),
                timeline: needs_timeline.then(|| Summary::from_record(&record).section),
            })
        };
        let is_enough = |earlier: &FinishedRun| !needs_timeline || earlier.timeline.is_some();
        let finished = match run.key {
            Some(key) => self.results.get_or_run(key, is_enough, fresh).await,
            None => fresh.await,
        };
        let mut finished = finished.unwrap_or_else(|error| {
            let warnings = vec![format!("the test cluster failed: {error:#}")];
            FinishedRun { result: RunResult { warnings, ..RunResult::default() }, ..FinishedRun::default() }
        });
        let observations = finished.result.workloads.values_mut().filter_map(|result| result.observation.as_mut());
        observations.for_each(|observation| observation.evidence.run = run.number);
        FinishedRun { timeline: finished.timeline.filter(|_| needs_timeline), ..finished }
    }

    /// Runs one plan, possibly beside others. Returns the number of the run and its result.
    pub async fn run_plan(&self, model: &Model, plan: Plan, purpose: Purpose) -> (usize, RunResult) {
        let run = Run::new(plan, self.reserve(1), self.options.seed, self.options);
        let (number, needs_timeline) = (run.number, purpose == Purpose::Report && self.options.keeps_timelines);
        let FinishedRun { result, timeline } = self.result_of(model, &run, needs_timeline).await;
        self.reported.borrow_mut().timelines.extend(timeline.map(|timeline| (number, timeline)));
        match purpose {
            Purpose::Report => drop(self.reported.borrow_mut().runs.insert(number, run)),
            Purpose::Verification => self.removals.start(run_directory(&self.options.directory, number)),
        }
        (number, result)
    }

    /// Reserves the numbers of `count` runs, and returns the first.
    fn reserve(&self, count: usize) -> usize {
        self.runs.replace(self.runs.get() + count) + 1
    }

    /// Measures real containers. Returns a result for each entry of `measured.subjects`.
    pub async fn measure(&mut self, measured: &MeasurementPlan) -> anyhow::Result<Measurements> {
        ensure_space(&self.options.directory, SPACE_TO_START)?;

        let mut plan = measured.plan.clone();
        plan.scenario.dir = run_directory(&self.options.directory, self.reserve(1));
        plan.write_files(&plan.scenario.dir)?;
        let options = run_options(self.options, &plan);
        let announce = |subject: &Subject| (self.progress)(Progress::Replacing(&subject.arm));
        let results =
            with_heartbeat(self.progress, measure(&plan.scenario, &options, &measured.subjects, &announce)).await;
        ensure_space(&self.options.directory, SPACE_TO_FINISH)?;
        results
    }

    /// Returns the number that the next run gets.
    pub const fn next_number(&self) -> usize {
        self.runs.get() + 1
    }

    /// Removes the files and the HTML report sections of the runs from number `first` on, except for those in `kept`.
    pub fn keep_only(&mut self, first: usize, kept: &BTreeSet<usize>) {
        self.shapes.forget(|number| {
            self.reported.borrow().runs.contains_key(&number) && number >= first && !kept.contains(&number)
        });
        for number in (first..=self.runs.get()).filter(|number| !kept.contains(number)) {
            self.reported.get_mut().timelines.remove(&number);
            self.reported.get_mut().runs.remove(&number);
            self.removals.start(run_directory(&self.options.directory, number));
        }
    }

    fn announce(&self, job: &Job<'_>, result: &RunResult) {
        let further_seed = (job.trial > 0).then(|| seed(self.options, job));
        for (index, result) in &result.workloads {
            let workload = &job.model.workloads[*index].title;
            if let Some(after) = result.serving_after.filter(|_| job.check == Check::Rollout) {
                (self.progress)(Progress::Serving { workload, after });
            }
            if let Some(observation) = &result.observation {
                (self.progress)(Progress::Observed { workload, check: job.check, further_seed, observation });
            }
        }
    }
}

/// Plans the run of `job` for `batch`; `None` if `batch` has no workload to test.
fn plan(job: &Job<'_>, batch: &Batch, number: usize, options: &Options) -> Option<Run> {
    let plan = (!batch.observed.is_empty()).then(|| Plan::new(job.model, batch, job.check, job.setup))?;
    Some(Run::new(plan, number, seed(options, job), options))
}

/// Returns `batch` without the workloads that are known not to start.
fn without_broken(batch: &Batch, subject: usize, broken: &BTreeSet<(usize, usize)>) -> Batch {
    let working = |workloads: &BTreeSet<usize>| {
        workloads.iter().copied().filter(|workload| !broken.contains(&(subject, *workload))).collect()
    };
    Batch { observed: working(&batch.observed), deployed: working(&batch.deployed) }
}

fn parallelism(options: &Options, backend: Backend) -> usize {
    let cpus = std::thread::available_parallelism().map_or(1, usize::from);
    let default = match backend {
        Backend::Simulation => cpus,
        Backend::Processes => cpus.saturating_mul(PROCESS_CLUSTERS_PER_CPU).min(MAX_PROCESS_CLUSTERS),
    };
    options.clusters.unwrap_or(default).max(1)
}

fn seed(options: &Options, job: &Job<'_>) -> u64 {
    options.seed.wrapping_add(job.trial)
}
