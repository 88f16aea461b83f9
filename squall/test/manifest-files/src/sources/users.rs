//! Finds out which kustomizations use each file. The search covers the whole project, including untested
//! kustomizations.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use super::request::Request;
use super::{kustomize, walk};
use crate::boundary::{Boundary, resolve};

/// Maps each file to the directories of the overlays that use it. Only `root` is searched. All paths are canonical.
pub fn overlays_by_file(root: &Path, boundary: &Boundary) -> anyhow::Result<BTreeMap<PathBuf, BTreeSet<PathBuf>>> {
    let request = Request { paths: vec![root.to_owned()], boundary: boundary.clone(), ..Request::default() };
    let mut users: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for overlay in kustomize::select(&walk::walk(&request, &HashSet::new())?.kustomizations, boundary).overlays {
        for file in overlay.listed_files() {
            users.entry(resolve(file)).or_default().insert(resolve(&overlay.path));
        }
    }
    Ok(users)
}
