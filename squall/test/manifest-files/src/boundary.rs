//! Decides which files and servers the input of a test may reach.
//!
//! A repository is untrusted: its symbolic links, charts, kustomizations and `squall.yaml` can name any path or URL.
//! Only the command line is trusted. If the repository can influence a path, every read of that path goes through a
//! [`Boundary`].

use std::fmt::{self, Display};
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use crate::aliases::Aliases;
use crate::downloads::Downloads;
use crate::outcomes::Outcomes;

/// The name of the project file. Outside a git repository, this file marks the root of a project.
pub const PROJECT_FILE: &str = "squall.yaml";
/// These directories of a project hold credentials: git's token, and the keys of a local cluster.
pub(crate) const PRIVATE_DIRECTORIES: [&str; 2] = [".git", ".squall"];
/// The number of symbolic links that Linux follows in one path.
const MAX_LINKS: usize = 40;

/// The files that a test may read, and whether it may use the network. The default value permits no files at all.
#[derive(Debug, Clone, Default)]
pub struct Boundary {
    /// The permitted directories and files, with symbolic links resolved.
    roots: Arc<Vec<PathBuf>>,
    /// The directories on the command line that belong to no project, with symbolic links resolved. A *project* is a
    /// git repository, or a directory with a project file.
    loose_directories: Arc<Vec<PathBuf>>,
    /// The arguments of the command line, as they were typed.
    typed: Arc<Vec<PathBuf>>,
    /// Whether network connections are forbidden, even if the input refers to a server.
    pub is_offline: bool,
    /// The downloads of the test. While they are [fetching](Downloads::start_fetching), `is_offline` does not stop them.
    pub downloads: Arc<Downloads>,
    /// The kustomizations that the test has built.
    pub(crate) builds: Arc<Outcomes>,
    /// The YAML aliases that the test has read.
    pub(crate) aliases: Arc<Aliases>,
    /// Whether helmfile and the commands of the project file may run. The boundary does not restrict what they access.
    pub allows_commands: bool,
}

/// The paths on a command line.
#[derive(Debug, Default)]
pub struct NamedPaths {
    /// The manifests to test, and their old versions. Each path also permits the whole project that contains it.
    pub manifests: Vec<PathBuf>,
    /// Other inputs, such as values files. Only these files themselves are permitted.
    pub files: Vec<PathBuf>,
    /// The paths of `--allow-path`. They are permitted even if a link in the project leads to them.
    pub allowed: Vec<PathBuf>,
}

/// A path that a [`Boundary`] does not permit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outside {
    /// The path as it was given. A link's destination is not recorded, because a published report would reveal it.
    pub path: PathBuf,
}

impl Display for Outside {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = self.path.display();
        write!(f, "{path} leads out of the project, or into .git or .squall; if you trust it, pass --allow-path")
    }
}

impl std::error::Error for Outside {}

impl Boundary {
    /// Returns the boundary of a command. It permits the working directory's project and the paths in `named`.
    #[must_use]
    pub fn new(working_directory: &Path, named: &NamedPaths) -> Self {
        let mut boundary = Self::default().with(project_of(working_directory));
        // For manifests outside any project, the working directory may serve as their project. That must not expose the
        // home directory, which holds credentials such as SSH keys.
        let is_home = std::env::home_dir().is_some_and(|home| resolve(&home).starts_with(working_directory));
        for path in named.manifests.iter().map(|path| working_directory.join(path)) {
            if boundary.has_link_in(&path) || boundary.permits(&path) {
                continue;
            }
            let project = project_of(&path);
            if project.is_none() && path.is_dir() && !is_strictly_below(&path, working_directory) {
                Arc::make_mut(&mut boundary.loose_directories).push(resolve(&path));
            }
            let is_local = !is_home && clean(&path).starts_with(working_directory);
            boundary = boundary.with(project.or_else(|| is_local.then(|| working_directory.to_owned())));
            boundary.add_named(&path);
        }
        named.files.iter().for_each(|file| boundary.add_named(&working_directory.join(file)));
        boundary.typed = Arc::new([named.manifests.as_slice(), &named.files].concat());
        boundary.with(named.allowed.iter().map(|path| working_directory.join(path)))
    }

    /// Permits a path from the command line, unless a symbolic link inside a project redirects it.
    fn add_named(&mut self, path: &Path) {
        if !self.has_link_in(path) && !self.permits(path) {
            Arc::make_mut(&mut self.roots).push(resolve(path));
        }
    }

    /// Returns a boundary that also permits `paths`.
    #[must_use]
    pub fn with(&self, paths: impl IntoIterator<Item = impl AsRef<Path>>) -> Self {
        let added = paths.into_iter().map(|path| resolve(path.as_ref()));
        Self { roots: Arc::new(self.roots.iter().cloned().chain(added).collect()), ..self.clone() }
    }

    /// Returns a boundary that permits no files but those in `directory`.
    #[must_use]
    pub fn only(&self, directory: &Path) -> Self {
        Self { roots: Arc::new(vec![resolve(directory)]), ..self.clone() }
    }

    /// Returns `path` with symbolic links resolved, if it is permitted. The path need not exist.
    ///
    /// # Errors
    /// If the path is not permitted.
    pub fn check(&self, path: &Path) -> Result<PathBuf, Outside> {
        let real = resolve(path);
        if self.contains(&real) { Ok(real) } else { Err(Outside { path: path.to_owned() }) }
    }

    /// Returns whether a path is permitted.
    #[must_use]
    pub fn permits(&self, path: &Path) -> bool {
        self.check(path).is_ok()
    }

    /// Like [`Self::check`], for a file that the command line names, such as a report.
    ///
    /// The user may name any path. But a symbolic link in the project may lead only to a permitted destination.
    ///
    /// # Errors
    /// If a link in the project leads to a place that is not permitted.
    pub fn check_named(&self, path: &Path) -> Result<PathBuf, Outside> {
        if self.has_link_in(path) { self.check(path) } else { Ok(resolve(path)) }
    }

    /// Reads a text file.
    ///
    /// # Errors
    /// If the path is not permitted, or the file cannot be read.
    pub fn text(&self, path: &Path) -> io::Result<String> {
        self.check(path).map_err(io::Error::other)?;
        let text = squall_client::files::text(path)?;
        self.aliases.admit(&path.display().to_string(), &text)?;
        Ok(text)
    }

    /// Returns whether `argument` appears on the command line. It need not be a file: it can be `-`, or a URL with the
    /// scheme of a Helm plugin.
    #[must_use]
    pub fn is_typed(&self, argument: &Path) -> bool {
        self.typed.iter().any(|typed| typed == argument)
    }

    /// Returns the directories on the command line that belong to no project.
    #[must_use]
    pub fn loose_directories(&self) -> &[PathBuf] {
        &self.loose_directories
    }

    /// Returns the permitted directories and files, and the paths of the command line.
    pub(crate) fn paths(&self) -> impl Iterator<Item = PathBuf> {
        self.roots.iter().cloned().chain(self.typed.iter().filter_map(|path| self.check(path).ok()))
    }

    fn contains(&self, real: &Path) -> bool {
        let is_private = |name: &std::ffi::OsStr| PRIVATE_DIRECTORIES.iter().any(|it| name.eq_ignore_ascii_case(it));
        self.roots.iter().any(|root| real.strip_prefix(root).is_ok_and(|inner| !inner.iter().any(is_private)))
    }

    /// Returns whether a path passes through a symbolic link that is inside the boundary.
    fn has_link_in(&self, path: &Path) -> bool {
        let path = std::env::current_dir().unwrap_or_default().join(path);
        // A trailing slash would make the system follow the link. Collecting the components drops that slash.
        let path: PathBuf = path.components().collect();
        let mut links = path.ancestors().filter(|prefix| prefix.is_symlink());
        links.any(|link| link.parent().is_some_and(|directory| self.permits(directory)))
    }
}

/// Returns the root of the project around an absolute path: its git repository, or else the directory of its project
/// file. The search stops at a symbolic link inside a project, so that a link cannot select a different project.
fn project_of(path: &Path) -> Option<PathBuf> {
    let (mut repository, mut configured) = (None, None);
    let mut prefix = PathBuf::new();
    for component in clean(path).components() {
        prefix.push(component);
        if prefix.is_symlink() && (repository.is_some() || configured.is_some()) {
            break;
        }
        if prefix.join(".git").exists() {
            repository = Some(prefix.clone());
        } else if configured.is_none() && prefix.join(PROJECT_FILE).is_file() {
            configured = Some(prefix.clone());
        }
    }
    repository.or(configured)
}

fn is_strictly_below(path: &Path, directory: &Path) -> bool {
    clean(path).strip_prefix(directory).is_ok_and(|inner| !inner.as_os_str().is_empty())
}

/// Resolves each `..` in an absolute path without looking at the file system, so `/a/b/../c` becomes `/a/c`.
#[must_use]
pub fn clean(path: &Path) -> PathBuf {
    let mut cleaned = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => drop(cleaned.pop()),
            other => cleaned.push(other),
        }
    }
    cleaned
}

/// Returns the absolute path with symbolic links resolved. Unlike [`Path::canonicalize`], it also follows a link whose
/// target does not exist.
#[must_use]
pub fn resolve(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| {
        let mut links = MAX_LINKS;
        resolve_from(std::env::current_dir().unwrap_or_default(), path, &mut links)
    })
}

fn resolve_from(mut real: PathBuf, path: &Path, links: &mut usize) -> PathBuf {
    for component in path.components() {
        match component {
            Component::CurDir => {}
            Component::ParentDir => drop(real.pop()),
            other => {
                real.push(other);
                if let Some(target) = fs::read_link(&real).ok().filter(|_| *links > 0) {
                    *links -= 1;
                    real.pop();
                    real = resolve_from(real, &target, links);
                }
            }
        }
    }
    real
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    /// Creates `repo` and `other`, which are git repositories, and `loose`, which is not.
    fn layout() -> (tempfile::TempDir, PathBuf) {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().canonicalize().unwrap();
        for name in ["repo/.git", "repo/a/b", "other/.git", "other/a", "loose/a", "loose/b"] {
            fs::create_dir_all(root.join(name)).unwrap();
        }
        for (link, target) in [
            ("repo/inner", "a/b"),
            ("repo/out", "../other"),
            ("repo/dangling", "../missing"),
            ("repo/token", ".git/config"),
            ("repo/chain", "out/a"),
            ("repo/loop", "loop"),
            ("loose/a/out", "../b"),
        ] {
            symlink(target, root.join(link)).unwrap();
        }
        (directory, root)
    }

    #[test]
    fn only_the_project_and_the_command_line_are_permitted() {
        let (_directory, root) = layout();
        for (working_directory, manifests, allowed, path, expected) in [
            ("repo/a", "b", "", "repo/new.yaml", true),
            ("repo/a", "b", "", "repo/inner/../x", true),
            ("repo", ".", "", "repo/loop", true),
            ("repo", ".", "", "repo/../other", false),
            ("repo", ".", "", "repo/missing/../../other", false),
            ("repo", ".", "", "repo/out/a", false),
            ("repo", ".", "", "repo/chain", false),
            ("repo", ".", "", "repo/dangling", false),
            ("repo", ".", "", "repo/token", false),
            ("repo", ".", "", "repo/a/.squall/kubeconfig", false),
            ("repo", ".", "../other", "repo/out/a", true),
            ("repo", "../other/a", "", "other/base", true),
            // A pipeline may name a directory that the repository has replaced with a symbolic link.
            ("repo", "out", "", "other/a", false),
            ("repo", "out/", "", "other/a", false),
            ("loose", "../repo/out/a", "", "other/a", false),
            ("", "repo", "", "loose/a", false),
            ("loose", "a", "", "loose/b", true),
            ("loose/a", ".", "", "loose/a/out", false),
        ] {
            let list = |path: &str| Vec::from_iter((!path.is_empty()).then(|| PathBuf::from(path)));
            let named = NamedPaths { manifests: list(manifests), allowed: list(allowed), files: Vec::new() };
            let boundary = Boundary::new(&clean(&root.join(working_directory)), &named);
            assert_eq!(boundary.permits(&root.join(path)), expected, "{working_directory}: {manifests}: {path}");
        }
    }

    #[test]
    fn named_file_may_be_anywhere_unless_a_link_of_the_project_leads_there() {
        let (_directory, root) = layout();
        let boundary = Boundary::new(&root.join("repo"), &NamedPaths::default());
        for (path, expected) in [
            ("other/report.xml", Some("other/report.xml")),
            ("loose/a/out/report.xml", Some("loose/b/report.xml")),
            ("repo/inner/report.xml", Some("repo/a/b/report.xml")),
            ("repo/out/report.xml", None),
            ("repo/dangling", None),
            ("repo/token", None),
        ] {
            assert_eq!(boundary.check_named(&root.join(path)).ok(), expected.map(|it| root.join(it)), "{path}");
        }
    }
}
