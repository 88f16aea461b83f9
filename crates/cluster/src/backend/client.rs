//! The process of a client command, on either backend.

use std::ffi::OsString;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::Duration;

use anyhow::{Context, ensure};
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, WaitIdStatus, waitid};
use squall_platform::sim::{self, Exit, State};
use squall_server::flags::Ipv4Net;
use squall_watchdog::{Guarded, Watchdog};

use crate::process::{ProcessId, ProcessState};

/// How often to check whether a real process has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The longest error that `kubelet-sim isolate` can report.
const MAX_ERROR_BYTES: u64 = 16 << 10;

/// What a client process runs.
pub struct ClientSpec<'a> {
    /// The program, or `None` for the CLI.
    pub program: Option<&'a Path>,
    pub args: Vec<String>,
    /// The only addresses that the program can reach, or `None` if it has the network of the host.
    pub network: Option<Vec<Ipv4Net>>,
    pub env: Vec<(String, OsString)>,
    pub kubeconfig: &'a Path,
    /// The home directory to create for a program.
    pub home: PathBuf,
    /// The directory for temporary files, which a killed process cannot remove itself.
    pub temp_dir: PathBuf,
    /// The working directory.
    pub dir: &'a Path,
    /// The file for standard output and standard error.
    pub log: File,
}

/// A running or exited client process. Dropping this kills the process and its descendants.
pub enum ClientHandle {
    /// The leader of a process group. Signals go to the whole group. The group may outlive its leader, so the leader is
    /// reaped only on drop, which keeps its ID from being reused.
    System {
        child: Child,
        id: ProcessId,
        /// `None` only during the drop.
        watchdog: Option<Watchdog>,
    },
    Simulated(sim::Process),
    /// The exit code of a process of which nothing is left.
    Reaped(i32),
}

impl ClientHandle {
    /// Starts a real process, which writes both of its outputs to `log`.
    pub fn spawn(mut command: Command, guarded: Guarded, log: File) -> anyhow::Result<Self> {
        let mut watchdog = Watchdog::start(guarded).context("starting a watchdog")?;
        watchdog.prepare(command.stdout(log.try_clone()?).stderr(log));
        let child = command.spawn().with_context(|| format!("starting {:?}", command.get_program()))?;
        watchdog.watch(child.id());
        Ok(Self::System { id: ProcessId::of(child.id())?, child, watchdog: Some(watchdog) })
    }

    /// Like [`Self::spawn`], for `kubelet-sim isolate`. Returns once that process has become the user's program.
    pub fn spawn_isolated(mut command: Command, log: File) -> anyhow::Result<Self> {
        let (errors, writer) = std::io::pipe().context("opening a pipe")?;
        command.stdin(writer);
        let handle = Self::spawn(command, Guarded::Program, log)?;
        let mut error = String::new();
        errors.take(MAX_ERROR_BYTES).read_to_string(&mut error).context("waiting for the sandbox")?;
        ensure!(error.is_empty(), error);
        Ok(handle)
    }

    pub fn state(&self) -> ProcessState {
        match self {
            Self::System { child, .. } => match status_of(child, WaitIdOptions::EXITED | WaitIdOptions::STOPPED) {
                Ok(None) => ProcessState::Running,
                Ok(Some(status)) if status.stopped() => ProcessState::Paused,
                Ok(Some(_)) | Err(_) => ProcessState::Stopped,
            },
            Self::Reaped(_) => ProcessState::Stopped,
            Self::Simulated(process) => ProcessState::of_simulated(process),
        }
    }

    /// Sends `signal` to a real process, or calls its counterpart `simulated` on a simulated one.
    pub fn signal(&self, signal: Signal, simulated: fn(&sim::Process)) -> anyhow::Result<()> {
        match self {
            Self::System { id, .. } => id.signal_group(signal)?,
            Self::Simulated(process) => simulated(process),
            Self::Reaped(_) => {}
        }
        Ok(())
    }

    /// Returns the exit code, which is -1 if a signal killed the process, or `None` if the process has not exited.
    pub fn exit_code(&mut self) -> anyhow::Result<Option<i32>> {
        Ok(match self {
            Self::System { child, .. } => exit_code_of(child)?,
            Self::Reaped(code) => Some(*code),
            Self::Simulated(process) => match process.state() {
                State::Running | State::Paused => None,
                State::Exited(Exit::Code(code)) => Some(code.into()),
                State::Exited(Exit::Killed) => Some(-1),
            },
        })
    }

    /// Waits until the process has exited.
    pub async fn exited(&mut self) {
        match self {
            Self::System { child, .. } => {
                while matches!(exit_code_of(child), Ok(None)) {
                    tokio::time::sleep(POLL_INTERVAL).await;
                }
            }
            Self::Simulated(process) => process.exited().await,
            Self::Reaped(_) => {}
        }
    }
}

impl Drop for ClientHandle {
    fn drop(&mut self) {
        // The error is ignored because the process may have exited already.
        drop(self.signal(Signal::KILL, sim::Process::kill));
        if let Self::System { child, watchdog, .. } = self {
            drop(watchdog.take());
            drop(child.wait());
        }
    }
}

/// Like [`ClientHandle::exit_code`], for a real process, which is not reaped.
fn exit_code_of(child: &Child) -> std::io::Result<Option<i32>> {
    Ok(status_of(child, WaitIdOptions::EXITED)?.map(|status| status.exit_status().unwrap_or(-1)))
}

/// Returns the status of a child if it is in one of these states, without waiting or reaping it.
fn status_of(child: &Child, states: WaitIdOptions) -> rustix::io::Result<Option<WaitIdStatus>> {
    waitid(WaitId::Pid(Pid::from_child(child)), states | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT)
}
