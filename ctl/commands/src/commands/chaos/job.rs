//! Runs one scenario under one seed. After a failure, shrinks the scenario and says how to reproduce the failure.

use std::path::PathBuf;

use squall_cluster::{SandboxFlags, TimingProfile, own_name};
use squall_lab::random::with_faults;
use squall_lab::runner::{self, Backend, Note, Observer, Record, RunOptions};
use squall_lab::scenario::{Scenario, built_in};
use squall_referee::verdict::Outcome;
use tempfile::TempDir;

use super::shrink::{Cause, Search};
use crate::failure::Failure;
use crate::output::line_error;

/// The journal that the web UI shows, in the directory of a cluster.
pub const JOURNAL: &str = "data/apiserver-0/journal";
/// The name of the file in which a shrunk scenario is saved.
const SHRUNK_FILE: &str = "shrunk.yaml";

/// One run of a scenario.
pub struct Job {
    /// The scenario, with all of its faults.
    pub scenario: Scenario,
    /// Where the files that the scenario refers to are.
    pub files: Files,
    /// The numbers of the faults to inject, or `None` for all faults.
    pub faults: Option<Vec<usize>>,
    pub backend: Backend,
    /// The seed of the simulation.
    pub seed: u64,
    pub timing: TimingProfile,
    pub mutant: Option<String>,
    pub sandbox: SandboxFlags,
    /// Whether to keep the directory even if the run succeeds.
    pub keep: bool,
    /// Whether to search for the faults that cause a failure.
    pub shrink: bool,
    /// The name of the run in tables and reports.
    pub label: String,
    /// The arguments of `chaos` that select the scenario and the seed, or `None` if the run cannot be reproduced.
    pub selection: Option<String>,
}

/// The location of the files that a scenario refers to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Files {
    /// They are built in, and are unpacked for each run.
    BuiltIn,
    /// They are in the scenario's directory.
    BesideScenario,
}

/// The destination of a job's messages.
pub enum Log {
    /// Standard error, at once and with the progress of the run.
    Live,
    /// A list that is printed later, so that parallel jobs do not mix their messages. Progress is left out.
    Deferred(Vec<String>),
}

/// A finished run and its directory.
struct Run {
    record: Record,
    dir: TempDir,
}

impl Job {
    /// Runs the job, and returns the record of the run before any shrinking.
    pub async fn run(&self, log: &mut Log) -> Result<Record, Failure> {
        let dir = tempfile::tempdir().map_err(Failure::error)?;
        let faults = self.faults.clone().unwrap_or_else(|| (0..self.scenario.faults().count()).collect());
        let observer = match log {
            Log::Live => {
                line_error(&format!("{}: {}", self.label, self.scenario.title));
                Observer::for_notes(print_note)
            }
            Log::Deferred(_) => Observer::for_notes(|_| {}),
        };
        let mut record = match self.run_in(&dir, &faults, observer).await {
            Ok(record) => record,
            Err(error) => {
                log.line(format!("{}: could not run", self.label));
                keep(dir, log);
                self.log_command(self.faults.as_deref(), log);
                return Err(error.context(self.label.clone()).into());
            }
        };
        let outcome = record.verdict.outcome;
        if self.backend == Backend::Simulation {
            log.line(format!("{}: {outcome}, history hash {}", self.label, record.history_hash));
        }
        if outcome != Outcome::Pass {
            self.log_command(self.faults.as_deref(), log);
        }
        if self.keep || matches!(outcome, Outcome::Fail | Outcome::Inconclusive) {
            record.journal = Some(keep(dir, log));
        }
        if outcome == Outcome::Fail
            && self.shrink
            && let Err(failure) = self.shrink_failure(&record, faults, log).await
        {
            log.line(format!("shrinking failed: {}", failure.text()));
        }
        Ok(record)
    }

    /// Runs the scenario with only these faults.
    async fn run_in(&self, dir: &TempDir, faults: &[usize], observer: Observer) -> anyhow::Result<Record> {
        built_in::unpack(dir.path())?;
        let mut scenario = with_faults(&self.scenario, faults);
        if self.files == Files::BuiltIn {
            scenario.dir = built_in::scenario_dir(dir.path());
        }
        let mut options = RunOptions {
            backend: self.backend,
            seed: self.seed,
            ..RunOptions::new(self.timing, self.mutant.clone(), dir.path().to_owned())
        };
        options.client.access.sandbox = self.sandbox;
        runner::run(&scenario, &options, observer).await
    }

    /// Reruns the scenario with fewer faults, and reports the smallest variant that fails for the same cause.
    async fn shrink_failure(&self, failed: &Record, faults: Vec<usize>, log: &mut Log) -> Result<(), Failure> {
        let cause = Cause::all(failed).into_iter().next();
        let mut search = Search::new(faults, self.backend);
        let mut smallest = None;
        while let Some(fewer) = search.candidate() {
            if matches!(log, Log::Live) {
                line_error(&format!("trying with --faults {}", fault_list(&fewer)));
            }
            let dir = tempfile::tempdir().map_err(Failure::error)?;
            // A variant that cannot run does not reproduce the failure.
            match self.run_in(&dir, &fewer, Observer::for_notes(|_| {})).await {
                Ok(record) if cause.as_ref().is_some_and(|cause| Cause::all(&record).contains(cause)) => {
                    smallest = Some(Run { record, dir });
                    search.accept();
                }
                Ok(_) | Err(_) => search.reject(),
            }
        }
        match smallest {
            Some(run) => self.report_shrunk(run, search.kept(), log)?,
            None => log.line("the scenario cannot be shrunk: no fault can be removed".to_owned()),
        }
        Ok(())
    }

    /// Saves the shrunk scenario in the directory of its run, and keeps that directory.
    fn report_shrunk(&self, run: Run, faults: &[usize], log: &mut Log) -> Result<(), Failure> {
        let shrunk = Scenario { mutant: self.mutant.clone(), ..with_faults(&self.scenario, faults) };
        let hash = match self.backend {
            Backend::Processes => String::new(),
            Backend::Simulation => format!(", history hash {}", run.record.history_hash),
        };
        log.line(format!("shrunk to {} of {} faults{hash}", shrunk.faults().count(), self.scenario.faults().count()));
        for (arm, step) in shrunk.faults() {
            log.line(format!("  {arm}: {} ({})", step.fault, step.name));
        }
        self.log_command(Some(faults), log);
        let path = built_in::scenario_dir(run.dir.path()).join(SHRUNK_FILE);
        std::fs::write(&path, shrunk.to_yaml())
            .map_err(|error| Failure::error(format!("writing {}: {error}", path.display())))?;
        log.line(format!("the shrunk scenario is in {}", path.display()));
        if self.files == Files::BesideScenario {
            log.line(format!("if it refers to other files, copy it to {} first", self.scenario.dir.display()));
        }
        keep(run.dir, log);
        Ok(())
    }

    /// Logs the command that reproduces the run with these faults.
    fn log_command(&self, faults: Option<&[usize]>, log: &mut Log) {
        let Some(selection) = &self.selection else { return };
        let mut words = vec![format!("{} chaos {selection}", own_name())];
        words.extend((self.backend == Backend::Simulation).then(|| "--backend simulation".to_owned()));
        words.extend(faults.map(|faults| format!("--faults {}", fault_list(faults))));
        words.extend(self.mutant.as_ref().map(|mutant| format!("--mutant {mutant}")));
        log.line(format!("reproduce with: {}", words.join(" ")));
    }
}

impl Log {
    fn line(&mut self, text: String) {
        match self {
            Self::Live => line_error(&text),
            Self::Deferred(lines) => lines.push(text),
        }
    }
}

impl Drop for Log {
    /// Prints the deferred messages. Those of an interrupted job matter too, because they name the directories that it kept.
    fn drop(&mut self) {
        if let Self::Deferred(lines) = self {
            for line in lines {
                line_error(line);
            }
        }
    }
}

/// Prints a progress note of a run.
pub fn print_note(note: &Note) {
    line_error(&format!("{:6.1} s  {:<20} {}", note.at.as_secs_f64(), note.arm, note.text));
}

/// Keeps the directory of a run, and returns the path of its journal.
pub fn keep(dir: TempDir, log: &mut Log) -> PathBuf {
    let cluster = dir.keep().join("cluster");
    let journal = cluster.join(JOURNAL);
    log.line(format!("the logs are in {}", cluster.join("logs").display()));
    if squall_platform::linux::IS_AVAILABLE {
        log.line(format!("inspect any revision with: {} ui {}", own_name(), journal.display()));
    }
    journal
}

/// Formats the value of `--faults`.
fn fault_list(faults: &[usize]) -> String {
    if faults.is_empty() {
        return "none".to_owned();
    }
    faults.iter().map(usize::to_string).collect::<Vec<_>>().join(",")
}
