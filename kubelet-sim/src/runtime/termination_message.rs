//! The termination message of a container, which comes from a file or from the end of its log.

use super::log::Log;

/// The maximum size of a message, as in Kubernetes. The next two constants limit the bytes and lines that are taken
/// from the log.
pub const MAX_MESSAGE_BYTES: usize = 4_096;
const MAX_LOG_BYTES: usize = 2_048;
const MAX_LOG_LINES: usize = 80;

/// The source of a container's termination message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TerminationMessageSource {
    /// The `terminationMessagePath`.
    pub path: String,
    /// Whether the end of the log is used if the container fails without writing a message.
    pub is_from_log: bool,
}

impl TerminationMessageSource {
    /// Returns the termination message of a container that exited with `code`. `written` is the content of its message
    /// file.
    pub fn message(&self, code: i32, written: &str, log: &Log) -> String {
        if !written.is_empty() || code == 0 || !self.is_from_log {
            return tail(written, MAX_MESSAGE_BYTES).to_owned();
        }
        let lines: Vec<String> = log.lines_from(0).0.into_iter().map(|line| line.text).collect();
        let last = lines.get(lines.len().saturating_sub(MAX_LOG_LINES)..).unwrap_or_default();
        tail(&last.join("\n"), MAX_LOG_BYTES).to_owned()
    }
}

fn tail(text: &str, max_bytes: usize) -> &str {
    text.get(text.ceil_char_boundary(text.len().saturating_sub(max_bytes))..).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use squall_sim_shell::streams::ContainerLog;

    use super::*;

    #[test]
    fn message_comes_from_file_or_log_tail() {
        let log = Log::new();
        log.print("one\ntwo");
        log.end();
        for (written, is_from_log, code, expected) in [
            ("done", true, 1, "done"),
            ("done", false, 0, "done"),
            ("", true, 1, "one\ntwo"),
            ("", true, 0, ""),
            ("", false, 1, ""),
        ] {
            let source = TerminationMessageSource { path: "/dev/termination-log".to_owned(), is_from_log };
            assert_eq!(source.message(code, written, &log), expected, "{written:?} {is_from_log} {code}");
        }
    }

    #[test]
    fn long_message_is_truncated_to_its_tail() {
        assert_eq!((tail("abc", 2), tail("a\u{e9}b", 2), tail("a", 9)), ("bc", "b", "a"));
    }
}
