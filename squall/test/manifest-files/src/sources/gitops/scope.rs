//! Resolves the object references and the paths in a Flux or Argo CD object. Only the paths that the [`Boundary`]
//! permits are resolved.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

use squall_collections::Order;

use crate::boundary::Boundary;
use crate::sources::git::repository_name;
use crate::sources::patterns::{Pattern, Wildcard};
use crate::sources::request::Request;
use crate::sources::{helm, paths};
use crate::target::{Document, Target, may_share_cluster};

/// The objects of all [targets](crate::target), by kind and name.
pub struct Catalog<'a> {
    objects: HashMap<String, Vec<Listed<'a>>>,
    /// The names of the repositories that are both a `GitRepository` and a remote of the checkout.
    pub own_repositories: HashSet<String>,
}

struct Listed<'a> {
    target: &'a Target,
    document: &'a Document,
}

/// What the objects of one target can refer to.
pub struct Scope<'a> {
    /// The objects of all targets.
    pub catalog: &'a Catalog<'a>,
    /// The target.
    pub target: &'a Target,
    /// The directories in which paths are resolved.
    pub roots: Roots,
    /// The sources that are known to be this repository. See [`own_sources`](super::own_sources).
    pub own_sources: &'a HashSet<String>,
}

/// The directories that may be the root of the repository. They are tried in order.
#[derive(Clone)]
pub struct Roots {
    pub directories: Vec<PathBuf>,
    pub boundary: Boundary,
}

impl<'a> Catalog<'a> {
    /// Lists the objects of the targets.
    pub fn new(targets: &'a [Target], remotes: &HashSet<String>) -> Self {
        let mut objects: HashMap<_, Vec<_>> = HashMap::new();
        for target in targets {
            for document in target.documents.iter().filter(|it| is_referable(it.kind())) {
                objects.entry(document.title()).or_default().push(Listed { target, document });
            }
        }
        let sources = objects.values().flatten().filter(|it| it.document.kind() == "GitRepository");
        let names = sources.map(|it| repository_name(it.document.text("/spec/url")));
        Self { own_repositories: names.filter(|name| remotes.contains(name)).collect(), objects }
    }

    /// Finds the object that the target `from` refers to. An empty namespace matches any namespace, because Flux may
    /// fill it in later.
    ///
    /// An object in `from` is preferred. The next choice is an object in the same environment. If the files name no
    /// environments, it is an object in a target with a similar path, such as `sources/staging` for `apps/staging`.
    pub fn find(&self, from: &Target, title: &str, namespace: &str) -> Option<&'a Document> {
        self.closest(from, title, namespace).map(|listed| listed.document)
    }

    /// Returns whether `from` or its environment has the object, so that no other target can have a better match.
    pub fn is_settled(&self, from: &Target, title: &str, namespace: &str) -> bool {
        self.closest(from, title, namespace)
            .is_some_and(|it| it.target.name == from.name || it.target.shares_environment(from))
    }

    fn closest(&self, from: &Target, title: &str, namespace: &str) -> Option<&Listed<'a>> {
        let is_visible = |it: &&Listed<'_>| {
            // A source of charts is the same in every cluster, but values are not.
            let is_near = !it.document.group().is_empty()
                || may_share_cluster(from.environment.as_ref(), it.target.environment.as_ref());
            is_near && (namespace.is_empty() || it.document.namespace_or(namespace) == namespace)
        };
        let closeness = |it: &&Listed<'a>| {
            let shared = it.target.name.split('/').filter(|part| from.name.split('/').any(|own| own == *part));
            (it.target.name == from.name, it.target.shares_environment(from), shared.count(), &it.target.name)
        };
        self.objects.get(title)?.iter().filter(is_visible).max_by_key(closeness)
    }
}

impl Roots {
    /// Returns the candidate roots. The directory on the command line comes first, because it may be the root of a
    /// copied repository. The enclosing git repository comes second.
    pub fn of(request: &Request) -> Self {
        let repository_of = |path: &Path| {
            paths::absolute(path).ancestors().find(|directory| directory.join(".git").exists()).map(paths::shorten)
        };
        let first = request.paths.first();
        let repository = first.and_then(|path| repository_of(path)).or_else(|| repository_of(Path::new(".")));
        let named = first.filter(|path| path.is_dir()).cloned();
        let directories = named.into_iter().chain([repository.unwrap_or_else(|| ".".into())]).collect();
        Self { directories, boundary: request.boundary.clone() }
    }

    /// Returns the chart at a path that is relative to the root.
    pub fn chart(&self, path: &str) -> Option<PathBuf> {
        self.candidates(path).find(|path| helm::is_chart(path) || helm::is_archive(path))
    }

    /// Returns the directory at a path that is relative to the root.
    pub fn directory(&self, path: &str) -> Option<PathBuf> {
        let mut found = self.candidates(path).filter(|path| path.is_dir());
        // The path `.` exists in every candidate directory, so prefer the last candidate, which is the repository.
        if paths::is_root(path) { found.last() } else { found.next() }
    }

    /// Returns whether a path is certainly missing. A path below an empty directory may be in a submodule that is not checked
    /// out.
    pub fn lacks(&self, path: &str) -> bool {
        let full = |root: &PathBuf| paths::absolute(&root.join(path.trim_start_matches('/')));
        let is_missing = |path: PathBuf| {
            let existing = path.ancestors().find(|it| it.symlink_metadata().is_ok()).filter(|it| *it != path);
            existing.and_then(|it| it.read_dir().ok()).is_some_and(|mut entries| entries.next().is_some())
        };
        !path.contains('$')
            && self.directories.iter().map(full).all(is_missing)
            && self.directories.iter().map(full).any(|it| self.boundary.permits(&it))
    }

    /// Returns the values files that match `pattern`, in sorted order. The pattern is relative to the root.
    pub fn values_files(&self, pattern: &str) -> Result<Vec<PathBuf>, String> {
        let pattern = Pattern::new(pattern, Wildcard::Name)?;
        for root in &self.directories {
            let mut files = pattern.candidates(root, &self.boundary)?;
            files.retain(|file| pattern.matches(file));
            // The files of a directory come before those of its subdirectories.
            files.order_by(|left, right| left.parent().cmp(&right.parent()));
            let checked = |file: &PathBuf| {
                self.values_file(&file.to_string_lossy()).ok_or_else(|| format!("Helm cannot read the file {file:?}"))
            };
            if !files.is_empty() {
                return files.iter().map(checked).collect();
            }
        }
        Ok(Vec::new())
    }

    /// Returns the values file at a path that is relative to the root.
    pub fn values_file(&self, path: &str) -> Option<PathBuf> {
        // Reject a path that Helm would misread: Helm parses the path as CSV, and downloads anything that looks like a
        // URL.
        let is_plain = |file: &Path| !file.to_string_lossy().contains([',', ':', '"', '\n', '\r']);
        self.candidates(path).find(|file| file.is_file() && is_plain(file) && !file.ends_with("-"))
    }

    fn candidates(&self, path: &str) -> impl Iterator<Item = PathBuf> {
        self.directories.iter().filter_map(move |root| {
            let candidate = paths::normalize(&root.join(path.trim_start_matches('/')));
            (candidate.exists() && self.boundary.permits(&candidate)).then_some(candidate)
        })
    }
}

/// Returns whether a Flux object can take values or files from an object of this kind.
fn is_referable(kind: &str) -> bool {
    kind.ends_with("Repository") || matches!(kind, "Bucket" | "ConfigMap" | "HelmChart" | "Secret")
}
