//! Kills a tool and all its children when Squall stops waiting for them. This works even if Squall gets SIGKILL.

use std::io;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::process::{Child, Command};

/// The shell script that leads the tool's process group. It kills the group when its standard input closes, which
/// happens whenever Squall exits.
const WATCHDOG: &str = "read -r _; kill -s KILL 0";

/// A process group that is killed on drop.
pub struct ProcessGroup {
    /// `None` on a system without a shell. There, only the tool itself is killed, and only on drop.
    leader: Option<Child>,
}

impl ProcessGroup {
    /// Creates a group, and makes `command` start in it.
    pub fn around(command: &mut Command) -> io::Result<Self> {
        let mut watchdog = Command::new("/bin/sh");
        watchdog.args(["-c", WATCHDOG]).env_clear().current_dir("/").process_group(0);
        let leader = match watchdog.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            leader => Some(leader?),
        };
        let group = Self { leader };
        if let Some(id) = group.id() {
            command.process_group(id.as_raw_pid());
        }
        command.kill_on_drop(true);
        Ok(group)
    }

    fn id(&self) -> Option<Pid> {
        Pid::from_raw(i32::try_from(self.leader.as_ref()?.id()?).ok()?)
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // The leader has not been reaped, so its ID cannot have been reused. If the signal fails, dropping `leader`
        // closes its standard input, and the leader then kills the group.
        if let Some(id) = self.id() {
            kill_process_group(id, Signal::KILL).ok();
        }
    }
}
