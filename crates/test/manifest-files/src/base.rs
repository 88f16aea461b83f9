//! The old version of a repository, when a test is about a change.

use std::path::PathBuf;

use crate::target::Skipped;

/// The old version that a whole test compares the manifests with.
#[derive(Debug, Clone, Default)]
pub struct Base {
    /// The name by which the user knows the old version, such as `origin/main`.
    pub name: String,
    /// Whether the old version is what a cluster runs. Which files and fields have changed is then unknown.
    pub is_cluster: bool,
    /// The names of the unchanged [targets](crate::target::Target), which are not tested.
    pub unchanged: Vec<String>,
    /// The values files of the unchanged targets. `--fix` must not edit these files, because no fix was verified for
    /// those targets.
    pub unchanged_values: Vec<PathBuf>,
    /// What was skipped without failing the test, such as an upgrade from an unreadable version.
    pub tolerated: Vec<Skipped>,
}
