//! Divides manifest files into units: sets of files that are always tested together. A unit is usually a directory.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::{Path, PathBuf};

use squall_collections::Order;
use squall_objects::ObjectId;

use super::file::ManifestFile;
use crate::sources::workload;
use crate::target::Document;

/// Two files in a directory, such as `install.yaml` and `install-ha.yaml`, are tested separately as *alternatives* if
/// they have at least this many objects in common.
///
/// One of those objects must be a workload. A smaller overlap is more likely an accidental duplicate.
const MIN_SHARED_BY_ALTERNATIVES: usize = 3;

/// Files that are always tested together.
#[derive(Debug, Default)]
pub struct Unit {
    /// The path of the directory. If the unit is one of several alternative files, the path of that file.
    pub path: PathBuf,
    /// The files.
    pub files: Vec<ManifestFile>,
    /// Whether these are the files that the user named.
    pub is_named: bool,
    /// Whether the unit is one of several alternative files that define the same objects.
    pub is_alternative: bool,
    /// Whether any of the objects runs pods.
    pub has_workloads: bool,
}

impl Unit {
    fn new(path: PathBuf, files: Vec<ManifestFile>) -> Self {
        let has_workloads = files.iter().flat_map(|file| &file.documents).any(workload::is_workload);
        Self { path, files, has_workloads, ..Self::default() }
    }

    /// Returns the objects of all files.
    pub fn documents(&self) -> impl Iterator<Item = &Document> {
        self.files.iter().flat_map(|file| &file.documents)
    }
}

/// Returns the units, sorted by path.
pub fn divide(named: Vec<ManifestFile>, found: Vec<ManifestFile>) -> Vec<Unit> {
    let mut units = Vec::new();
    if let Some(first) = named.first() {
        units.push(Unit { is_named: true, ..Unit::new(directory_of(&first.path), named) });
    }
    let mut directories: BTreeMap<PathBuf, Vec<ManifestFile>> = BTreeMap::new();
    for file in found {
        directories.entry(directory_of(&file.path)).or_default().push(file);
    }
    for (directory, files) in directories {
        let alternatives = alternatives(&files);
        let mut together = Vec::new();
        for (index, file) in files.into_iter().enumerate() {
            if alternatives.contains(&index) {
                units.push(Unit { is_alternative: true, ..Unit::new(file.path.clone(), vec![file]) });
            } else {
                together.push(file);
            }
        }
        if !together.is_empty() {
            units.push(Unit::new(directory, together));
        }
    }
    units.order_by(|left, right| left.path.cmp(&right.path));
    units
}

/// Returns the ID of a document, if it has a name. A workload's ID has no namespace, because each environment often
/// runs the same workload in a different namespace.
pub fn identity(document: &Document, default_namespace: &str) -> Option<ObjectId> {
    let mut id = document.id(default_namespace);
    if workload::is_workload(document) {
        id.namespace.clear();
    }
    (!document.name().is_empty()).then_some(id)
}

/// Returns the directory of a file. The working directory is the empty path, which is a prefix of all relative paths.
fn directory_of(file: &Path) -> PathBuf {
    file.parent().map(Path::to_owned).unwrap_or_default()
}

/// Returns the indexes of the files that are alternatives to each other.
fn alternatives(files: &[ManifestFile]) -> HashSet<usize> {
    let mut first_file: HashMap<ObjectId, usize> = HashMap::new();
    let mut alternatives = HashSet::new();
    for (index, file) in files.iter().enumerate() {
        let mut shared = 0;
        let mut with_same_workload = Vec::new();
        for document in &file.documents {
            let Some(identity) = identity(document, "") else { continue };
            let first = *first_file.entry(identity).or_insert(index);
            shared += usize::from(first != index);
            if first != index && workload::is_workload(document) {
                with_same_workload.push(first);
            }
        }
        if shared >= MIN_SHARED_BY_ALTERNATIVES && !with_same_workload.is_empty() {
            alternatives.insert(index);
            alternatives.extend(with_same_workload);
        }
    }
    alternatives
}
