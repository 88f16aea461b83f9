//! The lives of the explored program: it is started, killed, and started again as a kubelet would. And its log.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use squall_cluster::{ClientCommand, ClientProcess, Cluster, Guest, MemberName, Role};

use super::subject::Subject;
use super::trace::LIFE;

/// Squall's own controllers.
const OWN: MemberName = MemberName { role: Role::ControllerManager, index: 0 };
/// The pause before a program that has ended by itself starts again, for each time that it has.
const BACK_OFF: Duration = Duration::from_millis(200);
/// So many bytes of a log are read, and so many of their lines shown, on each side of a fault.
const BYTES: u64 = 4_096;
const LINES: usize = 8;
/// So many letters of a line are shown.
const WIDTH: usize = 300;

/// The program in a run.
pub struct Program<'a> {
    subject: &'a Subject,
    /// Its processes, the latest last. Dropping one kills it.
    processes: Vec<ClientProcess>,
    /// The log of each life.
    logs: Vec<PathBuf>,
    /// How often it has ended by itself, and when it starts again.
    exits: u32,
    due: Option<Instant>,
    /// The life and the length of its log at the fault.
    mark: Option<(usize, u64)>,
}

impl<'a> Program<'a> {
    /// A program that has not been started.
    pub const fn new(subject: &'a Subject) -> Self {
        Self { subject, processes: Vec::new(), logs: Vec::new(), exits: 0, due: None, mark: None }
    }

    /// The number of its latest life, from 0 on.
    pub fn life(&self) -> usize {
        self.logs.len().saturating_sub(1)
    }

    /// Starts a process of it, beside any that runs.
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

    /// Kills all its processes.
    pub fn kill(&mut self, cluster: &mut Cluster) -> anyhow::Result<()> {
        self.processes.clear();
        if self.subject.run.is_empty() { cluster.kill(OWN) } else { Ok(()) }
    }

    /// Returns how its latest process has ended by itself, once.
    pub fn exit(&mut self) -> anyhow::Result<Option<String>> {
        let Some(process) = self.processes.last_mut().filter(|_| self.due.is_none()) else { return Ok(None) };
        let Some(code) = process.ended()? else { return Ok(None) };
        self.exits = self.exits.saturating_add(1);
        self.due = Instant::now().checked_add(BACK_OFF.saturating_mul(self.exits));
        Ok(Some(if code == -1 { "was killed by a signal".to_owned() } else { format!("exited with {code}") }))
    }

    /// Says that it has ended though nothing was done to it.
    pub fn failure(&mut self, how: &str) -> String {
        let log: String = self.log().iter().map(|line| format!("\n  {line}")).collect();
        let whole = self.processes.last().and_then(|process| process.tail(BYTES * 16).ok()).unwrap_or_default();
        let is_taken = whole.to_lowercase().contains("address already in use");
        let hint = if is_taken { "\nSeveral of it run at once: turn its ports off, or use --clusters 1" } else { "" };
        format!("{} {how}; its log ends:{log}{hint}", self.subject.name())
    }

    /// Whether it has ended by itself, and is to start again now.
    pub fn is_due(&self) -> bool {
        self.due.is_some_and(|due| Instant::now() >= due)
    }

    /// Notes that the fault has struck.
    pub fn mark(&mut self) {
        let length = self.logs.last().and_then(|log| log.metadata().ok()).map_or(0, |log| log.len());
        self.mark.get_or_insert((self.life(), length));
    }

    /// Returns its log around the fault; without one, its end.
    pub fn log(&mut self) -> Vec<String> {
        let has_fault = self.mark.is_some();
        self.mark();
        let (life, offset) = self.mark.unwrap_or_default();
        let Some((first, later)) = self.logs.get(life..).and_then(<[PathBuf]>::split_first) else { return Vec::new() };
        let mut before = lines(first, offset.saturating_sub(BYTES), offset.min(BYTES));
        before.drain(..before.len().saturating_sub(LINES));
        let again = |log: &PathBuf| ["--- it starts again ---".to_owned()].into_iter().chain(lines(log, 0, BYTES));
        let after = lines(first, offset, BYTES).into_iter().chain(later.iter().flat_map(again)).take(LINES);
        before.into_iter().chain(has_fault.then(|| "--- the fault ---".to_owned())).chain(after).collect()
    }
}

/// Returns the lines of a piece of a log; none if it cannot be read.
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
