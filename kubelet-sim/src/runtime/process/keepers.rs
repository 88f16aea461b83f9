//! The runtime's client for the sandbox supervisor. The supervisor is started with the first real container, so other
//! clusters do not pay for it. All operations block, except waiting for an exit.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Shutdown};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustix::io::Errno;
use rustix::process::Signal;
use squall_process::flags::ProcessImages;
use squall_proto::squall::cri::v1 as cri;
use tokio::io::AsyncReadExt;

use super::confinement::Confinement;
use super::console::Streams;
use crate::keeper::in_role;
use crate::keeper::wire::{self, FileAccess, Launch, Numbering, Place, Request, RoomPlan, Root};
use crate::runtime::app::KILLED;
use crate::runtime::gate::Gate;
use crate::runtime::network::Network;

/// How long the supervisor and a new process may take to respond.
const PATIENCE: Duration = Duration::from_secs(60);

/// Starts the supervisor of this process on demand.
pub struct Keepers {
    how: ProcessImages,
    current: Mutex<Option<Arc<Keeper>>>,
}

/// A running supervisor.
pub struct Keeper {
    /// How the supervisor confines its programs.
    pub confinement: Confinement,
    line: Mutex<UnixStream>,
    process: Mutex<std::process::Child>,
}

/// The namespaces of a pod, and their connection to the cluster network.
pub struct Room {
    /// The proxy to the cluster network.
    pub gate: Gate,
    spaces: Arc<[OwnedFd; 4]>,
}

/// A running program. Dropping this kills it.
pub struct Child {
    /// The PID on the host.
    pub pid: i32,
    /// A pidfd, which never refers to another process.
    pub handle: Arc<OwnedFd>,
    end: tokio::net::UnixStream,
}

impl Keepers {
    /// Creates the slot without starting a supervisor. Returns `None` if process images are disabled.
    pub fn of(how: ProcessImages) -> Option<Self> {
        (how != ProcessImages::Off).then(|| Self { how, current: Mutex::default() })
    }

    /// Returns whether programs run in a sandbox instead of with all of the user's privileges.
    pub fn confines_programs(&self) -> bool {
        self.how != ProcessImages::Plain
    }

    /// Returns the running supervisor, starting one if necessary.
    pub fn get(&self) -> io::Result<Arc<Keeper>> {
        let mut current = self.current.lock();
        if let Some(keeper) = current.as_ref().filter(|keeper| matches!(keeper.process.lock().try_wait(), Ok(None))) {
            return Ok(keeper.clone());
        }
        let keeper =
            if self.confines_programs() { self.start_confined() } else { Keeper::start(Confinement::Unconfined) };
        Ok(current.insert(Arc::new(keeper?)).clone())
    }

    /// Starts a supervisor with the strongest confinement that works on this host.
    fn start_confined(&self) -> io::Result<Keeper> {
        let reason = match Keeper::start(Confinement::Namespaces).and_then(Keeper::tried) {
            Err(error) if !is_passing(&error) => format!("Linux allows no namespaces here ({error})"),
            result => return result,
        };
        tracing::warn!("{reason}");
        if self.how == ProcessImages::Isolated {
            return Err(io::Error::new(io::ErrorKind::Unsupported, reason));
        }
        match Keeper::start(Confinement::Landlock { reason: reason.clone() }).and_then(Keeper::check_landlock) {
            Err(error) if !is_passing(&error) => Err(io::Error::new(
                io::ErrorKind::Unsupported,
                format!(
                    "the program cannot be confined, so it needs an explicit --process-images plain, which gives it all of your rights: {reason}, and Landlock is not available ({error})"
                ),
            )),
            result => result,
        }
    }

    /// Kills all programs and waits until they have exited.
    pub fn end(&self) {
        self.current.lock().take().inspect(|keeper| keeper.end());
    }
}

impl Keeper {
    fn start(confinement: Confinement) -> io::Result<Self> {
        let (line, theirs) = talk()?;
        // In its own process group, the supervisor survives a signal to the runtime's group and can clean up.
        let process = in_role("keeper").stdin(OwnedFd::from(theirs)).stdout(Stdio::null()).process_group(0).spawn()?;
        let keeper = Self { confinement, line: Mutex::new(line), process: Mutex::new(process) };
        wire::send(&keeper.line.lock(), &(keeper.confinement == Confinement::Namespaces), &[])?;
        wire::answered::<(), 0>(&keeper.line.lock())?;
        Ok(keeper)
    }

    /// Creates an empty container as a test, because a host may allow only some of the required steps.
    fn tried(self) -> io::Result<Self> {
        let plan =
            RoomPlan { address: Ipv4Addr::new(127, 64, 0, 2), host_name: "trial".to_owned(), sysctls: Vec::new() };
        let ((), files): (_, [OwnedFd; 8]) = wire::answered(&self.ask(&Request::Room(plan), &[])?)?;
        self.launch_empty(Place::New(Root::default()), &files[..4])?;
        tokio::task::spawn_blocking(move || drop(files));
        Ok(self)
    }

    /// Checks that a process can restrict itself with Landlock.
    fn check_landlock(self) -> io::Result<Self> {
        self.launch_empty(Place::Landlock(FileAccess::default()), &[])?;
        Ok(self)
    }

    /// Starts a process that enters its sandbox and exits.
    fn launch_empty(&self, place: Place, namespaces: &[OwnedFd]) -> io::Result<()> {
        let launch =
            Launch { words: Vec::new(), environment: Vec::new(), folder: "/".into(), is_terminal: false, place };
        self.launch_in(&launch, Streams::open(false, false)?.1, namespaces, None).map(drop)
    }

    fn end(&self) {
        let ended = self.line.lock().shutdown(Shutdown::Both).and_then(|()| self.process.lock().wait());
        if let Err(error) = ended {
            tracing::warn!(%error, "could not stop the sandbox supervisor");
        }
    }

    /// Sends a request, and returns the socket on which the response arrives.
    fn ask(&self, request: &Request, files: &[BorrowedFd<'_>]) -> io::Result<UnixStream> {
        let (ours, theirs) = talk()?;
        wire::send(&self.line.lock(), &(), &[theirs.as_fd()])?;
        drop(theirs);
        wire::send(&ours, request, files)?;
        Ok(ours)
    }

    /// Creates the sandbox of a pod.
    pub fn room(self: &Arc<Self>, settings: &cri::Process, network: Network) -> io::Result<Room> {
        let IpAddr::V4(address) = network.pod().address else { return Err(io::ErrorKind::Unsupported.into()) };
        let sysctls = settings.sysctls.iter().map(|sysctl| (sysctl.name.clone(), sysctl.value.clone())).collect();
        let plan = RoomPlan { address, host_name: settings.host_name.clone(), sysctls };
        let ((), [net, uts, ipc, mounts, sockets @ ..]): (_, [OwnedFd; 8]) =
            wire::answered(&self.ask(&Request::Room(plan), &[])?)?;
        let spaces = Arc::new([net, uts, ipc, mounts]);
        let (keeper, own) = (self.clone(), spaces.clone());
        let opener = move || {
            let ((), sockets) =
                wire::answered::<_, { wire::FILES }>(&keeper.ask(&Request::Sockets, &[own[0].as_fd()])?)?;
            Ok(sockets.into())
        };
        Ok(Room { gate: Gate::open(network, address, sockets, Arc::new(opener))?, spaces })
    }

    /// Starts a program with the given streams. If `target` is given, the program joins the PID namespace of that
    /// process.
    pub fn launch(
        &self,
        launch: &Launch,
        streams: [OwnedFd; 3],
        room: Option<&Room>,
        beside: Option<&OwnedFd>,
    ) -> io::Result<Child> {
        let place = room.map_or(beside.map_or(&[][..], std::slice::from_ref), |room| room.spaces.as_slice());
        self.launch_in(launch, streams, place, beside)
    }

    fn launch_in(
        &self,
        launch: &Launch,
        streams: [OwnedFd; 3],
        place: &[OwnedFd],
        beside: Option<&OwnedFd>,
    ) -> io::Result<Child> {
        let numbering = match (&launch.place, beside) {
            (Place::Plain | Place::Landlock(_), _) => Numbering::Host,
            (Place::New(_) | Place::Beside, Some(_)) => Numbering::Shared,
            (Place::New(_) | Place::Beside, None) => Numbering::Own,
        };
        let (orders, theirs) = talk()?;
        let files: Vec<_> = [theirs.as_fd()].into_iter().chain(beside.map(AsFd::as_fd)).collect();
        let end = self.ask(&Request::Start(numbering), &files)?;
        drop(theirs);
        let (pid, [handle]) = wire::answered(&end)?;
        end.set_nonblocking(true)?;
        let child = Child { pid, handle: Arc::new(handle), end: tokio::net::UnixStream::from_std(end)? };
        wire::send(&orders, launch, &streams.iter().chain(place).map(AsFd::as_fd).collect::<Vec<_>>())?;
        match wire::answered::<(), 0>(&orders) {
            Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => Err(error),
            _ => Ok(child),
        }
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.end();
    }
}

/// Returns whether an error is a temporary resource shortage, as opposed to the host forbidding sandboxes. The
/// supervisor's errors arrive as text, so this matches on the message.
fn is_passing(error: &io::Error) -> bool {
    let (text, shortages) = (error.to_string(), [Errno::AGAIN, Errno::NOMEM, Errno::MFILE, Errno::NFILE]);
    text.contains("ulimit") || shortages.iter().any(|shortage| text.contains(&shortage.to_string()))
}

/// Creates a socket pair with timeouts on the first socket, which the runtime keeps.
fn talk() -> io::Result<(UnixStream, UnixStream)> {
    let (ours, theirs) = UnixStream::pair()?;
    ours.set_read_timeout(Some(PATIENCE))?;
    ours.set_write_timeout(Some(PATIENCE))?;
    Ok((ours, theirs))
}

impl Child {
    /// Sends a signal, unless the program has exited.
    pub fn signal(&self, signal: Signal) {
        rustix::process::pidfd_send_signal(&*self.handle, signal).ok();
    }

    /// Waits for the exit code. If the supervisor has died, the program counts as killed.
    pub async fn ended(&mut self) -> i32 {
        self.end.read_u8().await.map_or(KILLED, i32::from)
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
    }
}
