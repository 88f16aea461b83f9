//! The old version of a repository. A test of a change starts from this version.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use crate::gap::Gap;
use crate::target::{Document, Location, Skipped, Target};

/// The old version of all manifests in a test.
#[derive(Debug, Clone, Default)]
pub struct Base {
    /// The name by which the user knows the old version, such as `origin/main`.
    pub name: String,
    /// The commit, if the old version is a git revision.
    pub commit: Option<String>,
    /// The canonical paths of the files that the change touches.
    pub changed_files: BTreeSet<PathBuf>,
    /// Whether the old version was read from a cluster. If so, Squall cannot tell which files and fields have changed.
    pub is_cluster: bool,
    /// The names of the unchanged [targets](crate::target::Target), such as charts and overlays. They are not tested.
    pub unchanged: Vec<String>,
    /// What each target of the new version is rendered from, by the target's name.
    pub inputs: Arc<BTreeMap<String, Inputs>>,
    /// The parts of the change that the files alone show to be untestable.
    pub gaps: Vec<Gap>,
    /// The targets whose old version cannot be deployed, by name.
    pub broken: BTreeMap<String, Breakage>,
    /// The Flux and Argo CD objects of both versions, by their [place](Target::place).
    pub owner_changes: BTreeMap<String, OwnerChange>,
}

/// The places in which a fix would change a target.
#[derive(Debug, Clone, Default)]
pub struct Inputs {
    /// The manifests, kustomizations and values files.
    pub files: BTreeSet<PathBuf>,
    /// The `HelmRelease` or `Application` that has the values of the chart.
    pub release: Option<Location>,
}

/// What is known about a target whose old version cannot be deployed.
#[derive(Debug, Clone, Default)]
pub struct Breakage {
    /// Whether the old version has a mistake. Otherwise only this test cannot read it, for example without a download.
    pub is_certain: bool,
    /// The entry of [`Base::gaps`] for the untested upgrade.
    pub skipped: Option<Skipped>,
    /// The name of the earlier commit that serves as the old version instead.
    pub ancestor: Option<String>,
    /// The version that the ancestor replaces, if it can be read.
    pub replaced: Option<Arc<Target>>,
}

/// Both versions of the Flux and Argo CD objects in one place.
#[derive(Debug, Clone, Default)]
pub struct OwnerChange {
    /// Whether the deploy tool deletes an object that leaves the manifests.
    pub is_pruned: bool,
    /// The old objects.
    pub old: Vec<Document>,
    /// The new objects.
    pub new: Vec<Document>,
}

impl Base {
    /// Returns the inputs of the unchanged targets. `--fix` must not edit them, because no fix was verified for those
    /// targets.
    pub fn unchanged_inputs(&self) -> impl Iterator<Item = &Inputs> {
        self.unchanged.iter().filter_map(|name| self.inputs.get(name))
    }
}
