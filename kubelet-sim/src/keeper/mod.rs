//! The keeper: a small process beside a runtime that makes rooms for pods, and is the parent of their programs. It is root
//! in a user namespace of its own, so that the runtime need not be. It knows nothing of pods, and keeps nothing: whoever
//! holds the files of a room holds the room.
//!
//! `wire` has what a runtime says to it. `room` makes the namespaces of a pod, and `netlink` speaks to the kernel about
//! their network. Each program begins as `enter`, which builds the `root` of its container, or restricts itself with
//! `landlock` where there are no namespaces.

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

/// The first Linux that counts processes by user namespace.
const OLDEST_LINUX: (u32, u32) = (5, 14);

/// The children that nobody has reaped yet; `None` once the runtime is gone.
type Children = Mutex<Option<BTreeSet<i32>>>;

/// Returns a command that starts this program again in another role, even if its file was replaced since.
pub fn in_role(role: &str) -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.arg0("kubelet-sim").arg(role);
    command
}

/// Serves the runtime at the other end of standard input until that is gone. Then it ends all programs.
pub fn keep() -> anyhow::Result<()> {
    let line = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let (makes_rooms, _): (bool, _) = wire::receive(&line)?;
    let ready = if makes_rooms { become_root() } else { Ok(()) };
    wire::answer(&line, ready.map(|()| ((), Vec::new())))?;
    let children: &Children = &Mutex::new(Some(BTreeSet::new()));
    std::thread::scope(|scope| {
        // A thread for each request: it may move to other namespaces, and a program dies with the thread that started it.
        while let Ok(((), files)) = wire::receive(&line) {
            for talk in files.into_iter().map(UnixStream::from) {
                // Whoever gets no answer, for either reason, says so.
                drop(std::thread::Builder::new().spawn_scoped(scope, move || drop(serve(&talk, children))));
            }
        }
        let mut children = children.lock();
        for pid in children.take().into_iter().flatten().filter_map(Pid::from_raw) {
            // It may have ended by itself.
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

/// Starts a process that waits for its orders at the first of these files. Returns it, and a handle for signals.
fn start(numbering: Numbering, files: Vec<OwnedFd>) -> anyhow::Result<(Child, OwnedFd)> {
    let mut files = files.into_iter();
    let orders = files.next().context("no socket for the orders")?;
    match numbering {
        Numbering::Host => {}
        Numbering::Own => room::unshare(UnshareFlags::NEWPID).context("making a process namespace")?,
        Numbering::Shared => {
            let other = files.next().context("no process to join")?;
            move_into_thread_name_spaces(other.as_fd(), ThreadNameSpaceType::PROCESS_ID)
                .context("joining a container")?;
        }
    }
    let mut child = in_role("enter").stdin(orders).stdout(Stdio::piped()).spawn().context("starting a process")?;
    // It says when it has bound its life to this thread. Until then, it gets no orders.
    let bound = child.stdout.take().map_or(Ok(()), |mut output| output.read_exact(&mut [0]));
    match bound.and_then(|()| Ok(rustix::process::pidfd_open(Pid::from_child(&child), PidfdFlags::empty())?)) {
        Ok(handle) => Ok((child, handle)),
        Err(error) => child.kill().and_then(|()| child.wait()).and(Err(error)).context("starting a process"),
    }
}

/// Tells the runtime of a child, waits for its end, and tells its exit code as one byte.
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
    // Its number stays its own until it is reaped.
    rustix::io::retry_on_intr(|| {
        rustix::process::waitid(WaitId::Pid(pid), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT)
    })?;
    if numbering == Numbering::Host {
        // No namespace ends with it. Its group may be empty.
        rustix::process::kill_process_group(pid, Signal::KILL).ok();
    }
    children.lock().as_mut().map(|children| children.remove(&number));
    let status = child.wait()?;
    let code = status.code().or_else(|| status.signal()?.checked_add(128));
    talk.write_all(&[code.and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX)])
}
