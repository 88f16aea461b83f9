//! Runs plans on several clusters in parallel. This is the only module that starts clusters.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures_util::stream::{self, StreamExt};
use squall_cluster::TimingProfile;
use squall_lab::report::Summary;
use squall_lab::runner::{self, Note, NoteKind, Observer, Record, RunOptions};

use crate::check::Check;
use crate::model::{Model, ProgramPolicy};
use crate::observation::{self, Observation, RunResult};
use crate::plan::{Batch, Plan, Variant, real_time};

/// The free disk space that a run needs to start. If less than [`SPACE_TO_FINISH`] is free after a run, its files may
/// be incomplete.
const SPACE_TO_START: u64 = 32 << 20;
const SPACE_TO_FINISH: u64 = 1 << 20;

/// A progress event of a running test.
#[derive(Debug)]
pub enum Progress<'a> {
    /// The Service of a workload responds.
    Serving {
        /// The title of the workload.
        workload: &'a str,
        /// The time since the workload was deployed, converted to the time on a real cluster.
        after: Duration,
    },
    /// A check has finished for a workload.
    Observed {
        /// The title of the workload.
        workload: &'a str,
        /// The check.
        check: Check,
        /// What happened.
        observation: &'a Observation,
    },
    /// Verification of this many fixes has started.
    Verifying(usize),
}

/// Called with each [`Progress`].
pub type ProgressCallback = fn(Progress<'_>);

/// Checks to run on one cluster.
pub struct Job<'a> {
    /// The index of the target.
    pub target: usize,
    pub model: &'a Model,
    pub batch: Batch,
    pub checks: Vec<Check>,
    pub variant: Variant,
}

/// Runs jobs, and numbers the runs of a whole test.
pub struct Runner<'a> {
    /// The number of clusters to run in parallel.
    pub clusters: usize,
    /// The directory for the files of the runs.
    pub directory: &'a Path,
    pub programs: &'a ProgramPolicy,
    /// The number and HTML section of each run; `None` if no report needs them.
    pub timelines: Option<Vec<(usize, String)>>,
    /// The number of runs so far.
    pub runs: usize,
}

impl Runner<'_> {
    /// Runs jobs, and returns their results in the same order. A run that fails has a warning and no behaviors.
    pub async fn run(&mut self, jobs: &[Job<'_>], progress: ProgressCallback) -> Vec<RunResult> {
        let runner = &*self;
        let runs = jobs.iter().zip(self.runs + 1..).map(|(job, number)| async move {
            let (result, timeline) = runner.run_one(job, number, progress).await.unwrap_or_else(|error| {
                (
                    RunResult { warnings: vec![format!("the test cluster failed: {error:#}")], ..RunResult::default() },
                    None,
                )
            });
            (number, result, timeline)
        });
        let mut finished: Vec<_> = stream::iter(runs).buffer_unordered(self.clusters.max(1)).collect().await;
        finished.sort_by_key(|(number, ..)| *number);
        self.runs += jobs.len();
        let mut results = Vec::new();
        for (number, result, timeline) in finished {
            if let (Some(timelines), Some(timeline)) = (&mut self.timelines, timeline) {
                timelines.push((number, timeline));
            }
            results.push(result);
        }
        results
    }

    async fn run_one(
        &self,
        job: &Job<'_>,
        number: usize,
        progress: ProgressCallback,
    ) -> anyhow::Result<(RunResult, Option<String>)> {
        let mut plan = Plan::new(job.model, &job.batch, &job.checks, job.variant);
        let is_reported = job.variant == Variant::Usual;
        let announces = is_reported && job.checks.first() == Some(&Check::Rollout);
        ensure_space(self.directory, SPACE_TO_START)?;
        plan.scenario.dir = run_directory(self.directory, number);
        let record = self.record(&plan, if announces { progress } else { |_| {} }).await;
        // Check the disk first: a full disk explains any other failure.
        ensure_space(self.directory, SPACE_TO_FINISH)?;
        let record = record?;
        let result = observation::read(job.model, &plan, &record, number);
        for (index, behavior) in result.behaviors.iter().filter(|_| is_reported) {
            let workload = &job.model.workloads[*index].title;
            behavior
                .observations
                .iter()
                .for_each(|(check, observation)| progress(Progress::Observed { workload, check: *check, observation }));
        }
        Ok((result, self.timelines.as_ref().map(|_| Summary::from_record(&record).section)))
    }

    async fn record(&self, plan: &Plan, progress: ProgressCallback) -> anyhow::Result<Record> {
        let directory = &plan.scenario.dir;
        plan.write_files(directory)?;
        let options = RunOptions {
            process_images: self.programs.mode,
            program_directory: Some(self.programs.project.clone()),
            ..RunOptions::new(TimingProfile::Fast, None, directory.clone())
        };
        let on_note = move |note: &Note| {
            if note.kind == NoteKind::LoadStarted {
                progress(Progress::Serving { workload: &note.arm, after: real_time(note.at) });
            }
        };
        let mut record = runner::run(&plan.scenario, &options, Observer::for_notes(on_note)).await?;
        record.journal = Some(directory.join(JOURNAL));
        Ok(record)
    }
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
    /// Writes the files that the commands of the scenario use.
    ///
    /// # Errors
    /// If the directory or a file cannot be written.
    pub fn write_files(&self, directory: &Path) -> anyhow::Result<()> {
        std::fs::create_dir_all(directory).with_context(|| format!("creating {}", directory.display()))?;
        self.files.iter().try_for_each(|(name, text)| {
            let path = directory.join(name);
            std::fs::write(&path, text).with_context(|| format!("writing {}", path.display()))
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
