//! The location of a member's log.

use std::path::PathBuf;
use std::sync::Arc;

use crate::platform::Disk;

/// Whether the log has been created before, and must therefore exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogInitialized {
    /// The member has never had a log.
    No,
    /// The member has started before. Without its log, it would forget entries that it acknowledged.
    Yes,
}

/// The paths of a log: its directory, and its durability mark. The mark is a file that records how many frames have
/// been synced.
#[derive(Clone)]
pub struct LogDirectory {
    /// The disk that holds the directory and the mark.
    pub disk: Arc<dyn Disk>,
    /// The directory that holds the segments. It must exist.
    pub path: PathBuf,
    /// The mark file. It is outside the directory, so that the two are not lost together.
    pub mark: PathBuf,
    /// Raft ID of the member.
    pub member: u64,
    /// Whether the log must already exist.
    pub initialized: LogInitialized,
}
