//! Asks git for the tracked files and the changed files. Also exports the manifests of a revision to a temporary
//! directory. The work tree and the index are only read.

use std::collections::HashSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail, ensure};

use super::paths;
use super::tool::{Invocation, Network, Tool};
use super::workspace::Workspace;
use crate::boundary::{self, Boundary};

/// The maximum number of paths in one command line.
const PATHS_PER_COMMAND: usize = 1_000;
/// An export follows at most this many symbolic links in a row.
const MAX_LINK_DEPTH: usize = 8;
/// If a directory contains one of these files, any file below that directory may affect the rendered manifests.
pub(crate) const DEFINITIONS: [&str; 4] = ["Chart.yaml", "kustomization.yaml", "kustomization.yml", "Kustomization"];
/// The settings that keep git from writing to the repository, and from running its hooks.
const SETTINGS: [&str; 5] = [
    "core.splitIndex=false",
    "core.fsmonitor=false",
    "core.hooksPath=/dev/null",
    "index.sparse=false",
    "submodule.recurse=false",
];
/// The settings that keep Git LFS from downloading files. An untrusted repository could otherwise make Git LFS contact
/// any server, by naming it in `.lfsconfig`.
const OFFLINE_SETTINGS: [&str; 2] = ["lfs.url=file:///nonexistent", "lfs.skipdownloaderrors=true"];
const FETCH_HISTORY: &str = "run `git fetch --unshallow`, or set `fetch-depth: 0` for actions/checkout";

/// A git repository with a work tree.
pub struct Git {
    /// The root of the work tree.
    pub root: PathBuf,
}

/// The absolute paths of a file before and after it was moved.
pub struct Rename {
    pub from: PathBuf,
    pub to: PathBuf,
}

/// A line of `git ls-tree`.
struct TreeEntry<'a> {
    mode: &'a str,
    object: &'a str,
    path: &'a Path,
}

impl Git {
    /// Finds the repository that contains a path.
    ///
    /// # Errors
    /// If there is none.
    pub fn containing(path: &Path) -> anyhow::Result<Self> {
        let root = paths::absolute(path).ancestors().find(|it| it.join(".git").exists()).map(Path::to_owned);
        let describe = || format!("{} is not in a git repository; use --from to compare two paths", path.display());
        Ok(Self { root: root.with_context(describe)? })
    }

    /// Returns the commit at which `HEAD` branched off from a revision.
    pub(crate) async fn merge_base(&self, revision: &str) -> anyhow::Result<String> {
        ensure!(!revision.is_empty() && !revision.starts_with('-'), "{revision:?} is not a git revision");
        let is_shallow = self.run(&["rev-parse", "--is-shallow-repository"]).await?.trim() == "true";
        let Ok(commit) = self.run(&["rev-parse", "--verify", &format!("{revision}^{{commit}}")]).await else {
            ensure!(
                !is_shallow,
                "this shallow clone does not have that revision; fetch its branch and {FETCH_HISTORY}"
            );
            bail!("git does not know that revision; check its name, or run `git fetch`");
        };
        match self.run(&["merge-base", commit.trim(), "HEAD"]).await {
            Ok(base) => Ok(base.trim().to_owned()),
            Err(_) if is_shallow => {
                bail!("this shallow clone lacks the commit where HEAD branched off; {FETCH_HISTORY}")
            }
            Err(error) => Err(error.context("it has no commit in common with HEAD")),
        }
    }

    /// Returns up to `count` commits with an earlier state of `paths`, the nearest to `commit` first. Each is the parent of a
    /// commit that changed the paths no more than `age` before `commit`.
    ///
    /// # Errors
    /// If git fails.
    pub async fn earlier_states(
        &self,
        commit: &str,
        paths: &[PathBuf],
        count: usize,
        age: Duration,
    ) -> anyhow::Result<Vec<String>> {
        let line = self.run(&["rev-list", "--timestamp", "-1", commit]).await?;
        let time: u64 = line.split(' ').next().unwrap_or_default().parse().context("reading the time of a commit")?;
        let limits = [format!("--max-count={count}"), format!("--max-age={}", time.saturating_sub(age.as_secs()))];
        let command = self.command().args(["--literal-pathspecs", "rev-list", "--first-parent", "--format=%P"]);
        let paths = paths.iter().filter_map(|path| self.relative(path)).take(PATHS_PER_COMMAND);
        let listing = command.args(limits).args([commit, "--"]).args(paths).output().await?;
        let parents = listing.lines().filter_map(|line| line.split_whitespace().next());
        Ok(parents.filter(|word| *word != "commit").map(str::to_owned).collect())
    }

    /// Returns the text of a file at a commit, which is empty if the commit lacks the file.
    ///
    /// # Errors
    /// If git fails.
    pub async fn text_at(&self, commit: &str, file: &Path) -> anyhow::Result<String> {
        let file = self.relative(file).context("the file is outside the repository")?;
        let listing = self.command().args(["ls-tree", commit, "--"]).arg(file).output().await?;
        match TreeEntry::parse(&listing) {
            Some(entry) => self.run(&["cat-file", "blob", entry.object]).await,
            None => Ok(String::new()),
        }
    }

    /// Returns whether a repository tracks a file. If git cannot tell, it does not.
    pub async fn tracks(file: &Path) -> bool {
        let Ok(git) = Self::containing(file) else { return false };
        let Some(path) = git.relative(file) else { return false };
        git.command()
            .args(["--literal-pathspecs", "ls-files", "--error-unmatch", "--"])
            .arg(path)
            .output()
            .await
            .is_ok()
    }

    fn relative(&self, path: &Path) -> Option<PathBuf> {
        Some(Path::new(".").join(boundary::resolve(path).strip_prefix(boundary::resolve(&self.root)).ok()?))
    }

    /// Returns the absolute paths of the files and directories that git ignores.
    pub(crate) async fn ignored(&self) -> anyhow::Result<HashSet<PathBuf>> {
        let listing =
            self.run(&["ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory"]).await?;
        Ok(listing.split_terminator('\0').map(|path| self.root.join(path)).collect())
    }

    /// Returns the [names](repository_name) of the repositories that the remotes point to.
    pub(crate) async fn remotes(&self) -> anyhow::Result<HashSet<String>> {
        let listing = self.run(&["remote", "--verbose"]).await?;
        Ok(listing.lines().filter_map(|line| line.split_whitespace().nth(1)).map(repository_name).collect())
    }

    /// Returns whether anything was ever added to the repository.
    pub(crate) fn has_index(&self) -> bool {
        let directory = self.root.join(".git");
        directory.is_file() || directory.join("index").exists()
    }

    /// Returns the canonical paths of the files that git tracks although they match `.gitignore`.
    pub(crate) async fn tracked_but_ignored(&self) -> anyhow::Result<Vec<PathBuf>> {
        let arguments = ["ls-files", "-z", "--cached", "--ignored", "--exclude-per-directory=.gitignore"];
        let root = boundary::resolve(&self.root);
        Ok(self.run(&arguments).await?.split_terminator('\0').map(|path| root.join(path)).collect())
    }

    /// Returns the absolute paths of the files that were added, changed or deleted since a commit. This includes
    /// uncommitted changes.
    pub(crate) async fn touched_since(&self, commit: &str) -> anyhow::Result<HashSet<PathBuf>> {
        let committed = self.run(&["diff-tree", "-r", "-z", "--name-only", "--no-renames", commit, "HEAD"]).await?;
        // Use `git status`: unlike `git diff`, it does not write to the index if `GIT_OPTIONAL_LOCKS` is 0.
        let status =
            ["status", "--porcelain", "-z", "--no-renames", "--untracked-files=all", "--ignore-submodules=none"];
        let status = self.run(&status).await?;
        let uncommitted = status.split_terminator('\0').filter_map(|line| line.get("XY ".len()..));
        Ok(committed.split_terminator('\0').chain(uncommitted).map(|path| self.root.join(path)).collect())
    }

    /// Returns the files that were moved between a commit and the index.
    pub(crate) async fn renames_since(&self, commit: &str) -> anyhow::Result<Vec<Rename>> {
        let arguments = ["diff-index", "--cached", "-z", "--name-status", "--find-renames", "--diff-filter=R", commit];
        let listing = self.run(&arguments).await?;
        let fields: Vec<&str> = listing.split_terminator('\0').collect();
        let rename = |[_status, from, to]: &[&str; 3]| Rename { from: self.root.join(from), to: self.root.join(to) };
        Ok(fields.as_chunks().0.iter().map(rename).collect())
    }

    /// Exports a commit to `destination`. Writes only the files that can affect manifests. `named` has the absolute
    /// paths of further files to export.
    pub(crate) async fn export(
        &self,
        commit: &str,
        named: &HashSet<PathBuf>,
        destination: &Path,
        boundary: &Boundary,
        workspace: &Workspace,
    ) -> anyhow::Result<()> {
        let listing = self.run(&["ls-tree", "-r", "-z", commit]).await?;
        // A sparse checkout omits files from the work tree. Omit them from the export too, or they would look deleted.
        let states = self.run(&["ls-files", "-z", "-t"]).await?;
        let sparse = states.split('\0').filter_map(|line| line.strip_prefix("S ")).map(Path::new);
        let absent: HashSet<&Path> = sparse.filter(|path| !self.root.join(path).exists()).collect();
        let entries = listing.split('\0').filter_map(TreeEntry::parse).filter(|entry| !absent.contains(entry.path));
        let (submodules, mut remaining): (Vec<_>, Vec<_>) = entries.partition(|entry| entry.mode == "160000");

        let definitions = remaining.iter().filter(|entry| DEFINITIONS.iter().any(|name| entry.path.ends_with(name)));
        let mut wanted: HashSet<PathBuf> = definitions.filter_map(|it| it.path.parent().map(Path::to_owned)).collect();
        wanted.extend(named.iter().filter_map(|path| path.strip_prefix(&self.root).ok().map(Path::to_owned)));

        // Export with `checkout-index`, so that git converts line endings and decrypts files as it does in the work
        // tree. Use a separate index, so that the user's index stays unchanged.
        let index = workspace.directory()?.join("index");
        let settings = OFFLINE_SETTINGS.iter().filter(|_| boundary.is_offline).flat_map(|setting| ["-c", setting]);
        let with_index =
            |arguments: &[&str]| self.command().args(settings.clone()).args(arguments).env("GIT_INDEX_FILE", &index);
        with_index(&["read-tree", "--no-sparse-checkout", commit]).output().await?;
        let prefix = format!("--prefix={}/", destination.display());
        for _ in 0..MAX_LINK_DEPTH {
            let selected: Vec<_> = remaining.extract_if(.., |entry| entry.is_input(&wanted)).collect();
            for chunk in selected.chunks(PATHS_PER_COMMAND) {
                let files = chunk.iter().map(|entry| entry.path);
                with_index(&["checkout-index", &prefix, "--"]).args(files).output().await?;
            }
            wanted.clear();
            for link in selected.iter().filter(|entry| destination.join(entry.path).is_symlink()) {
                wanted.extend(self.redirect_link(link.path, destination).context("exporting a symbolic link")?);
            }
            if wanted.is_empty() {
                break;
            }
        }
        for entry in submodules {
            let submodule = Self { root: self.root.join(entry.path) };
            if submodule.root.join(".git").exists() {
                let exported =
                    Box::pin(submodule.export(entry.object, named, &destination.join(entry.path), boundary, workspace))
                        .await;
                exported.with_context(|| format!("reading the submodule {}", entry.path.display()))?;
            }
        }
        Ok(())
    }

    /// Points an exported symbolic link at the old version of the linked file, and returns that file's relative path. A
    /// file outside the repository has no old version, so the result is `None`.
    fn redirect_link(&self, link: &Path, destination: &Path) -> std::io::Result<Option<PathBuf>> {
        let exported = destination.join(link);
        let target = paths::normalize(&self.root.join(link).with_file_name(fs::read_link(&exported)?));
        let inside = target.strip_prefix(&self.root).ok().map(Path::to_owned);
        fs::remove_file(&exported)?;
        std::os::unix::fs::symlink(inside.as_ref().map_or(target, |path| destination.join(path)), exported)?;
        Ok(inside)
    }

    async fn run(&self, arguments: &[&str]) -> anyhow::Result<String> {
        self.command().args(arguments).output().await
    }

    /// Returns a git command with network access, because a partial clone may need to fetch objects. That is safe: the
    /// user chose the remote, and the tested files cannot change it.
    fn command(&self) -> Invocation {
        let settings = SETTINGS.iter().flat_map(|setting| ["-c", setting]);
        Invocation::new(Tool::Git, Network::Allowed).arg("-C").arg(&self.root).args(settings)
    }
}

impl<'a> TreeEntry<'a> {
    /// Parses `MODE TYPE OBJECT<tab>PATH`. A path that is not UTF-8 is left out.
    fn parse(line: &'a str) -> Option<Self> {
        let (fields, path) = line.split_once('\t').filter(|_| !line.contains(char::REPLACEMENT_CHARACTER))?;
        let mut fields = fields.split(' ');
        Some(Self { mode: fields.next()?, object: fields.nth(1)?, path: Path::new(path) })
    }

    fn is_input(&self, wanted: &HashSet<PathBuf>) -> bool {
        let name = self.path.file_name().unwrap_or_default().to_string_lossy();
        self.mode == "120000"
            || [".yaml", ".yml", ".json", ".tgz", ".gitignore"].iter().any(|suffix| name.ends_with(suffix))
            || name.contains("values")
            || self.path.ancestors().any(|ancestor| wanted.contains(ancestor))
    }
}

/// Returns the last part of a repository's URL, which is the same for every protocol, fork and mirror.
pub fn repository_name(url: &str) -> String {
    url.trim_end_matches('/').trim_end_matches(".git").rsplit('/').next().unwrap_or_default().to_lowercase()
}
