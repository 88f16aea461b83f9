//! The second version of a target, which an upgrade needs.

use std::path::PathBuf;
use std::sync::Arc;

use crate::target::{Skipped, Target};

/// The old version that a whole test compares the manifests with.
#[derive(Debug, Clone, Default)]
pub struct Base {
    /// The name by which the user knows the old version, such as `origin/main`.
    pub name: String,
    /// Whether the old version is what a cluster runs. Which files and fields have changed is then unknown.
    pub is_cluster: bool,
    /// The names of the targets that did not change, and that are therefore not tested.
    pub unchanged: Vec<String>,
    /// The values files of those targets. A fix for another target is not verified for them.
    pub unchanged_values: Vec<PathBuf>,
    /// What was not tested although the test may still pass, such as the upgrade from a version that cannot be read.
    pub tolerated: Vec<Skipped>,
}

/// Another version of a target.
#[derive(Debug, Clone)]
pub enum OtherVersion {
    /// The version that the target replaces, from files or a git revision. It has no documents if the target is new.
    Previous(Arc<Target>),
    /// The version that the target replaces, as a cluster has it. Its objects have the fields that a server adds, and
    /// its Secrets have no data.
    Running(Arc<Target>),
    /// The same chart with the next chart version and app version. Each document has the index, the kind and the
    /// location of its original.
    Next(Arc<Target>),
}
