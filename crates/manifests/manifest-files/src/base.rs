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
    /// The names of the unchanged [targets](crate::target::Target), such as charts and overlays. They are not tested.
    pub unchanged: Vec<String>,
    /// The values files of the unchanged targets. `--fix` must not edit these files, because no fix was verified for
    /// those targets.
    pub unchanged_values: Vec<PathBuf>,
    /// The changes that could not be tested, for example because a chart's old version cannot be read. They are
    /// reported, but do not fail the test.
    pub tolerated: Vec<Skipped>,
}
