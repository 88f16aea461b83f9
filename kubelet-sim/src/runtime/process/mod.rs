//! Containers that run a real program or a real image.
//!
//! - `real_image` fetches an image, and `owners` selects the file owners that its containers restore.
//! - `launch_plan` describes a container to the sandbox. `invocation` decides what is executed, `account` and
//!   `service_user` as whom, and `mounts` with which volumes.
//! - `supervisor` starts the program, with the confinement that the cluster's mode selects. `confinement` lists the
//!   options, and `trial` tests them.
//! - `console` handles the standard streams.
//! - `monitor` tracks the container's resource usage.
//! - `net_proxy` connects a pod's sandbox to the cluster network.
//! - `client` runs a program that is no pod, but a client of the cluster.
//!
//! The sandbox itself is implemented in [`squall_sandbox`]. In a portable build, `portable.rs` replaces this module.

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "a simulation runs no real programs")]

mod account;
mod client;
mod confinement;
mod console;
mod invocation;
mod launch_plan;
mod monitor;
mod mounts;
mod net_proxy;
mod owners;
mod real_image;
mod service_user;
mod spec;
mod supervisor;
mod trial;

use std::io;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use rustix::process::Signal;
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use squall_sandbox::wire::{Isolation, Launch};
use squall_sim_shell::volumes::bundle::Bundle;
use tokio::sync::{mpsc, watch::Receiver};

use super::control::{Control, Exit};
use super::freezer::Freezer;
use super::limits::cgroup_limits;
use super::log::Log;
use super::usage::Meter;
use crate::catalog::StopSignal;
pub use account::InvalidUser;
pub use client::{run_client, run_isolated, run_proxy};
use confinement::Confinement;
use console::{Console, Streams};
use launch_plan::LaunchPlan;
use monitor::{LimitExceeded, Limits};
pub use real_image::{RealImage, fetch};
pub use spec::{Fetched, ProcessSpec, Program, SandboxFeature};
pub use supervisor::LazySupervisor;
use supervisor::{Child, Launched, Sandbox, Supervisor};
pub use trial::check_sandbox;

/// How long to wait for the last output of a container. Without a PID namespace, a daemon may keep the streams open.
const FINAL_OUTPUT_TIMEOUT: Duration = Duration::from_secs(1);
/// The exit code of a command that could not be started.
const NOT_STARTED_EXIT_CODE: i32 = 126;

/// A real container, running or exited. The pod's sandbox lives as long as one of its `Process` values does.
pub struct Process {
    /// Holds back commands while the container is frozen.
    freezer: Freezer,
    supervisor: Arc<Supervisor>,
    sandbox: Option<Arc<Sandbox>>,
    pidfd: Arc<OwnedFd>,
    /// The PID of the main process on the host.
    pid: i32,
    limits: Limits,
    /// The launch template for `exec`. The caller sets the arguments.
    exec_template: Launch,
    console: Console,
    /// The container's private directory.
    private_dir: PathBuf,
    /// The directories of the container's volumes, as in its bundle.
    volume_dirs: Vec<String>,
    /// Keeps the image in the cache while the container uses its files.
    _image: Option<Arc<RealImage>>,
}

/// The running main process of a container. Dropping this kills the process.
pub struct RunningProcess {
    /// The container.
    pub process: Arc<Process>,
    /// Messages about behavior that differs from the pod spec.
    pub warnings: Vec<String>,
    child: Child,
    streams: Streams,
    stop_signal: StopSignal,
}

/// Starts a container. This function blocks.
pub fn start(supervisors: &LazySupervisor, spec: &ProcessSpec) -> io::Result<RunningProcess> {
    let supervisor = supervisors.get()?;
    let settings = spec.request.process.clone().unwrap_or_default();
    let bundle = match Bundle::read(&spec.paths.bundle(&spec.request.pod_uid, &spec.request.name)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Bundle::default(),
        read => read?,
    };
    let plan = LaunchPlan::prepare(spec, &settings, &bundle, &supervisor)?;
    let mut same_supervisor = spec.siblings.iter().filter(|(_, other)| Arc::ptr_eq(&other.supervisor, &supervisor));
    let sandbox = match same_supervisor.clone().find_map(|(_, other)| other.sandbox.clone()) {
        _ if supervisor.confinement != Confinement::Namespaces => None,
        Some(sandbox) => Some(sandbox),
        None => Some(Arc::new(supervisor.create_sandbox(&settings, spec.network.clone())?)),
    };
    let target = same_supervisor.rfind(|(name, _)| *name == settings.target).filter(|_| sandbox.is_some());
    let launched = supervisor.launch(&plan.launch, sandbox.as_deref(), target.map(|(_, other)| &*other.pidfd));
    let Launched { child, mut streams, mut warnings } =
        launched.inspect_err(|_| remove_private_dir(&plan.private_dir))?;
    warnings.extend(plan.warnings);
    // In a sandbox, exec commands, probes and hooks join the container's namespaces. Without a sandbox, each of them is
    // restricted in the same way as the main process.
    let isolation = match plan.launch.isolation {
        Isolation::NewContainer(_, identity) => Isolation::ExistingContainer(identity),
        same => same,
    };
    let exec_template = Launch { args: Vec::new(), isolation, ..plan.launch };
    let console = Console::new(&mut streams, &settings);
    let memory = spec.request.resources.unwrap_or_default().memory_limit_bytes.into();
    let limits = Limits { memory, volumes: plan.writable, has_namespaces: sandbox.is_some() };
    let process = Arc::new(Process {
        freezer: Freezer::default(),
        supervisor,
        sandbox,
        pidfd: child.pidfd.clone(),
        pid: child.pid,
        limits,
        exec_template,
        console,
        private_dir: plan.private_dir,
        volume_dirs: bundle.mounts.into_iter().map(|mount| mount.dir).collect(),
        _image: if let Program::Image(image) = &spec.program { Some(image.clone()) } else { None },
    });
    Ok(RunningProcess { process, warnings, child, streams, stop_signal: plan.stop_signal })
}

fn remove_private_dir(dir: &Path) {
    // If this fails, the files are removed with their pod.
    drop(squall_sandbox::remove_dir_all(dir));
}

impl ProcessSpec {
    /// Returns whether an earlier container of the pod has mounted the volume in `dir`.
    fn is_mounted_by_sibling(&self, dir: &str) -> bool {
        self.siblings.iter().flat_map(|(_, sibling)| &sibling.volume_dirs).any(|mounted| mounted == dir)
    }
}

impl RunningProcess {
    /// Supervises the container until it exits. `on_line` receives each output line, and a line for each signal and for
    /// the exit.
    pub async fn run(
        self,
        mut control: Receiver<Control>,
        log: &Log,
        meter: &Meter,
        on_line: &(dyn Fn(&str) + Sync),
    ) -> Exit {
        let write = |line: String| {
            on_line(&line);
            log.write(line);
        };
        let Self { process, mut child, streams, stop_signal, .. } = self;
        let net_proxy = process.sandbox.as_ref().map(|sandbox| &sandbox.net_proxy);
        let guard = net_proxy.map(net_proxy::NetProxy::register_program);
        let mut output = std::pin::pin!(process.console.forward_output(streams, &write));
        let mut is_output_closed = false;
        let mut watching =
            std::pin::pin!(monitor::until_exceeded(child.pid, &process.limits, meter, &process.supervisor));
        let mut excess = None;
        let code = loop {
            let signal = tokio::select! {
                code = child.wait() => break code,
                () = &mut output, if !is_output_closed => {
                    is_output_closed = true;
                    continue;
                }
                found = &mut watching, if excess.is_none() => {
                    excess = Some(found);
                    StopSignal::KILL
                }
                Ok(()) = control.changed() => if *control.borrow() == Control::Kill { StopSignal::KILL } else { stop_signal },
            };
            on_line(&format!("({signal})"));
            child.signal(signal.number());
            net_proxy.inspect(|net_proxy| net_proxy.poll_soon());
        };
        drop(guard);
        if !is_output_closed {
            drop(tokio::time::timeout(FINAL_OUTPUT_TIMEOUT, output).await);
        }
        on_line(&format!("(exit code {code})"));
        process.console.close();
        match excess {
            Some(LimitExceeded::Memory) => Exit { code, reason: Some("OOMKilled") },
            Some(LimitExceeded::Global(what)) => {
                let message = format!("squall: the container was killed because it has {what}");
                if let Err(error) = mounts::write_termination_message(&process.private_dir, &message) {
                    tracing::warn!(%error, "could not write a termination message");
                }
                write(message);
                Exit::from_code(code)
            }
            None => Exit::from_code(code),
        }
    }
}

impl Process {
    /// Runs a command in the container, or attaches to its main process, and returns the exit code. Dropping the future
    /// kills the command.
    pub async fn exec(
        self: Arc<Self>,
        request: cri::ExecRequest,
        stdin: mpsc::Receiver<Bytes>,
        output: &mpsc::Sender<Chunk>,
    ) -> i32 {
        if request.command.is_empty() {
            self.console.attach(request.stdin.then_some(stdin), output).await;
            return 0;
        }
        let starting = tokio::task::spawn_blocking(move || {
            let launch = Launch {
                args: request.command,
                is_terminal: request.tty,
                has_input: request.stdin,
                ..self.exec_template.clone()
            };
            self.supervisor.launch(&launch, None, self.sandbox.as_ref().map(|_| &*self.pidfd))
        });
        match starting.await.map_err(io::Error::other).flatten() {
            Ok(Launched { mut child, streams, .. }) => streams.relay(stdin, output, child.wait()).await,
            Err(error) => {
                // Ignore the error, because the client may have disconnected.
                drop(output.send(Chunk::Stderr(format!("{error}\n").into())).await);
                NOT_STARTED_EXIT_CODE
            }
        }
    }

    pub fn freezer(&self) -> Freezer {
        self.freezer.clone()
    }

    /// Stops the main process and its descendants with SIGSTOP.
    pub fn freeze(&self) {
        self.freezer.freeze();
        monitor::signal_tree(self.pid, Signal::STOP);
    }

    /// Undoes [`Self::freeze`].
    pub fn thaw(&self) {
        monitor::signal_tree(self.pid, Signal::CONT);
        self.freezer.thaw();
    }

    /// Waits until the ports in the container's sandbox, if it has one, are reachable from outside.
    pub async fn sync_ports(&self) {
        if let Some(sandbox) = &self.sandbox {
            sandbox.net_proxy.sync_ports().await;
        }
    }

    /// Changes the limits of the container called `name`, unless it would be killed at once. This function blocks.
    pub fn resize(&self, name: &str, resources: cri::Resources) -> io::Result<()> {
        let limit = resources.memory_limit_bytes;
        let is_lowered = limit > 0 && !(1..=limit).contains(&self.limits.memory.load(Ordering::Relaxed));
        let usage = is_lowered.then(|| monitor::exact_memory(self.pid, &self.limits));
        if let Some(usage) = usage.filter(|usage| *usage >= limit) {
            return Err(io::Error::other(format!(
                "cannot decrease memory limits: attempting to set container {name:?} memory limit ({limit}) below \
                 current usage ({usage})"
            )));
        }
        if self.sandbox.is_some() {
            squall_sandbox::write_limits(&self.private_dir.join(mounts::LIMITS_DIR), cgroup_limits(resources))?;
        }
        self.limits.memory.store(limit, Ordering::Relaxed);
        Ok(())
    }

    /// Returns the termination message, truncated to its last bytes, and removes the container's private files.
    pub fn take_message(&self) -> String {
        let message = mounts::read_termination_message(&self.private_dir).unwrap_or_default();
        let private_dir = self.private_dir.clone();
        tokio::task::spawn_blocking(move || remove_private_dir(&private_dir));
        message
    }
}
