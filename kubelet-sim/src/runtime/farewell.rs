//! The termination message of a container, which comes from a file or from the end of its log.

use super::log::Log;

/// The limits of Kubernetes: the maximum size of a message, and the maximum bytes and lines taken from the log.
pub const LONGEST: usize = 4_096;
const LONGEST_OF_LOG: usize = 2_048;
const LINES_OF_LOG: usize = 80;

/// The source of a container's termination message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Farewell {
    /// The `terminationMessagePath`.
    pub path: String,
    /// Whether the end of the log is used if the container fails without writing a message.
    pub is_from_log: bool,
}

impl Farewell {
    /// Returns the termination message of a container that exited with `code`. `written` is the content of its message
    /// file.
    pub fn message(&self, code: i32, written: &str, log: &Log) -> String {
        if !written.is_empty() || code == 0 || !self.is_from_log {
            return end_of(written, LONGEST).to_owned();
        }
        let lines: Vec<String> = log.after(0).0.into_iter().map(|line| line.text).collect();
        let last = lines.get(lines.len().saturating_sub(LINES_OF_LOG)..).unwrap_or_default();
        end_of(&last.join("\n"), LONGEST_OF_LOG).to_owned()
    }
}

fn end_of(text: &str, longest: usize) -> &str {
    text.get(text.ceil_char_boundary(text.len().saturating_sub(longest))..).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_message_is_that_of_the_file_or_the_end_of_the_log() {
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
            let farewell = Farewell { path: "/dev/termination-log".to_owned(), is_from_log };
            assert_eq!(farewell.message(code, written, &log), expected, "{written:?} {is_from_log} {code}");
        }
    }

    #[test]
    fn only_the_end_of_a_long_message_is_kept() {
        assert_eq!((end_of("abc", 2), end_of("a\u{e9}b", 2), end_of("a", 9)), ("bc", "b", "a"));
    }
}
