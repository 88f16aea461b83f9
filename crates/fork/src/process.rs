//! Copies this process on request.
//!
//! The standard input of the original is a Unix socket. Each request on it carries a new socket, which becomes the
//! standard input and output of the copy. A copy can serve copies of its own.

use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::{Errno, retry_on_intr};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage, SendFlags,
};
use rustix::process::{WaitOptions, wait};

/// Whether the original confirms each request. macOS may shut down a socket that its sender closes while the socket is
/// still in transit, so there the sender keeps it open until the confirmation arrives.
const CONFIRMS_REQUESTS: bool = cfg!(any(not(target_os = "linux"), feature = "portable"));

/// The process in which [`serve_copies`] has returned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// The original. Its standard input has ended, and all of its copies have exited.
    Original,
    /// A copy. The calling thread is its only thread.
    Copy,
}

/// Asks the process at the other end of `original` for a copy, and returns the connection to that copy.
///
/// # Errors
/// If the process has exited, or no socket can be created.
pub fn request_copy(original: impl AsFd) -> io::Result<UnixStream> {
    let (ours, theirs) = UnixStream::pair()?;
    let descriptors = [theirs.as_fd()];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&descriptors));
    retry_on_intr(|| rustix::net::sendmsg(&original, &[IoSlice::new(&[0])], &mut control, SendFlags::empty()))?;
    if CONFIRMS_REQUESTS {
        // `original` may be a non-blocking socket.
        retry_on_intr(|| poll(&mut [PollFd::new(&original, PollFlags::IN)], None))?;
        if retry_on_intr(|| rustix::io::read(&original, &mut [0]))? == 0 {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
    }
    Ok(ours)
}

/// Creates a copy of this process for each [`request_copy`], and returns in each of them.
///
/// # Safety
/// During the call, no other thread may hold a lock, allocate memory, or use the standard input or output. A copy has
/// only the calling thread, so nothing there would finish such an operation.
///
/// # Errors
/// If the standard input is not a socket, or no process can be created. In the latter case, the standard output
/// is the socket of the failed request, so that the caller can report the error.
pub unsafe fn serve_copies() -> io::Result<Role> {
    while let Some(connection) = receive_request()? {
        // SAFETY: the caller guarantees the same condition.
        let forked = unsafe { fork() };
        if !matches!(forked, Ok(Role::Original)) {
            for stream in [libc::STDIN_FILENO, libc::STDOUT_FILENO] {
                // SAFETY: only the caller uses these streams, and it expects the replacement.
                unsafe { crate::redirect(&connection, stream) }?;
            }
            return forked;
        }
        reap_copies(WaitOptions::NOHANG)?;
    }
    reap_copies(WaitOptions::empty())?;
    Ok(Role::Original)
}

/// Returns the socket of the next request, or `None` at the end of the standard input.
fn receive_request() -> io::Result<Option<OwnedFd>> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let receive =
        || rustix::net::recvmsg(io::stdin(), &mut [IoSliceMut::new(&mut [0])], &mut control, RecvFlags::empty());
    if retry_on_intr(receive)?.bytes == 0 {
        return Ok(None);
    }
    let socket = control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut descriptors) => descriptors.next(),
        _ => None,
    });
    if CONFIRMS_REQUESTS {
        retry_on_intr(|| rustix::io::write(io::stdin(), &[0]))?;
    }
    socket.map(Some).ok_or_else(|| io::Error::other("the request for a copy has no socket; too many files may be open"))
}

/// # Safety
/// See [`serve_copies`].
unsafe fn fork() -> io::Result<Role> {
    // SAFETY: the copy has the memory of the original, and only this thread. What the other threads own is leaked. The
    // caller of `serve_copies` makes sure that they hold no lock, so they leave no shared state half changed.
    match unsafe { libc::fork() } {
        -1 => Err(io::Error::last_os_error()),
        0 => Ok(Role::Copy),
        _ => Ok(Role::Original),
    }
}

/// Collects the copies that have exited, which also adds their CPU time to that of this process.
fn reap_copies(options: WaitOptions) -> io::Result<()> {
    loop {
        match wait(options) {
            Ok(Some(_)) | Err(Errno::INTR) => {}
            Ok(None) | Err(Errno::CHILD) => return Ok(()),
            Err(error) => return Err(error.into()),
        }
    }
}
