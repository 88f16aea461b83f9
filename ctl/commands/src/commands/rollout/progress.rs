//! The progress of a rollout of any workload, and the formats in which it is printed.

use crate::failure::Failure;

/// The progress of a rollout.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Progress {
    Ongoing(String),
    Done(String),
    Failed(String),
}

impl Progress {
    /// Returns the state name and the message.
    pub fn state_and_message(&self) -> (&'static str, &str) {
        match self {
            Self::Ongoing(text) => ("progressing", text),
            Self::Done(text) => ("complete", text),
            Self::Failed(text) => ("failed", text),
        }
    }
}

/// The output format for progress updates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OutputFormat {
    /// kubectl's messages.
    Text,
    /// A JSON object with the replica counts.
    Json,
}

impl OutputFormat {
    /// Parses `--output`.
    pub fn parse(output: Option<&str>) -> Result<Self, Failure> {
        match output {
            None | Some("") => Ok(Self::Text),
            Some("json") => Ok(Self::Json),
            Some(other) => Err(Failure::error(format!("unknown output format {other:?}: use json"))),
        }
    }
}
