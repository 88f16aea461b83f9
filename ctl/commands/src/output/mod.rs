//! Prints the output of commands: tables, objects and descriptions. No other module writes to the terminal.

mod changes;
mod image_progress;
mod live;
mod object;
mod report;
pub mod status;
mod table;
pub mod values;

use std::borrow::Cow;
use std::io::{self, ErrorKind, Write};
use std::sync::OnceLock;

use squall_platform::process::{self, ProcessLocal};

pub use changes::Changes;
pub use image_progress::with_image_progress;
pub use live::{Live, with_thousands_separators};
pub use object::{Format, ManagedFields, PrintOptions, json_of, list_of, named, print_document, print_objects};
pub use report::{interrupted, interrupted_or_stdout_closed, report, report_usage};
pub use table::{TableOptions, print_cells, print_table, rows_as_text};
pub use values::indented;

use crate::failure::Failure;

/// The first error from writing to stdout. A command keeps running after such an error, so that it does not leave its
/// changes half done.
static STDOUT_ERROR: ProcessLocal<OnceLock<io::Error>> = ProcessLocal::new(OnceLock::new);

/// Prints a line to stdout. Control characters are escaped, because the text may come from other users.
pub fn line(text: &str) {
    raw_line(&escaped(text));
}

/// Prints a line without escaping. As in kubectl, this is used only for container logs.
pub fn raw_line(text: &str) {
    status::erase();
    record_error(writeln!(process::stdout(), "{text}"));
}

/// Escapes the control characters that a terminal would interpret, as kubectl does.
pub fn escaped(text: &str) -> Cow<'_, str> {
    match text.contains(['\u{1b}', '\r']) {
        true => text.replace('\u{1b}', "^[").replace('\r', "\\r").into(),
        false => text.into(),
    }
}

/// Prints text to standard output, without a line break.
pub fn text(text: &str) {
    status::erase();
    record_error(write!(process::stdout(), "{text}").and_then(|()| process::stdout().flush()));
}

fn record_error(result: io::Result<()>) {
    if let Err(error) = result {
        // Only the first error matters.
        STDOUT_ERROR.get_or_init(|| error);
    }
}

/// Whether writing to standard output has failed.
pub fn is_broken() -> bool {
    STDOUT_ERROR.get().is_some()
}

/// Returns the error of standard output, if any. A closed pipe is not a failure.
pub fn check_stdout() -> Result<(), Failure> {
    record_error(process::stdout().flush());
    match STDOUT_ERROR.get() {
        Some(error) if error.kind() != ErrorKind::BrokenPipe => {
            Err(Failure::error(format!("writing to standard output: {error}")))
        }
        _ => Ok(()),
    }
}

/// Prints a line to standard error.
pub fn line_error(text: &str) {
    status::erase();
    // There is nowhere else to report a failure.
    drop(writeln!(process::stderr(), "{}", escaped(text)));
}

/// Prints the warnings of the server.
pub fn warnings(texts: &[String]) {
    texts.iter().for_each(|text| line_error(&format!("Warning: {text}")));
}

#[cfg(test)]
mod tests {
    use super::escaped;

    #[test]
    fn terminal_control_characters_are_escaped() {
        assert_eq!(escaped("\u{1b}[2Jgone\rback"), "^[[2Jgone\\rback");
        assert_eq!(escaped("kubia \u{e9}\n"), "kubia \u{e9}\n");
    }
}
