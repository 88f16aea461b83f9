//! Locates the files of the old version, and maps paths between the old and the new version.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};

use super::moves;
use crate::boundary::{self, Boundary};
use crate::sources::git::Git;
use crate::sources::request::Request;
use crate::sources::walk::{STDIN, is_stream};
use crate::sources::workspace::Workspace;
use crate::sources::{appearance, kustomize, paths};
use crate::target::Location;

/// Where Python, cdk8s and Tanka keep the libraries of a project.
const LIBRARY_DIRECTORIES: [&str; 3] = [".venv", "imports", "vendor"];

/// The files of the old version.
#[derive(Debug, Default)]
pub struct OldTree {
    /// The name by which the user knows the old version.
    pub(super) name: String,
    pub(super) commit: Option<String>,
    pub(super) workspace: Workspace,
    /// The temporary directory with the exported git revision; `None` if the old version is not a revision.
    pub(super) export: Option<PathBuf>,
    counterparts: Vec<Counterpart>,
    /// The `--from` paths, if their number differs from the number of tested paths. They cannot be paired then.
    unmatched: Vec<PathBuf>,
    /// For each tested path that the old version lacks, the paths from which it was moved. All paths are absolute.
    moved: HashMap<PathBuf, BTreeSet<PathBuf>>,
    /// The absolute paths that git ignores in the work tree.
    ignored: HashSet<PathBuf>,
    /// The absolute paths that git reports as changed; `None` unless the old version is a revision.
    pub(super) touched: Option<HashSet<PathBuf>>,
    /// What may be read in either version.
    pub boundary: Boundary,
}

/// A file or directory in both versions.
#[derive(Debug)]
struct Counterpart {
    /// The absolute path in the new version.
    new: PathBuf,
    old: PathBuf,
}

impl OldTree {
    /// Returns the tree for a change of Helm values. Both versions have the same files.
    #[must_use]
    pub fn same_files(boundary: &Boundary) -> Self {
        Self { name: "the old values".to_owned(), boundary: boundary.clone(), ..Self::default() }
    }

    /// Returns whether the old version is a git revision.
    #[must_use]
    pub const fn is_revision(&self) -> bool {
        self.export.is_some()
    }

    pub(super) fn is_same_files(&self) -> bool {
        self.counterparts.is_empty() && self.unmatched.is_empty()
    }

    /// Returns the tree for `--from`. The paths in `old` hold the old version, and the paths in `new` hold the new
    /// version.
    ///
    /// # Errors
    /// If an old path does not exist.
    pub fn at_paths(new: &[PathBuf], old: &[PathBuf], boundary: &Boundary) -> anyhow::Result<Self> {
        let boundary = boundary.clone();
        for path in old {
            ensure!(is_present(path), "the old version {path:?} does not exist; for a git revision, use --base");
        }
        let reads_stdin = |paths: &[PathBuf]| paths.iter().any(|path| path == Path::new(STDIN));
        ensure!(!(reads_stdin(new) && reads_stdin(old)), "only one version can come from standard input");
        let name = old.iter().map(|path| path.display().to_string()).collect::<Vec<_>>().join(", ");
        let name = if name == STDIN { "standard input".to_owned() } else { name };
        if new.len() != old.len() {
            return Ok(Self { name, boundary, unmatched: old.to_vec(), ..Self::default() });
        }
        let pairs = new.iter().zip(old).map(|(new, old)| Counterpart { new: paths::absolute(new), old: old.clone() });
        Ok(Self { name, boundary, counterparts: pairs.collect(), ..Self::default() })
    }

    /// Exports the merge base of `HEAD` and `revision`. Uses the repository that contains the tested paths.
    ///
    /// # Errors
    /// If git does not have that commit, or does not track one of the tested paths.
    pub async fn at_revision(revision: &str, requests: &[Request], boundary: &Boundary) -> anyhow::Result<Self> {
        let tested: Vec<&PathBuf> = requests.iter().flat_map(|request| &request.paths).collect();
        let git = Git::containing(tested.first().map_or(Path::new("."), |path| path))?;
        let commit = git.merge_base(revision).await?;
        let is_hash = revision.len() >= 40 && revision.chars().all(|c| c.is_ascii_hexdigit());
        let name = if is_hash { format!("{revision:.12}") } else { revision.to_owned() };
        let mut tree = Self { name, commit: Some(commit.clone()), ignored: git.ignored().await?, ..Self::default() };
        let real_root = git.root.canonicalize().context("reading the repository")?;
        for path in &tested {
            let leads_outside = path.canonicalize().is_ok_and(|real| !real.starts_with(&real_root));
            let is_in_git = !is_stream(path) && paths::absolute(path).starts_with(&git.root) && !tree.is_ignored(path);
            ensure!(is_in_git && !leads_outside, "git does not track {path:?}; name its old version with --from");
        }
        let named = tested.iter().copied().chain(requests.iter().flat_map(|request| &request.helm.values));
        let touched = git.touched_since(&commit).await?;
        let named = named.filter(|path| path.is_file()).map(|path| paths::absolute(path));
        let mut named: HashSet<PathBuf> =
            named.chain(touched.iter().filter(|path| appearance::may_be_manifest(path)).cloned()).collect();
        // A command that generates manifests may read any file. If such commands are allowed, export the whole
        // repository.
        named.extend(boundary.allows_commands.then(|| git.root.clone()));
        let export = tree.workspace.directory()?;
        git.export(&commit, &named, &export, boundary, &tree.workspace).await?;
        tree.touched = Some(touched);
        // Allow reading the export's parent directory, because the subcharts of old charts are downloaded there.
        tree.boundary = boundary.with(export.parent());
        // An empty `.git` marks the export as a repository root. Squall then does not look above the export for
        // `.gitignore` files, `squall.yaml` or charts.
        fs::create_dir(export.join(".git")).context("writing to the temporary directory")?;
        tree.counterparts.push(Counterpart { new: git.root.clone(), old: export.clone() });
        tree.export = Some(export);
        let is_new = |path: &PathBuf| tree.to_old(path).is_some_and(|old| !old.exists());
        let new_paths: Vec<PathBuf> = tested.iter().map(|path| paths::absolute(path)).filter(is_new).collect();
        if !new_paths.is_empty() {
            let renames = git.renames_since(&commit).await?;
            tree.moved = new_paths.iter().map(|path| (path.clone(), moves::former_paths(path, &renames))).collect();
        }
        tree.share_ignored_inputs().context("copying the files that git ignores")?;
        tree.share_libraries(requests).context("linking the libraries that git ignores")?;
        Ok(tree)
    }

    /// Links the work tree's installed libraries, such as `node_modules`, into the export, so that commands can run
    /// there.
    fn share_libraries(&self, requests: &[Request]) -> std::io::Result<()> {
        let commands = requests.iter().filter(|request| request.command.is_some() && self.boundary.allows_commands);
        for directory in commands.flat_map(|request| &request.paths).map(|path| paths::absolute(path)) {
            let own = LIBRARY_DIRECTORIES.map(|name| directory.join(name));
            for library in directory.ancestors().map(|it| it.join("node_modules")).chain(own) {
                let old = self.to_old(&library).filter(|_| self.ignored.contains(&library));
                if let Some(old) = old.filter(|old| self.is_free_in_export(old) && old.with_file_name("").is_dir()) {
                    std::os::unix::fs::symlink(library, old)?;
                }
            }
        }
        Ok(())
    }

    /// Copies the git-ignored inputs of overlays into the export. An example is the `.env` of a `secretGenerator`.
    /// An old overlay cannot be built without these files.
    fn share_ignored_inputs(&self) -> std::io::Result<()> {
        let ancestors: HashSet<&Path> = self.ignored.iter().flat_map(|path| path.ancestors().skip(1)).collect();
        let inputs = ancestors.into_iter().flat_map(|directory| kustomize::inputs_of(directory, &self.boundary));
        for input in inputs.filter(|input| self.is_ignored(input)) {
            // Do not copy a git-ignored manifest with workloads. It is generated, and its old version may have been
            // different.
            let is_manifest = squall_client::files::text(&input).is_ok_and(|text| text.contains("containers"));
            if let Some(old) = self.to_old(&input).filter(|old| !is_manifest && self.is_free_in_export(old)) {
                fs::create_dir_all(old.with_file_name(""))?;
                fs::copy(input, old)?;
            }
        }
        Ok(())
    }

    /// Returns whether `path` does not exist yet, and stays inside the export after its symbolic links are resolved.
    pub(super) fn is_free_in_export(&self, path: &Path) -> bool {
        let existing = path.ancestors().find(|ancestor| ancestor.symlink_metadata().is_ok());
        let real = existing.filter(|existing| *existing != path).and_then(|existing| existing.canonicalize().ok());
        real.zip(self.export.as_ref()).is_some_and(|(real, export)| real.starts_with(export))
    }

    /// Returns where the old version of a path would be.
    #[must_use]
    pub fn to_old(&self, path: &Path) -> Option<PathBuf> {
        let path = paths::absolute(path);
        self.counterparts.iter().find_map(|pair| Some(join(&pair.old, path.strip_prefix(&pair.new).ok()?)))
    }

    /// Returns where the new version of an old path would be.
    pub(super) fn to_new(&self, path: &Path) -> PathBuf {
        let path = paths::absolute(path);
        let in_new = |pair: &Counterpart| Some(join(&pair.new, path.strip_prefix(paths::absolute(&pair.old)).ok()?));
        paths::shorten(&self.counterparts.iter().find_map(in_new).unwrap_or(path))
    }

    /// Returns a function that tells whether the change edits a file of either version. A file that only moves is not edited.
    pub(super) fn edits(&self) -> impl Fn(&Path) -> bool {
        let deleted = self.touched.iter().flatten().filter(|file| !file.exists());
        let deleted: HashSet<String> =
            deleted.filter_map(|file| self.boundary.text(&self.to_old(file)?).ok()).collect();
        move |file| {
            let file = paths::absolute(&self.to_new(file));
            self.has_changed(&file) && !self.boundary.text(&file).is_ok_and(|text| deleted.contains(&text))
        }
    }

    /// Rewrites the paths in `requests`, so that they point into the old version.
    #[must_use]
    pub fn relocate(&self, mut requests: Vec<Request>) -> Vec<Request> {
        if !self.unmatched.is_empty() {
            requests.truncate(1);
            requests.iter_mut().for_each(|request| request.paths.clone_from(&self.unmatched));
            return requests;
        }
        let relocate = |path: &PathBuf| self.to_old(path).unwrap_or_else(|| path.clone());
        let requested: HashSet<PathBuf> =
            requests.iter().flat_map(|it| &it.paths).map(|it| paths::absolute(it)).collect();
        for request in &mut requests {
            let former = request.paths.iter().filter_map(|path| self.moved.get(&paths::absolute(path))).flatten();
            let former = former.filter(|path| !path.ancestors().any(|it| requested.contains(it)));
            // Several old paths may have been moved into one tested directory. The user did not name those paths, so
            // treat them as the results of a directory search.
            request.has_found_paths = former.clone().count() > request.paths.len();
            request.paths = request.paths.iter().chain(former).map(relocate).filter(|path| is_present(path)).collect();
            request.left_out = request.left_out.iter().map(relocate).collect();
            request.helm.values = request.helm.values.iter().filter_map(|file| self.old_values(file)).collect();
            request.boundary = self.boundary.clone();
            request.is_tracked = self.export.is_some();
            request.working_directory = self.to_old(Path::new(".")).map(|path| paths::absolute(&path));
        }
        requests.retain(|request| !request.paths.is_empty());
        requests
    }

    /// Keeps the search of one version out of the other version's files. In `squall test . --from old`, for example,
    /// the old version is inside the new one.
    pub(super) fn separate(&self, new: &mut [Request], old: &mut [Request]) {
        for pair in &self.counterparts {
            let old_path = paths::absolute(&pair.old);
            match (old_path.starts_with(&pair.new), pair.new.starts_with(&old_path)) {
                (true, false) => new.iter_mut().for_each(|request| request.other_version.push(old_path.clone())),
                (false, true) => old.iter_mut().for_each(|request| request.other_version.push(pair.new.clone())),
                (true, true) | (false, false) => {}
            }
        }
    }

    /// Returns the old version of a values file; `None` if the change adds the file.
    fn old_values(&self, file: &Path) -> Option<PathBuf> {
        match self.to_old(file) {
            Some(old) if old.exists() => Some(old),
            Some(_) if self.export.is_some() && !self.is_ignored(file) && !is_stream(file) => None,
            _ => Some(file.to_owned()),
        }
    }

    /// Replaces the temporary paths in a text by git's notation, such as `origin/main:k8s/web.yaml`.
    #[must_use]
    pub fn describe(&self, text: &str) -> String {
        let Some(export) = self.export.as_deref().map(Path::to_string_lossy) else { return text.to_owned() };
        text.replace(&format!("{export}/"), &format!("{}:", self.name)).replace(&*export, &self.name)
    }

    /// Applies [`Self::describe`] to the file of a location.
    pub(super) fn locate(&self, location: &Location) -> Location {
        Location { file: self.describe(&location.file), line: location.line }
    }

    /// Returns whether a file was added, changed or deleted. `file` is a path in the new version.
    pub(super) fn has_changed(&self, file: &Path) -> bool {
        let Some(old) = self.to_old(file) else { return true };
        let is_touched = |touched: &HashSet<PathBuf>| {
            [paths::absolute(file), boundary::resolve(file)]
                .iter()
                .any(|it| it.ancestors().any(|it| touched.contains(it)))
        };
        if !self.touched.as_ref().is_none_or(is_touched) {
            return false;
        }
        if !self.boundary.permits(file) || !self.boundary.permits(&old) {
            return boundary::resolve(file) != boundary::resolve(&old);
        }
        let read = |path: &Path| path.is_file().then(|| squall_client::files::bytes(path).ok()).flatten();
        read(&old).is_none_or(|old| Some(old) != read(file))
    }

    fn is_ignored(&self, path: &Path) -> bool {
        paths::absolute(path).ancestors().any(|ancestor| self.ignored.contains(ancestor))
    }
}

/// Joins two paths. Unlike `Path::join`, adds no trailing slash for an empty `rest`.
fn join(start: &Path, rest: &Path) -> PathBuf {
    if rest.as_os_str().is_empty() { start.to_owned() } else { start.join(rest) }
}

fn is_present(path: &Path) -> bool {
    is_stream(path) || path.exists()
}
