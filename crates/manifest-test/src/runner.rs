//! Runs plans on several clusters in parallel. This is the only module that starts clusters.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::DirBuilder;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures_util::stream::{self, StreamExt};
use squall_cluster::{ProcessImages, TimingProfile};
use squall_lab::report::Summary;
use squall_lab::runner::measurement::{Measurements, measure};
use squall_lab::runner::{self, Backend, Observer, Record, RunOptions};

use crate::check::Check;
use crate::observation::{self, Observation, RunResult};
use crate::options::Options;
use crate::plan::{Batch, MeasurementPlan, Plan, Variant};
use crate::redaction::SecretValues;
use crate::schedule::Job;

/// The default number of clusters of real processes for each CPU. They mostly wait, so several fit on one CPU.
const PROCESS_CLUSTERS_PER_CPU: usize = 4;
const MAX_PROCESS_CLUSTERS: usize = 16;
/// The free disk space that a run needs to start. If less than [`SPACE_TO_FINISH`] is free after a run, its files may
/// be incomplete.
const SPACE_TO_START: u64 = 32 << 20;
const SPACE_TO_FINISH: u64 = 1 << 20;

/// A progress event of a running test. The order of events does not depend on which run finishes first.
#[derive(Debug)]
pub enum Progress<'a> {
    /// The Service of a workload responds.
    Serving {
        /// The title of the workload.
        workload: &'a str,
        /// The time since the workload was deployed.
        after: Duration,
    },
    /// A check has finished for a workload.
    Observed {
        /// The title of the workload.
        workload: &'a str,
        /// The check.
        check: Check,
        /// The seed, if it is not the first seed of the check.
        further_seed: Option<u64>,
        /// What happened.
        observation: &'a Observation,
    },
    /// Verification of this many fixes has started.
    Verifying(usize),
    /// The measurement of these workloads' real images has started.
    Measuring(&'a str),
    /// A check is being repeated with real containers.
    Confirming(Check),
    /// The fixes for the rollout are being tried with real containers.
    ConfirmingFixes,
}

/// Called with each [`Progress`].
pub type ProgressCallback = fn(Progress<'_>);

/// What the results of jobs are needed for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// The report shows the results, and refers to the files of the runs.
    Report,
    /// The results are only compared with earlier ones.
    Verification,
}

/// Runs jobs, and numbers the runs of a whole test.
pub struct Runner<'a> {
    options: &'a Options,
    pub progress: ProgressCallback,
    /// The number of runs so far.
    runs: usize,
    /// The number and HTML section of each reported run, if a report needs them.
    pub timelines: Vec<(usize, String)>,
    /// The results of the simulations so far, by the hash of their plan and seed.
    simulated: BTreeMap<u64, RunResult>,
}

/// What remains of a run after its record has been read.
#[derive(Default)]
struct FinishedRun {
    result: RunResult,
    timeline: Option<String>,
    /// The hash of the plan and the seed, if the run was simulated.
    input_hash: Option<u64>,
}

impl<'a> Runner<'a> {
    pub fn new(options: &'a Options, progress: ProgressCallback) -> Self {
        Self { options, progress, runs: 0, timelines: Vec::new(), simulated: BTreeMap::new() }
    }

    /// Runs jobs, and returns their results in the same order. A run that fails has a warning and no behaviors.
    pub async fn run(&mut self, jobs: &[Job<'_>], purpose: Purpose) -> Vec<RunResult> {
        let options = self.options;
        let first_number = self.runs + 1;
        self.runs += jobs.len();
        let is_reported = |job: &Job<'_>| purpose == Purpose::Report && job.setup.variant == Variant::Usual;
        let mut finished = BTreeMap::new();
        // The workloads that did not start in real time, each with its subject. Later jobs do not wait for them again.
        let broken = &RefCell::new(BTreeSet::new());
        // A reported run needs files of its own.
        let earlier = (purpose == Purpose::Verification).then_some(&self.simulated);
        // The backends take turns, because simulations use all CPUs and would disturb the timing of real processes.
        for backend in [Backend::Simulation, Backend::Processes] {
            let own = jobs.iter().zip(first_number..).filter(|(job, _)| job.setup.backend == backend);
            let mut unannounced = own.clone().filter(|(job, _)| is_reported(job)).peekable();
            let runs = own.map(|(job, number)| async move {
                let batch = without_broken(job, &broken.borrow());
                if batch.observed.is_empty() {
                    return (number, FinishedRun::default());
                }
                let job = &Job { batch, ..*job };
                let run = run_job(options, job, number, is_reported(job), earlier).await.unwrap_or_else(|error| {
                    let warnings = vec![format!("the test cluster failed: {error:#}")];
                    FinishedRun { result: RunResult { warnings, ..RunResult::default() }, ..FinishedRun::default() }
                });
                if backend == Backend::Processes {
                    let failed = run.result.behaviors.iter().filter(|(_, behavior)| behavior.start_failure.is_some());
                    broken.borrow_mut().extend(failed.map(|(workload, _)| (job.subject, *workload)));
                }
                if !is_reported(job) {
                    remove_run(&options.directory, number);
                }
                (number, run)
            });
            let mut runs = stream::iter(runs).buffer_unordered(parallelism(options, backend));
            while let Some((number, run)) = runs.next().await {
                finished.insert(number, run);
                while let Some((job, number)) = unannounced.next_if(|(_, number)| finished.contains_key(number)) {
                    self.announce(job, &finished[&number].result);
                }
            }
        }
        let mut results = Vec::new();
        for (number, run) in finished {
            self.timelines.extend(run.timeline.map(|timeline| (number, timeline)));
            self.simulated.extend(run.input_hash.map(|hash| (hash, run.result.clone())));
            results.push(run.result);
        }
        results
    }

    /// Measures real containers. Returns a result for each subject of the plan.
    pub async fn measure(&mut self, measured: &MeasurementPlan) -> anyhow::Result<Measurements> {
        ensure_space(&self.options.directory, SPACE_TO_START)?;
        self.runs += 1;
        let mut plan = measured.plan.clone();
        plan.scenario.dir = run_directory(&self.options.directory, self.runs);
        plan.write_files(&plan.scenario.dir)?;
        let results = measure(&plan.scenario, &run_options(self.options, &plan), &measured.subjects).await;
        ensure_space(&self.options.directory, SPACE_TO_FINISH)?;
        let mut results = results?;
        measured.secrets.redact_measurements(&mut results);
        Ok(results)
    }

    /// Removes the files and the timelines of all runs but those with the given numbers.
    pub fn keep_only(&mut self, numbers: &BTreeSet<usize>) {
        self.timelines.retain(|(number, _)| numbers.contains(number));
        let others = (1..=self.runs).filter(|number| !numbers.contains(number));
        others.for_each(|number| remove_run(&self.options.directory, number));
    }

    fn announce(&self, job: &Job<'_>, result: &RunResult) {
        let further_seed = (job.trial > 0).then(|| seed(self.options, job));
        for (index, behavior) in &result.behaviors {
            let workload = &job.model.workloads[*index].title;
            if let Some(after) = result.serving_after.get(index).filter(|_| job.check == Check::Rollout) {
                (self.progress)(Progress::Serving { workload, after: *after });
            }
            if let Some(observation) = behavior.observations.get(&job.check) {
                (self.progress)(Progress::Observed { workload, check: job.check, further_seed, observation });
            }
        }
    }
}

/// Returns the batch of a job without the workloads that are known not to start.
fn without_broken(job: &Job<'_>, broken: &BTreeSet<(usize, usize)>) -> Batch {
    let working = |workloads: &BTreeSet<usize>| {
        workloads.iter().copied().filter(|workload| !broken.contains(&(job.subject, *workload))).collect()
    };
    Batch { observed: working(&job.batch.observed), deployed: working(&job.batch.deployed) }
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

/// Runs a job, unless `earlier` has its result. A simulation repeats exactly, so a fix that leaves a plan unchanged
/// needs no new run.
async fn run_job(
    options: &Options,
    job: &Job<'_>,
    number: usize,
    is_reported: bool,
    earlier: Option<&BTreeMap<u64, RunResult>>,
) -> anyhow::Result<FinishedRun> {
    let mut plan = Plan::new(job.model, &job.batch, job.check, job.setup);
    let input_hash = (job.setup.backend == Backend::Simulation).then(|| input_hash(&plan, seed(options, job)));
    if let Some(result) = input_hash.and_then(|hash| earlier?.get(&hash)) {
        return Ok(FinishedRun { result: result.clone(), ..FinishedRun::default() });
    }
    ensure_space(&options.directory, SPACE_TO_START)?;
    plan.scenario.dir = run_directory(&options.directory, number);
    let record = record(options, &plan, seed(options, job)).await;
    // Check the disk first: a full disk explains any other failure.
    ensure_space(&options.directory, SPACE_TO_FINISH)?;
    let mut record = record?;
    // Only real containers get the values, and they never run in a simulation.
    if job.setup.backend == Backend::Processes {
        SecretValues::of([job.model]).redact_record(&mut record);
    }
    Ok(FinishedRun {
        result: observation::reader::read(job.model, &plan, &record, number),
        timeline: (is_reported && options.keeps_timelines).then(|| Summary::from_record(&record).section),
        input_hash,
    })
}

/// Returns a hash of everything that decides a simulation: the scenario, its files and the seed.
fn input_hash(plan: &Plan, seed: u64) -> u64 {
    let mut hasher = DefaultHasher::new();
    (format!("{plan:?}"), seed).hash(&mut hasher);
    hasher.finish()
}

async fn record(options: &Options, plan: &Plan, seed: u64) -> anyhow::Result<Record> {
    let directory = &plan.scenario.dir;
    plan.write_files(directory)?;
    let run_options = RunOptions { seed, ..run_options(options, plan) };
    let mut record = runner::run(&plan.scenario, &run_options, Observer::for_notes(|_| {})).await?;
    record.journal = Some(directory.join(JOURNAL));
    Ok(record)
}

fn run_options(options: &Options, plan: &Plan) -> RunOptions {
    let programs = &options.context.programs;
    RunOptions {
        backend: plan.setup.backend,
        // In any other mode, a node without namespaces would silently simulate the images.
        process_images: if plan.runs_images { ProcessImages::Isolated } else { programs.mode },
        program_directory: Some(programs.project.clone()),
        ..RunOptions::new(TimingProfile::K8s, None, plan.scenario.dir.clone())
    }
}

fn remove_run(directory: &Path, run: usize) {
    // The run may be gone already. Whatever remains is removed with the directory of the whole test.
    std::fs::remove_dir_all(run_directory(directory, run)).ok();
}

/// The path of a run's journal (the apiserver's record of every change), relative to the run's directory.
const JOURNAL: &str = "cluster/data/apiserver-0/journal";

fn run_directory(directory: &Path, run: usize) -> PathBuf {
    directory.join(format!("run-{run}"))
}

/// Returns the path of a run's journal. `directory` is the directory of the whole test.
#[must_use]
pub fn journal(directory: &Path, run: usize) -> PathBuf {
    run_directory(directory, run).join(JOURNAL)
}

impl Plan {
    /// Writes the files that the commands of the scenario use. Only their owner can read them, and the directories that
    /// this creates. An existing file or link is replaced, and never written through.
    ///
    /// # Errors
    /// If the directory or a file cannot be written.
    pub fn write_files(&self, directory: &Path) -> anyhow::Result<()> {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(directory);
        created.with_context(|| format!("creating {}", directory.display()))?;
        self.files.iter().try_for_each(|(name, text)| {
            let path = directory.join(name);
            let write = || -> std::io::Result<()> {
                // A temporary file has the mode 0600.
                let mut file = tempfile::NamedTempFile::new_in(directory)?;
                file.as_file_mut().write_all(text.as_bytes())?;
                file.persist(&path).map(drop).map_err(|failure| failure.error)
            };
            write().with_context(|| format!("writing {}", path.display()))
        })
    }
}

fn ensure_space(directory: &Path, needed: u64) -> anyhow::Result<()> {
    let usage =
        rustix::fs::statvfs(directory).with_context(|| format!("reading the free space of {}", directory.display()))?;
    // Some file systems report no size.
    let has_space = usage.f_blocks == 0 || usage.f_bavail.saturating_mul(usage.f_frsize) >= needed;
    ensure!(
        has_space,
        "no space left on the disk of {}: each run needs {} MiB; free some, or set TMPDIR to another directory",
        directory.parent().unwrap_or(directory).display(),
        SPACE_TO_START >> 20,
    );
    Ok(())
}
