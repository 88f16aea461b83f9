//! The end of a container's log.

/// The last lines of a container's output. Any text from them has to pass through a [`Quoter`](crate::masking::Quoter)
/// before it enters a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Log {
    /// The namespace of the pod.
    pub namespace: String,
    /// The name of the pod.
    pub pod: String,
    /// The name of the container.
    pub container: String,
    /// Whether the output is from the run before the last restart.
    pub is_previous: bool,
    /// The lines, oldest first. In a [`Diagnosis`](crate::Diagnosis), they are safe to print.
    pub lines: Vec<String>,
    /// Whether `lines` are what the container wrote. Otherwise they are only the errors that were recognized in that.
    pub is_verbatim: bool,
    /// The lines before `lines`. They are searched, but not shown.
    pub(crate) earlier: Vec<String>,
}

impl Log {
    pub(crate) fn newest_first(&self) -> impl Iterator<Item = &str> {
        self.earlier.iter().chain(&self.lines).rev().map(String::as_str)
    }

    /// Returns the arguments with which kubectl or `squall` shows this log.
    #[must_use]
    pub fn arguments(&self) -> Vec<String> {
        let words = ["logs", &self.pod, "-c", &self.container, "-n", &self.namespace];
        words.into_iter().chain(self.is_previous.then_some("--previous")).map(str::to_owned).collect()
    }
}

/// The suffix that marks a log line whose duplicates were removed.
pub const REPEATED: &str = " (repeated)";

/// Drops empty lines, and keeps only the last copy of a repeated line. The comparison ignores a leading timestamp.
pub fn folded(lines: &[String]) -> Vec<String> {
    let is_of_time = |letter: char| letter.is_ascii_digit() || "-/:.,+TZ[] ".contains(letter);
    let kept = lines.iter().enumerate().filter_map(|(index, line)| {
        let is_same = |other: &String| other.trim_start_matches(is_of_time) == line.trim_start_matches(is_of_time);
        let mark = if lines.iter().take(index).any(is_same) { REPEATED } else { "" };
        (!line.is_empty() && lines.iter().rposition(is_same) == Some(index)).then(|| format!("{line}{mark}"))
    });
    kept.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_lines_are_folded() {
        let lines = ["start", "10:00:01 retry", "10:00:02 retry", "end"].map(str::to_owned);
        assert_eq!(folded(&lines), ["start", "10:00:02 retry (repeated)", "end"]);
    }
}
