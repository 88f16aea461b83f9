//! Runs the commands entered in the UI, each as a separate process.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use squall_cluster::{ClientCommand, ClientProcess, Cluster};
use tempfile::TempDir;
use uuid::Uuid;

use crate::environment::Command;

/// The number of recent commands that are kept. At most `MAX_RUNNING` of them can run at the same time.
const MAX_RETAINED: usize = 20;
const MAX_RUNNING: usize = 8;
/// How many bytes from the end of a command's output are shown.
const TAIL_BYTES: u64 = 16 << 10;

/// The most recent commands.
pub struct Commands {
    /// The directory with the files of the lessons.
    lesson_dir: TempDir,
    entries: Vec<Entry>,
    /// Commands that were sent SIGTERM and may still be cleaning up.
    terminating: Vec<Entry>,
    count: u64,
}

/// The working directory of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// The directory in which the UI started.
    User,
    /// The directory with the files of the lessons.
    Lesson,
}

struct Entry {
    command: Command,
    process: ClientProcess,
    output: PathBuf,
}

impl Drop for Entry {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_file(&self.output) {
            tracing::debug!(%error, "failed to remove a command's output file");
        }
    }
}

impl Commands {
    /// Creates the directory of the lessons, which contains `files`.
    pub fn with(files: &[(&str, String)]) -> anyhow::Result<Self> {
        let dir = tempfile::tempdir().context("creating a directory for commands")?;
        for (name, text) in files {
            std::fs::write(dir.path().join(name), text)?;
        }
        Ok(Self { lesson_dir: dir, entries: Vec::new(), terminating: Vec::new(), count: 0 })
    }

    /// Starts `squall` with `args`, and returns the command's ID. `line` is the command as the user typed it.
    pub fn run(&mut self, cluster: &Cluster, line: String, args: Vec<String>, place: Place) -> anyhow::Result<u64> {
        cluster.check_present()?;
        let running = self.running().count();
        ensure!(running < MAX_RUNNING, "{running} commands are running; kill one of them first");
        if self.entries.len() >= MAX_RETAINED
            && let Some(ended) = self.entries.iter().position(|entry| entry.command.code.is_some())
        {
            self.entries.remove(ended);
        }
        let dir = if place == Place::Lesson { self.lesson_dir.path() } else { Path::new(".") };
        let log = format!("ui-{}.log", Uuid::new_v4().simple());
        let output = cluster.dir().join("logs").join(&log);
        let command = ClientCommand { words: args, folder: dir.to_owned(), log, ..ClientCommand::default() };
        let process = cluster.start_client(&command)?;
        self.count += 1;
        let command = Command { id: self.count, line, output: String::new(), code: None };
        self.entries.push(Entry { command, process, output });
        Ok(self.count)
    }

    /// Kills the first running command that matches, and returns its command line.
    pub fn kill(&self, matches: impl Fn(&Command) -> bool) -> anyhow::Result<&str> {
        let entry = self.running().find(|entry| matches(&entry.command)).context("the command has already ended")?;
        entry.process.kill()?;
        Ok(&entry.command.line)
    }

    /// Terminates the commands whose line matches, and removes them from the list.
    pub fn forget(&mut self, matches: impl Fn(&str) -> bool) {
        for entry in self.entries.extract_if(.., |entry| matches(&entry.command.line)) {
            // The process may have exited already.
            entry.process.terminate().ok();
            self.terminating.push(entry);
        }
    }

    /// Returns whether any command is running.
    pub fn is_busy(&self) -> bool {
        self.running().next().is_some()
    }

    fn running(&self) -> impl Iterator<Item = &Entry> {
        self.entries.iter().filter(|entry| entry.command.code.is_none())
    }

    /// Updates the output and exit code of each command, and returns the commands, oldest first.
    pub fn read(&mut self) -> Vec<Command> {
        self.terminating.retain_mut(|entry| matches!(entry.process.ended(), Ok(None)));
        for entry in self.entries.iter_mut().filter(|entry| entry.command.code.is_none()) {
            // Check for exit before reading, so that the final output is not missed.
            let ended = entry.process.ended().unwrap_or(Some(-1));
            let output = entry.process.tail(TAIL_BYTES);
            entry.command.output = output.unwrap_or_else(|error| format!("failed to read the output: {error}"));
            entry.command.code = ended;
        }
        self.entries.iter().map(|entry| entry.command.clone()).collect()
    }
}
