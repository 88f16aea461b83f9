//! The commands that are run from the page, each as a process of its own.

use std::path::PathBuf;

use anyhow::{Context, ensure};
use squall_cluster::{ClientCommand, ClientProcess, Cluster};
use tempfile::TempDir;
use uuid::Uuid;

use crate::surroundings::Command;

/// How many commands are kept, and may run at once.
const KEPT: usize = 20;
const AT_ONCE: usize = 8;
/// How much of a command's output is shown.
const TAIL: u64 = 16 << 10;

/// The latest commands.
pub struct Commands {
    /// Their working directory.
    folder: TempDir,
    ran: Vec<Ran>,
    /// Those that were asked to end, and may still clean up.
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
            tracing::debug!(%error, "an output stays in the cluster's logs");
        }
    }
}

impl Commands {
    /// Makes a working directory with these files.
    pub fn with(files: &[(&str, String)]) -> anyhow::Result<Self> {
        let folder = tempfile::tempdir().context("creating a folder for commands")?;
        for (name, text) in files {
            std::fs::write(folder.path().join(name), text)?;
        }
        Ok(Self { folder, ran: Vec::new(), leaving: Vec::new(), count: 0 })
    }

    /// Starts `squall` with these words, and returns the command's number. The line is as the user typed it.
    pub fn run(&mut self, cluster: &Cluster, line: String, mut words: Vec<String>) -> anyhow::Result<u64> {
        let running = self.running().count();
        ensure!(running < AT_ONCE, "{running} commands are running; kill one of them first");
        if self.ran.len() >= KEPT
            && let Some(ended) = self.ran.iter().position(|ran| ran.shown.code.is_some())
        {
            self.ran.remove(ended);
        }
        // These find a cluster by its folder, and not by KUBECONFIG.
        let verb = words.first().map(String::as_str);
        if matches!(verb, Some("cluster" | "fault")) && !words.iter().any(|word| word.starts_with("--dir")) {
            words.push(format!("--dir={}", cluster.folder().display()));
        }
        let (folder, log) = (self.folder.path().to_owned(), format!("ui-{}.log", Uuid::new_v4().simple()));
        let output = cluster.folder().join("logs").join(&log);
        let process =
            cluster.start_client(&ClientCommand { program: None, words, slot: 0, account: None, folder, log })?;
        self.count += 1;
        self.ran.push(Ran {
            shown: Command { id: self.count, line, output: String::new(), code: None },
            process,
            output,
        });
        Ok(self.count)
    }

    /// Kills the first command that fits and still runs, and returns its line.
    pub fn kill(&self, fits: impl Fn(&Command) -> bool) -> anyhow::Result<&str> {
        let ran = self.running().find(|ran| fits(&ran.shown)).context("the command has already ended")?;
        ran.process.kill()?;
        Ok(&ran.shown.line)
    }

    /// Asks the commands that begin with these words to end, and forgets them.
    pub fn forget(&mut self, words: &str) {
        for ran in self.ran.extract_if(.., |ran| ran.shown.line.starts_with(words)) {
            // It may have ended by itself.
            ran.process.terminate().ok();
            self.leaving.push(ran);
        }
    }

    /// Whether any command runs.
    pub fn is_busy(&self) -> bool {
        self.running().next().is_some()
    }

    fn running(&self) -> impl Iterator<Item = &Ran> {
        self.ran.iter().filter(|ran| ran.shown.code.is_none())
    }

    /// Reads what the commands have written, and returns them, oldest first.
    pub fn read(&mut self) -> Vec<Command> {
        self.leaving.retain_mut(|ran| matches!(ran.process.ended(), Ok(None)));
        for ran in self.ran.iter_mut().filter(|ran| ran.shown.code.is_none()) {
            // In this order, its last output is read too.
            let ended = ran.process.ended().unwrap_or(Some(-1));
            let output = ran.process.tail(TAIL);
            ran.shown.output = output.unwrap_or_else(|error| format!("its output cannot be read: {error}"));
            ran.shown.code = ended;
        }
        self.ran.iter().map(|ran| ran.shown.clone()).collect()
    }
}
