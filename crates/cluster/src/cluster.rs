//! A cluster: its directory, the launcher that starts its members, and the signals that control them.

use std::path::{Path, PathBuf};

use anyhow::Context;
use squall_client::Client;
use squall_process::carried::is_forbidden;

use crate::certificates::{share_address, update_kubeconfig};
use crate::creation::{create, prepare, remove_files};
use crate::crowd;
use crate::folder::Folder;
use crate::launcher::Launcher;
use crate::lock::LOCK;
use crate::member::{CROWD, MemberName};
use crate::options::Options;
use crate::process::Lifetime;
use crate::process::ProcessState;
use crate::ready::Failed;
use crate::reservation::{Registry, Reservation};
use crate::signals::Signals;
use crate::usage::Usage;

/// A cluster in a directory, and the processes that this launcher has started.
#[derive(Debug)]
pub struct Cluster {
    pub(super) folder: Folder,
    pub(super) launcher: Launcher,
    /// Reserves the network of a newly created cluster.
    reservation: Option<Reservation>,
}

impl Cluster {
    /// Creates a cluster in a directory without starting it. If another launcher has created one first, opens that
    /// cluster instead.
    pub fn create(path: &Path, options: Options, lifetime: Lifetime) -> anyhow::Result<Self> {
        let (path, _lock) = prepare(path, &options)?;
        if Self::exists(&path) {
            return Self::open(&path, lifetime);
        }
        let reservation = Registry::lock()?.reserve_unused(options.nodes, &path)?;
        Self::of(create(path, options, &reservation, |_| Ok(()))?, lifetime, Some(reservation))
    }

    pub(super) fn of(folder: Folder, lifetime: Lifetime, reservation: Option<Reservation>) -> anyhow::Result<Self> {
        Ok(Self { folder, launcher: Launcher::new(lifetime)?, reservation })
    }

    /// Opens the cluster in a directory.
    pub fn open(path: &Path, lifetime: Lifetime) -> anyhow::Result<Self> {
        Self::of(Folder::open(path)?, lifetime, None)
    }

    /// Returns whether a directory contains a cluster.
    #[must_use]
    pub fn exists(path: &Path) -> bool {
        Folder::exists(path)
    }

    /// Stops all members and removes the cluster's files. Also removes the directory, unless it contains other files,
    /// which belong to the user. Returns whether the directory was removed.
    pub fn delete(mut self) -> anyhow::Result<bool> {
        let lock = self.folder.lock()?;
        self.end(&self.members())?;
        self.signals().end_others()?;
        let path = self.folder();
        remove_files(path)?;
        std::fs::remove_file(path.join(LOCK)).context("removing the lock")?;
        drop(lock);
        match std::fs::remove_dir(path) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == std::io::ErrorKind::DirectoryNotEmpty => Ok(false),
            Err(error) => Err(error).with_context(|| format!("removing {}", path.display())),
        }
    }

    /// Returns the canonical path of the cluster directory.
    #[must_use]
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Returns the current options of the cluster.
    #[must_use]
    pub fn options(&self) -> &Options {
        self.folder.options()
    }

    /// Returns the path of the admin's kubeconfig.
    #[must_use]
    pub fn kubeconfig(&self) -> PathBuf {
        self.folder.kubeconfig()
    }

    /// Creates a client with the admin's certificate.
    pub fn client(&self) -> anyhow::Result<Client> {
        Ok(Client::new(&self.folder.admin()?)?)
    }

    /// Returns whether the user may not listen on ports below 1024, such as 80, so that substitute ports are used.
    #[must_use]
    pub fn carries_low_ports(&self) -> bool {
        is_forbidden(self.folder.network().gateway(80))
    }

    /// Returns the members, in the order in which they are started.
    #[must_use]
    pub fn members(&self) -> Vec<MemberName> {
        self.folder.members()
    }

    /// Returns whether the cluster has a member, either as its own process or inside the multi-node kubelet.
    #[must_use]
    pub fn has(&self, member: MemberName) -> bool {
        self.folder.has(member)
    }

    /// Resolves a name to members. The name is a member name, or a node name such as `node-0` for a kubelet and its
    /// runtime.
    pub fn named(&self, word: &str) -> anyhow::Result<Vec<MemberName>> {
        self.folder.named(word)
    }

    /// Returns the URL of the apiserver with this number.
    #[must_use]
    pub fn apiserver_url(&self, index: usize) -> String {
        self.folder.apiserver_url(index)
    }

    /// Returns the path of a member's log.
    #[must_use]
    pub fn log(&self, member: MemberName) -> PathBuf {
        self.folder.log(member)
    }

    pub(super) fn signals(&self) -> Signals<'_> {
        Signals(&self.folder)
    }

    /// Returns the state of a member's process, and its PID if it has not exited.
    #[must_use]
    pub fn state(&self, member: MemberName) -> (ProcessState, Option<i32>) {
        self.signals().state(member)
    }

    /// Returns a member's CPU and memory usage, or `None` if it is not running.
    #[must_use]
    pub fn usage(&self, member: MemberName) -> Option<Usage> {
        Usage::of_process(self.state(member).1?)
    }

    /// Starts every member that is not running, and returns those members. If one fails to start, stops the ones that
    /// this call started.
    pub fn start_all(&mut self) -> anyhow::Result<Vec<MemberName>> {
        let _lock = self.folder.lock()?;
        self.keep_network()?;
        self.signals().end_others()?;
        let alive = self.signals().alive();
        share_address(&mut self.folder, &alive)?;
        // A change of the apiservers may have been interrupted before it updated the kubeconfig.
        update_kubeconfig(&self.folder)?;
        if self.options().links {
            // Clients need this kubeconfig before they can be partitioned.
            self.client_kubeconfig(0)?;
        }
        let mut absent: Vec<MemberName> = self.members().into_iter().filter(|member| !alive.contains(member)).collect();
        if alive.contains(&CROWD) {
            // If the multi-node kubelet does not respond, it is still starting, and its nodes start with it.
            absent.extend(crowd::ended(&self.folder).unwrap_or_default());
        }
        for (started, member) in absent.iter().enumerate() {
            if let Err(error) = self.launcher.start_absent(&self.folder, *member) {
                self.end(&absent[..started])?;
                return Err(error);
            }
        }
        Ok(absent)
    }

    /// Prevents other launchers from taking the network while no API server listens on it.
    fn keep_network(&self) -> anyhow::Result<()> {
        if self.reservation.is_some() { Ok(()) } else { Registry::lock()?.renew(self.folder.network(), self.folder()) }
    }

    /// Starts a member.
    pub fn start(&mut self, member: MemberName) -> anyhow::Result<()> {
        let _lock = self.folder.lock()?;
        self.keep_network()?;
        self.signals().end_others()?;
        self.launcher.start(&self.folder, member)
    }

    /// Kills a member with SIGKILL.
    pub fn kill(&mut self, member: MemberName) -> anyhow::Result<()> {
        self.kill_all(&[member])
    }

    /// Kills the given members simultaneously with SIGKILL.
    pub fn kill_all(&mut self, members: &[MemberName]) -> anyhow::Result<()> {
        let _lock = self.folder.lock()?;
        let killed = self.signals().kill(members);
        self.launcher.reap();
        killed
    }

    /// Kills all running members at the same time, as a power cut does.
    pub fn power_cut(&mut self) -> anyhow::Result<()> {
        self.kill_all(&self.signals().alive())
    }

    /// Sends SIGTERM to a member and waits for it to exit.
    pub fn stop(&mut self, member: MemberName) -> anyhow::Result<()> {
        let _lock = self.folder.lock()?;
        let stopped = self.signals().stop(member);
        self.launcher.reap();
        stopped
    }

    /// Restarts a member. If it is running, stops it first, as [`Cluster::stop`] does.
    pub fn restart(&mut self, member: MemberName) -> anyhow::Result<()> {
        let _lock = self.folder.lock()?;
        self.keep_network()?;
        if self.state(member).0 != ProcessState::Stopped {
            self.signals().stop(member)?;
        }
        self.launcher.start(&self.folder, member)
    }

    /// Pauses a member with SIGSTOP.
    pub fn pause(&self, member: MemberName) -> anyhow::Result<()> {
        self.signals().pause(member)
    }

    /// Resumes a paused member with SIGCONT.
    pub fn resume(&self, member: MemberName) -> anyhow::Result<()> {
        self.signals().resume(member)
    }

    /// Stops all members. Sends SIGTERM first, and kills those that do not exit in time.
    pub fn down(&mut self) -> anyhow::Result<()> {
        let _lock = self.folder.lock()?;
        self.end(&self.members())?;
        self.signals().end_others()
    }

    /// Stops the given members in the same way as [`Cluster::down`].
    pub fn end_only(&mut self, members: &[MemberName]) -> anyhow::Result<()> {
        let _lock = self.folder.lock()?;
        self.end(members)
    }

    /// Stops the given members. The caller must hold the lock.
    pub(super) fn end(&mut self, members: &[MemberName]) -> anyhow::Result<()> {
        let ended = self.signals().end(members);
        self.launcher.reap();
        ended
    }

    /// Returns the members that have exited unexpectedly.
    pub fn failures(&mut self) -> Vec<Failed> {
        self.launcher.reap();
        let failed = |member| Some(Failed { member, reason: self.signals().failure(member)? });
        self.members().into_iter().filter_map(failed).collect()
    }

    /// Describes the first member that has exited unexpectedly, including the last line of its log.
    pub fn first_failure(&mut self) -> Option<String> {
        self.failures().into_iter().next().map(|failed| failed.reason)
    }

    /// Whether all apiservers have been seen running.
    pub(super) fn is_founded(&self) -> bool {
        self.folder.description.founded
    }

    /// Records that all apiservers have been seen running.
    pub(super) fn note_founded(&mut self) -> anyhow::Result<()> {
        if self.folder.description.founded {
            return Ok(());
        }
        let _lock = self.folder.lock()?;
        self.folder.set_founded()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if self.launcher.must_end_members() && self.down().is_err() {
            self.launcher.abandon();
        }
    }
}
