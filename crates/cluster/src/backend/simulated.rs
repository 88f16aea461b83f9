//! The backend whose members are simulated processes.
//!
//! No method may block, because the members run on the caller's thread. Whatever has to wait is left to a task. The
//! members are known only to the value that started them, and are killed when it is dropped.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;

use anyhow::{Context, bail, ensure};
use jiff::Timestamp;
use parking_lot::Mutex;
use squall_platform::net::UnixStream;
use squall_platform::sim::{Command, Process};
use squall_platform::task::{self, JoinHandle};
use squall_platform::time;
use squall_server::faults::{FaultClient, FaultClientError};

use super::{Backend, ClientHandle, ClientSpec};
use crate::cluster_dir::{ClusterDir, RELOAD_LINKS, faults_socket};
use crate::command::command_line;
use crate::files::{open_log, write_private};
use crate::member::{MULTI_NODE, MemberName, Role};
use crate::multi_node::kill_fault;
use crate::pki::ensure_service_account_key;
use crate::process::ProcessState;
use crate::usage::Usage;

/// The members of a simulated cluster.
#[derive(Debug, Default)]
pub struct Simulated {
    /// The latest instance of each member that has been started.
    instances: BTreeMap<MemberName, Instance>,
    /// The `apiserver tear` process that the next instance of a member must wait for.
    tears: Mutex<BTreeMap<MemberName, Process>>,
    killed_in_multi_node: BTreeSet<MemberName>,
    /// The latest request to the multi-node kubelet. The next request waits for it, which keeps them in order.
    multi_node_request: Option<JoinHandle<()>>,
}

/// One start of a member.
#[derive(Debug)]
struct Instance {
    process: Process,
    started_at: Timestamp,
    handover: Option<Handover>,
}

/// Keeps a new process paused until the process that uses its files and addresses has exited.
#[derive(Debug)]
struct Handover {
    predecessor: Process,
    /// Finishes when it has resumed the new process.
    task: JoinHandle<()>,
}

impl Instance {
    fn start(command: Command, predecessor: Option<Process>) -> anyhow::Result<Self> {
        let process = Process::spawn(command)?;
        let handover = predecessor.map(|predecessor| {
            process.pause();
            let (old, new) = (predecessor.clone(), process.clone());
            let task = task::spawn(async move {
                old.exited().await;
                new.resume();
            });
            Handover { predecessor, task }
        });
        // Leases have a lower resolution than the clock. Round down, so that a renewal at this instant counts as later.
        let started_at = Timestamp::from_millisecond(time::now().as_millisecond())?;
        Ok(Self { process, started_at, handover })
    }

    fn pending_handover(&self) -> Option<&Handover> {
        self.handover.as_ref().filter(|handover| !handover.task.is_finished())
    }

    /// Returns the process that currently acts as the member.
    fn current(&self) -> &Process {
        let predecessor = self.pending_handover().map(|handover| &handover.predecessor);
        predecessor.filter(|process| is_alive(process)).unwrap_or(&self.process)
    }

    fn state(&self) -> (ProcessState, Option<i32>) {
        let process = self.current();
        let is_held_back = self.pending_handover().is_some() && process.id() == self.process.id();
        match ProcessState::of_simulated(process) {
            ProcessState::Stopped => (ProcessState::Stopped, None),
            ProcessState::Paused if !is_held_back => (ProcessState::Paused, process.id().try_into().ok()),
            ProcessState::Paused | ProcessState::Running => (ProcessState::Running, process.id().try_into().ok()),
        }
    }

    /// Asks the current process to exit, cancels a pending successor, and returns the current process.
    fn terminate(&self) -> Process {
        let current = self.current().clone();
        if current.id() != self.process.id() {
            self.process.kill();
        }
        // A paused process does not react to the request.
        current.resume();
        current.terminate();
        current
    }

    fn kill(&self) {
        self.current().kill();
        self.process.kill();
    }
}

fn is_alive(process: &Process) -> bool {
    ProcessState::of_simulated(process) != ProcessState::Stopped
}

impl Simulated {
    /// Returns the instance of a running member, or `None` if the member runs inside the multi-node kubelet.
    fn running(&self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<Option<&Instance>> {
        let instance = self.instances.get(&member);
        ensure!(instance.is_some() || dir.is_in_multi_node(member), "{member} has never been started");
        ensure!(self.state(dir, member).0 != ProcessState::Stopped, "{member} is not running");
        Ok(instance)
    }

    fn start_after(&mut self, dir: &ClusterDir, member: MemberName, old: Option<Process>) -> anyhow::Result<()> {
        if dir.is_in_multi_node(member) {
            self.killed_in_multi_node.remove(&member);
            return self
                .ask_multi_node(dir, move |client| async move { client.heal(&member.to_string()).await.map(drop) });
        }
        let (program, args) = command_line(dir, member)?;
        if member.role == Role::Apiserver {
            ensure_service_account_key(&dir.pki())?;
            if member.index >= dir.description.founders {
                // The record shows that the API server has had its first start, so it must not join again.
                write_private(&dir.record(member), b"{}")?;
            }
        }
        if member == MULTI_NODE {
            self.killed_in_multi_node.clear();
        }
        let command = member_command(dir, member, program, args.into_iter().collect())?;
        self.instances.insert(member, Instance::start(command, old.filter(is_alive))?);
        Ok(())
    }

    fn kill_in_multi_node(&mut self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        self.killed_in_multi_node.insert(member);
        self.ask_multi_node(dir, move |client| async move { client.inject(kill_fault(member)).await })
    }

    /// Sends a request to the multi-node kubelet in the background.
    fn ask_multi_node<F>(&mut self, dir: &ClusterDir, request: impl FnOnce(FaultClient) -> F) -> anyhow::Result<()>
    where
        F: Future<Output = Result<(), FaultClientError>> + Send + 'static,
    {
        let request = request(FaultClient::of(dir.path(), &faults_socket(MULTI_NODE))?);
        let previous = self.multi_node_request.take();
        self.multi_node_request = Some(task::spawn(async move {
            if let Some(previous) = previous {
                drop(previous.await);
            }
            if let Err(error) = request.await {
                tracing::error!(%error, "a request to {MULTI_NODE} failed");
            }
        }));
        Ok(())
    }
}

/// Returns a command that runs in the cluster directory and writes to a member's log.
fn member_command(dir: &ClusterDir, member: MemberName, program: &str, args: Vec<OsString>) -> anyhow::Result<Command> {
    Ok(Command { args, dir: dir.path().to_owned(), log: Some(open_log(&dir.log(member))?), ..Command::new(program) })
}

impl Backend for Simulated {
    fn state(&self, dir: &ClusterDir, member: MemberName) -> (ProcessState, Option<i32>) {
        let process = if dir.is_in_multi_node(member) { MULTI_NODE } else { member };
        let instance = self.instances.get(&process).filter(|_| !self.killed_in_multi_node.contains(&member));
        instance.map_or((ProcessState::Stopped, None), Instance::state)
    }

    fn alive(&self, dir: &ClusterDir) -> Vec<MemberName> {
        dir.members().into_iter().filter(|member| self.state(dir, *member).0 != ProcessState::Stopped).collect()
    }

    fn killed_in_multi_node(&self, _: &ClusterDir) -> Vec<MemberName> {
        self.killed_in_multi_node.iter().copied().collect()
    }

    fn started_at(&self, member: MemberName) -> Option<Timestamp> {
        self.instances.get(&member).map(|instance| instance.started_at)
    }

    fn usage(&self, _: i32) -> Option<Usage> {
        None
    }

    fn has_exited(&mut self, _: &ClusterDir, member: MemberName) -> bool {
        self.instances.get(&member).is_some_and(|instance| instance.state().0 == ProcessState::Stopped)
    }

    fn reserve_network(&self, _: &ClusterDir) -> anyhow::Result<()> {
        Ok(())
    }

    fn start(&mut self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        let tear = self.tears.get_mut().remove(&member);
        self.start_after(dir, member, tear)
    }

    fn restart(&mut self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        let old = self.running(dir, member)?.map(Instance::terminate);
        if old.is_none() {
            self.kill_in_multi_node(dir, member)?;
        }
        self.start_after(dir, member, old)
    }

    fn stop(&mut self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        match self.running(dir, member)?.map(Instance::terminate) {
            Some(_) => Ok(()),
            None => self.kill_in_multi_node(dir, member),
        }
    }

    /// Kills the members, because the caller cannot wait for a graceful shutdown.
    fn stop_all(&mut self, _: &ClusterDir, members: &[MemberName]) -> anyhow::Result<()> {
        members.iter().filter_map(|member| self.instances.get(member)).for_each(Instance::kill);
        Ok(())
    }

    fn stop_strays(&self, _: &ClusterDir) -> anyhow::Result<()> {
        Ok(())
    }

    fn kill(&mut self, dir: &ClusterDir, members: &[MemberName]) -> anyhow::Result<()> {
        for member in members {
            match self.running(dir, *member)? {
                Some(instance) => instance.kill(),
                None => self.kill_in_multi_node(dir, *member)?,
            }
        }
        Ok(())
    }

    fn pause(&self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        let instance = self.running(dir, member)?.with_context(|| {
            format!("{member} shares a process with other nodes and cannot be frozen alone; freeze {MULTI_NODE}")
        })?;
        instance.current().pause();
        Ok(())
    }

    fn resume(&self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        if let Some(instance) = self.running(dir, member)? {
            instance.current().resume();
        }
        Ok(())
    }

    /// If tearing fails, the error is in the member's log.
    fn tear_log(&self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        ensure!(self.state(dir, member).0 == ProcessState::Stopped, "{member} is still running");
        let command = member_command(dir, member, "apiserver", vec!["tear".into(), dir.data(member).into()])?;
        self.tears.lock().insert(member, Process::spawn(command)?);
        Ok(())
    }

    fn reload_links(&self, dir: &ClusterDir) -> anyhow::Result<()> {
        let socket = dir.path().join(RELOAD_LINKS);
        // If no link proxy listens, there is nothing to reload.
        drop(task::spawn(async move { drop(UnixStream::connect(&socket).await) }));
        Ok(())
    }

    fn start_client(&self, spec: ClientSpec<'_>) -> anyhow::Result<ClientHandle> {
        if let Some(program) = spec.program {
            bail!("{} cannot run in a simulation; use --backend processes", program.display());
        }
        Ok(ClientHandle::Simulated(Process::spawn(Command {
            args: spec.args.into_iter().map(OsString::from).collect(),
            env: spec.env.into_iter().collect(),
            dir: spec.dir.to_owned(),
            log: Some(spec.log),
            ..Command::new("ctl")
        })?))
    }

    fn must_stop_members(&self) -> bool {
        false
    }

    fn abandon(&mut self) {
        self.instances.values().for_each(Instance::kill);
    }
}

impl Drop for Simulated {
    fn drop(&mut self) {
        self.abandon();
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use squall_platform::sim;

    use super::*;
    use crate::creation::create_simulated;
    use crate::options::Options;

    const MEMBER: MemberName = MemberName { role: Role::ControllerManager, index: 0 };
    const SHUTDOWN: Duration = Duration::from_secs(1);

    /// Every program takes [`SHUTDOWN`] to exit once it is asked to.
    fn programs(_: &str) -> Option<sim::Main> {
        Some(|| {
            Box::pin(async {
                sim::current().unwrap().terminated().await;
                tokio::time::sleep(SHUTDOWN).await;
                0
            })
        })
    }

    #[test]
    fn restart_starts_the_successor_after_the_paused_member_has_exited() {
        let temp = tempfile::tempdir().unwrap();
        let test = async {
            let dir = create_simulated(temp.path().to_owned(), Options::default()).unwrap();
            let mut backend = Simulated::default();
            backend.start(&dir, MEMBER).unwrap();
            let old = backend.instances[&MEMBER].process.clone();
            backend.pause(&dir, MEMBER).unwrap();
            let (state, old_pid) = backend.state(&dir, MEMBER);
            assert_eq!(state, ProcessState::Paused);

            backend.restart(&dir, MEMBER).unwrap();
            let new = backend.instances[&MEMBER].process.clone();
            assert_eq!(backend.state(&dir, MEMBER), (ProcessState::Running, old_pid));
            assert_eq!(new.state(), sim::State::Paused);
            old.exited().await;
            assert_eq!(backend.state(&dir, MEMBER), (ProcessState::Running, new.id().try_into().ok()));
            assert!(!backend.has_exited(&dir, MEMBER));

            backend.stop(&dir, MEMBER).unwrap();
            new.exited().await;
            assert!(backend.has_exited(&dir, MEMBER));
        };
        sim::run(1, programs, test).unwrap();
    }
}
