//! Tracks the background commands of an arm by name.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Context;
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};
use squall_cluster::{ClientCommand, ClientProcess, Cluster, ProcessState};
use squall_process::faults::taps::Askers;

/// How long to wait for a command to exit.
const PATIENCE: Duration = Duration::from_secs(5);
const LOOK: Duration = Duration::from_millis(10);

/// The background commands of an arm. Dropping this value kills them.
#[derive(Default)]
pub struct Commands {
    running: Mutex<BTreeMap<String, Running>>,
    /// The client slot of each command that has its own links.
    slots: BTreeMap<String, usize>,
}

struct Running {
    process: ClientProcess,
    /// The command to restart the process with after a kill, or `None` for a user command, which is not restarted.
    again: Option<ClientCommand>,
    /// Whether a fault stopped the process. Healing the fault restarts it if it is restartable.
    ended_by_fault: bool,
    /// The cached exit status.
    end: Option<End>,
}

/// The exit status of a command.
#[derive(Clone)]
struct End {
    /// The exit code, or -1 if a signal killed the process.
    code: i32,
    /// A description of the exit, with the last line of output.
    text: String,
}

impl Running {
    /// Returns whether the process is running or will be restarted.
    fn goes_on(&self) -> bool {
        self.process.state() != ProcessState::Stopped || self.ended_by_fault && self.again.is_some()
    }

    /// Returns the exit status, or `None` while the process is running.
    fn end(&mut self) -> Option<&End> {
        if self.end.is_none() {
            let code = self.process.ended().ok().flatten()?;
            let how = if code == -1 { "was killed by a signal".to_owned() } else { format!("exited with {code}") };
            self.end = Some(End { code, text: format!("{how}: {}", self.process.last_line()) });
        }
        self.end.as_ref()
    }
}

/// The state of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum CommandState {
    /// The process is running.
    Running,
    /// The process is suspended by SIGSTOP, sent by itself or by a fault.
    Stopped,
    /// The process has exited.
    Ended,
}

impl Commands {
    /// Creates an empty set. The commands named in `slots` will have their own links.
    pub fn with_slots(slots: BTreeMap<String, usize>) -> Self {
        Self { slots, ..Self::default() }
    }

    /// Returns the client slot of a command that has its own links.
    pub fn slot(&self, name: &str) -> Option<usize> {
        self.slots.get(name).copied()
    }

    /// Returns the client slots of all commands that have their own links.
    pub fn slots(&self) -> impl Iterator<Item = usize> {
        self.slots.values().copied()
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<String, Running>> {
        self.running.lock()
    }

    /// Adds a command, and kills any previous command with the same name.
    pub fn add(&self, name: &str, process: ClientProcess, again: Option<ClientCommand>) {
        let new = Running { process, again, ended_by_fault: false, end: None };
        self.running().insert(name.to_owned(), new);
    }

    /// Returns the filter that matches the program's requests at the apiservers.
    pub(super) fn askers(&self, name: &str) -> Option<Askers> {
        let running = self.running();
        let command = running.get(name)?.again.as_ref()?;
        Some(match &command.account {
            Some(it) => {
                Askers { user: format!("system:serviceaccount:{}:{}", it.namespace, it.name), ..Askers::default() }
            }
            None => Askers { group: command.group(), ..Askers::default() },
        })
    }

    /// Waits until a command has exited, and kills it after a timeout.
    pub async fn ended(&self, name: &str) -> anyhow::Result<()> {
        let start = Instant::now();
        while self.states().get(name).is_some_and(|state| *state != CommandState::Ended) {
            if start.elapsed() >= PATIENCE {
                return self.kill(name);
            }
            tokio::time::sleep(LOOK).await;
        }
        Ok(())
    }

    /// Restarts a command if it has exited and is restartable.
    pub fn start_again(&self, name: &str, cluster: &Cluster) -> anyhow::Result<()> {
        let mut running = self.running();
        let Some(ended) = running.get_mut(name) else { return Ok(()) };
        if let Some(command) = ended.again.as_ref().filter(|_| ended.process.state() == ProcessState::Stopped) {
            ended.process = cluster.start_client(command)?;
            (ended.ended_by_fault, ended.end) = (false, None);
        }
        Ok(())
    }

    fn signal(&self, name: &str, send: fn(&ClientProcess) -> anyhow::Result<()>) -> anyhow::Result<()> {
        self.signalled(name, send, |_| {})
    }

    /// Stops a command and marks it as stopped by a fault. Both happen under one lock, so the exit is never observed
    /// without its cause.
    fn end(&self, name: &str, send: fn(&ClientProcess) -> anyhow::Result<()>) -> anyhow::Result<()> {
        self.signalled(name, send, |command| command.ended_by_fault = true)
    }

    fn signalled(
        &self,
        name: &str,
        send: fn(&ClientProcess) -> anyhow::Result<()>,
        then: fn(&mut Running),
    ) -> anyhow::Result<()> {
        let mut running = self.running();
        let found = running.get_mut(name).with_context(|| format!("no command was started as {name}"))?;
        send(&found.process).with_context(|| format!("the command {name}"))?;
        then(found);
        Ok(())
    }

    /// Sends SIGKILL to a command.
    pub fn kill(&self, name: &str) -> anyhow::Result<()> {
        self.end(name, ClientProcess::kill)
    }

    /// Sends SIGTERM to a command.
    pub fn terminate(&self, name: &str) -> anyhow::Result<()> {
        self.end(name, ClientProcess::terminate)
    }

    /// Sends SIGSTOP to a command.
    pub fn pause(&self, name: &str) -> anyhow::Result<()> {
        self.signal(name, ClientProcess::pause)
    }

    /// Sends SIGCONT to a command.
    pub fn resume(&self, name: &str) -> anyhow::Result<()> {
        self.signal(name, ClientProcess::resume)
    }

    /// Returns the state of each command.
    pub fn states(&self) -> BTreeMap<String, CommandState> {
        let state = |running: &Running| match running.process.state() {
            ProcessState::Running => CommandState::Running,
            ProcessState::Paused => CommandState::Stopped,
            ProcessState::Stopped => CommandState::Ended,
        };
        self.running().iter().map(|(name, running)| (name.clone(), state(running))).collect()
    }

    /// Returns the commands that have exited and will not be restarted, with a description of each exit.
    pub fn gone(&self) -> BTreeMap<String, String> {
        let mut running = self.running();
        let gone = running.iter_mut().filter(|(_, command)| !command.goes_on());
        gone.filter_map(|(name, command)| Some((name.clone(), command.end()?.text.clone()))).collect()
    }

    /// Returns whether any command is running or will be restarted.
    pub fn are_at_work(&self) -> bool {
        self.running().values().any(Running::goes_on)
    }

    /// Describes the failure if a program started by a `run` step has exited on its own with an error.
    ///
    /// An exit is not a failure if the command is listed in `expected`, or if another process of the same program is
    /// still running, as after a lost leader election.
    pub fn failure(&self, expected: &BTreeSet<String>) -> Option<String> {
        let mut running = self.running();
        let program = |command: &Running| command.again.as_ref().and_then(|again| again.program.clone());
        let at_work: Vec<PathBuf> = running.values().filter(|command| command.goes_on()).filter_map(program).collect();
        running.iter_mut().find_map(|(name, command)| {
            if expected.contains(name) || program(command).is_none_or(|program| at_work.contains(&program)) {
                return None;
            }
            let End { code, text } = command.end()?;
            (*code != 0).then(|| format!("the program {name} {text}"))
        })
    }
}
