//! A cluster: its directory, and the operations that start, stop and signal its processes, which are called members.
//!
//! A launcher is any process that has opened the cluster in order to start or stop members. Several launchers may use
//! the same directory at once.

use std::path::{Path, PathBuf};

use anyhow::Context;
use squall_client::Client;
use squall_server::privileged_ports::is_forbidden;

use crate::certificates::{enable_shared_address, update_kubeconfig};
use crate::cluster_dir::ClusterDir;
use crate::creation::{create, prepare, remove_files};
use crate::launcher::Launcher;
use crate::lock::LOCK;
use crate::member::{MULTI_NODE, MemberName};
use crate::multi_node;
use crate::options::Options;
use crate::process::Lifetime;
use crate::process::ProcessState;
use crate::reservation::{Registry, Reservation};
use crate::signals::Signals;
use crate::usage::Usage;

/// A member that has exited unexpectedly.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failed {
    /// Name of the member.
    pub member: MemberName,
    /// A description of the exit, with the last line of the member's log.
    pub reason: String,
}

/// A cluster in a directory, and the member processes that were started through this value.
#[derive(Debug)]
pub struct Cluster {
    pub(super) dir: ClusterDir,
    pub(super) launcher: Launcher,
    /// Reserves the network of a newly created cluster.
    reservation: Option<Reservation>,
}

impl Cluster {
    /// Creates a cluster in a directory without starting it. If another launcher has just created a cluster there,
    /// opens that cluster instead.
    pub fn create(path: &Path, options: Options, lifetime: Lifetime) -> anyhow::Result<Self> {
        let (path, _lock) = prepare(path, &options)?;
        if Self::exists(&path) {
            return Self::open(&path, lifetime);
        }
        let reservation = Registry::lock()?.reserve_unused(options.nodes, &path)?;
        Self::from_dir(create(path, options, &reservation, |_| Ok(()))?, lifetime, Some(reservation))
    }

    pub(super) fn from_dir(
        dir: ClusterDir,
        lifetime: Lifetime,
        reservation: Option<Reservation>,
    ) -> anyhow::Result<Self> {
        Ok(Self { dir, launcher: Launcher::new(lifetime)?, reservation })
    }

    /// Opens the cluster in a directory.
    pub fn open(path: &Path, lifetime: Lifetime) -> anyhow::Result<Self> {
        Self::from_dir(ClusterDir::open(path)?, lifetime, None)
    }

    /// Returns whether a directory contains a cluster.
    #[must_use]
    pub fn exists(path: &Path) -> bool {
        ClusterDir::exists(path)
    }

    /// Stops all members and removes the cluster's files. Also removes the directory, unless it contains other files,
    /// which belong to the user. Returns whether the directory was removed.
    pub fn delete(mut self) -> anyhow::Result<bool> {
        let lock = self.dir.lock()?;
        self.stop_members(&self.members())?;
        self.signals().stop_strays()?;
        let path = self.dir();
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
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Returns the current options of the cluster.
    #[must_use]
    pub fn options(&self) -> &Options {
        self.dir.options()
    }

    /// Returns the path of the admin's kubeconfig.
    #[must_use]
    pub fn kubeconfig(&self) -> PathBuf {
        self.dir.kubeconfig()
    }

    /// Creates a client with the admin's certificate.
    pub fn client(&self) -> anyhow::Result<Client> {
        Ok(Client::new(&self.dir.admin()?)?)
    }

    /// Returns whether ports below 1024, such as 80, are served on substitute ports because the user may not listen on
    /// them.
    #[must_use]
    pub fn carries_low_ports(&self) -> bool {
        is_forbidden(self.dir.network().gateway(80))
    }

    /// Returns the members, in the order in which they are started.
    #[must_use]
    pub fn members(&self) -> Vec<MemberName> {
        self.dir.members()
    }

    /// Returns whether the cluster has a member, either as its own process or inside the multi-node kubelet.
    #[must_use]
    pub fn has(&self, member: MemberName) -> bool {
        self.dir.has(member)
    }

    /// Resolves a name to members. A member name such as `apiserver-0` yields that member. A node name such as `node-0`
    /// yields the node's runtime and kubelet.
    pub fn named(&self, name: &str) -> anyhow::Result<Vec<MemberName>> {
        self.dir.named(name)
    }

    /// Returns the URL of the apiserver with this number.
    #[must_use]
    pub fn apiserver_url(&self, index: usize) -> String {
        self.dir.apiserver_url(index)
    }

    /// Returns the path of a member's log.
    #[must_use]
    pub fn log(&self, member: MemberName) -> PathBuf {
        self.dir.log(member)
    }

    pub(super) fn signals(&self) -> Signals<'_> {
        Signals(&self.dir)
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

    /// Starts every member that is not running, and returns those members. If a member fails to start, stops the
    /// members that this call has started.
    pub fn start_all(&mut self) -> anyhow::Result<Vec<MemberName>> {
        let _lock = self.dir.lock()?;
        self.reserve_network()?;
        self.signals().stop_strays()?;
        let alive = self.signals().alive();
        enable_shared_address(&mut self.dir, &alive)?;
        // Adding or removing an apiserver may have been interrupted before the kubeconfig was updated.
        update_kubeconfig(&self.dir)?;
        if self.options().links {
            // Write the kubeconfig that connects through the link proxy. Only clients that use it can be partitioned.
            self.client_kubeconfig(0)?;
        }
        let mut absent: Vec<MemberName> = self.members().into_iter().filter(|member| !alive.contains(member)).collect();
        if alive.contains(&MULTI_NODE) {
            // Also restart the killed kubelets and runtimes inside the multi-node kubelet. If that process does not
            // respond, it is still starting, and all of its nodes start with it.
            absent.extend(multi_node::killed_members(&self.dir).unwrap_or_default());
        }
        for (started, member) in absent.iter().enumerate() {
            if let Err(error) = self.launcher.start_absent(&self.dir, *member) {
                self.stop_members(&absent[..started])?;
                return Err(error);
            }
        }
        Ok(absent)
    }

    /// Prevents other clusters from taking this cluster's address range while no API server listens there.
    fn reserve_network(&self) -> anyhow::Result<()> {
        if self.reservation.is_some() { Ok(()) } else { Registry::lock()?.renew(self.dir.network(), self.dir()) }
    }

    /// Starts a member.
    pub fn start(&mut self, member: MemberName) -> anyhow::Result<()> {
        let _lock = self.dir.lock()?;
        self.reserve_network()?;
        self.signals().stop_strays()?;
        self.launcher.start(&self.dir, member)
    }

    /// Kills a member with SIGKILL.
    pub fn kill(&mut self, member: MemberName) -> anyhow::Result<()> {
        self.kill_all(&[member])
    }

    /// Kills the given members simultaneously with SIGKILL.
    pub fn kill_all(&mut self, members: &[MemberName]) -> anyhow::Result<()> {
        let _lock = self.dir.lock()?;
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
        let _lock = self.dir.lock()?;
        let stopped = self.signals().stop(member);
        self.launcher.reap();
        stopped
    }

    /// Restarts a member. If it is running, stops it first, as [`Cluster::stop`] does.
    pub fn restart(&mut self, member: MemberName) -> anyhow::Result<()> {
        let _lock = self.dir.lock()?;
        self.reserve_network()?;
        if self.state(member).0 != ProcessState::Stopped {
            self.signals().stop(member)?;
        }
        self.launcher.start(&self.dir, member)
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
        let _lock = self.dir.lock()?;
        self.stop_members(&self.members())?;
        self.signals().stop_strays()
    }

    /// Stops the given members in the same way as [`Cluster::down`].
    pub fn stop_only(&mut self, members: &[MemberName]) -> anyhow::Result<()> {
        let _lock = self.dir.lock()?;
        self.stop_members(members)
    }

    /// Stops the given members. The caller must hold the lock.
    pub(super) fn stop_members(&mut self, members: &[MemberName]) -> anyhow::Result<()> {
        let result = self.signals().stop_all(members);
        self.launcher.reap();
        result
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

    /// Returns whether the Raft group has been founded, which means that all apiservers have been seen running.
    pub(super) fn is_founded(&self) -> bool {
        self.dir.description.founded
    }

    /// Records that all apiservers have been seen running.
    pub(super) fn mark_founded(&mut self) -> anyhow::Result<()> {
        if self.dir.description.founded {
            return Ok(());
        }
        let _lock = self.dir.lock()?;
        self.dir.set_founded()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if self.launcher.must_stop_members() && self.down().is_err() {
            self.launcher.abandon();
        }
    }
}
