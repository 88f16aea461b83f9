//! Runs `squall chaos` and reads its JSON records.

#![expect(clippy::unwrap_used, clippy::panic, reason = "tests panic on failure")]

use std::path::Path;

use serde_json::Value;
use tempfile::TempDir;

use crate::{Ctl, Output};

/// The directory of the scenarios that reproduce production incidents.
const INCIDENTS_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/incidents");
/// The maximum number of runs on processes. A run is repeated if it is inconclusive, for example because the machine is
/// too busy.
const MAX_ATTEMPTS: usize = 3;
/// The exit code of an inconclusive run.
const INCONCLUSIVE: i32 = 4;

/// A temporary working directory for commands. It also holds the directories that failed runs keep.
pub struct Workdir {
    pub ctl: Ctl,
    dir: TempDir,
}

/// A finished command with its records, one for each run.
pub struct Runs {
    pub records: Vec<Value>,
    pub output: Output,
}

impl Default for Workdir {
    fn default() -> Self {
        Self::new()
    }
}

impl Workdir {
    pub fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let ctl = Ctl::in_dir(dir.path()).unwrap().with_env("TMPDIR", dir.path().to_str().unwrap());
        Self { ctl, dir }
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Runs a command as it is, with JSON output.
    pub async fn run(&self, args: &str) -> Runs {
        let output = self.ctl.run(&format!("{args} -o json")).await.unwrap();
        let records: Vec<Value> = serde_json::from_str(&output.stdout).unwrap_or_default();
        if records.is_empty() || output.stderr.contains(": could not run") {
            panic!("{args} could not run:\n{}", output.stderr);
        }
        Runs { records, output }
    }

    /// Runs a command in a simulation, without shrinking.
    pub async fn simulate(&self, args: &str) -> Runs {
        self.run(&format!("{args} --backend simulation --no-shrink")).await
    }

    /// Runs a command on processes, and repeats it while it is inconclusive.
    pub async fn run_on_processes(&self, args: &str) -> Runs {
        for _ in 1..MAX_ATTEMPTS {
            let runs = self.run(args).await;
            if runs.output.code != INCONCLUSIVE {
                return runs;
            }
        }
        self.run(args).await
    }
}

pub fn outcome(record: &Value) -> &str {
    record["verdict"]["outcome"].as_str().unwrap()
}

/// Returns the reasons of a verdict, one per line.
pub fn reasons(record: &Value) -> String {
    let reasons = record["verdict"]["reasons"].as_array().unwrap();
    reasons.iter().map(|reason| reason["text"].as_str().unwrap()).collect::<Vec<_>>().join("\n")
}

/// Returns the path of an incident's scenario file.
pub fn incident(name: &str) -> String {
    format!("{INCIDENTS_DIR}/{name}.yaml")
}

/// Returns the paths of all incidents' scenario files.
pub fn incidents() -> Vec<String> {
    let files = std::fs::read_dir(INCIDENTS_DIR).unwrap().map(|file| file.unwrap().path());
    let files = files.filter(|path| path.extension().is_some_and(|extension| extension == "yaml"));
    let mut paths: Vec<String> = files.map(|path| path.to_str().unwrap().to_owned()).collect();
    paths.sort_unstable();
    paths
}
