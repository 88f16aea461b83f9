//! Ending a command: reports failures with an exit code, and detects when stdout has no reader.

use std::future::pending;
use std::{io, thread};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;
use squall_platform::is_simulated;
use tokio::sync::oneshot;

use super::{check_stdout, line_error, text};
use crate::failure::{EXIT_USAGE, Failure};

/// Prints the messages of a failure and returns its exit code.
pub fn report(failure: &Failure) -> u8 {
    failure.texts().iter().for_each(|text| line_error(text));
    failure.code()
}

/// Reports a command line that clap rejects. Help and version are not failures.
pub fn report_usage(error: &clap::Error) -> u8 {
    let rendered = error.render().to_string();
    if !error.use_stderr() {
        text(&rendered);
        return check_stdout().map_or_else(|failure| report(&failure), |()| 0);
    }
    line_error(rendered.trim_end());
    EXIT_USAGE
}

/// Completes on Ctrl-C, or when the reader of stdout has exited, as in `squall get pods --watch | head -1`.
pub async fn interrupted_or_stdout_closed() {
    tokio::select! {
        () = interrupted() => {}
        () = stdout_closed(), if !is_simulated() => {}
    }
}

/// Completes on Ctrl-C, which a simulated process never receives.
pub async fn interrupted() {
    if is_simulated() {
        pending::<()>().await;
    }
    drop(tokio::signal::ctrl_c().await);
}

#[expect(clippy::disallowed_methods, reason = "only a real process writes to a pipe")]
async fn stdout_closed() {
    let (sender, closed) = oneshot::channel();
    // Use a detached thread, because the runtime would wait for a blocking task at shutdown.
    thread::spawn(move || {
        let output = io::stdout();
        // `poll` reports a closed pipe even if no events are requested. For a regular file, it never returns.
        let mut fds = [PollFd::new(&output, PollFlags::empty())];
        let result = loop {
            match poll(&mut fds, None) {
                Err(Errno::INTR) => {}
                result => break result,
            }
        };
        // macOS reports `NVAL` for devices that it cannot poll, such as a terminal.
        if result.is_ok() && !fds[0].revents().contains(PollFlags::NVAL) {
            // If the receiver is gone, the command has already ended for another reason.
            sender.send(()).ok();
        }
    });
    if closed.await.is_err() {
        pending::<()>().await;
    }
}
