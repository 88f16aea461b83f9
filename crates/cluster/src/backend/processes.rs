//! The backend whose members are processes of the operating system.

use std::ffi::OsString;
use std::fs::File;
use std::io::Read;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use jiff::Timestamp;
use rustix::process::Signal;
use squall_server::flags::{IsolateFlags, RuntimeFlags};
use squall_watchdog::Guarded;

use super::{Backend, ClientHandle, ClientSpec};
use crate::cluster_dir::{ClusterDir, runtime_socket};
use crate::launcher::Launcher;
use crate::member::{LINKS, MemberName, Role};
use crate::multi_node;
use crate::process::{Lifetime, ProcessState};
use crate::program_environment;
use crate::programs::empty_stdin;
use crate::reservation::{Registry, Reservation, check_not_held_by_others};
use crate::signals::Signals;
use crate::usage::Usage;

/// Starts real processes, and signals them regardless of who started them.
#[derive(Debug)]
pub struct Processes {
    launcher: Launcher,
    /// Reserves the network of a newly created cluster.
    reservation: Option<Reservation>,
}

/// How long a runtime may take to leave the load balancer before it is paused.
const ANNOUNCEMENT_TIMEOUT: Duration = Duration::from_secs(2);

impl Processes {
    /// Lets a runtime hand the addresses of Services over to the others, because the kernel would keep assigning
    /// connections to a frozen process. The runtime takes them back when it finds the returned stream closed.
    fn announce_pause(&self, dir: &ClusterDir, member: MemberName) -> Option<UnixStream> {
        let is_running = |it: MemberName| it.role == Role::Runtime && self.state(dir, it).0 == ProcessState::Running;
        if !is_running(member) || !dir.members().into_iter().any(|other| other != member && is_running(other)) {
            return None;
        }
        // The path of the directory may be too long for a socket.
        let opened = File::open(dir.path()).ok()?;
        let socket = runtime_socket(member.index) + RuntimeFlags::PAUSE_SUFFIX;
        let mut stream = UnixStream::connect(format!("/proc/self/fd/{}/{socket}", opened.as_raw_fd())).ok()?;
        stream.set_read_timeout(Some(ANNOUNCEMENT_TIMEOUT)).and_then(|()| stream.read_exact(&mut [0])).ok()?;
        Some(stream)
    }

    pub fn new(lifetime: Lifetime, reservation: Option<Reservation>) -> anyhow::Result<Self> {
        Ok(Self { launcher: Launcher::new(lifetime)?, reservation })
    }
}

impl Backend for Processes {
    fn state(&self, dir: &ClusterDir, member: MemberName) -> (ProcessState, Option<i32>) {
        Signals(dir).state(member)
    }

    fn alive(&self, dir: &ClusterDir) -> Vec<MemberName> {
        Signals(dir).alive()
    }

    fn killed_in_multi_node(&self, dir: &ClusterDir) -> Vec<MemberName> {
        // If the multi-node kubelet does not respond, it is still starting, and all of its nodes start with it.
        multi_node::killed_members(dir).unwrap_or_default()
    }

    fn started_at(&self, member: MemberName) -> Option<Timestamp> {
        self.launcher.started_at(member)
    }

    fn usage(&self, pid: i32) -> Option<Usage> {
        Usage::of_process(pid)
    }

    fn has_exited(&mut self, dir: &ClusterDir, member: MemberName) -> bool {
        let has_exited = dir.record(member).exists() && self.state(dir, member).0 == ProcessState::Stopped;
        if has_exited {
            self.launcher.reap();
        }
        has_exited
    }

    fn reserve_network(&self, dir: &ClusterDir) -> anyhow::Result<()> {
        if self.reservation.is_none() {
            Registry::lock()?.renew(dir.network(), dir.path())?;
        }
        check_not_held_by_others(dir.network(), dir.path())
    }

    fn start(&mut self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        self.launcher.start(dir, member)
    }

    fn restart(&mut self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        self.stop(dir, member)?;
        self.start(dir, member)
    }

    fn stop(&mut self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        let stopped = Signals(dir).stop(member);
        self.launcher.reap();
        stopped
    }

    fn stop_all(&mut self, dir: &ClusterDir, members: &[MemberName]) -> anyhow::Result<()> {
        let stopped = Signals(dir).stop_all(members);
        self.launcher.reap();
        stopped
    }

    fn stop_strays(&self, dir: &ClusterDir) -> anyhow::Result<()> {
        Signals(dir).stop_strays()
    }

    fn kill(&mut self, dir: &ClusterDir, members: &[MemberName]) -> anyhow::Result<()> {
        let killed = Signals(dir).kill(members);
        self.launcher.reap();
        killed
    }

    fn pause(&self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        let _announcement = self.announce_pause(dir, member);
        Signals(dir).pause(member)
    }

    fn resume(&self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        Signals(dir).resume(member)
    }

    fn tear_log(&self, dir: &ClusterDir, member: MemberName) -> anyhow::Result<()> {
        let mut command = self.launcher.programs.command("apiserver")?;
        let output = command.arg("tear").arg(dir.data(member)).output().context("starting apiserver")?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim_end());
        Ok(())
    }

    fn reload_links(&self, dir: &ClusterDir) -> anyhow::Result<()> {
        Signals(dir).process(LINKS).map_or(Ok(()), |process| process.signal(Signal::HUP))
    }

    fn start_client(&self, spec: ClientSpec<'_>) -> anyhow::Result<ClientHandle> {
        let mut command = match (spec.program, &spec.network) {
            (None, _) => self.launcher.programs.command("ctl")?,
            (Some(path), None) => Command::new(path),
            (Some(path), Some(network)) => {
                let flags = IsolateFlags { network: network.clone(), args: vec![OsString::from(path)] };
                self.launcher.programs.isolate(&flags)?
            }
        };
        if spec.program.is_some() {
            command.env_clear().envs(program_environment::prepare(&spec.home, spec.kubeconfig)?);
            // Java clients assume RSA keys by default.
            command.env("KUBERNETES_CERTS_CLIENT_KEY_ALGO", "EC").stdin(empty_stdin()?);
        }
        std::fs::create_dir_all(&spec.temp_dir).with_context(|| format!("creating {}", spec.temp_dir.display()))?;
        command.env("TMPDIR", spec.temp_dir).envs(spec.env).args(spec.args).current_dir(spec.dir);
        match (spec.program, spec.network) {
            (None, _) => ClientHandle::spawn(command, Guarded::Tool, spec.log),
            (Some(_), None) => ClientHandle::spawn(command, Guarded::Program, spec.log),
            (Some(_), Some(_)) => ClientHandle::spawn_isolated(command, spec.log),
        }
    }

    fn must_stop_members(&self) -> bool {
        self.launcher.must_stop_members()
    }

    fn abandon(&mut self) {
        self.launcher.abandon();
    }
}
