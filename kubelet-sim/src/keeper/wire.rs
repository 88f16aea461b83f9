//! The messages between a runtime, its keeper and a process that is about to become a program. They are JSON on Unix sockets
//! and not gRPC, since open files travel with them.

use std::io::{self, IoSlice, IoSliceMut, Read, Write};
use std::mem::MaybeUninit;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;

use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage, SendFlags,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The most files that one message carries.
pub const FILES: usize = 8;
/// The longest message. Linux takes less for the arguments and variables of a program.
const LONGEST: u32 = 16 << 20;

/// A request to the keeper, on a socket of its own.
#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    /// Make a room. The answer carries its files.
    Room(RoomPlan),
    /// Open as many TCP sockets as a message carries, in the network that comes with the request.
    Sockets,
    /// Start a process that reads a [`Launch`] from the socket that comes with the request. The answer has its number and
    /// a handle for signals. Its exit code follows.
    Start(Numbering),
}

/// The namespaces of a pod.
#[derive(Debug, Serialize, Deserialize)]
pub struct RoomPlan {
    /// The address of the pod.
    pub address: Ipv4Addr,
    /// The name of its host.
    pub host_name: String,
    /// Kernel parameters, with their values.
    pub sysctls: Vec<(String, String)>,
}

/// The processes that a new one sees.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Numbering {
    /// Those of the machine.
    Host,
    /// Its own: it is process 1.
    Own,
    /// Those of the process whose handle comes with the request.
    Shared,
}

/// The orders of a process. Its three streams come with them, and then the files of its place.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Launch {
    /// The program and its arguments. Without any, the process ends as soon as it has its place.
    pub words: Vec<String>,
    /// All of its variables.
    pub environment: Vec<(String, String)>,
    /// Its working folder.
    pub folder: PathBuf,
    /// Whether its streams are a terminal.
    pub is_terminal: bool,
    /// Where it runs.
    pub place: Place,
}

/// Where a program runs.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Place {
    /// On the machine, with all of the user's rights.
    Plain,
    /// On the machine, under Landlock.
    Landlock(FileAccess),
    /// In a new container. The namespaces of its room come with the orders.
    New(Root),
    /// In the container of the process whose handle comes with the orders.
    Beside,
}

/// The files that a program under Landlock may use, besides those of the system.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct FileAccess {
    /// Files and directories that it may read and execute.
    pub readable: Vec<PathBuf>,
    /// Canonical paths of directories whose files it must not read, even inside a readable directory.
    pub hidden: Vec<PathBuf>,
    /// Its own directories.
    pub writable: Vec<PathBuf>,
    /// Its volumes.
    pub volumes: Vec<Volume>,
}

/// The files of a container, and its user.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Root {
    /// The folder that stands for an image; `None` for the programs and libraries of the machine.
    pub base: Option<PathBuf>,
    /// Files and folders of the machine that it may read, at their own paths.
    pub given: Vec<PathBuf>,
    /// Directories that it must not see, even inside a given one.
    pub hidden: Vec<PathBuf>,
    /// Its volumes.
    pub volumes: Vec<Volume>,
    /// Files to write, with their texts.
    pub texts: Vec<(String, String)>,
    /// Whether it may write only to its volumes.
    pub is_read_only: bool,
    /// Its user and its group.
    pub user: (u32, u32),
}

/// A folder of the cluster, as a container mounts it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Volume {
    /// The folder.
    pub folder: PathBuf,
    /// The folder or the file in it that is mounted; empty for all of it.
    pub inside: String,
    /// Whether that is a file if it has to be made.
    pub is_file: bool,
    /// The path in the container.
    pub at: String,
    /// Whether the container may not write to it.
    pub is_read_only: bool,
    /// Its size in bytes, if it is kept in memory.
    pub memory: Option<u64>,
}

/// Sends a message with open files.
pub fn send(mut socket: &UnixStream, message: &impl Serialize, files: &[BorrowedFd<'_>]) -> io::Result<()> {
    let body = serde_json::to_vec(message)?;
    let length = u32::try_from(body.len()).map_err(io::Error::other)?.to_ne_bytes();
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(FILES))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    if !files.is_empty() && !control.push(SendAncillaryMessage::ScmRights(files)) {
        return Err(io::Error::other("too many files for one message"));
    }
    let head = [IoSlice::new(&length)];
    rustix::io::retry_on_intr(|| rustix::net::sendmsg(socket, &head, &mut control, SendFlags::NOSIGNAL))?;
    socket.write_all(&body)
}

/// Waits for a message and its files.
pub fn receive<T: DeserializeOwned>(socket: &UnixStream) -> io::Result<(T, Vec<OwnedFd>)> {
    let mut length = [0; 4];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(FILES))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let (mut head, flags) = ([IoSliceMut::new(&mut length)], RecvFlags::CMSG_CLOEXEC | RecvFlags::WAITALL);
    if rustix::io::retry_on_intr(|| rustix::net::recvmsg(socket, &mut head, &mut control, flags))?.bytes == 0 {
        return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the other process has ended"));
    }
    let mut files = Vec::new();
    for message in control.drain() {
        if let RecvAncillaryMessage::ScmRights(more) = message {
            files.extend(more);
        }
    }
    let mut body = Vec::new();
    socket.take(u32::from_ne_bytes(length).min(LONGEST).into()).read_to_end(&mut body)?;
    Ok((serde_json::from_slice(&body)?, files))
}

/// Sends the result of a request.
pub fn answer<T: Serialize>(socket: &UnixStream, result: anyhow::Result<(T, Vec<OwnedFd>)>) -> io::Result<()> {
    match result {
        Ok((value, files)) => send(socket, &Ok::<T, ()>(value), &files.iter().map(AsFd::as_fd).collect::<Vec<_>>()),
        Err(error) => send(socket, &Err::<(), _>(format!("{error:#}")), &[]),
    }
}

/// Waits for the result of a request, which has so many files.
pub fn answered<T: DeserializeOwned, const N: usize>(socket: &UnixStream) -> io::Result<(T, [OwnedFd; N])> {
    let (result, files): (Result<T, String>, _) = receive(socket)?;
    let value = result.map_err(io::Error::other)?;
    Ok((value, files.try_into().map_err(|_| io::Error::other("too many files are open (ulimit -n)"))?))
}
