//! Locations in files, and the records of input that cannot be read or tested.

use std::fmt::{self, Display};

/// A line of a file.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Location {
    /// The path, relative to the working directory unless the user gave an absolute one.
    pub file: String,
    /// The line number, starting at 1.
    pub line: u64,
}

impl Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// A file that cannot be parsed, or a chart or overlay that cannot be rendered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadError {
    /// Where the error is.
    pub location: Location,
    /// What is wrong. The message includes the full output of Helm or kustomize, so it may have several lines.
    pub message: String,
}

/// An input that may contain workloads, but that Squall could not test. The cause is not an error in the manifests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Skipped {
    /// What was skipped, for example `Rollout shop` or `chart charts/web`.
    pub what: String,
    /// Where it is defined.
    pub location: Location,
    /// Why it was skipped, and what the user can do about it.
    pub reason: String,
}
