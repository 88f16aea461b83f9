//! Starts the helper process that becomes a supervisor, or that removes the files of a container's users.

use std::io;
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use crate::linux::host_ids::{SubordinateIds, map_own_ids};
use crate::linux::wire::{self, Task};

/// A running helper process. Dropping this stops the helper and all programs that it started.
pub struct Helper {
    /// The connection to the helper.
    pub socket: UnixStream,
    process: Child,
}

/// The user and group IDs that containers can have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AvailableIds {
    /// A full range of IDs.
    Range,
    /// One user and one group.
    Single {
        /// Why there is no range.
        reason: String,
    },
}

impl Helper {
    /// Starts a helper in the namespaces of this process.
    pub fn start() -> io::Result<Self> {
        let (socket, remote) = wire::socket_pair()?;
        // In its own process group, the helper survives a signal to the runtime's group and can clean up.
        let process =
            self_command("supervisor").stdin(OwnedFd::from(remote)).stdout(Stdio::null()).process_group(0).spawn()?;
        Ok(Self { socket, process })
    }

    /// Starts a helper that is root in a new user namespace, with a range of IDs if possible.
    pub fn start_as_root() -> io::Result<(Self, AvailableIds)> {
        // IDs can be mapped only once, so each attempt needs a new process.
        let unmapped = || Self::start().and_then(|helper| helper.perform(&Task::EnterUserNamespace).map(|()| helper));
        let mut reason = "/etc/subuid and /etc/subgid give you no range of 65536 IDs".to_owned();
        for ids in SubordinateIds::candidates() {
            let helper = unmapped()?;
            match ids.map(helper.process.id()) {
                Ok(()) => return Ok((helper, AvailableIds::Range)),
                Err(error) => reason = format!("subordinate IDs could not be mapped ({error})"),
            }
        }
        let helper = unmapped()?;
        map_own_ids(helper.process.id())
            .map_err(|error| io::Error::new(error.kind(), format!("entering a user namespace: {error}")))?;
        Ok((helper, AvailableIds::Single { reason }))
    }

    /// Sends a task, and waits for its result.
    pub fn perform(&self, task: &Task) -> io::Result<()> {
        wire::send(&self.socket, task, &[])?;
        wire::receive_response::<(), 0>(&self.socket).map(drop)
    }

    /// Returns whether the helper has not exited.
    pub fn is_running(&mut self) -> bool {
        matches!(self.process.try_wait(), Ok(None))
    }

    /// Stops the helper, and waits until it and its programs have exited.
    pub fn stop(&mut self) -> io::Result<()> {
        self.socket.shutdown(Shutdown::Both)?;
        self.process.wait().map(drop)
    }
}

impl Drop for Helper {
    fn drop(&mut self) {
        // If this fails, the helper still exits when the socket closes.
        drop(self.stop());
    }
}

/// Removes a directory, including files that belong to a container's users. A missing directory is not an error.
pub fn remove_dir_all(path: &Path) -> io::Result<()> {
    match remove_if_present(path) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            // Without user namespaces, no container's user is the cause, so the first error says more.
            let (helper, _) = Helper::start_as_root().map_err(|_| error)?;
            helper.perform(&Task::Remove(path.to_owned()))
        }
        result => result,
    }
}

pub(crate) fn remove_if_present(path: &Path) -> io::Result<()> {
    match std::fs::remove_dir_all(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Returns a command that runs the current binary with the subcommand `role`. This works even if the binary has been
/// replaced on disk.
pub(crate) fn self_command(role: &str) -> Command {
    command(Path::new("/proc/self/exe"), role)
}

pub(crate) fn command(binary: &Path, role: &str) -> Command {
    let mut command = Command::new(binary);
    command.arg0("kubelet-sim").arg(role);
    command
}
