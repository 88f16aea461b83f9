//! Starts, kills and restarts the controller under test, as a kubelet would, and reads its log.
//!
//! Each start creates a new numbered instance of the controller.

use std::fmt::{self, Display};
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

use squall_cluster::{ClientCommand, ClientProcess, Cluster, Guest, MemberName, Role};
use squall_platform::time::Instant;

use super::project::Project;
use super::trace::INSTANCE_GROUP_PREFIX;
use super::webhooks::Endpoint;

/// The cluster process that runs Squall's built-in controllers.
const BUILT_IN_CONTROLLERS: MemberName = MemberName { role: Role::ControllerManager, index: 0 };
/// The restart delay after the controller first exits on its own. The delay grows linearly with the number of exits.
const RESTART_BACKOFF: Duration = Duration::from_millis(200);
/// The limits for the log excerpt before and after a fault: the bytes to read, and the lines to show.
const LOG_CONTEXT_BYTES: u64 = 4_096;
const LOG_CONTEXT_LINES: usize = 8;
/// The number of lines to show if there was no fault. An error is often followed by a stack trace.
const LOG_TAIL_LINES: usize = 20;
/// The maximum number of characters shown of a log line.
const MAX_LINE_CHARS: usize = 300;

/// The error of a run in which the controller needs a port that another copy of it may have.
#[derive(Debug)]
pub struct PortConflict;

impl Display for PortConflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("one of the controller's ports is in use")
    }
}

/// The controller under test during one run.
pub struct Program<'a> {
    project: &'a Project,
    /// The address and certificate of the controller's webhooks, if it needs them.
    pub endpoint: Option<Endpoint>,
    /// The processes, newest last. Dropping a process kills it.
    processes: Vec<ClientProcess>,
    /// The log file of each instance.
    logs: Vec<PathBuf>,
    /// The number of times that the controller has exited on its own.
    exits: u32,
    restart_at: Option<Instant>,
    /// The instance number and the length of its log when the fault took effect.
    mark: Option<(usize, u64)>,
}

impl<'a> Program<'a> {
    /// Creates a controller that has not been started.
    pub const fn new(project: &'a Project, endpoint: Option<Endpoint>) -> Self {
        Self { project, endpoint, processes: Vec::new(), logs: Vec::new(), exits: 0, restart_at: None, mark: None }
    }

    /// Returns the number of the newest instance, counting from 0.
    pub fn instance(&self) -> usize {
        self.logs.len().saturating_sub(1)
    }

    /// Returns whether the controller has been started.
    pub const fn was_started(&self) -> bool {
        !self.logs.is_empty()
    }

    /// Returns the process groups of the running instances.
    pub fn process_groups(&self) -> impl Iterator<Item = i32> {
        self.processes.iter().filter_map(ClientProcess::process_group)
    }

    /// Returns the number of calls to the controller's webhooks so far.
    pub fn webhook_calls(&self) -> usize {
        self.endpoint.as_ref().map_or(0, Endpoint::calls)
    }

    /// Starts a new instance without stopping those that are running.
    pub fn start(&mut self, cluster: &mut Cluster) -> anyhow::Result<()> {
        let Some((program, args)) = self.project.run.split_first() else {
            self.logs = vec![cluster.log(BUILT_IN_CONTROLLERS)];
            return cluster.start(BUILT_IN_CONTROLLERS);
        };
        let instance = self.logs.len();
        let dir = self.project.dir.clone();
        let program = Some(if program.contains('/') { dir.join(program) } else { program.into() });
        let log = format!("program-{instance}.log");
        let mut words = args.to_vec();
        let mut environment = self.project.env.clone();
        if let Some(endpoint) = &self.endpoint {
            endpoint.assign_port()?;
            words.iter_mut().chain(environment.values_mut()).for_each(|text| *text = endpoint.expand(text));
            environment.entry("TMPDIR".to_owned()).or_insert_with(|| endpoint.temp_dir.display().to_string());
        }
        let command =
            ClientCommand { program, words, slot: 0, account: None, folder: dir, log, sandbox: self.project.sandbox };
        let group = if self.project.account().is_some() { "system:serviceaccounts" } else { "system:masters" };
        let guest = Guest {
            user: self.project.user(),
            groups: [group.to_owned(), format!("{INSTANCE_GROUP_PREFIX}{instance}")],
            namespace: self.project.namespace.clone(),
            environment: environment.into_iter().collect(),
        };
        self.processes.push(cluster.start_guest(&command, &guest)?);
        self.logs.push(cluster.dir().join("logs").join(&command.log));
        self.restart_at = None;
        Ok(())
    }

    /// Kills all instances.
    pub fn kill(&mut self, cluster: &mut Cluster) -> anyhow::Result<()> {
        self.processes.clear();
        if self.project.run.is_empty() { cluster.kill(BUILT_IN_CONTROLLERS) } else { Ok(()) }
    }

    /// Describes the exit if the newest instance has exited on its own. Each exit is reported once.
    pub fn poll_exit(&mut self) -> anyhow::Result<Option<String>> {
        let Some(process) = self.processes.last_mut().filter(|_| self.restart_at.is_none()) else { return Ok(None) };
        let Some(code) = process.ended()? else { return Ok(None) };
        self.exits = self.exits.saturating_add(1);
        self.restart_at = Instant::now().checked_add(RESTART_BACKOFF.saturating_mul(self.exits));
        Ok(Some(if code == -1 { "was killed by a signal".to_owned() } else { format!("exited with code {code}") }))
    }

    /// Returns whether the controller has exited, and its log shows the operating system's error for a port in use.
    pub fn has_port_conflict(&self) -> bool {
        let tail = self.processes.last().and_then(|process| process.tail(LOG_CONTEXT_BYTES * 16).ok());
        // In a network of its own, the controller shares no port with its other copies.
        !self.project.sandbox.isolates_network()
            && self.exits > 0
            && tail.is_some_and(|tail| tail.to_lowercase().contains("address already in use"))
    }

    /// Returns whether the controller has exited and its restart delay has elapsed.
    pub fn is_restart_due(&self) -> bool {
        self.restart_at.is_some_and(|restart_at| Instant::now() >= restart_at)
    }

    /// Records the log position at which the fault took effect.
    pub fn mark(&mut self) {
        let length = self.logs.last().and_then(|log| log.metadata().ok()).map_or(0, |log| log.len());
        self.mark.get_or_insert((self.instance(), length));
    }

    /// Returns the log lines around the fault, or the end of the log if there was no fault.
    pub fn log(&mut self) -> Vec<String> {
        let has_fault = self.mark.is_some();
        self.mark();
        let (instance, offset) = self.mark.unwrap_or_default();
        let Some((first, later)) = self.logs.get(instance..).and_then(<[PathBuf]>::split_first) else {
            return Vec::new();
        };
        let mut before = lines(first, offset.saturating_sub(LOG_CONTEXT_BYTES), offset.min(LOG_CONTEXT_BYTES));
        before.drain(..before.len().saturating_sub(if has_fault { LOG_CONTEXT_LINES } else { LOG_TAIL_LINES }));
        let restart_lines = |log: &PathBuf| {
            ["--- controller restarted ---".to_owned()].into_iter().chain(lines(log, 0, LOG_CONTEXT_BYTES))
        };
        let after = lines(first, offset, LOG_CONTEXT_BYTES)
            .into_iter()
            .chain(later.iter().flat_map(restart_lines))
            .take(LOG_CONTEXT_LINES);
        before.into_iter().chain(has_fault.then(|| "--- fault injected ---".to_owned())).chain(after).collect()
    }
}

/// Returns the lines in a byte range of a log, or no lines if the log cannot be read.
fn lines(log: &Path, offset: u64, bytes: u64) -> Vec<String> {
    let mut buffer = Vec::new();
    let read = File::open(log).and_then(|mut file| {
        file.seek(SeekFrom::Start(offset))?;
        file.take(bytes).read_to_end(&mut buffer)
    });
    let sanitize = |line: &str| {
        line.chars()
            .take(MAX_LINE_CHARS)
            .map(|character| if character.is_control() { ' ' } else { character })
            .collect()
    };
    read.map(|_| String::from_utf8_lossy(&buffer).lines().map(sanitize).collect()).unwrap_or_default()
}
