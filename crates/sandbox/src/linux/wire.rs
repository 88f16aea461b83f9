//! The messages between the container runtime, the sandbox supervisor, and a process that is about to execute a
//! program. The messages are JSON over Unix sockets instead of gRPC, because they carry file descriptors.

use std::error::Error;
use std::fmt;
use std::io::{self, IoSlice, IoSliceMut, Read, Write};
use std::mem::MaybeUninit;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::time::Duration;

use rustix::io::Errno;
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage, SendFlags,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::limits::Resources;

/// The maximum number of file descriptors in one message.
pub const MAX_FDS: usize = 8;
/// The maximum message size. It is larger than the Linux limit for a program's arguments and environment, so every
/// valid launch spec fits.
const MAX_MESSAGE_BYTES: u32 = 16 << 20;
/// How long the supervisor and a new process may take to respond.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// A task for a [`Helper`](crate::Helper).
#[derive(Debug, Serialize, Deserialize)]
pub enum Task {
    /// Enter a new user namespace. The sender then maps its IDs.
    EnterUserNamespace,
    /// Continue in a child that is PID 1 of a new PID namespace, so that Linux kills all programs when the helper dies.
    /// A parent death signal is not enough, because it is cleared when a program switches users.
    EnterPidNamespace,
    /// Become a supervisor, which from now on receives a socket for each [`Request`].
    Supervise,
    /// Remove a directory with its contents.
    Remove(PathBuf),
}

/// A request to the supervisor. Each request uses its own socket.
#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    /// Create a sandbox. The response carries its descriptors.
    CreateSandbox(SandboxSpec),
    /// Create a sandbox for a client of the cluster. The response carries its namespaces.
    CreateClientSandbox(Network),
    /// Open [`MAX_FDS`] TCP sockets in the network namespace attached to the request.
    Sockets,
    /// Check whether these volumes hold too much. The runtime cannot read the directories of a container's users.
    ExceedsDiskLimit(Vec<Volume>),
    /// Start a process that reads a [`Launch`] from the socket attached to the request. The response carries the PID
    /// and a pidfd. The exit code is sent later.
    Start(PidMode),
}

/// The settings of a pod sandbox.
#[derive(Debug, Serialize, Deserialize)]
pub struct SandboxSpec {
    /// The address of the pod.
    pub address: Ipv4Addr,
    /// The address of the node, if the pod's programs may bind it.
    pub node_address: Option<Ipv4Addr>,
    /// The host name.
    pub host_name: String,
    /// The names and values of the sysctls to set.
    pub sysctls: Vec<(String, String)>,
}

/// The network of a container.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Network {
    /// That of its sandbox.
    #[default]
    Sandbox,
    /// That of the host. The sandbox then has no network namespace.
    Host,
}

/// The PID namespace of a new process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PidMode {
    /// The host's namespace.
    Host,
    /// A new namespace, in which the process is PID 1.
    Own,
    /// The namespace of the process whose pidfd is attached to the request.
    Shared,
}

/// The launch spec of a process. The message carries the descriptors that its [`Isolation`] requires.
///
/// The response carries warnings, and the runtime's ends of the three standard streams. A second response follows only
/// if the program cannot be executed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Launch {
    /// The program and its arguments. If empty, the process exits as soon as its isolation is set up.
    pub args: Vec<String>,
    /// The complete environment.
    pub environment: Vec<(String, String)>,
    /// The working directory.
    pub dir: PathBuf,
    /// Whether the standard streams are a terminal.
    pub is_terminal: bool,
    /// Whether the runtime writes to standard input.
    pub has_input: bool,
    /// How the process is isolated.
    pub isolation: Isolation,
}

/// How a program is isolated from the host.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Isolation {
    /// On the host, with all of the user's privileges.
    Plain,
    /// On the host, restricted by Landlock.
    Landlock(FileAccess),
    /// In a new container. The sandbox's namespaces are attached to the launch spec.
    NewContainer(Box<Root>, Identity),
    /// In the container of the process whose pidfd is attached to the launch spec.
    ExistingContainer(Identity),
}

/// The files that a program under Landlock may use, in addition to the system files.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct FileAccess {
    /// The files and directories that the program may read and execute.
    pub readable: Vec<PathBuf>,
    /// The canonical paths of directories that the program must not read, even inside a readable directory.
    pub hidden: Vec<PathBuf>,
    /// The directories that the program may write to.
    pub writable: Vec<PathBuf>,
    /// The volumes of the container.
    pub volumes: Vec<Volume>,
}

/// The root file system of a container.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Root {
    /// The files that the container starts with.
    pub base: Base,
    /// The files of `base` that do not belong to root.
    pub owners: Vec<FileOwner>,
    /// The volumes that start with a copy of what `base` has at their mount path.
    pub image_volumes: Vec<Volume>,
    /// The host files and directories that are mounted read-only, at their host paths.
    pub host_paths: Vec<PathBuf>,
    /// The directories to hide, even inside one of `host_paths`.
    pub hidden: Vec<PathBuf>,
    /// The volumes of the container.
    pub volumes: Vec<Volume>,
    /// The paths and contents of files to write.
    pub texts: Vec<(String, String)>,
    /// Whether only the volumes are writable.
    pub is_read_only: bool,
    /// The limits to show under `/sys/fs/cgroup`.
    pub resources: Resources,
    /// The directory that [`write_limits`](crate::write_limits) has filled, and updates while the container runs.
    pub limits_dir: Option<PathBuf>,
    /// The network that the container uses.
    pub network: Network,
}

/// The files that a container starts with.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Base {
    /// The host's programs and libraries.
    #[default]
    Host,
    /// A directory, to which `/tmp`, `/etc/passwd` and the like are added if they are missing.
    Directory(PathBuf),
    /// An unpacked container image.
    Image(PathBuf),
}

/// The owner and mode of a regular file or directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileOwner {
    /// The absolute path in the container.
    pub path: PathBuf,
    /// The user ID.
    pub user: u32,
    /// The group ID.
    pub group: u32,
    /// The permission bits.
    pub mode: u32,
}

/// The user as whom the programs of a container start.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Identity {
    /// The user ID.
    pub user: u32,
    /// The group ID.
    pub group: u32,
    /// The supplementary group IDs.
    pub groups: Vec<u32>,
    /// The capabilities of the container's root, as a bit mask.
    pub capabilities: u64,
    /// Which other users the container has.
    pub mapping: UserMapping,
}

/// Which users and groups a container has, and which of them stands for the user who runs Squall.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum UserMapping {
    /// All IDs up to 65535, and those of the [`Identity`]. Root owns the files of the user who runs Squall.
    Range,
    /// Like [`Self::Range`], but file permissions do not restrict the user of the [`Identity`], who is not root.
    RangeAsOwner,
    /// Only the user and group of the [`Identity`], who own all files.
    #[default]
    Single,
    /// Like [`Self::Single`], for a program that expects to be root. Switching users and changing owners succeed, but
    /// have no effect.
    SingleAsRoot,
}

/// A volume mount of a container.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Volume {
    /// The volume's directory on the host.
    pub dir: PathBuf,
    /// The path inside the volume to mount, or empty for the whole volume.
    pub sub_path: String,
    /// Whether a missing `sub_path` is created as a file instead of a directory.
    pub is_file: bool,
    /// Whether the volume is left out if it is a directory and the container has a file at the mount path.
    pub yields_to_file: bool,
    /// The mount path in the container.
    pub mount_path: String,
    /// Whether the mount is read-only.
    pub is_read_only: bool,
    /// Whether the directory is an image, in which not even a `sub_path` or a mount point may be created.
    pub is_image: bool,
    /// The size in bytes, if the volume is memory-backed.
    pub memory: Option<u64>,
    /// The group to which the volume's files are given before the container starts.
    pub group_access: Option<GroupAccess>,
}

/// The access of a group to a volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupAccess {
    /// The group ID.
    pub group: u32,
    /// The permission bits that are added to each file.
    pub mode: u32,
}

/// The error of a failed request.
#[derive(Debug, Serialize, Deserialize)]
struct Failure {
    message: String,
    is_transient: bool,
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)
    }
}

impl Error for Failure {}

/// Creates a socket pair with timeouts on the first socket, which the runtime keeps.
pub fn socket_pair() -> io::Result<(UnixStream, UnixStream)> {
    let (local, remote) = UnixStream::pair()?;
    local.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
    local.set_write_timeout(Some(RESPONSE_TIMEOUT))?;
    Ok((local, remote))
}

/// Sends a message with file descriptors.
pub fn send(mut socket: &UnixStream, message: &impl Serialize, fds: &[BorrowedFd<'_>]) -> io::Result<()> {
    let body = serde_json::to_vec(message)?;
    let length = u32::try_from(body.len()).map_err(io::Error::other)?.to_ne_bytes();
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(MAX_FDS))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    if !fds.is_empty() && !control.push(SendAncillaryMessage::ScmRights(fds)) {
        return Err(io::Error::other("too many files for one message"));
    }
    let head = [IoSlice::new(&length)];
    rustix::io::retry_on_intr(|| rustix::net::sendmsg(socket, &head, &mut control, SendFlags::NOSIGNAL))?;
    socket.write_all(&body)
}

/// Receives a message and its file descriptors.
pub(crate) fn receive<T: DeserializeOwned>(socket: &UnixStream) -> io::Result<(T, Vec<OwnedFd>)> {
    let mut length = [0; 4];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(MAX_FDS))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let mut head = [IoSliceMut::new(&mut length)];
    let flags = RecvFlags::CMSG_CLOEXEC | RecvFlags::WAITALL;
    if rustix::io::retry_on_intr(|| rustix::net::recvmsg(socket, &mut head, &mut control, flags))?.bytes == 0 {
        return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the other process has exited"));
    }
    let mut fds = Vec::new();
    for message in control.drain() {
        if let RecvAncillaryMessage::ScmRights(more) = message {
            fds.extend(more);
        }
    }
    let mut body = Vec::new();
    socket.take(u32::from_ne_bytes(length).min(MAX_MESSAGE_BYTES).into()).read_to_end(&mut body)?;
    Ok((serde_json::from_slice(&body)?, fds))
}

/// Sends the result of a request.
pub(crate) fn respond<T: Serialize>(socket: &UnixStream, result: anyhow::Result<(T, Vec<OwnedFd>)>) -> io::Result<()> {
    match result {
        Ok((value, fds)) => send(socket, &Ok::<T, ()>(value), &fds.iter().map(AsFd::as_fd).collect::<Vec<_>>()),
        Err(error) => {
            let failure = Failure { message: format!("{error:#}"), is_transient: error.chain().any(is_transient) };
            send(socket, &Err::<(), _>(failure), &[])
        }
    }
}

/// Receives the result of a request, which must carry `N` file descriptors.
pub fn receive_response<T: DeserializeOwned, const N: usize>(socket: &UnixStream) -> io::Result<(T, [OwnedFd; N])> {
    let (result, fds): (Result<T, Failure>, _) = receive(socket)?;
    let value = result.map_err(io::Error::other)?;
    Ok((value, fds.try_into().map_err(|_| missing_descriptors())?))
}

/// Returns the error for a message that arrived without all of its file descriptors. This happens because Linux drops
/// the descriptors that exceed the receiver's open file limit.
pub(crate) fn missing_descriptors() -> io::Error {
    io::Error::other(Failure { message: "too many files are open (ulimit -n)".to_owned(), is_transient: true })
}

/// Returns whether an error is a temporary resource shortage, as opposed to the host forbidding sandboxes. The error
/// may be local, or come from [`receive_response`].
pub fn is_transient(error: &(dyn Error + 'static)) -> bool {
    let io_error = error.downcast_ref::<io::Error>();
    if let Some(failure) = io_error.and_then(|error| error.get_ref()?.downcast_ref::<Failure>()) {
        return failure.is_transient;
    }
    let errno = io_error.and_then(Errno::from_io_error).or_else(|| error.downcast_ref().copied());
    matches!(errno, Some(Errno::AGAIN | Errno::NOMEM | Errno::MFILE | Errno::NFILE))
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;

    use super::*;

    #[test]
    fn response_preserves_message_and_whether_error_is_transient() {
        let (local, remote) = UnixStream::pair().unwrap();
        for (error, expected) in [
            (anyhow::Error::new(Errno::NOMEM), true),
            (io::Error::from(Errno::MFILE).into(), true),
            (missing_descriptors().into(), true),
            (Errno::PERM.into(), false),
            (anyhow!("cannot open /ulimit"), false),
        ] {
            let message = format!("starting: {error}");
            respond::<()>(&remote, Err(error.context("starting"))).unwrap();
            let received = receive_response::<(), 0>(&local).unwrap_err();
            assert_eq!((received.to_string(), is_transient(&received)), (message, expected));
        }
    }
}
