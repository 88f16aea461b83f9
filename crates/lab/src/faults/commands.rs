//! Tracks, by name, the background commands that one arm of a scenario has started. An arm is one of the scenario's
//! step lists, which run concurrently.
//!
//! Clients connect to the cluster through the link proxy. Each *client slot* is a numbered set of proxy addresses. A
//! command normally uses the slot of its arm. It gets a separate slot if a fault must cut or slow only that command's
//! connections.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Context;
use parking_lot::{Mutex, MutexGuard};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_cluster::{ClientCommand, ClientProcess, Cluster, ProcessState, isolation_hint};
use squall_collections::CollectMap;
use squall_platform::time::Instant;
use squall_server::faults::taps::Askers;
use tokio_util::sync::CancellationToken;

use super::Holds;

/// How long to wait for a command to exit.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);
/// How much of a command's output an error shows.
const MAX_OUTPUT_BYTES: u64 = 64 << 10;
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The background commands of an arm. Dropping this value kills them.
#[derive(Default)]
pub struct Commands {
    running: Mutex<BTreeMap<String, TrackedCommand>>,
    /// The client slot of each command that does not share the slot of the arm.
    slots: BTreeMap<String, usize>,
    /// Whether the arm has a `client` step.
    expects_client: AtomicBool,
    /// Interrupts that step, while it runs.
    client: Mutex<Option<CancellationToken>>,
    /// The commands that the active faults hold.
    pub(super) holds: Holds,
}

struct TrackedCommand {
    process: ClientProcess,
    /// How to restart the process after a fault kills it. Only programs started by a `run` step are restarted, so this
    /// is `None` for other commands.
    restart_command: Option<ClientCommand>,
    /// Whether a fault stopped the process. Healing the fault restarts it if it is restartable.
    ended_by_fault: bool,
    /// The cached exit status.
    exit_status: Option<ExitStatus>,
}

/// The exit status of a command.
#[derive(Clone)]
struct ExitStatus {
    /// The exit code, or -1 if a signal killed the process.
    code: i32,
    /// A description of the exit, with the error or the last line of output.
    text: String,
}

impl TrackedCommand {
    /// Returns whether the process is running or will be restarted.
    fn is_alive(&self) -> bool {
        self.process.state() != ProcessState::Stopped || self.ended_by_fault && self.restart_command.is_some()
    }

    /// Returns the exit status, or `None` while the process is running.
    fn exit_status(&mut self) -> Option<&ExitStatus> {
        if self.exit_status.is_none() {
            let code = self.process.ended().ok().flatten()?;
            let reason = if code == -1 { "was killed by a signal".to_owned() } else { format!("exited with {code}") };
            let line = if code > 0 { self.process.failure_line() } else { self.process.last_line() };
            self.exit_status = Some(ExitStatus { code, text: format!("{reason}: {line}") });
        }
        self.exit_status.as_ref()
    }
}

/// The state of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
    /// Creates an empty set of commands. `slots` assigns separate client slots to commands, by name.
    pub fn with_slots(slots: BTreeMap<String, usize>) -> Self {
        Self { slots, ..Self::default() }
    }

    /// Returns the command's client slot, or `None` if the command shares the slot of the arm.
    pub fn slot(&self, name: &str) -> Option<usize> {
        self.slots.get(name).copied()
    }

    /// Returns the client slots of all commands that do not share the slot of the arm.
    pub fn slots(&self) -> impl Iterator<Item = usize> {
        self.slots.values().copied()
    }

    /// Declares that the arm has a `client` step.
    pub fn expect_client(&self) {
        self.expects_client.store(true, Ordering::Relaxed);
    }

    pub(super) fn expects_client(&self) -> bool {
        self.expects_client.load(Ordering::Relaxed)
    }

    /// Registers the token that a fatal signal to the client cancels, or `None` once the client has ended.
    pub fn set_client(&self, interruption: Option<CancellationToken>) {
        *self.client.lock() = interruption;
    }

    /// Keeps the client from starting another step. Returns whether it was running.
    pub(super) fn interrupt_client(&self) -> bool {
        self.client.lock().as_ref().inspect(|interruption| interruption.cancel()).is_some()
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<String, TrackedCommand>> {
        self.running.lock()
    }

    /// Adds a command, and kills any previous command with the same name.
    pub fn add(&self, name: &str, process: ClientProcess, restart_command: Option<ClientCommand>) {
        let new = TrackedCommand { process, restart_command, ended_by_fault: false, exit_status: None };
        self.running().insert(name.to_owned(), new);
    }

    /// Returns the filter by which the apiservers recognize the requests of the program `name`.
    pub(super) fn client_filter(&self, name: &str) -> Option<Askers> {
        let running = self.running();
        let command = running.get(name)?.restart_command.as_ref()?;
        Some(match &command.account {
            Some(account) => Askers {
                user: format!("system:serviceaccount:{}:{}", account.namespace, account.name),
                ..Askers::default()
            },
            None => Askers { group: command.group(), ..Askers::default() },
        })
    }

    /// Waits until a command has exited, and kills it after a timeout. A confined program is not waited for: it may
    /// clean up until the time of its client is over.
    pub async fn wait_for_exit(&self, name: &str) -> anyhow::Result<()> {
        let start = Instant::now();
        let is_awaited = |it: &TrackedCommand| !it.process.is_confined() && it.process.state() != ProcessState::Stopped;
        while self.running().get(name).is_some_and(is_awaited) {
            if start.elapsed() >= EXIT_TIMEOUT {
                return self.kill(name);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Waits until no confined program is alive.
    pub async fn wait_for_confined(&self) {
        while self.running().values().any(|command| command.process.is_confined() && command.is_alive()) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// [Reaps](ClientProcess::reap) the confined programs.
    pub fn reap_confined(&self) {
        self.running().values_mut().filter(|it| it.process.is_confined()).for_each(|it| it.process.reap());
    }

    /// Restarts a command if it has exited and is restartable.
    pub fn restart(&self, name: &str, cluster: &Cluster) -> anyhow::Result<()> {
        let mut running = self.running();
        let Some(entry) = running.get_mut(name) else { return Ok(()) };
        if let Some(command) = entry.restart_command.as_ref().filter(|_| entry.process.state() == ProcessState::Stopped)
        {
            entry.process = cluster.start_client(command)?;
            (entry.ended_by_fault, entry.exit_status) = (false, None);
        }
        Ok(())
    }

    fn signal(&self, name: &str, send: fn(&ClientProcess) -> anyhow::Result<()>) -> anyhow::Result<()> {
        self.signal_and_update(name, send, |_| {})
    }

    /// Sends a signal that ends a command, and records that a fault ended it. Both happen under one lock, so the exit
    /// is never mistaken for a crash.
    fn end_by_fault(&self, name: &str, send: fn(&ClientProcess) -> anyhow::Result<()>) -> anyhow::Result<()> {
        self.signal_and_update(name, send, |command| command.ended_by_fault = true)
    }

    fn signal_and_update(
        &self,
        name: &str,
        send: fn(&ClientProcess) -> anyhow::Result<()>,
        update: fn(&mut TrackedCommand),
    ) -> anyhow::Result<()> {
        let mut running = self.running();
        let found = running.get_mut(name).with_context(|| format!("no command was started as {name}"))?;
        send(&found.process).with_context(|| format!("the command {name}"))?;
        update(found);
        Ok(())
    }

    /// Sends SIGKILL to a command.
    pub fn kill(&self, name: &str) -> anyhow::Result<()> {
        self.end_by_fault(name, ClientProcess::kill)
    }

    /// Sends SIGTERM to a command.
    pub fn terminate(&self, name: &str) -> anyhow::Result<()> {
        self.end_by_fault(name, ClientProcess::terminate)
    }

    /// [Cancels](ClientProcess::cancel) a command.
    pub fn cancel(&self, name: &str) -> anyhow::Result<()> {
        self.end_by_fault(name, ClientProcess::cancel)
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
        let state = |running: &TrackedCommand| match running.process.state() {
            ProcessState::Running => CommandState::Running,
            ProcessState::Paused => CommandState::Stopped,
            ProcessState::Stopped => CommandState::Ended,
        };
        self.running().iter().map(|(name, running)| (name.clone(), state(running))).collect()
    }

    /// Returns the commands that have exited and will not be restarted, with a description of each exit.
    pub fn exited(&self) -> BTreeMap<String, String> {
        let mut running = self.running();
        let exited = running.iter_mut().filter(|(_, command)| !command.is_alive());
        exited.filter_map(|(name, command)| Some((name.clone(), command.exit_status()?.text.clone()))).collect_map()
    }

    /// Returns the names of the `squall` commands that have not exited.
    pub fn running_clients(&self) -> Vec<String> {
        let running = self.running();
        let clients = running.iter().filter(|(_, command)| command.restart_command.is_none() && command.is_alive());
        clients.map(|(name, _)| name.clone()).collect()
    }

    /// Returns the exit code of a command that has ended. It is -1 if a signal killed the command.
    pub fn exit_code(&self, name: &str) -> Option<i32> {
        Some(self.running().get_mut(name)?.exit_status()?.code)
    }

    /// Returns what a command has printed.
    pub fn output(&self, name: &str) -> String {
        let output = self.running().get(name).map(|command| command.process.tail(MAX_OUTPUT_BYTES));
        output.map(|read| read.unwrap_or_else(|error| format!("reading the output: {error}"))).unwrap_or_default()
    }

    /// Returns whether any command is running or will be restarted.
    pub fn any_alive(&self) -> bool {
        self.running().values().any(TrackedCommand::is_alive)
    }

    /// Describes the failure if a program started by a `run` step has exited on its own with an error.
    ///
    /// An exit is not a failure if the command is listed in `expected`. It is also not a failure if another process of
    /// the same program is still running, because a controller normally exits when it loses leadership.
    pub fn failure(&self, expected: &BTreeSet<String>) -> Option<String> {
        let mut running = self.running();
        let program_path = |command: &TrackedCommand| {
            command.restart_command.as_ref().and_then(|restart_command| restart_command.program.clone())
        };
        let alive_programs: Vec<PathBuf> =
            running.values().filter(|command| command.is_alive()).filter_map(program_path).collect();
        running.iter_mut().find_map(|(name, command)| {
            if expected.contains(name)
                || program_path(command).is_none_or(|program_path| alive_programs.contains(&program_path))
            {
                return None;
            }
            let hint = isolation_hint(command.restart_command.as_ref()?.sandbox);
            let hint = hint.map(|hint| format!(" (hint: {hint})")).unwrap_or_default();
            let ExitStatus { code, text } = command.exit_status()?;
            (*code != 0).then(|| format!("the program {name} {text}{hint}"))
        })
    }
}
