//! Containers that run a real program.
//!
//! `launch_plan` decides what to start and with which files. `supervisor` starts it with the strongest `confinement`
//! that Linux allows. `console` handles the standard streams, and `monitor` tracks the container's resource usage.

mod confinement;
mod console;
mod keepers;
mod orders;
mod watch;

use std::io;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use rustix::process::Signal;
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use tokio::sync::{mpsc, watch::Receiver};

use super::app::{Exit, Order};
use super::log::Log;
use super::network::Network;
use super::usage::Meter;
use crate::catalogue::{Installed, Project};
use crate::keeper::wire::{Launch, Place};
use crate::volumes::places::Places;
use confinement::Confinement;
use console::{Console, Streams};
pub use keepers::Keepers;
use keepers::{Child, Keeper, Room};
use orders::Orders;
use watch::{Bounds, Excess};

/// How long to wait for the last output of a container. Without a PID namespace, a daemon may keep the streams open.
const LAST_WORDS: Duration = Duration::from_secs(1);
/// The exit code of a command that could not be started.
const NOT_STARTED: i32 = 126;

/// Everything needed to start a container.
pub struct Wanted {
    /// The kubelet's request.
    pub request: cri::StartContainerRequest,
    /// The container ID.
    pub id: String,
    /// The program to run.
    pub program: Installed,
    /// The project of the cluster.
    pub project: Arc<Project>,
    /// The network of the pod.
    pub network: Network,
    /// The directories of the cluster.
    pub places: Places,
    /// The other real containers of the pod and their names, oldest first.
    pub siblings: Vec<(String, Arc<Process>)>,
}

/// A real container, running or exited. The pod's sandbox lives as long as one of its `Process` values does.
pub struct Process {
    keeper: Arc<Keeper>,
    room: Option<Arc<Room>>,
    handle: Arc<OwnedFd>,
    /// The launch template for `exec`. The caller sets the arguments.
    further: Launch,
    console: Console,
    /// The container's private directory.
    own: PathBuf,
}

/// The running main process of a container. Dropping this kills the process.
pub struct Started {
    /// The container.
    pub process: Arc<Process>,
    /// Messages about behavior that differs from the pod spec.
    pub warnings: Vec<String>,
    child: Child,
    streams: Streams,
    bounds: Bounds,
}

/// Starts a container. This function blocks.
pub fn start(keepers: &Keepers, wanted: &Wanted) -> io::Result<Started> {
    let keeper = keepers.get()?;
    let settings = wanted.request.process.clone().unwrap_or_default();
    let mut of_keeper = wanted.siblings.iter().filter(|(_, other)| Arc::ptr_eq(&other.keeper, &keeper));
    let room = match of_keeper.clone().find_map(|(_, other)| other.room.clone()) {
        _ if keeper.confinement != Confinement::Namespaces => None,
        Some(room) => Some(room),
        None => Some(Arc::new(keeper.room(&settings, wanted.network.clone())?)),
    };
    let orders = Orders::of(wanted, &settings, &keeper.confinement)?;
    let target = of_keeper.rfind(|(name, _)| *name == settings.target).filter(|_| room.is_some());
    let (mut streams, theirs) = Streams::open(wanted.request.stdin, settings.tty)?;
    let child = keeper.launch(&orders.launch, theirs, room.as_deref(), target.map(|(_, other)| &*other.handle))?;
    let warnings = vec![keeper.confinement.describe()];
    // Without namespaces to join, exec commands, probes and hooks apply the same restrictions again.
    let place = if room.is_some() { Place::Beside } else { orders.launch.place };
    let (further, console) =
        (Launch { words: Vec::new(), place, ..orders.launch }, Console::of(&mut streams, &settings));
    let bounds = Bounds { memory: settings.memory_bytes, folders: orders.written, is_in_room: room.is_some() };
    let process = Arc::new(Process { keeper, room, handle: child.handle.clone(), further, console, own: orders.own });
    Ok(Started { process, warnings, child, streams, bounds })
}

impl Started {
    /// Supervises the container until it exits. `on_line` receives each output line, and a line for each signal and for
    /// the exit.
    pub async fn run(
        self,
        mut orders: Receiver<Order>,
        log: &Log,
        meter: &Meter,
        quote: &(dyn Fn(&str) + Sync),
    ) -> Exit {
        let write = |line: String| {
            quote(&line);
            log.write(line);
        };
        let Self { process, mut child, streams, bounds, .. } = self;
        let gate = process.room.as_ref().map(|room| &room.gate);
        let presence = gate.map(super::gate::Gate::presence);
        let (mut output, mut is_silent) = (std::pin::pin!(process.console.tell(streams, &write)), false);
        let (mut watching, mut excess) = (std::pin::pin!(watch::until_exceeded(child.pid, &bounds, meter)), None);
        let code = loop {
            let signal = tokio::select! {
                code = child.ended() => break code,
                () = &mut output, if !is_silent => {
                    is_silent = true;
                    continue;
                }
                found = &mut watching, if excess.is_none() => {
                    excess = Some(found);
                    Signal::KILL
                }
                Ok(()) = orders.changed() => if *orders.borrow() == Order::Kill { Signal::KILL } else { Signal::TERM },
            };
            quote(if signal == Signal::KILL { "(SIGKILL)" } else { "(SIGTERM)" });
            child.signal(signal);
            gate.inspect(|gate| gate.stir());
        };
        drop(presence);
        if !is_silent {
            drop(tokio::time::timeout(LAST_WORDS, output).await);
        }
        quote(&format!("(exit code {code})"));
        process.console.close();
        match excess {
            Some(Excess::Memory) => Exit { code, reason: Some("OOMKilled") },
            Some(Excess::Bound(what)) => {
                write(format!("squall: the container was killed because it has {what}"));
                Exit::with(code)
            }
            None => Exit::with(code),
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
            let (streams, theirs) = Streams::open(request.stdin, request.tty)?;
            let launch = Launch { words: request.command, is_terminal: request.tty, ..self.further.clone() };
            Ok((self.keeper.launch(&launch, theirs, None, self.room.as_ref().map(|_| &*self.handle))?, streams))
        });
        match starting.await.map_err(io::Error::other).flatten() {
            Ok((mut child, streams)) => streams.converse(stdin, output, child.ended()).await,
            Err(error) => {
                // The client may have disconnected.
                drop(output.send(Chunk::Stderr(format!("{error}\n").into())).await);
                NOT_STARTED
            }
        }
    }

    /// Returns the end of the termination message, and removes the container's private files.
    pub fn take_message(&self) -> String {
        let message = orders::message(&self.own).unwrap_or_default();
        // If this fails, the files are removed with their pod.
        let own = self.own.clone();
        tokio::task::spawn_blocking(|| drop(std::fs::remove_dir_all(own)));
        message
    }
}
