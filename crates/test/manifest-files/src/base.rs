//! The old version of a repository. A test of a change starts from this version.

use std::path::PathBuf;

use crate::target::Skipped;

/// The old version of all manifests in a test.
#[derive(Debug, Clone, Default)]
pub struct Base {
    /// The name by which the user knows the old version, such as `origin/main`.
    pub name: String,
    /// Whether the old version was read from a cluster. If so, Squall cannot tell which files and fields have changed.
    pub is_cluster: bool,
    /// The names of the unchanged [targets](crate::target::Target), which are not tested.
    pub unchanged: Vec<String>,
    /// The values files of the unchanged targets. `--fix` must not edit these files, because no fix was verified for
    /// those targets.
    pub unchanged_values: Vec<PathBuf>,
    /// The skipped items that do not fail the test, such as an upgrade from an unreadable version.
    pub tolerated: Vec<Skipped>,
}
