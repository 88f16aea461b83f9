//! Finds a file in the repository for each finding, so that a code host such as GitHub can show the finding there.
//!
//! A finding does not always come from such a file. Its source can be a file of the old version, an object of a
//! cluster, standard input, a URL, a directory, or a path outside the repository.

use std::path::{Path, PathBuf};

use ignore::WalkBuilder;
use squall_manifest_files::repository::Repository;

use crate::project;

/// The files that mark a directory as a chart, a kustomization or a Squall project.
const DEFINITIONS: [&str; 5] =
    ["Chart.yaml", "kustomization.yaml", "kustomization.yml", "Kustomization", project::FILE_NAME];

/// A source location, as the report states it.
#[derive(Debug, Clone, Copy)]
pub struct Source<'a> {
    pub file: &'a str,
    pub line: u64,
    /// The name of the chart, overlay or group of manifests. This is usually its path.
    pub target: Option<&'a str>,
}

/// The files of a repository. Its methods return paths relative to the root, without symbolic links.
pub struct RepositoryFiles<'a> {
    repository: &'a Repository,
    /// The name of the old version. A report refers to an old file as `NAME:PATH`.
    old_version: Option<&'a str>,
}

impl<'a> RepositoryFiles<'a> {
    pub fn new(repository: &'a Repository, old_version: Option<&'a str>) -> Self {
        Self { repository, old_version }
    }

    /// Returns the path of `file` in the repository, or `None` if the repository has no such file.
    pub fn exact(&self, file: &str) -> Option<PathBuf> {
        self.file_at(&self.absolute(file))
    }

    /// Returns the file that is most closely related to a source, or `None` if the repository has no files. The
    /// candidates are, in order:
    ///
    /// 1. The current version of an old file, or `source.target` if that is a file.
    /// 2. The closest `Chart.yaml`, kustomization file or `squall.yaml`.
    /// 3. The first YAML file in the closest directory that has one.
    /// 4. The first file of the repository.
    pub fn substitute(&self, source: Source<'_>) -> Option<PathBuf> {
        let root = self.repository.root();
        let old_path = self.old_version.and_then(|name| source.file.strip_prefix(name)?.strip_prefix(':'));
        let related = source.target.into_iter().chain([source.file, "."]).map(|path| self.absolute(path));
        let starts: Vec<PathBuf> = old_path.map(|path| root.join(path)).into_iter().chain(related).collect();
        let directories = || starts.iter().flat_map(|start| start.ancestors()).filter(|path| self.contains(path));
        let definitions = directories().flat_map(|directory| DEFINITIONS.map(|name| directory.join(name)));
        let is_yaml = |path: &PathBuf| path.extension().is_some_and(|it| it == "yaml" || it == "yml");
        let manifests = directories().flat_map(walk).filter(is_yaml);
        let mut candidates = starts.iter().cloned().chain(definitions).chain(manifests).chain(walk(root));
        candidates.find_map(|path| self.file_at(&path))
    }

    fn absolute(&self, path: &str) -> PathBuf {
        self.repository.root().join(self.repository.relative(path))
    }

    fn file_at(&self, path: &Path) -> Option<PathBuf> {
        self.resolve(path).filter(|_| path.is_file())
    }

    fn contains(&self, path: &Path) -> bool {
        self.resolve(path).is_some()
    }

    /// Makes `path` relative to the root. Returns `None` if the path does not exist, or leads out of the work tree.
    fn resolve(&self, path: &Path) -> Option<PathBuf> {
        let root = self.repository.root().canonicalize().ok()?;
        let relative = path.canonicalize().ok()?.strip_prefix(root).ok()?.to_owned();
        (!relative.starts_with(".git")).then_some(relative)
    }
}

/// Lists the paths below a directory, sorted by name. Paths that git ignores are left out. A directory that cannot be
/// read is skipped without an error.
fn walk(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let mut builder = WalkBuilder::new(directory);
    builder.hidden(false).ignore(false).git_global(false).sort_by_file_name(Ord::cmp);
    builder.filter_entry(|entry| entry.file_name() != ".git").build().flatten().map(ignore::DirEntry::into_path)
}
