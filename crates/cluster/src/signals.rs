//! Finds the processes of a cluster's members, reads their state, and signals or stops them.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, bail, ensure};
use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use crate::crowd;
use crate::files::{read_json, write_json};
use crate::folder::Folder;
use crate::found::{self, STOP_PATIENCE, is_in, working_in};
use crate::member::{CROWD, MemberName, Role};
use crate::process::wait_a_moment;
use crate::process::{ProcessId, ProcessState};

/// Finds and signals the member processes, regardless of which launcher started them.
#[derive(Debug, Clone, Copy)]
pub struct Signals<'a>(pub &'a Folder);

/// A member's process, as recorded in the cluster directory.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Started {
    process: ProcessId,
}

impl Signals<'_> {
    /// Records the process of a member in the cluster directory.
    pub fn record(self, member: MemberName, process: ProcessId) -> anyhow::Result<()> {
        write_json(&self.0.record(member), &Started { process })
    }

    /// Returns a member's process. Prefers the recorded process if it is alive, then a process found on the host, then
    /// the recorded process that has exited. Returns `None` if there never was one.
    pub fn process(self, member: MemberName) -> Option<ProcessId> {
        let written = read_json::<Started>(&self.0.record(member)).ok().map(|started| started.process);
        let is_it = |process: &ProcessId| process.state() != ProcessState::Stopped && is_in(*process, self.0.path());
        if written.as_ref().is_some_and(is_it) {
            return written;
        }
        let found = working_in(self.0.path()).into_iter().find(|found| found.member() == Some(member));
        // A recorded process that is alive elsewhere belongs to another cluster.
        let ended = written.filter(|process| process.state() == ProcessState::Stopped);
        found.map(|found| found.process).or(ended)
    }

    /// Returns the state of a member's process, and its PID if it has not exited.
    pub fn state(self, member: MemberName) -> (ProcessState, Option<i32>) {
        if self.0.is_in_crowd(member) {
            let shared = self.state(CROWD);
            // If the multi-node kubelet does not respond, it is still starting, and its nodes start with it.
            let has_ended = || crowd::ended(self.0).is_ok_and(|ended| ended.contains(&member));
            let is_gone = shared.0 == ProcessState::Running && has_ended();
            return if is_gone { (ProcessState::Stopped, None) } else { shared };
        }
        match self.process(member).map(|process| (process.state(), process.pid())) {
            None | Some((ProcessState::Stopped, _)) => (ProcessState::Stopped, None),
            Some((state, pid)) => (state, Some(pid)),
        }
    }

    /// Returns the members that are running or paused.
    pub fn alive(self) -> Vec<MemberName> {
        // Search the host once for all members that have no record.
        let is_deserted = working_in(self.0.path()).is_empty();
        let members = self.0.members().into_iter().filter(|member| !is_deserted || self.0.record(*member).exists());
        members.filter(|member| self.state(*member).0 != ProcessState::Stopped).collect()
    }

    /// Returns the process of a running member, or `None` if it runs inside the multi-node kubelet.
    fn running(self, member: MemberName) -> anyhow::Result<Option<ProcessId>> {
        if self.0.is_in_crowd(member) {
            ensure!(self.state(member).0 != ProcessState::Stopped, "{member} is not running");
            return Ok(None);
        }
        let process = self.process(member).with_context(|| format!("{member} has never been started"))?;
        ensure!(process.state() != ProcessState::Stopped, "{member} is not running");
        Ok(Some(process))
    }

    /// Pauses a member.
    pub fn pause(self, member: MemberName) -> anyhow::Result<()> {
        match self.running(member)? {
            Some(process) => process.signal(Signal::STOP),
            None => bail!(
                "{member} shares a process with other nodes and cannot be frozen alone; freeze {CROWD}, or create the \
                 cluster with --processes"
            ),
        }
    }

    /// Resumes a paused member.
    pub fn resume(self, member: MemberName) -> anyhow::Result<()> {
        self.running(member)?.map_or(Ok(()), |process| process.signal(Signal::CONT))
    }

    /// Kills the given members simultaneously and waits for them to exit.
    pub fn kill(self, members: &[MemberName]) -> anyhow::Result<()> {
        for member in members {
            match self.running(*member)? {
                Some(process) => process.signal(Signal::KILL)?,
                None => crowd::end(self.0, *member)?,
            }
        }
        members.iter().try_for_each(|member| self.wait_stopped(*member))
    }

    /// Sends SIGTERM to a member and waits for it to exit.
    pub fn stop(self, member: MemberName) -> anyhow::Result<()> {
        match self.running(member)? {
            // A paused process does not react to SIGTERM.
            Some(process) => process.signal(Signal::CONT).and_then(|()| process.signal(Signal::TERM))?,
            None => crowd::end(self.0, member)?,
        }
        self.wait_stopped(member)
    }

    fn wait_stopped(self, member: MemberName) -> anyhow::Result<()> {
        let start = Instant::now();
        while self.state(member).0 != ProcessState::Stopped {
            ensure!(start.elapsed() < 2 * STOP_PATIENCE, "{member} did not exit within {:?}", 2 * STOP_PATIENCE);
            wait_a_moment();
        }
        Ok(())
    }

    /// Stops the given members. Sends SIGTERM first, and kills those that do not exit in time. Members that need an API
    /// server to shut down cleanly are stopped first.
    pub fn end(self, members: &[MemberName]) -> anyhow::Result<()> {
        let is_needed = |member: &&MemberName| matches!(member.role, Role::Apiserver | Role::Links);
        let (needed, others): (Vec<&MemberName>, Vec<&MemberName>) = members.iter().partition(is_needed);
        for group in [others, needed] {
            let processes: Vec<ProcessId> = group.into_iter().filter_map(|member| self.process(*member)).collect();
            found::end(&processes)?;
        }
        Ok(())
    }

    /// Stops the processes in the cluster directory that do not belong to a current member.
    pub fn end_others(self) -> anyhow::Result<()> {
        let found = working_in(self.0.path());
        if found.is_empty() {
            return Ok(());
        }
        let known: Vec<_> = self.0.members().into_iter().filter_map(|member| self.process(member)).collect();
        let found = found.into_iter().map(|found| found.process);
        found::end(&found.filter(|process| !known.contains(process)).collect::<Vec<_>>())
    }

    /// Describes a member that has exited unexpectedly, including the last line of its log.
    pub fn failure(self, member: MemberName) -> Option<String> {
        if !self.0.record(member).exists() || self.state(member).0 != ProcessState::Stopped {
            return None;
        }
        let path = self.0.log(member);
        let last = last_line(&path).unwrap_or_default();
        let last = if last.is_empty() { "its log is empty" } else { &last };
        Some(format!("{member} ended: {last} (see its log {})", path.display()))
    }
}

/// Returns the last line of a file that may be long.
fn last_line(path: &Path) -> io::Result<String> {
    const END: u64 = 64 << 10;
    let mut file = File::open(path)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(END)))?;
    let mut end = Vec::new();
    file.take(END).read_to_end(&mut end)?;
    Ok(String::from_utf8_lossy(&end).lines().last().unwrap_or_default().to_owned())
}
