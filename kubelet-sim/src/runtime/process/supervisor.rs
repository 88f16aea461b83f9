//! The runtime's client for the sandbox supervisor, the process that creates sandboxes and starts real programs. The
//! supervisor is started with the first real container, so a cluster without real programs has none. All operations
//! block, except waiting for an exit.

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::sync::Arc;

use parking_lot::Mutex;
use rustix::process::Signal;
use squall_proto::squall::cri::v1 as cri;
use squall_sandbox::host::namespace_remedy;
use squall_sandbox::wire::{
    self, FileAccess, Identity, Isolation, Launch, PidMode, Request, SandboxSpec, Task, Volume, socket_pair,
};
use squall_sandbox::{AvailableIds, Helper};
use squall_server::flags::ProcessImages;
use squall_sim_shell::network::PodNetwork;
use squall_watchdog::{Guarded, Watchdog};
use tokio::io::AsyncReadExt;

use super::confinement::Confinement;
use super::console::Streams;
use crate::runtime::control::KILLED_EXIT_CODE;
use crate::runtime::network::Network;
use crate::runtime::process::net_proxy::{NetProxy, Owner};

/// Starts the supervisor of this process on demand.
pub struct LazySupervisor {
    mode: ProcessImages,
    current: Mutex<Option<Arc<Supervisor>>>,
}

/// A running supervisor.
pub struct Supervisor {
    /// How the supervisor confines its programs.
    pub confinement: Confinement,
    /// The users and groups that containers can have.
    pub ids: AvailableIds,
    helper: Mutex<Helper>,
    /// Without namespaces, ends the processes that have left the process group of their program.
    watchdog: Option<Watchdog>,
}

/// The namespaces of a pod, and their connection to the cluster network.
pub struct Sandbox {
    /// The proxy to the cluster network.
    pub net_proxy: NetProxy,
    namespaces: Arc<[OwnedFd; 4]>,
}

/// A program that has just started.
pub struct Launched {
    pub child: Child,
    pub streams: Streams,
    /// Messages about ways in which the container differs from its launch spec.
    pub warnings: Vec<String>,
}

/// A running program. Dropping this kills it.
pub struct Child {
    /// The PID on the host.
    pub pid: i32,
    /// A pidfd, which never refers to another process.
    pub pidfd: Arc<OwnedFd>,
    exit_socket: tokio::net::UnixStream,
}

impl LazySupervisor {
    /// Creates the handle without starting a supervisor. Returns `None` if `process:` images are disabled.
    pub fn new(mode: ProcessImages) -> Option<Self> {
        (mode != ProcessImages::Off).then(|| Self { mode, current: Mutex::default() })
    }

    /// Returns whether programs run in a sandbox instead of with all of the user's privileges.
    pub fn confines_programs(&self) -> bool {
        self.mode != ProcessImages::Plain
    }

    /// Returns whether the user has ruled out that real images are simulated on a host without namespaces.
    pub fn requires_namespaces(&self) -> bool {
        self.mode == ProcessImages::Isolated
    }

    /// Returns the running supervisor, starting one if necessary.
    pub fn get(&self) -> io::Result<Arc<Supervisor>> {
        let mut current = self.current.lock();
        if let Some(supervisor) = current.as_ref().filter(|supervisor| supervisor.helper.lock().is_running()) {
            return Ok(supervisor.clone());
        }
        let supervisor =
            if self.confines_programs() { self.start_confined() } else { Supervisor::start(Confinement::Unconfined) };
        Ok(current.insert(Arc::new(supervisor?)).clone())
    }

    /// Starts a supervisor with namespaces, or else with Landlock if the user has allowed that.
    fn start_confined(&self) -> io::Result<Supervisor> {
        let reason = match Supervisor::with_namespaces() {
            Err(error) if error.kind() == io::ErrorKind::Unsupported => error.to_string(),
            result => return result,
        };
        tracing::warn!("{reason}");
        match self.mode {
            ProcessImages::Landlock => {}
            ProcessImages::Auto => {
                let message = format!("{}. {reason}", ProcessImages::WITHOUT_NAMESPACES);
                return Err(io::Error::new(io::ErrorKind::Unsupported, message));
            }
            ProcessImages::Isolated | ProcessImages::Plain | ProcessImages::Off => {
                return Err(io::Error::new(io::ErrorKind::Unsupported, reason));
            }
        }
        match Supervisor::with_landlock(reason.clone()) {
            Err(error) if !wire::is_transient(&error) => Err(io::Error::new(
                io::ErrorKind::Unsupported,
                format!(
                    "the program cannot be confined, so it needs an explicit --process-images plain, which gives \
                     it all of your rights: Landlock is not available ({error}), and {reason}"
                ),
            )),
            result => result,
        }
    }

    /// Kills all programs and waits until they have exited.
    pub fn shut_down(&self) {
        self.current.lock().take().inspect(|supervisor| supervisor.shut_down());
    }
}

impl Supervisor {
    /// Starts a supervisor that creates containers. Fails with [`io::ErrorKind::Unsupported`] if the host forbids that.
    pub fn with_namespaces() -> io::Result<Self> {
        match Self::start(Confinement::Namespaces).and_then(Self::check_namespaces) {
            Err(error) if !wire::is_transient(&error) => {
                let reason =
                    format!("Linux allows no namespaces here ({error}). To allow them: {}", namespace_remedy());
                Err(io::Error::new(io::ErrorKind::Unsupported, reason))
            }
            result => result,
        }
    }

    /// Starts a supervisor that uses Landlock, and checks that a process can restrict itself.
    pub fn with_landlock(reason: String) -> io::Result<Self> {
        let supervisor = Self::start(Confinement::Landlock { reason })?;
        supervisor.launch_empty(Isolation::Landlock(FileAccess::default()), &[])?;
        Ok(supervisor)
    }

    /// Starts a supervisor without checking that its confinement works.
    pub fn start(confinement: Confinement) -> io::Result<Self> {
        let (helper, ids) = if confinement == Confinement::Namespaces {
            let (helper, ids) = Helper::start_as_root()?;
            helper.perform(&Task::EnterPidNamespace)?;
            (helper, ids)
        } else {
            (Helper::start()?, AvailableIds::Single { reason: "programs run without namespaces".to_owned() })
        };
        helper.perform(&Task::Supervise)?;
        let watchdog =
            (confinement != Confinement::Namespaces).then(|| Watchdog::start(Guarded::Program)).transpose()?;
        Ok(Self { confinement, ids, helper: Mutex::new(helper), watchdog })
    }

    /// Checks that namespaces work by creating an empty container, because a host may allow only some of the required
    /// steps.
    fn check_namespaces(self) -> io::Result<Self> {
        let spec = SandboxSpec {
            address: Ipv4Addr::new(127, 64, 0, 2),
            node_address: None,
            host_name: "trial".to_owned(),
            sysctls: Vec::new(),
        };
        let ((), fds): (_, [OwnedFd; 8]) =
            wire::receive_response(&self.send_request(&Request::CreateSandbox(spec), &[])?)?;
        self.launch_empty(Isolation::NewContainer(Box::default(), Identity::default()), &fds[..4])?;
        tokio::task::spawn_blocking(move || drop(fds));
        Ok(self)
    }

    /// Starts a process that enters its sandbox and exits.
    fn launch_empty(&self, isolation: Isolation, namespaces: &[OwnedFd]) -> io::Result<()> {
        let launch = Launch {
            args: Vec::new(),
            environment: Vec::new(),
            dir: "/".into(),
            is_terminal: false,
            has_input: false,
            isolation,
        };
        self.launch_in(&launch, namespaces, None).map(drop)
    }

    fn shut_down(&self) {
        if let Err(error) = self.helper.lock().stop() {
            tracing::warn!(%error, "could not stop the sandbox supervisor");
        }
    }

    /// Sends a request, and returns the socket on which the response arrives.
    pub fn send_request(&self, request: &Request, fds: &[BorrowedFd<'_>]) -> io::Result<UnixStream> {
        let (local, remote) = socket_pair()?;
        wire::send(&self.helper.lock().socket, &(), &[remote.as_fd()])?;
        drop(remote);
        wire::send(&local, request, fds)?;
        Ok(local)
    }

    /// Returns whether the volumes of a container hold too much.
    pub fn exceeds_disk_limit(&self, volumes: Vec<Volume>) -> io::Result<bool> {
        let (is_exceeded, []) = wire::receive_response(&self.send_request(&Request::ExceedsDiskLimit(volumes), &[])?)?;
        Ok(is_exceeded)
    }

    /// Creates the sandbox of a pod.
    pub fn create_sandbox(self: &Arc<Self>, settings: &cri::Process, network: Network) -> io::Result<Sandbox> {
        let IpAddr::V4(address) = network.pod().address else { return Err(io::ErrorKind::Unsupported.into()) };
        let sysctls = settings.sysctls.iter().map(|sysctl| (sysctl.name.clone(), sysctl.value.clone())).collect();
        let spec = SandboxSpec {
            address,
            node_address: network.host_network_address(),
            host_name: settings.host_name.clone(),
            sysctls,
        };
        let ((), [net, uts, ipc, mounts, sockets @ ..]): (_, [OwnedFd; 8]) =
            wire::receive_response(&self.send_request(&Request::CreateSandbox(spec), &[])?)?;
        let namespaces = Arc::new([net, uts, ipc, mounts]);
        let supervisor = self.clone();
        let opener_namespaces = namespaces.clone();
        let opener = move || {
            let ((), sockets) = wire::receive_response::<_, { wire::MAX_FDS }>(
                &supervisor.send_request(&Request::Sockets, &[opener_namespaces[0].as_fd()])?,
            )?;
            Ok(sockets.into())
        };
        let owner = Owner::Pod(Box::new(network));
        Ok(Sandbox { net_proxy: NetProxy::open(owner, address, sockets, Arc::new(opener))?, namespaces })
    }

    /// Starts a program. If `target` is given, the program joins the PID namespace of that process.
    pub fn launch(&self, launch: &Launch, sandbox: Option<&Sandbox>, target: Option<&OwnedFd>) -> io::Result<Launched> {
        let isolation_fds =
            sandbox.map_or(target.map_or(&[][..], std::slice::from_ref), |sandbox| sandbox.namespaces.as_slice());
        self.launch_in(launch, isolation_fds, target)
    }

    /// Starts a program with the descriptors that its isolation needs.
    pub fn launch_in(
        &self,
        launch: &Launch,
        isolation_fds: &[OwnedFd],
        target: Option<&OwnedFd>,
    ) -> io::Result<Launched> {
        let pid_mode = match (&launch.isolation, target) {
            (Isolation::Plain | Isolation::Landlock(_), _) => PidMode::Host,
            (Isolation::NewContainer(..) | Isolation::ExistingContainer(_), Some(_)) => PidMode::Shared,
            (Isolation::NewContainer(..) | Isolation::ExistingContainer(_), None) => PidMode::Own,
        };
        let (launch_socket, remote) = socket_pair()?;
        let fds: Vec<_> = [remote.as_fd()].into_iter().chain(target.map(AsFd::as_fd)).collect();
        let exit_socket = self.send_request(&Request::Start(pid_mode), &fds)?;
        drop(remote);
        let (pid, [pidfd]) = wire::receive_response(&exit_socket)?;
        exit_socket.set_nonblocking(true)?;
        let child = Child { pid, pidfd: Arc::new(pidfd), exit_socket: tokio::net::UnixStream::from_std(exit_socket)? };
        let mut marked = launch.clone();
        let mark = |watchdog: &Watchdog| (squall_watchdog::VARIABLE.to_owned(), watchdog.mark().to_owned());
        marked.environment.extend(self.watchdog.as_ref().map(mark));
        wire::send(&launch_socket, &marked, &isolation_fds.iter().map(AsFd::as_fd).collect::<Vec<_>>())?;
        let (warnings, ends) = wire::receive_response(&launch_socket)?;
        match wire::receive_response::<(), 0>(&launch_socket) {
            Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => Err(error),
            _ => Ok(Launched { child, streams: Streams::new(launch, ends)?, warnings }),
        }
    }
}

impl Child {
    /// Sends a signal, unless the program has exited.
    pub fn signal(&self, signal: Signal) {
        rustix::process::pidfd_send_signal(&*self.pidfd, signal).ok();
    }

    /// Waits for the exit code. If the supervisor has died, the program counts as killed.
    pub async fn wait(&mut self) -> i32 {
        self.exit_socket.read_u8().await.map_or(KILLED_EXIT_CODE, i32::from)
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
    }
}
