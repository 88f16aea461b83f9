//! Records what a test did with each file, so that the report can account for every manifest and every changed file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::boundary;

/// The use of each file, by its canonical path.
#[derive(Debug, Clone, Default)]
pub struct FileUses(BTreeMap<PathBuf, FileUse>);

/// What became of a file. If a file has several uses, the earliest variant in this enum wins.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileUse {
    /// It is an input of the charts, overlays or groups of manifests ([targets](crate::target::Target)) with these
    /// names.
    Read(BTreeSet<String>),
    /// It cannot be tested. A [`Skipped`](crate::target::Skipped) reports the reason.
    Skipped(String),
    /// The user's settings leave it out. The value is the reason.
    LeftOut(&'static str),
    /// It cannot change a cluster. The value is the reason.
    NoEffect(&'static str),
}

impl FileUse {
    /// Returns a [`Self::Read`] with `target` as the only reader.
    #[must_use]
    pub fn read_by(target: &str) -> Self {
        Self::Read([target.to_owned()].into())
    }
}

impl FileUses {
    /// Adds a use of a file.
    pub fn record(&mut self, file: &Path, usage: FileUse) {
        self.insert(boundary::resolve(file), usage);
    }

    /// Adds a use of the file at an absolute path, without following links.
    pub fn insert(&mut self, file: PathBuf, usage: FileUse) {
        match (self.0.entry(file).or_insert_with(|| usage.clone()), usage) {
            (FileUse::Read(known), FileUse::Read(targets)) => known.extend(targets),
            (known, usage) if usage < *known => *known = usage,
            _ => {}
        }
    }

    /// Returns the combined use of a file, or of all files in a directory.
    #[must_use]
    pub fn of(&self, path: &Path) -> Option<FileUse> {
        let real = boundary::resolve(path);
        let mut combined = Self::default();
        for (_, usage) in self.0.range(real.clone()..).take_while(|(file, _)| file.starts_with(&real)) {
            combined.insert(PathBuf::new(), usage.clone());
        }
        combined.0.into_values().next()
    }

    /// Returns each file with its use.
    pub fn iter(&self) -> impl Iterator<Item = (&PathBuf, &FileUse)> {
        self.0.iter()
    }

    /// Returns a mutable reference to each use.
    pub fn uses_mut(&mut self) -> impl Iterator<Item = &mut FileUse> {
        self.0.values_mut()
    }

    /// Adds all uses of `other`.
    pub fn merge(&mut self, other: Self) {
        other.0.into_iter().for_each(|(file, usage)| self.insert(file, usage));
    }
}

/// Returns whether `names` contains `target` or one of its Helm releases. For example, `apps (HelmRelease web)` is a
/// release of the target `apps`.
#[must_use]
pub fn has_target(names: &BTreeSet<&str>, target: &str) -> bool {
    let release = format!("{target} (");
    names.contains(target) || names.range(release.as_str()..).next().is_some_and(|name| name.starts_with(&release))
}
