//! The processes of a cluster (its members) and their lifetime. A process is identified by its PID and start time,
//! because a PID may be reused.

use std::time::Duration;

use anyhow::{Context, bail};
use procfs_core::FromRead;
use procfs_core::process::Stat;
use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use serde::{Deserialize, Serialize};
use squall_platform::sim;

/// The identity of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessId {
    pid: i32,
    /// The start time, in clock ticks since boot.
    started: u64,
}

/// The state of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ProcessState {
    /// The process is running.
    Running,
    /// The process is paused by SIGSTOP.
    Paused,
    /// The process has exited. (A process that received SIGSTOP is `Paused`.)
    Stopped,
}

impl ProcessState {
    pub(crate) fn of_simulated(process: &sim::Process) -> Self {
        match process.state() {
            sim::State::Running => Self::Running,
            sim::State::Paused => Self::Paused,
            sim::State::Exited(_) => Self::Stopped,
        }
    }
}

/// How often to check whether a process has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Waits until the process that currently has this PID exits.
///
/// # Errors
/// Fails if there is no such process.
pub async fn ended(pid: u32) -> anyhow::Result<()> {
    let process = ProcessId::of(pid)?;
    while process.state() != ProcessState::Stopped {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

impl ProcessId {
    /// Identifies the process that currently has this PID.
    pub fn of(pid: u32) -> anyhow::Result<Self> {
        let pid = i32::try_from(pid).context("converting the pid")?;
        let Some(stat) = read_stat(pid) else { bail!("process {pid} exited immediately") };
        Ok(Self { pid, started: stat.starttime })
    }

    /// Returns the PID, which may be reused once the process has exited.
    pub fn pid(self) -> i32 {
        self.pid
    }

    /// Returns the current state of the process.
    pub fn state(self) -> ProcessState {
        match read_stat(self.pid) {
            Some(stat) if stat.starttime == self.started => match stat.state {
                // The main thread has exited, but a thread that is waiting for the disk still holds the files and
                // ports.
                'Z' if stat.num_threads > 1 => ProcessState::Running,
                'Z' | 'X' => ProcessState::Stopped,
                'T' | 't' => ProcessState::Paused,
                _ => ProcessState::Running,
            },
            _ => ProcessState::Stopped,
        }
    }

    /// Sends a signal, unless the process has exited.
    pub fn signal(self, signal: Signal) -> anyhow::Result<()> {
        if self.state() == ProcessState::Stopped {
            return Ok(());
        }
        self.send(signal, kill_process)
    }

    /// Sends a signal to the process group that the process leads, unless the process has exited.
    pub fn signal_group(self, signal: Signal) -> anyhow::Result<()> {
        if self.state() == ProcessState::Stopped {
            return Ok(());
        }
        self.send(signal, kill_process_group)
    }

    fn send(self, signal: Signal, kill: fn(Pid, Signal) -> rustix::io::Result<()>) -> anyhow::Result<()> {
        let pid = Pid::from_raw(self.pid).context("converting the pid")?;
        match kill(pid, signal) {
            Ok(()) | Err(rustix::io::Errno::SRCH) => Ok(()),
            Err(error) => Err(error).with_context(|| format!("signalling process {}", self.pid)),
        }
    }
}

fn read_stat(pid: i32) -> Option<Stat> {
    Stat::from_file(format!("/proc/{pid}/stat")).ok()
}

/// Sleeps between polls for a condition that has no event, such as the exit of a non-child process or the release of a
/// lock.
pub fn poll_sleep() {
    #[expect(clippy::disallowed_methods, reason = "there is nothing to wait for but time")]
    std::thread::sleep(Duration::from_millis(5));
}

/// Whether members outlive the process that starts them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lifetime {
    /// The members exit when the process that started them exits, even if that process is killed.
    Attached,
    /// The members keep running.
    Detached,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reused_pid_is_a_different_process() {
        let me = ProcessId::of(std::process::id()).unwrap();
        assert_eq!(me.state(), ProcessState::Running);
        let other = ProcessId { started: me.started + 1, ..me };
        assert_eq!(other.state(), ProcessState::Stopped);
        other.signal(Signal::KILL).unwrap();
    }
}
