//! Finds the processes of a cluster (its members), reads their state, and signals or stops them.

#![expect(clippy::disallowed_methods, reason = "only real processes are managed here")]

use std::time::Instant;

use anyhow::{Context, bail, ensure};
use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use crate::cluster_dir::ClusterDir;
use crate::discovery::{self, STOP_TIMEOUT, is_in, working_in};
use crate::files::{read_json, write_json};
use crate::member::{MULTI_NODE, MemberName, Role};
use crate::multi_node;
use crate::process::poll_sleep;
use crate::process::{ProcessId, ProcessState};

/// Finds and signals the member processes, regardless of which process started them.
#[derive(Debug, Clone, Copy)]
pub struct Signals<'a>(pub &'a ClusterDir);

/// A member's process, as recorded in the cluster directory.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct ProcessRecord {
    process: ProcessId,
}

impl Signals<'_> {
    /// Records the process of a member in the cluster directory.
    pub fn record(self, member: MemberName, process: ProcessId) -> anyhow::Result<()> {
        write_json(&self.0.record(member), &ProcessRecord { process })
    }

    /// Returns a member's process, or `None` if it never had one. In order of preference, this is:
    ///
    /// 1. the recorded process, if it is alive
    /// 2. a process of this member that is found by searching the host
    /// 3. the recorded process that has exited
    pub fn process(self, member: MemberName) -> Option<ProcessId> {
        let recorded = read_json::<ProcessRecord>(&self.0.record(member)).ok().map(|started| started.process);
        let is_current =
            |process: &ProcessId| process.state() != ProcessState::Stopped && is_in(*process, self.0.path());
        if recorded.as_ref().is_some_and(is_current) {
            return recorded;
        }
        let found = working_in(self.0.path()).into_iter().find(|found| found.member() == Some(member));
        // If the recorded process is alive but in another directory, it belongs to another cluster, so ignore it.
        let exited = recorded.filter(|process| process.state() == ProcessState::Stopped);
        found.map(|found| found.process).or(exited)
    }

    /// Returns the state of a member's process, and its PID if it has not exited.
    pub fn state(self, member: MemberName) -> (ProcessState, Option<i32>) {
        if self.0.is_in_multi_node(member) {
            let shared = self.state(MULTI_NODE);
            // If the multi-node kubelet does not respond, it is still starting, and its nodes start with it.
            let is_killed = || multi_node::killed_members(self.0).is_ok_and(|exited| exited.contains(&member));
            let is_gone = shared.0 == ProcessState::Running && is_killed();
            return if is_gone { (ProcessState::Stopped, None) } else { shared };
        }
        match self.process(member).map(|process| (process.state(), process.pid())) {
            None | Some((ProcessState::Stopped, _)) => (ProcessState::Stopped, None),
            Some((state, pid)) => (state, Some(pid)),
        }
    }

    /// Returns the members that are running or paused.
    pub fn alive(self) -> Vec<MemberName> {
        // Looking up a member without a record searches all processes of the host. Skip those searches if one search
        // finds no process of this cluster at all.
        let has_no_processes = working_in(self.0.path()).is_empty();
        let members =
            self.0.members().into_iter().filter(|member| !has_no_processes || self.0.record(*member).exists());
        members.filter(|member| self.state(*member).0 != ProcessState::Stopped).collect()
    }

    /// Returns the process of a running member, or `None` if it runs inside the multi-node kubelet.
    fn running(self, member: MemberName) -> anyhow::Result<Option<ProcessId>> {
        if self.0.is_in_multi_node(member) {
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
                "{member} shares a process with other nodes and cannot be frozen alone; freeze {MULTI_NODE}, or \
                 create the cluster with --processes"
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
                None => multi_node::kill(self.0, *member)?,
            }
        }
        members.iter().try_for_each(|member| self.wait_stopped(*member))
    }

    /// Sends SIGTERM to a member and waits for it to exit.
    pub fn stop(self, member: MemberName) -> anyhow::Result<()> {
        match self.running(member)? {
            // Resume the process first, because a paused process does not react to SIGTERM.
            Some(process) => process.signal(Signal::CONT).and_then(|()| process.signal(Signal::TERM))?,
            None => multi_node::kill(self.0, member)?,
        }
        self.wait_stopped(member)
    }

    fn wait_stopped(self, member: MemberName) -> anyhow::Result<()> {
        let start = Instant::now();
        while self.state(member).0 != ProcessState::Stopped {
            ensure!(start.elapsed() < 2 * STOP_TIMEOUT, "{member} did not exit within {:?}", 2 * STOP_TIMEOUT);
            poll_sleep();
        }
        Ok(())
    }

    /// Stops the given members. Sends SIGTERM first, and kills those that do not exit in time. API servers and the link
    /// proxy are stopped last, because the other members need them to shut down cleanly.
    pub fn stop_all(self, members: &[MemberName]) -> anyhow::Result<()> {
        let is_needed = |member: &&MemberName| matches!(member.role, Role::Apiserver | Role::Links);
        let (needed, others): (Vec<&MemberName>, Vec<&MemberName>) = members.iter().partition(is_needed);
        for group in [others, needed] {
            let processes: Vec<ProcessId> = group.into_iter().filter_map(|member| self.process(*member)).collect();
            discovery::stop(&processes)?;
        }
        Ok(())
    }

    /// Stops the processes in the cluster directory that do not belong to a current member.
    pub fn stop_strays(self) -> anyhow::Result<()> {
        let found = working_in(self.0.path());
        if found.is_empty() {
            return Ok(());
        }
        let known: Vec<_> = self.0.members().into_iter().filter_map(|member| self.process(member)).collect();
        let found = found.into_iter().map(|found| found.process);
        discovery::stop(&found.filter(|process| !known.contains(process)).collect::<Vec<_>>())
    }
}
