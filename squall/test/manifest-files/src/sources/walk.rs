//! Lists the charts, kustomizations and other YAML and JSON files below the paths that the user named. This module does
//! not parse manifests.

use std::collections::{HashSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use anyhow::{Context, bail, ensure};
use ignore::gitignore::Gitignore;
use squall_collections::Order;

use super::entry::Entry;
use super::ignores::{Exclusions, gitignore_in, ignores_above, is_ignored};
use super::request::Request;
use super::{appearance, download, helm, kustomize, paths};
use crate::boundary::Boundary;
use crate::files::{FileUse, FileUses};
use crate::target::Skipped;

/// The maximum number of files and directories to visit.
const MAX_ENTRIES: usize = 1_000_000;
/// The maximum number of YAML and JSON files.
const MAX_FILES: usize = 50_000;
/// Directories that are walked only if the user names them.
const SKIPPED_DIRECTORIES: [&str; 3] = [".git", ".squall", "node_modules"];
/// The subdirectories that are part of a chart. A chart's other subdirectories are walked only if the chart is the root
/// of a repository, or is the working directory.
const CHART_DIRECTORIES: [&str; 6] = ["templates", "charts", "crds", "ci", "files", "tests"];
/// The path that stands for standard input.
pub const STDIN: &str = "-";

/// The result of a walk.
#[derive(Debug, Default)]
pub struct Found {
    /// The directories and archives of charts.
    pub charts: Vec<Entry>,
    /// The directories of kustomizations.
    pub kustomizations: Vec<Entry>,
    /// The files that may be manifests. The files that the user named come first, in the user's order.
    pub files: Vec<Entry>,
    /// The directories that the user named, except for charts and kustomizations.
    pub plain_directories: Vec<PathBuf>,
    /// What could not be listed.
    pub skipped: Vec<Skipped>,
    /// What the user's exclude patterns and `.gitignore` leave out.
    pub left_out: FileUses,
}

/// Returns whether a path stands for standard input or a URL.
pub fn is_stream(path: &Path) -> bool {
    path.to_str().is_some_and(|text| text == STDIN || download::is_url(text))
}

/// Fails if `boundary` forbids reading from `path`, which can also be a URL.
pub fn check_source(path: &Path, boundary: &Boundary) -> anyhow::Result<()> {
    if path.to_str().is_some_and(download::is_url) {
        ensure!(!boundary.is_offline, "{} is not downloaded, because --offline is set", path.display());
    } else if path == Path::new(STDIN) {
        ensure!(boundary.is_typed(path), "only the command line can name standard input");
    } else {
        boundary.check(path)?;
    }
    Ok(())
}

/// Walks the paths of a request. `tracked` holds the files that git tracks although they match `.gitignore`, and their
/// parent directories. The paths in `tracked` are canonical.
pub fn walk(request: &Request, tracked: &HashSet<PathBuf>) -> anyhow::Result<Found> {
    let visited = request.other_version.iter().filter_map(|path| path.canonicalize().ok()).collect();
    let mut walker =
        Walker { request, tracked, visited, found: Found::default(), named_directories: HashSet::new(), entries: 0 };
    let mut roots = Vec::new();
    for path in &request.paths {
        check_source(path, &request.boundary)?;
        roots.extend(walker.add_named(path)?);
    }
    walker.named_directories = roots.iter().filter(|root| root.is_named).map(|root| root.real.clone()).collect();
    for root in roots {
        if !helm::is_chart(&root.path) && kustomize::file_in(&root.path).is_none() {
            walker.found.plain_directories.push(root.path.clone());
        }
        walker.walk_root(&root, &Exclusions::new(&request.exclude, request.working_directory.clone(), &root.real)?)?;
    }
    Ok(walker.found)
}

struct Walker<'a> {
    request: &'a Request,
    tracked: &'a HashSet<PathBuf>,
    found: Found,
    named_directories: HashSet<PathBuf>,
    /// The canonical paths of the files and directories that were visited.
    visited: HashSet<PathBuf>,
    entries: usize,
}

/// An entry that is still to be visited, with the `.gitignore` files above it.
struct Pending {
    entry: Entry,
    /// The absolute path by which the entry was reached. Patterns are matched against it.
    absolute: PathBuf,
    /// `None` if `.gitignore` files are disregarded.
    ignores: Option<Vec<Rc<Gitignore>>>,
    /// Whether `.gitignore` matches the entry. Such an entry is visited only if git tracks it or a file in it.
    is_ignored: bool,
}

impl Walker<'_> {
    /// Handles a path that the user named. A file is recorded, and a directory is returned so that it can be walked.
    fn add_named(&mut self, path: &Path) -> anyhow::Result<Option<Entry>> {
        if is_stream(path) {
            self.add_file(Entry { path: path.to_owned(), real: path.to_owned(), is_named: true });
            return Ok(None);
        }
        let metadata = match fs::metadata(path) {
            Ok(metadata) => metadata,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => bail!("the path {path:?} does not exist"),
            Err(error) => return Err(error).with_context(|| format!("reading {}", path.display())),
        };
        // Naming `Chart.yaml` or a kustomization file is the same as naming its directory.
        let parent = paths::normalize(path.parent().unwrap_or(path));
        let name = path.file_name().unwrap_or_default();
        let defines_directory =
            name == helm::CHART_FILE || kustomize::file_in(&parent).is_some_and(|file| file.file_name() == Some(name));
        let path = if defines_directory && metadata.is_file() { parent } else { paths::normalize(path) };
        // A pipe such as `/dev/fd/63` has no canonical path.
        let entry = Entry {
            real: path.canonicalize().unwrap_or_else(|_| path.clone()),
            path,
            is_named: !self.request.has_found_paths,
        };
        if entry.path.is_dir() {
            return Ok(Some(entry));
        }
        if !helm::is_archive(&entry.path) {
            self.add_file(entry);
        } else if self.visited.insert(entry.real.clone()) {
            self.found.charts.push(entry);
        }
        Ok(None)
    }

    fn add_file(&mut self, file: Entry) {
        if self.visited.insert(file.real.clone()) {
            self.found.files.push(file);
        }
    }

    fn count(&self) -> usize {
        self.found.files.len() + self.found.charts.len() + self.found.kustomizations.len()
    }

    fn walk_root(&mut self, root: &Entry, exclusions: &Exclusions) -> anyhow::Result<()> {
        if self.visited.contains(&root.real) {
            return Ok(());
        }
        let start = |ignores| Pending { entry: root.clone(), absolute: root.real.clone(), ignores, is_ignored: false };
        let count_before = self.count();
        let skipped_before = self.found.skipped.len();
        let directories =
            self.walk_tree(start((!self.request.is_tracked).then(|| ignores_above(&root.real))), exclusions)?;
        // If nothing was found, walk the directory again without the `.gitignore` files. A pattern such as `build/*`
        // may hide the generated manifests that the user wants to test.
        if self.count() == count_before && !root.real.join(".git").exists() {
            for directory in &directories {
                self.visited.remove(directory);
            }
            self.found.skipped.truncate(skipped_before);
            self.walk_tree(start(None), exclusions)?;
        }
        Ok(())
    }

    /// Walks depth first and returns the visited directories. Symbolic links are visited last, so that each file in the
    /// tree is reported under its own path rather than a link's path.
    fn walk_tree(&mut self, root: Pending, exclusions: &Exclusions) -> anyhow::Result<Vec<PathBuf>> {
        let mut directories = Vec::new();
        let mut queue = VecDeque::from([root]);
        while let Some(pending) = queue.pop_front() {
            if !pending.entry.real.is_dir() {
                self.add_file(pending.entry);
                ensure!(
                    self.found.files.len() <= MAX_FILES,
                    "found more than {MAX_FILES} YAML and JSON files: name a subdirectory, or exclude some"
                );
            } else if self.visited.insert(pending.entry.real.clone()) {
                directories.push(pending.entry.real.clone());
                let (links, others): (Vec<_>, Vec<_>) =
                    self.visit(&pending, exclusions)?.into_iter().partition(|child| child.entry.path.is_symlink());
                others.into_iter().rev().for_each(|child| queue.push_front(child));
                queue.extend(links);
            }
        }
        Ok(directories)
    }

    /// Returns the entries of a directory that are still to be visited. If the directory is a chart or a kustomization,
    /// it is added to `found`.
    fn visit(&mut self, pending: &Pending, exclusions: &Exclusions) -> anyhow::Result<Vec<Pending>> {
        let is_named = self.named_directories.contains(&pending.entry.real);
        let directory = Entry { is_named, ..pending.entry.clone() };
        let kustomization = kustomize::file_in(&directory.path);
        if kustomization.is_some() {
            self.found.kustomizations.push(directory.clone());
        }
        let is_chart = helm::is_chart(&directory.path);
        if is_chart {
            self.found.charts.push(directory.clone());
            if !is_repository_root(&directory.path) && self.request.working_directory.as_ref() != Some(&directory.real)
            {
                return Ok(Vec::new());
            }
        }
        let mut ignores = pending.ignores.clone();
        if let Some(ignores) = &mut ignores {
            ignores.extend(gitignore_in(&pending.absolute));
        }
        let mut children = Vec::new();
        for child in self.list(&directory.path)? {
            let name = child.file_name();
            let path = paths::normalize(&child.path());
            let is_directory = path.is_dir();
            let is_dangling = !is_chart && appearance::has_manifest_extension(&path) && !path.exists();
            let is_candidate = if is_directory {
                let is_one_of = |names: &[&str]| names.iter().any(|other| name == *other);
                !(is_one_of(&SKIPPED_DIRECTORIES) || is_chart && is_one_of(&CHART_DIRECTORIES))
            } else {
                // Reading a pipe or a device could block forever.
                !is_chart
                    && appearance::may_be_manifest(&path)
                    && path.is_file()
                    && kustomization.as_ref() != Some(&path)
            };
            let real = if path.is_symlink() { path.canonicalize().ok() } else { Some(directory.real.join(&name)) };
            let real = real.filter(|real| is_candidate && !directory.real.starts_with(real));
            if real.is_none() && !is_dangling {
                continue;
            }
            let absolute = pending.absolute.join(&name);
            let is_ignored =
                ignores.as_ref().is_some_and(|ignores| pending.is_ignored || is_ignored(ignores, &absolute));
            let Some(real) = real else {
                let skipped = paths::skipped("link", &path, "the file that it points to does not exist".to_owned());
                self.found.skipped.extend((!is_ignored && !exclusions.matches(&absolute)).then_some(skipped));
                continue;
            };
            let entry = Entry { path, real, is_named: false };
            if is_ignored && !self.tracked.contains(&directory.real.join(&name)) {
                self.leave_out(&entry, FileUse::NoEffect("git ignores it"));
            } else if exclusions.matches(&absolute) {
                self.leave_out(&entry, FileUse::LeftOut("it is excluded"));
            } else if self.is_worth_reading(&entry) {
                let ignores = if is_directory { ignores.clone() } else { None };
                children.push(Pending { entry, absolute, ignores, is_ignored });
            }
        }
        Ok(children)
    }

    /// Returns whether an entry is a directory or may be a manifest. A link that leads outside the [`Boundary`] is
    /// reported as skipped.
    fn is_worth_reading(&mut self, entry: &Entry) -> bool {
        let is_usual = entry.real.is_dir() || appearance::has_manifest_extension(&entry.path);
        match entry.path.is_symlink().then(|| self.request.boundary.check(&entry.path)) {
            Some(Err(outside)) => {
                self.found.skipped.extend(is_usual.then(|| paths::skipped("link", &entry.path, outside.to_string())));
                false
            }
            _ => is_usual || appearance::describes_objects(&entry.path, &appearance::sample(&entry.path)),
        }
    }

    /// Records a manifest that is not read.
    fn leave_out(&mut self, entry: &Entry, usage: FileUse) {
        let is_manifest = || appearance::describes_objects(&entry.path, &appearance::sample(&entry.path));
        // Report an excluded directory, which may be full of manifests. Do not report a directory that git ignores,
        // because nobody deploys from it.
        let is_worth_naming = || if entry.real.is_dir() { matches!(usage, FileUse::LeftOut(_)) } else { is_manifest() };
        if self.request.boundary.permits(&entry.real) && is_worth_naming() {
            self.found.left_out.insert(entry.real.clone(), usage);
        }
    }

    /// Returns the entries of a directory, sorted by name.
    fn list(&mut self, directory: &Path) -> anyhow::Result<Vec<fs::DirEntry>> {
        let mut entries: Vec<fs::DirEntry> = match fs::read_dir(directory) {
            Ok(entries) => entries.flatten().take(MAX_ENTRIES + 1).collect(),
            Err(error) => {
                self.found.skipped.push(paths::skipped(
                    "directory",
                    directory,
                    format!("it cannot be listed: {error}"),
                ));
                Vec::new()
            }
        };
        self.entries += entries.len();
        ensure!(
            self.entries <= MAX_ENTRIES,
            "found more than {MAX_ENTRIES} files and directories: name a subdirectory, or exclude some"
        );
        entries.order_by_key(fs::DirEntry::file_name);
        Ok(entries)
    }
}

fn is_repository_root(directory: &Path) -> bool {
    directory == Path::new(".") || [".git", ".github"].iter().any(|name| directory.join(name).exists())
}
