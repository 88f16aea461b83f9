//! The sandbox supervisor: a small helper process of the runtime that creates pod sandboxes and is the parent of their
//! processes. It is root in its own user namespace, so the runtime needs no privileges. The supervisor knows nothing
//! about pods and is stateless: a sandbox lives while a descriptor of its namespaces is open.
//!
//! `wire` defines the messages between the runtime and the supervisor. `namespaces` creates the namespaces of a pod,
//! and `netlink` configures their network. Each program starts in `enter`, which builds the container's `root` file
//! system, or applies `landlock` if namespaces are unavailable.

mod enter;
pub mod landlock;
pub mod netlink;
pub mod room;
mod root;
pub mod wire;

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, Stdio};

use anyhow::Context;
use parking_lot::Mutex;
use rustix::process::{Pid, PidfdFlags, Signal, WaitId, WaitIdOptions};
use rustix::thread::{ThreadNameSpaceType, UnshareFlags, move_into_thread_name_spaces};

pub use enter::enter;
pub use root::open_volume;
use wire::{Numbering, Request};

/// The first Linux version that counts processes per user namespace.
const OLDEST_LINUX: (u32, u32) = (5, 14);

/// The child processes that have not been reaped yet, or `None` after the runtime has exited.
type Children = Mutex<Option<BTreeSet<i32>>>;

/// Returns a command that runs the current binary with the subcommand `role`. This works even if the binary has been
/// replaced on disk.
pub fn in_role(role: &str) -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.arg0("kubelet-sim").arg(role);
    command
}

/// Serves the runtime that is connected to standard input until it disconnects, then kills all child processes.
pub fn keep() -> anyhow::Result<()> {
    let line = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let (makes_rooms, _): (bool, _) = wire::receive(&line)?;
    let ready = if makes_rooms { become_root() } else { Ok(()) };
    wire::answer(&line, ready.map(|()| ((), Vec::new())))?;
    let children: &Children = &Mutex::new(Some(BTreeSet::new()));
    std::thread::scope(|scope| {
        // Use one thread per request: a request may move its thread to other namespaces, and a child dies with the
        // thread that started it.
        while let Ok(((), files)) = wire::receive(&line) {
            for talk in files.into_iter().map(UnixStream::from) {
                // If spawning or serving fails, the runtime reports the missing response.
                drop(std::thread::Builder::new().spawn_scoped(scope, move || drop(serve(&talk, children))));
            }
        }
        let mut children = children.lock();
        for pid in children.take().into_iter().flatten().filter_map(Pid::from_raw) {
            // The process may have exited already.
            rustix::process::kill_process(pid, Signal::KILL).ok();
        }
    });
    Ok(())
}

fn become_root() -> anyhow::Result<()> {
    anyhow::ensure!(room::linux() >= OLDEST_LINUX, "Linux is older than {}.{}", OLDEST_LINUX.0, OLDEST_LINUX.1);
    room::become_user(0, 0)
}

fn serve(talk: &UnixStream, children: &Children) -> io::Result<()> {
    match wire::receive(talk)? {
        (Request::Room(plan), _) => wire::answer(talk, room::make(&plan).map(|files| ((), files))),
        (Request::Sockets, files) => wire::answer(talk, room::sockets_in(&files).map(|sockets| ((), sockets))),
        (Request::Start(numbering), files) => match start(numbering, files) {
            Ok((child, handle)) => attend(talk, child, handle, numbering, children),
            Err(error) => wire::answer::<()>(talk, Err(error)),
        },
    }
}

/// Starts a process that reads its launch spec from the first descriptor in `fds`. Returns the child and its pidfd.
fn start(numbering: Numbering, files: Vec<OwnedFd>) -> anyhow::Result<(Child, OwnedFd)> {
    let mut files = files.into_iter();
    let orders = files.next().context("the request has no launch socket")?;
    match numbering {
        Numbering::Host => {}
        Numbering::Own => room::unshare(UnshareFlags::NEWPID).context("creating a PID namespace")?,
        Numbering::Shared => {
            let other = files.next().context("no process to join")?;
            move_into_thread_name_spaces(other.as_fd(), ThreadNameSpaceType::PROCESS_ID)
                .context("joining a container")?;
        }
    }
    let mut child = in_role("enter").stdin(orders).stdout(Stdio::piped()).spawn().context("starting a process")?;
    // The child writes one byte once it has set its parent death signal. It must not receive the launch spec before
    // that.
    let bound = child.stdout.take().map_or(Ok(()), |mut output| output.read_exact(&mut [0]));
    match bound.and_then(|()| Ok(rustix::process::pidfd_open(Pid::from_child(&child), PidfdFlags::empty())?)) {
        Ok(handle) => Ok((child, handle)),
        Err(error) => child.kill().and_then(|()| child.wait()).and(Err(error)).context("starting a process"),
    }
}

/// Reports a child to the runtime, waits for it to exit, and sends its exit code as one byte.
fn attend(
    mut talk: &UnixStream,
    mut child: Child,
    handle: OwnedFd,
    numbering: Numbering,
    children: &Children,
) -> io::Result<()> {
    let pid = Pid::from_child(&child);
    let number = pid.as_raw_nonzero().get();
    let is_wanted = children.lock().as_mut().is_some_and(|children| children.insert(number));
    if !is_wanted || wire::answer(talk, Ok((number, vec![handle]))).is_err() {
        child.kill()?;
    }
    // Do not reap the child yet, so its PID cannot be reused.
    rustix::io::retry_on_intr(|| {
        rustix::process::waitid(WaitId::Pid(pid), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT)
    })?;
    if numbering == Numbering::Host {
        // Without a PID namespace, descendants outlive the child, so kill its process group. The group may be empty.
        rustix::process::kill_process_group(pid, Signal::KILL).ok();
    }
    children.lock().as_mut().map(|children| children.remove(&number));
    let status = child.wait()?;
    let code = status.code().or_else(|| status.signal()?.checked_add(128));
    talk.write_all(&[code.and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX)])
}
