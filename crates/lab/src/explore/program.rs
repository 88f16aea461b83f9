//! Starts, kills and restarts the controller under test, as a kubelet would, and reads its log.
//!
//! Each start creates a new numbered instance of the controller.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use squall_cluster::{ClientCommand, ClientProcess, Cluster, Guest, MemberName, Role};

use super::subject::Subject;
use super::trace::LIFE;

/// The member that runs Squall's built-in controllers.
const OWN: MemberName = MemberName { role: Role::ControllerManager, index: 0 };
/// The restart delay after the controller exits on its own, multiplied by the number of exits.
const BACK_OFF: Duration = Duration::from_millis(200);
/// The maximum number of log bytes read, and of lines shown, on each side of a fault.
const BYTES: u64 = 4_096;
const LINES: usize = 8;
/// The maximum number of characters shown of a log line.
const WIDTH: usize = 300;

/// The controller under test during one run.
pub struct Program<'a> {
    subject: &'a Subject,
    /// The processes, newest last. Dropping a process kills it.
    processes: Vec<ClientProcess>,
    /// The log file of each instance.
    logs: Vec<PathBuf>,
    /// The number of times that the controller has exited on its own.
    exits: u32,
    due: Option<Instant>,
    /// The instance number and the length of its log when the fault took effect.
    mark: Option<(usize, u64)>,
}

impl<'a> Program<'a> {
    /// Creates a controller that has not been started.
    pub const fn new(subject: &'a Subject) -> Self {
        Self { subject, processes: Vec::new(), logs: Vec::new(), exits: 0, due: None, mark: None }
    }

    /// Returns the number of the newest instance, counting from 0.
    pub fn life(&self) -> usize {
        self.logs.len().saturating_sub(1)
    }

    /// Starts a new instance without stopping those that are running.
    pub fn start(&mut self, cluster: &mut Cluster) -> anyhow::Result<()> {
        let Some((program, words)) = self.subject.run.split_first() else {
            self.logs = vec![cluster.log(OWN)];
            return cluster.start(OWN);
        };
        let (life, folder) = (self.logs.len(), self.subject.folder.clone());
        let program = Some(if program.contains('/') { folder.join(program) } else { program.into() });
        let log = format!("program-{life}.log");
        self.logs.push(cluster.folder().join("logs").join(&log));
        let command = ClientCommand { program, words: words.to_vec(), slot: 0, account: None, folder, log };
        let rights = if self.subject.account().is_some() { "system:serviceaccounts" } else { "system:masters" };
        let guest = Guest {
            user: self.subject.user(),
            groups: [rights.to_owned(), format!("{LIFE}{life}")],
            namespace: self.subject.namespace.clone(),
            environment: self.subject.env.clone().into_iter().collect(),
        };
        self.processes.push(cluster.start_guest(&command, &guest)?);
        self.due = None;
        Ok(())
    }

    /// Kills all instances.
    pub fn kill(&mut self, cluster: &mut Cluster) -> anyhow::Result<()> {
        self.processes.clear();
        if self.subject.run.is_empty() { cluster.kill(OWN) } else { Ok(()) }
    }

    /// Describes the exit if the newest instance has exited on its own. Each exit is reported once.
    pub fn exit(&mut self) -> anyhow::Result<Option<String>> {
        let Some(process) = self.processes.last_mut().filter(|_| self.due.is_none()) else { return Ok(None) };
        let Some(code) = process.ended()? else { return Ok(None) };
        self.exits = self.exits.saturating_add(1);
        self.due = Instant::now().checked_add(BACK_OFF.saturating_mul(self.exits));
        Ok(Some(if code == -1 { "was killed by a signal".to_owned() } else { format!("exited with code {code}") }))
    }

    /// Returns the error message for a controller that exited without any fault.
    pub fn failure(&mut self, how: &str) -> String {
        let log: String = self.log().iter().map(|line| format!("\n  {line}")).collect();
        let whole = self.processes.last().and_then(|process| process.tail(BYTES * 16).ok()).unwrap_or_default();
        let is_taken = whole.to_lowercase().contains("address already in use");
        let hint = if is_taken { "\nhint: several instances run at once; disable the controller's listening ports or use --clusters 1" } else { "" };
        format!("{} {how}; last log lines:{log}{hint}", self.subject.name())
    }

    /// Returns whether the controller has exited and its restart delay has elapsed.
    pub fn is_due(&self) -> bool {
        self.due.is_some_and(|due| Instant::now() >= due)
    }

    /// Records the log position at which the fault took effect.
    pub fn mark(&mut self) {
        let length = self.logs.last().and_then(|log| log.metadata().ok()).map_or(0, |log| log.len());
        self.mark.get_or_insert((self.life(), length));
    }

    /// Returns the log lines around the fault, or the end of the log if there was no fault.
    pub fn log(&mut self) -> Vec<String> {
        let has_fault = self.mark.is_some();
        self.mark();
        let (life, offset) = self.mark.unwrap_or_default();
        let Some((first, later)) = self.logs.get(life..).and_then(<[PathBuf]>::split_first) else { return Vec::new() };
        let mut before = lines(first, offset.saturating_sub(BYTES), offset.min(BYTES));
        before.drain(..before.len().saturating_sub(LINES));
        let again = |log: &PathBuf| ["--- controller restarted ---".to_owned()].into_iter().chain(lines(log, 0, BYTES));
        let after = lines(first, offset, BYTES).into_iter().chain(later.iter().flat_map(again)).take(LINES);
        before.into_iter().chain(has_fault.then(|| "--- fault injected ---".to_owned())).chain(after).collect()
    }
}

/// Returns the lines in a byte range of a log, or no lines if the log cannot be read.
fn lines(log: &Path, offset: u64, bytes: u64) -> Vec<String> {
    let mut piece = Vec::new();
    let read = File::open(log).and_then(|mut file| {
        file.seek(SeekFrom::Start(offset))?;
        file.take(bytes).read_to_end(&mut piece)
    });
    let plain =
        |line: &str| line.chars().take(WIDTH).map(|letter| if letter.is_control() { ' ' } else { letter }).collect();
    read.map(|_| String::from_utf8_lossy(&piece).lines().map(plain).collect()).unwrap_or_default()
}
