//! A status line on a terminal. Any other output erases it.

use std::io::{IsTerminal, Write, stderr};
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::termios::tcgetwinsize;
use squall_platform::process::ProcessLocal;

const ERASE_LINE: &str = "\r\x1b[K";
/// The width of a terminal that does not tell its own.
const DEFAULT_COLUMNS: usize = 80;

static IS_SHOWN: ProcessLocal<AtomicBool> = ProcessLocal::new(|| AtomicBool::new(false));

/// Returns the width of a terminal; `None` if the stream is no terminal that understands escape sequences.
pub fn columns(stream: impl IsTerminal + std::os::fd::AsFd) -> Option<usize> {
    let is_capable = stream.is_terminal() && std::env::var_os("TERM").is_none_or(|term| term != "dumb");
    let columns = tcgetwinsize(stream).ok().map(|size| usize::from(size.ws_col)).filter(|columns| *columns > 0);
    is_capable.then(|| columns.unwrap_or(DEFAULT_COLUMNS))
}

/// Replaces the status line. Without a terminal, it prints nothing.
pub fn show(text: &str) {
    let Some(columns) = columns(stderr()) else { return };
    // Only ASCII is certain to take one column, and a line that wraps cannot be erased.
    let text: String = text.chars().map(|it| if it.is_ascii_graphic() { it } else { ' ' }).take(columns - 1).collect();
    IS_SHOWN.store(true, Ordering::Relaxed);
    // There is nowhere else to report a failure.
    drop(write!(stderr(), "{ERASE_LINE}{text}"));
}

/// Erases the status line, if one is shown.
pub fn erase() {
    if IS_SHOWN.swap(false, Ordering::Relaxed) {
        drop(write!(stderr(), "{ERASE_LINE}"));
    }
}
