//! A file or directory that was found while searching for manifests.

use std::path::PathBuf;

/// A file or directory.
#[derive(Debug, Clone)]
pub struct Entry {
    /// The normalized path, as the user would write it.
    pub path: PathBuf,
    /// The absolute path with symbolic links resolved, which identifies the entry.
    pub real: PathBuf,
    /// Whether the user named this exact path. False if the user named only a directory above it.
    pub is_named: bool,
}
