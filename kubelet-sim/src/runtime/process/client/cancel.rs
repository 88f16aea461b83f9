//! Cancels a program as the runner of GitHub Actions cancels a step (`ProcessInvoker.cs` in actions/runner).
//!
//! Only the step's shell gets signals. Its children run on until the job ends, which kills them.

use std::future::pending;
use std::io;
use std::path::Path;
use std::time::Duration;

use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};
use tokio::net::unix::pipe::Receiver;
use tokio::time::{sleep, timeout};

/// The signals for the shell, each with the time that it then has to exit.
const SIGNALS: [(Signal, Duration); 3] = [
    (Signal::INT, Duration::from_millis(7_500)),
    (Signal::TERM, Duration::from_millis(2_500)),
    (Signal::KILL, Duration::ZERO),
];
/// How long the runner waits for the output of the shell's children, once the shell has exited.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(5);
const SHELLS: [&str; 4] = ["sh", "bash", "dash", "zsh"];

/// Returns whether a program is the step's shell itself. Any other counts as the child of such a shell.
pub fn is_shell(program: impl AsRef<Path>) -> bool {
    program.as_ref().file_name().is_some_and(|name| SHELLS.iter().any(|shell| name == *shell))
}

/// Returns whether a shell with `-c` has replaced itself with its last command. A step is a file, in which it would not.
pub fn has_become_last_command(shell: Pid, args: &[String]) -> bool {
    let mut options = args.iter().filter_map(|word| word.strip_prefix('-')).filter(|word| !word.starts_with('-'));
    options.any(|letters| letters.contains('c'))
        && squall_server::files::utf8(format!("/proc/{shell}/comm")).is_ok_and(|name| !is_shell(name.trim_end()))
}

/// Signals the step's shell, and returns when the job ends. `None` stands for a shell that only waits for one command.
pub async fn cancel(shell: Option<Pid>) -> io::Result<()> {
    match shell.map(|pid| pidfd_open(pid, PidfdFlags::empty())) {
        // While Bash waits for a command, it defers SIGINT. SIGTERM ends it.
        None => sleep(SIGNALS[0].1).await,
        Some(Err(rustix::io::Errno::SRCH)) => {}
        Some(shell) => {
            // A pidfd becomes readable when its process exits, as a pipe does when its writer does.
            let shell = Receiver::from_owned_fd_unchecked(shell?)?;
            for (signal, limit) in SIGNALS {
                // This fails only if the shell has just exited.
                pidfd_send_signal(&shell, signal).ok();
                if timeout(limit, shell.readable()).await.is_ok() {
                    break;
                }
            }
        }
    }
    sleep(OUTPUT_TIMEOUT).await;
    Ok(())
}

/// Returns the oldest child of a process. Never returns if it has none, because the process is then about to exit.
pub async fn first_child(parent: Pid) -> io::Result<Pid> {
    let children = squall_server::files::utf8(format!("/proc/{parent}/task/{parent}/children"))?;
    match children.split_whitespace().next().and_then(|pid| Pid::from_raw(pid.parse().ok()?)) {
        Some(child) => Ok(child),
        None => pending().await,
    }
}
