//! A *run* executes one [`Plan`] (the steps of a check) with one seed, on a cluster of its own.

use std::path::Path;

use anyhow::Context as _;
use squall_cluster::{ProcessImages, TimingProfile};
use squall_lab::runner::{self, Backend, Checkpoints, Observer, Record, RunOptions};

use super::files::{self, JOURNAL, SPACE_TO_FINISH, SPACE_TO_START, ensure_space, run_directory};
use crate::cache::Key;
use crate::options::Options;
use crate::plan::Plan;

/// A plan and its seed.
#[derive(Debug)]
pub struct Run {
    pub plan: Plan,
    /// The number of the run within its test, from 1.
    pub number: usize,
    seed: u64,
    /// The hash of everything that determines the run's result; `None` unless the run is simulated.
    pub key: Option<Key>,
}

impl Run {
    pub fn new(mut plan: Plan, number: usize, seed: u64, options: &Options) -> Self {
        let key = || Key::of(&[&plan.identity(), &seed.to_le_bytes()]);
        let key = (plan.setup.backend == Backend::Simulation).then(key);
        plan.scenario.dir = run_directory(&options.directory, number);
        Self { plan, number, seed, key }
    }

    /// Runs the plan on a cluster of its own. A simulated cluster starts from a saved cluster state.
    pub async fn record(&self, options: &Options, checkpoints: &Checkpoints) -> anyhow::Result<Record> {
        ensure_space(&options.directory, SPACE_TO_START)?;
        let run_options = RunOptions { seed: self.seed, ..run_options(options, &self.plan) };
        let record = async {
            if self.plan.setup.backend == Backend::Simulation {
                return checkpoints.run(&self.plan.stages(), &run_options).await;
            }
            self.plan.write_files(&self.plan.scenario.dir)?;
            runner::run(&self.plan.scenario, &run_options, Observer::for_notes(|_| {})).await
        };
        let record = record.await;
        // Check the disk first: a full disk explains any other failure.
        ensure_space(&options.directory, SPACE_TO_FINISH)?;
        Ok(Record { journal: Some(self.plan.scenario.dir.join(JOURNAL)), ..record? })
    }

    /// Makes sure that the run's [journal](JOURNAL) is at `path`. For a cached result, the journal is taken from the
    /// cache. If the cache lacks the journal, the run is repeated.
    pub async fn provide_journal(&self, path: &Path, options: &Options) -> anyhow::Result<()> {
        let entry = options.cache.as_ref().zip(self.key.map(|key| key.of_part("journal")));
        let cached = entry.and_then(|(cache, key)| cache.get(key));
        match &cached {
            _ if path.exists() || self.key.is_none() => {}
            Some(packed) => files::unpack(packed, path).with_context(|| format!("writing {}", path.display()))?,
            None => {
                let checkpoints = Checkpoints::new(&options.directory, 1);
                self.record(options, &checkpoints).await?;
                checkpoints.close().await;
            }
        }
        if let Some((cache, key)) = entry.filter(|_| cached.is_none()) {
            // Ignore a failed write. An unwritable cache was already reported when the results were stored, and the
            // next test simply repeats this run.
            files::pack(path).and_then(|packed| cache.put(key, &packed)).ok();
        }
        Ok(())
    }
}

pub fn run_options(options: &Options, plan: &Plan) -> RunOptions {
    let programs = &options.context.programs;
    RunOptions {
        backend: plan.setup.backend,
        // Real images need `Isolated`. In any other mode, a node would silently simulate the containers if Linux
        // namespaces were unavailable.
        process_images: if plan.runs_images { ProcessImages::Isolated } else { programs.mode },
        program_directory: Some(programs.project.clone()),
        ..RunOptions::new(TimingProfile::K8s, None, plan.scenario.dir.clone())
    }
}
