//! Decides which paths the search for manifests skips. The rules come from `.gitignore` files and from the user's
//! exclude patterns.

use std::path::{Path, PathBuf};
use std::rc::Rc;

use anyhow::Context;
use ignore::gitignore::{Gitignore, GitignoreBuilder};

/// Returns whether an absolute path is ignored. `ignores` lists the `.gitignore` files, outermost first. The innermost
/// match decides.
pub fn is_ignored(ignores: &[Rc<Gitignore>], absolute: &Path) -> bool {
    let is_directory = absolute.is_dir();
    let mut matches = ignores.iter().rev().map(|ignore| ignore.matched(absolute, is_directory));
    matches.find(|found| !found.is_none()).is_some_and(|found| found.is_ignore())
}

/// Reads the `.gitignore` file of a directory.
pub fn gitignore_in(directory: &Path) -> Option<Rc<Gitignore>> {
    let file = directory.join(".gitignore");
    // Like git, do not follow a symbolic link, and skip invalid patterns instead of rejecting the file.
    (file.is_file() && !file.is_symlink()).then(|| Rc::new(Gitignore::new(file).0))
}

/// Returns the `.gitignore` files above a directory that the user named, outermost first. The search ends at the root
/// of the repository. Without a repository, it ends at the working directory.
///
/// These files may ignore the named directory itself. The result is then empty, so that the directory is still searched
/// for manifests.
pub fn ignores_above(directory: &Path) -> Vec<Rc<Gitignore>> {
    let repository = directory.ancestors().find(|ancestor| ancestor.join(".git").exists()).map(Path::to_owned);
    let Some(root) = repository.or_else(|| std::env::current_dir().ok()) else { return Vec::new() };
    let above = directory.ancestors().skip(1).take_while(|ancestor| ancestor.starts_with(&root));
    let mut ignores: Vec<_> = above.filter_map(gitignore_in).collect();
    ignores.reverse();
    if ignores.iter().any(|ignore| ignore.matched_path_or_any_parents(directory, true).is_ignore()) {
        ignores.clear();
    }
    ignores
}

/// The user's exclude patterns. A pattern with a slash is tried relative to two directories: the working directory, and
/// the directory that the user named.
pub struct Exclusions(Vec<Gitignore>);

impl Exclusions {
    /// Compiles the patterns for the walk of the directory `root`.
    pub fn new(patterns: &[String], working_directory: Option<PathBuf>, root: &Path) -> anyhow::Result<Self> {
        let mut matchers = Vec::new();
        let working_directory = working_directory.or_else(|| std::env::current_dir().ok());
        for base in working_directory.into_iter().chain([root.to_owned()]) {
            let mut builder = GitignoreBuilder::new(base);
            for pattern in patterns {
                let line = pattern.strip_prefix('.').filter(|rest| rest.starts_with('/')).unwrap_or(pattern);
                builder.add_line(None, line).with_context(|| format!("reading the exclude pattern {pattern:?}"))?;
            }
            matchers.push(builder.build().context("reading the exclude patterns")?);
        }
        Ok(Self(matchers))
    }

    /// Returns whether a pattern excludes an absolute path.
    pub fn matches(&self, absolute: &Path) -> bool {
        self.0.iter().any(|matcher| !matcher.is_empty() && matcher.matched(absolute, absolute.is_dir()).is_ignore())
    }
}
