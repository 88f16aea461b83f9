//! A live view. On a terminal its lines are redrawn in place; in a pipe it prints one line per change.

use std::io::{IsTerminal, Write};

use rustix::termios::tcgetwinsize;
use squall_platform::is_simulated;

use super::{escaped, line_error};

pub struct Live {
    /// The number of lines currently drawn on the terminal, or `None` in a pipe.
    drawn: Option<usize>,
    /// The last state that was printed to a pipe.
    last: Option<String>,
}

impl Default for Live {
    fn default() -> Self {
        Self::new()
    }
}

impl Live {
    /// Creates a view on stderr, so that stdout stays free for results.
    pub fn new() -> Self {
        Self { drawn: (!is_simulated() && std::io::stderr().is_terminal()).then_some(0), last: None }
    }

    /// Returns whether the view is drawn on a terminal.
    pub const fn is_terminal(&self) -> bool {
        self.drawn.is_some()
    }

    /// Shows `lines`, with the time `stamp` before the first line.
    ///
    /// In a pipe, the lines are printed only when `state` differs from the previous call. `state` should therefore omit
    /// values that change constantly.
    pub fn show(&mut self, stamp: &str, state: &str, lines: &[String]) {
        match self.drawn {
            Some(drawn) => {
                let columns = tcgetwinsize(std::io::stderr()).map_or(0, |size| usize::from(size.ws_col));
                // There is nowhere else to report a failure.
                drop(std::io::stderr().write_all(redraw(stamp, lines, drawn, columns).as_bytes()));
                self.drawn = Some(lines.len());
            }
            None if self.last.as_deref() != Some(state) => {
                line_error(&format!("{stamp}  {}", lines.join("; ")));
                self.last = Some(state.to_owned());
            }
            None => {}
        }
    }
}

/// Returns the escape sequences and text that replace the previously drawn lines. Lines are truncated to `columns` so
/// that they do not wrap; 0 means that the width is unknown.
fn redraw(stamp: &str, lines: &[String], drawn: usize, columns: usize) -> String {
    let mut text = if drawn > 0 { format!("\x1b[{drawn}A") } else { String::new() };
    for (index, line) in lines.iter().enumerate() {
        let head = if index == 0 { stamp } else { "" };
        let line = format!("{head:<width$}  {line}", width = stamp.chars().count());
        text.extend(escaped(&line).chars().take(if columns == 0 { usize::MAX } else { columns }));
        text.push_str("\x1b[K\n");
    }
    text + "\x1b[J"
}

/// Formats a count with thousands separators.
pub fn with_thousands_separators(count: usize) -> String {
    let digits = count.to_string();
    let groups = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy);
    groups.collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redraw_replaces_previous_lines() {
        let lines = ["one".to_owned(), "two\x1b[2J".to_owned()];
        assert_eq!(redraw("3 s", &lines, 0, 0), "3 s  one\x1b[K\n     two^[[2J\x1b[K\n\x1b[J");
        assert_eq!(redraw("3 s", &lines[..1], 2, 6), "\x1b[2A3 s  o\x1b[K\n\x1b[J");
    }

    #[test]
    fn thousands_have_commas() {
        assert_eq!([0, 999, 1_000, 1_234_567].map(with_thousands_separators), ["0", "999", "1,000", "1,234,567"]);
    }
}
