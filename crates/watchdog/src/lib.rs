//! Ends child processes with the process that started them, even if that process gets SIGKILL.
//!
//! A [`Watchdog`] is a shell that waits for the end of its standard input, which comes whenever its owner exits. It then
//! signals the child's process group. On Linux, it also finds the descendants that have left the group, by a variable in
//! their environment. Only a process that leaves the group and also clears its environment escapes.

use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process_group};

/// The variable that marks the processes of a watchdog. A process that must outlive its run starts without it.
pub const VARIABLE: &str = "SQUALL_WATCHDOG";

/// The watchdog's program. Its arguments are the signal and the mark. A process may start another one between the search
/// and the signal, so the search is repeated.
const SCRIPT: &str = r#"
read -r child && read -r _
[ -z "$child" ] || kill -s "$1" -- "-$child" || kill -s "$1" "$child"
for _ in 1 2 3 4 5 6 7 8; do
    files=$(command -p grep -lsF "$2" /proc/[0-9]*/environ)
    [ -n "$files" ] || break
    for file in $files; do file=${file#/proc/}; kill -s "$1" "${file%/environ}"; done
done"#;

/// What a [`Watchdog`] guards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Guarded {
    /// A command of Squall, or a tool such as Helm. Dropping the watchdog kills only the process group, which needs no
    /// search of all processes.
    Tool,
    /// A user's program. Dropping the watchdog kills all of its descendants.
    Program,
    /// Servers that shut down by themselves when their standard input closes. The watchdog only resumes them, because a
    /// paused server would not notice. Dropping the watchdog does nothing to them.
    Servers,
}

/// Ends the guarded processes when it is dropped, and when this process exits.
#[derive(Debug)]
pub struct Watchdog {
    guarded: Guarded,
    /// `None` on a system without a shell. There, only a drop ends the process group.
    shell: Option<Child>,
    /// The value of [`VARIABLE`].
    mark: String,
    child: Option<Pid>,
}

impl Watchdog {
    /// Starts a watchdog that guards nothing yet.
    ///
    /// # Errors
    /// Fails if no process can be created.
    pub fn start(guarded: Guarded) -> io::Result<Self> {
        let mark = format!("{}-{:016x}", std::process::id(), fastrand::u64(..));
        let signal = if guarded == Guarded::Servers { "CONT" } else { "KILL" };
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", SCRIPT, "watchdog", signal, &format!("{VARIABLE}={mark}")]).env_clear().current_dir("/");
        // In its own group, the watchdog survives a signal to the group of its owner, or to that of the child.
        shell.process_group(0).stdin(Stdio::piped());
        // `/dev/null` does not exist everywhere.
        let output = io::pipe()?.0;
        let shell = match shell.stdout(output.try_clone()?).stderr(output).spawn() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            shell => Some(shell?),
        };
        Ok(Self { guarded, shell, mark, child: None })
    }

    /// Makes `command` start in a new process group, and with the mark of this watchdog.
    pub fn prepare(&self, command: &mut Command) {
        command.process_group(0).env(VARIABLE, &self.mark);
    }

    /// Returns the value of [`VARIABLE`], for a program that another process starts.
    #[must_use]
    pub fn mark(&self) -> &str {
        &self.mark
    }

    /// Guards a child, and the process group that it leads. Once the child has been reaped, its ID can be reused, so the
    /// watchdog must then be dropped.
    pub fn watch(&mut self, pid: u32) {
        self.child = Pid::from_raw(pid.cast_signed());
        if let Some(input) = self.shell.as_mut().and_then(|shell| shell.stdin.as_mut()) {
            // The write fails only if the shell has exited. Dropping the watchdog still kills the process group.
            input.write_all(format!("{pid}\n").as_bytes()).ok();
        }
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        // These calls fail only if the processes are gone.
        if let Some(child) = self.child {
            kill_process_group(child, Signal::KILL).ok();
        }
        if let Some(shell) = &mut self.shell {
            if self.guarded != Guarded::Program {
                shell.kill().ok();
            }
            // Waiting closes the shell's standard input first.
            shell.wait().ok();
        }
    }
}

#[cfg(target_os = "linux")]
#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Read};

    use rustix::process::{WaitId, WaitIdOptions, waitid};

    use super::*;

    /// Starts a script whose processes all hold the returned pipe, and waits for its first line.
    fn start(guarded: Guarded, script: &str) -> (Watchdog, Child, impl Read + use<>) {
        let mut watchdog = Watchdog::start(guarded).unwrap();
        let mut command = Command::new("sh");
        watchdog.prepare(command.args(["-c", script]).stdout(Stdio::piped()));
        let mut child = command.spawn().unwrap();
        watchdog.watch(child.id());
        let mut output = BufReader::new(child.stdout.take().unwrap());
        output.read_line(&mut String::new()).unwrap();
        (watchdog, child, output)
    }

    #[test]
    fn descendants_end_on_drop_and_when_the_owner_exits() {
        let descendant = "sh -c 'echo started; sleep 20; echo survived'";
        for wrapper in ["", "env -i", "setsid", "timeout 30"] {
            for (guarded, is_dropped) in [(Guarded::Program, true), (Guarded::Program, false), (Guarded::Tool, false)] {
                let (mut watchdog, mut child, mut output) = start(guarded, &format!("{wrapper} {descendant} & wait"));
                match is_dropped {
                    true => drop(watchdog),
                    false => drop(watchdog.shell.as_mut().unwrap().stdin.take()),
                }
                let mut rest = String::new();
                output.read_to_string(&mut rest).unwrap();
                assert_eq!(rest, "", "{wrapper} {guarded:?} {is_dropped}");
                assert!(!child.wait().unwrap().success());
            }
        }
    }

    #[test]
    fn paused_server_is_resumed_when_the_owner_exits() {
        let mut watchdog = Watchdog::start(Guarded::Servers).unwrap();
        let mut command = Command::new("cat");
        watchdog.prepare(command.stdin(Stdio::piped()));
        let mut server = command.spawn().unwrap();
        kill_process_group(Pid::from_child(&server), Signal::STOP).unwrap();
        // Until the server has stopped, it may still be inside `exec`, where its environment appears empty.
        waitid(WaitId::Pid(Pid::from_child(&server)), WaitIdOptions::STOPPED).unwrap();
        drop(watchdog.shell.as_mut().unwrap().stdin.take());
        assert!(server.wait().unwrap().success());
    }
}
