//! The helper process, which as a supervisor creates pod sandboxes and is the parent of their programs.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt;
use std::process::Child;

use anyhow::Context;
use parking_lot::Mutex;
use rustix::process::{Pid, PidfdFlags, Signal, WaitId, WaitIdOptions};
use rustix::thread::{ThreadNameSpaceType, UnshareFlags, move_into_thread_name_spaces};

use crate::linux::helper::{command, remove_if_present, self_command};
use crate::linux::id_map::IdMaps;
use crate::linux::wire::{self, PidMode, Request, Task};
use crate::linux::{MIN_KERNEL_VERSION, namespaces, root};

/// The child processes that have not been reaped yet, or `None` after the runtime has exited.
type Children = Mutex<Option<BTreeSet<i32>>>;

/// A child that waits for its launch spec.
struct Started {
    child: Child,
    pidfd: OwnedFd,
    /// The PID that the runtime and `/proc` use. The supervisor's own PID namespace has other numbers.
    host_pid: i32,
    /// The connection on which the child asks for its ID maps.
    socket: UnixStream,
}

/// Performs the tasks that arrive on standard input, until the sender disconnects.
pub fn run_supervisor() -> anyhow::Result<()> {
    if rustix::process::getpid().is_init() {
        rustix::process::set_parent_process_death_signal(Some(Signal::KILL))?;
    }
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let respond = |result: anyhow::Result<()>| wire::respond(&socket, result.map(|()| ((), Vec::new())));
    while let Ok((task, _)) = wire::receive(&socket) {
        match task {
            Task::EnterUserNamespace => respond(enter_user_namespace())?,
            Task::EnterPidNamespace => match start_init() {
                Ok(mut init) => return Ok(respond(Ok(())).and_then(|()| init.wait()).map(drop)?),
                Err(error) => respond(Err(error))?,
            },
            Task::Supervise => return Ok(respond(Ok(())).map(|()| serve_all(&socket))?),
            Task::Remove(path) => respond(remove_if_present(&path).map_err(Into::into))?,
        }
    }
    Ok(())
}

fn enter_user_namespace() -> anyhow::Result<()> {
    anyhow::ensure!(
        namespaces::kernel_version() >= MIN_KERNEL_VERSION,
        "Linux is older than {}.{}",
        MIN_KERNEL_VERSION.0,
        MIN_KERNEL_VERSION.1
    );
    namespaces::unshare(UnshareFlags::NEWUSER).context("creating a user namespace")
}

/// Starts another helper as the first process of a new PID namespace. It inherits the connection.
fn start_init() -> anyhow::Result<Child> {
    namespaces::unshare(UnshareFlags::NEWPID | UnshareFlags::NEWNS).context("creating a PID namespace")?;
    // A binary that was replaced on disk has no path, and nobody will run it again.
    let Some(binary) = std::env::current_exe().ok().filter(|path| path.exists()) else {
        return self_command("supervisor").spawn().context("starting the supervisor");
    };
    // A container whose command is `/proc/self/exe` gets hold of this binary, which its root owns (CVE-2019-5736).
    root::bind_read_only(&binary, &binary)?;
    let init = command(&binary, "supervisor").spawn().context("starting the supervisor")?;
    rustix::mount::unmount(&binary, rustix::mount::UnmountFlags::DETACH)?;
    Ok(init)
}

/// Serves the runtime until it disconnects, then kills all child processes.
fn serve_all(control_socket: &UnixStream) {
    let children: &Children = &Mutex::new(Some(BTreeSet::new()));
    std::thread::scope(|scope| {
        // Use one thread per request, for two reasons. A request may move its thread to other namespaces. And a child
        // dies with the thread that started it, so that thread must live as long as the child.
        while let Ok(((), fds)) = wire::receive(control_socket) {
            for connection in fds.into_iter().map(UnixStream::from) {
                // If spawning or serving fails, the runtime reports the missing response.
                drop(std::thread::Builder::new().spawn_scoped(scope, move || drop(serve(&connection, children))));
            }
        }
        let mut children = children.lock();
        for pid in children.take().into_iter().flatten().filter_map(Pid::from_raw) {
            // The process may have exited already.
            rustix::process::kill_process(pid, Signal::KILL).ok();
        }
    });
}

fn serve(connection: &UnixStream, children: &Children) -> io::Result<()> {
    match wire::receive(connection)? {
        (Request::CreateSandbox(plan), _) => wire::respond(connection, namespaces::create(&plan).map(|fds| ((), fds))),
        (Request::CreateClientSandbox(network), _) => {
            wire::respond(connection, namespaces::create_for_client(network).map(|fds| ((), fds)))
        }
        (Request::Sockets, fds) => wire::respond(connection, namespaces::sockets_in(&fds).map(|sockets| ((), sockets))),
        (Request::ExceedsDiskLimit(volumes), _) => {
            wire::respond(connection, Ok((root::exceeds_disk_limit(&volumes), Vec::new())))
        }
        (Request::Start(pid_mode), fds) => match start(pid_mode, fds) {
            Ok(started) => supervise(connection, started, pid_mode, children),
            Err(error) => wire::respond::<()>(connection, Err(error)),
        },
    }
}

/// Starts a process that reads its launch spec from the first descriptor in `fds`.
fn start(pid_mode: PidMode, fds: Vec<OwnedFd>) -> anyhow::Result<Started> {
    let mut fds = fds.into_iter();
    let launch_socket = fds.next().context("the request has no launch socket")?;
    match pid_mode {
        PidMode::Host => {}
        PidMode::Own => namespaces::unshare(UnshareFlags::NEWPID).context("creating a PID namespace")?,
        PidMode::Shared => {
            let other = fds.next().context("no process to join")?;
            move_into_thread_name_spaces(other.as_fd(), ThreadNameSpaceType::PROCESS_ID)
                .context("joining a container")?;
        }
    }
    let (mut socket, remote) = UnixStream::pair()?;
    let mut child = self_command("enter")
        .stdin(launch_socket)
        .stdout(OwnedFd::from(remote))
        .spawn()
        .context("starting a process")?;
    // The child writes one byte once it has set its parent death signal. Wait for that byte before the launch spec is
    // sent, so that no program can outlive the supervisor.
    match socket.read_exact(&mut [0]).and_then(|()| identify(&child)) {
        Ok((pidfd, host_pid)) => Ok(Started { child, pidfd, host_pid, socket }),
        Err(error) => child.kill().and_then(|()| child.wait()).and(Err(error)).context("starting a process"),
    }
}

/// Reports a child to the runtime, waits for it to exit, and sends its exit code as one byte.
fn supervise(mut connection: &UnixStream, started: Started, pid_mode: PidMode, children: &Children) -> io::Result<()> {
    let Started { mut child, pidfd, host_pid, socket } = started;
    let pid = Pid::from_child(&child);
    let raw_pid = pid.as_raw_nonzero().get();
    let is_registered = children.lock().as_mut().is_some_and(|children| children.insert(raw_pid));
    if !is_registered || wire::respond(connection, Ok((host_pid, vec![pidfd]))).is_err() {
        child.kill()?;
    }
    // Only a process outside a user namespace can map more than one ID into it. The socket closes on `exec`.
    if let Ok((maps, _)) = wire::receive(&socket)
        && wire::respond(&socket, map_ids(host_pid, &maps).map(|()| ((), Vec::new()))).is_err()
    {
        child.kill()?;
    }
    drop(socket);
    // Do not reap the child yet, so its PID cannot be reused.
    rustix::io::retry_on_intr(|| {
        rustix::process::waitid(WaitId::Pid(pid), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT)
    })?;
    if pid_mode == PidMode::Host {
        // Without a PID namespace, descendants outlive the child, so kill its process group. The group may be empty.
        rustix::process::kill_process_group(pid, Signal::KILL).ok();
    }
    children.lock().as_mut().map(|children| children.remove(&raw_pid));
    let status = child.wait()?;
    let code = status.code().or_else(|| status.signal()?.checked_add(128));
    connection.write_all(&[code.and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX)])
}

/// Returns the pidfd of a child, and its PID on the host.
fn identify(child: &Child) -> io::Result<(OwnedFd, i32)> {
    let pidfd = rustix::process::pidfd_open(Pid::from_child(child), PidfdFlags::empty())?;
    let info = fs::read_to_string(format!("/proc/self/fdinfo/{}", pidfd.as_raw_fd()))?;
    let pid = info.lines().find_map(|line| line.strip_prefix("Pid:")?.trim().parse().ok());
    Ok((pidfd, pid.ok_or_else(|| io::Error::other("/proc does not show the PID of a pidfd"))?))
}

fn map_ids(host_pid: i32, maps: &IdMaps) -> anyhow::Result<()> {
    fs::write(format!("/proc/{host_pid}/uid_map"), maps.users.text()).context("mapping the container's users")?;
    fs::write(format!("/proc/{host_pid}/gid_map"), maps.groups.text()).context("mapping the container's groups")
}
