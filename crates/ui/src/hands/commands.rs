//! Runs the commands entered in the UI, each as a separate process.

use std::path::PathBuf;

use anyhow::{Context, ensure};
use squall_cluster::{ClientCommand, ClientProcess, Cluster};
use tempfile::TempDir;
use uuid::Uuid;

use crate::surroundings::Command;

/// How many commands are retained, and how many can run at the same time.
const KEPT: usize = 20;
const AT_ONCE: usize = 8;
/// How many bytes from the end of a command's output are shown.
const TAIL: u64 = 16 << 10;

/// The most recent commands.
pub struct Commands {
    /// The working directory of the commands.
    folder: TempDir,
    entries: Vec<Ran>,
    /// Commands that were sent SIGTERM and may still be cleaning up.
    leaving: Vec<Ran>,
    count: u64,
}

struct Ran {
    shown: Command,
    process: ClientProcess,
    output: PathBuf,
}

impl Drop for Ran {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_file(&self.output) {
            tracing::debug!(%error, "failed to remove a command's output file");
        }
    }
}

impl Commands {
    /// Creates a working directory that contains `files`.
    pub fn with(files: &[(&str, String)]) -> anyhow::Result<Self> {
        let folder = tempfile::tempdir().context("creating a directory for commands")?;
        for (name, text) in files {
            std::fs::write(folder.path().join(name), text)?;
        }
        Ok(Self { folder, entries: Vec::new(), leaving: Vec::new(), count: 0 })
    }

    /// Starts `squall` with `args`, and returns the command's ID. `line` is the command as the user typed it.
    pub fn run(&mut self, cluster: &Cluster, line: String, mut words: Vec<String>) -> anyhow::Result<u64> {
        let running = self.running().count();
        ensure!(running < AT_ONCE, "{running} commands are running; kill one of them first");
        if self.entries.len() >= KEPT
            && let Some(ended) = self.entries.iter().position(|entry| entry.shown.code.is_some())
        {
            self.entries.remove(ended);
        }
        // These commands find the cluster by its directory, not through `KUBECONFIG`.
        let verb = words.first().map(String::as_str);
        if matches!(verb, Some("cluster" | "fault")) && !words.iter().any(|word| word.starts_with("--dir")) {
            words.push(format!("--dir={}", cluster.folder().display()));
        }
        let (folder, log) = (self.folder.path().to_owned(), format!("ui-{}.log", Uuid::new_v4().simple()));
        let output = cluster.folder().join("logs").join(&log);
        let process =
            cluster.start_client(&ClientCommand { program: None, words, slot: 0, account: None, folder, log })?;
        self.count += 1;
        self.entries.push(Ran {
            shown: Command { id: self.count, line, output: String::new(), code: None },
            process,
            output,
        });
        Ok(self.count)
    }

    /// Kills the first running command that matches, and returns its command line.
    pub fn kill(&self, fits: impl Fn(&Command) -> bool) -> anyhow::Result<&str> {
        let ran = self.running().find(|ran| fits(&ran.shown)).context("the command has already ended")?;
        ran.process.kill()?;
        Ok(&ran.shown.line)
    }

    /// Terminates the commands that start with `prefix`, and removes them from the list.
    pub fn forget(&mut self, words: &str) {
        for ran in self.entries.extract_if(.., |ran| ran.shown.line.starts_with(words)) {
            // The process may have exited already.
            ran.process.terminate().ok();
            self.leaving.push(ran);
        }
    }

    /// Returns whether any command is running.
    pub fn is_busy(&self) -> bool {
        self.running().next().is_some()
    }

    fn running(&self) -> impl Iterator<Item = &Ran> {
        self.entries.iter().filter(|ran| ran.shown.code.is_none())
    }

    /// Updates the output and exit code of each command, and returns the commands, oldest first.
    pub fn read(&mut self) -> Vec<Command> {
        self.leaving.retain_mut(|ran| matches!(ran.process.ended(), Ok(None)));
        for ran in self.entries.iter_mut().filter(|ran| ran.shown.code.is_none()) {
            // Check for exit before reading, so that the final output is not missed.
            let ended = ran.process.ended().unwrap_or(Some(-1));
            let output = ran.process.tail(TAIL);
            ran.shown.output = output.unwrap_or_else(|error| format!("failed to read the output: {error}"));
            ran.shown.code = ended;
        }
        self.entries.iter().map(|ran| ran.shown.clone()).collect()
    }
}
