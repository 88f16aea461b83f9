//! The tree of *owners*: the Flux and Argo CD objects that deploy targets, which may define further owners.
//!
//! An owner that the search for manifests finds is a *root*, until it turns out that another owner deploys its file. It is
//! then *superseded* by its deployed form, which may have been patched.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::Value;
use squall_objects::ObjectId;

use crate::target::{Deployer, Document};

/// An owner that the search for manifests found.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct Root {
    /// The canonical path of the file, overlay or chart that defines it.
    pub holder: PathBuf,
    pub owner: ObjectId,
}

/// How a target comes to be deployed.
#[derive(Debug, Clone)]
pub struct Lineage {
    pub root: Arc<Root>,
    /// The owners, from the root down. A namespace is empty if the manifest does not specify one.
    pub owners: Vec<ObjectId>,
    /// See [`Target::owners`](crate::target::Target::owners).
    pub names: Vec<String>,
    /// See [`Target::deployers`](crate::target::Target::deployers).
    pub deployers: Vec<Arc<Deployer>>,
    pub environment: Option<String>,
    /// Whether an owner or `squall.yaml` names the environment. Otherwise it is named after the root.
    pub is_environment_stated: bool,
}

/// Links a target to an object that deploys it.
#[derive(Clone)]
pub struct Origin {
    /// The name of the target.
    pub target: String,
    /// The name of the target that contains the object.
    pub parent: String,
    pub owner: ObjectId,
    /// The `spec` of the object.
    pub spec: Value,
    /// The directory or the chart that the object deploys, if that is in the repository.
    pub directory: Option<PathBuf>,
}

/// The owners of one version.
#[derive(Default)]
pub struct Owners {
    pub origins: Vec<Origin>,
    /// The lineage of each deployed target, by its name.
    pub lineages: HashMap<String, Lineage>,
    /// The canonical paths that an owner may deploy, although Squall cannot compute its objects.
    pub uncertain: Vec<(Arc<Root>, PathBuf)>,
    /// The roots below which each canonical path is deployed.
    deployers: HashMap<PathBuf, Vec<Arc<Root>>>,
    /// The owners below each root, each with its environment and its `spec`.
    visited: HashSet<(Arc<Root>, ObjectId, Option<String>, String)>,
}

impl Owners {
    /// Records that `paths` are deployed below `root`.
    pub fn cover(&mut self, root: &Arc<Root>, paths: &[PathBuf]) {
        for path in paths {
            let roots = self.deployers.entry(path.clone()).or_default();
            roots.extend((roots.last() != Some(root)).then(|| Arc::clone(root)));
        }
    }

    pub fn is_deployed(&self, path: &Path) -> bool {
        self.deployers.contains_key(path)
    }

    /// Whether another root deploys the file of `root`. Two roots that deploy each other both stay.
    pub fn is_superseded(&self, root: &Root) -> bool {
        let deployers = |path: &Path| self.deployers.get(path).into_iter().flatten().map(Arc::as_ref);
        deployers(&root.holder).any(|other| deployers(&other.holder).all(|it| it != root))
    }

    /// Returns the names of the targets whose root is selected.
    pub fn below(&self, is_selected: impl Fn(&Root) -> bool) -> HashSet<String> {
        self.lineages.iter().filter(|(_, it)| is_selected(&it.root)).map(|(name, _)| name.clone()).collect()
    }

    /// Returns the roots that cannot be in the cluster that they are named after, each with that name. Another root there defines
    /// a different `Application` with the same name and namespace.
    pub fn rival_roots(&self) -> HashSet<(Arc<Root>, String)> {
        let mut definitions: HashMap<_, Vec<(&Arc<Root>, &Value)>> = HashMap::new();
        for origin in self.origins.iter().filter(|origin| origin.owner.kind == "Application") {
            if let Some(Lineage { root, environment: Some(name), is_environment_stated: false, .. }) =
                self.lineages.get(&origin.target)
            {
                definitions.entry((name, &origin.owner)).or_default().push((root, &origin.spec));
            }
        }
        let rivals = definitions.iter().flat_map(|((name, _), all)| {
            let has_rival = |one: &&(&Arc<Root>, &Value)| all.iter().any(|other| other.0 != one.0 && other.1 != one.1);
            all.iter().filter(has_rival).map(|(root, _)| (Arc::clone(root), String::clone(name)))
        });
        rivals.collect()
    }

    /// Returns whether `owner` is new below its root. Owners that deploy each other would otherwise be followed in every
    /// possible order. Two owners without a namespace may end up in different ones.
    pub fn visit(&mut self, owner: &Document, lineage: &Lineage) -> bool {
        let (id, spec) = (owner.id(""), owner.json["spec"].to_string());
        id.namespace.is_empty()
            || self.visited.insert((Arc::clone(&lineage.root), id, lineage.environment.clone(), spec))
    }

    /// Recognizes an owner that deploys itself, and links its targets to its deployed form in `parent`.
    pub fn close_cycle(&mut self, parent: &str, lineage: &Lineage) -> bool {
        let Some((owner, above)) = lineage.owners.split_last() else { return false };
        let is_same = |it: &ObjectId| {
            (&it.kind, &it.name) == (&owner.kind, &owner.name)
                && (it.namespace.is_empty() || it.namespace == owner.namespace)
        };
        let Some(depth) = above.iter().position(is_same) else { return false };
        let is_own = |origin: &&Origin| {
            self.lineages.get(&origin.target).is_some_and(|it| {
                it.root == lineage.root && it.owners == above[..=depth] && it.environment == lineage.environment
            })
        };
        let relink = |origin: &Origin| Origin { parent: parent.to_owned(), owner: owner.clone(), ..origin.clone() };
        let mut linked = HashSet::new();
        let origins =
            Vec::from_iter(self.origins.iter().filter(is_own).filter(|it| linked.insert(&it.target)).map(relink));
        self.origins.extend(origins.iter().cloned());
        !origins.is_empty()
    }
}
