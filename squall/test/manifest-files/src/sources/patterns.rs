//! Lists the repository's files that match a glob pattern.

use std::path::{Path, PathBuf};

use globset::{GlobBuilder, GlobMatcher};
use ignore::gitignore::Gitignore;

use crate::boundary::Boundary;

/// The maximum number of files and directories that one search visits.
const MAX_ENTRIES: usize = 200_000;
/// The maximum length of a pattern.
const MAX_PATTERN_BYTES: usize = 512;

/// What `*` matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wildcard {
    /// A part of one name. `**` matches any number of directories.
    Name,
    /// Any text, as in a pathspec of git.
    Path,
}

/// A glob pattern for relative paths.
pub struct Pattern {
    /// The directories before the first wildcard.
    start: PathBuf,
    matcher: GlobMatcher,
}

impl Pattern {
    /// Parses a pattern.
    pub fn new(text: &str, wildcard: Wildcard) -> Result<Self, String> {
        if text.len() > MAX_PATTERN_BYTES || text.matches('{').count() > 16 {
            return Err(format!("its pattern {text:.40}… is too long"));
        }
        let path = crate::boundary::clean(&Path::new("/").join(text));
        let text = path.to_string_lossy().trim_start_matches('/').to_owned();
        let text = if wildcard == Wildcard::Path { text.replace("**", "*") } else { text };
        let glob = GlobBuilder::new(&text).literal_separator(wildcard == Wildcard::Name).build();
        let matcher = glob.map_err(|error| format!("its pattern is invalid: {error}"))?.compile_matcher();
        let directories = text.rsplit_once('/').map_or("", |(directories, _)| directories);
        Ok(Self { start: directories.split('/').take_while(|name| !is_pattern(name)).collect(), matcher })
    }

    /// Returns whether a relative path matches.
    pub fn matches(&self, path: &Path) -> bool {
        self.matcher.is_match(path)
    }

    /// Returns the files that may match the pattern, or that may be in a matching directory. The paths are relative to
    /// `root`.
    pub fn candidates(&self, root: &Path, boundary: &Boundary) -> Result<Vec<PathBuf>, String> {
        Ok(files_below(&root.join(&self.start), boundary)?.iter().map(|file| self.start.join(file)).collect())
    }
}

/// Returns whether a path has a wildcard.
pub fn is_pattern(path: &str) -> bool {
    path.contains(['*', '?', '['])
}

/// Visits everything below a directory in the order of the names, except `node_modules` and what `boundary` forbids.
pub fn walk(directory: &Path, boundary: &Boundary) -> ignore::Walk {
    let boundary = boundary.clone();
    let mut walk = ignore::WalkBuilder::new(directory);
    walk.standard_filters(false).sort_by_file_name(Ord::cmp);
    walk.filter_entry(move |entry| entry.file_name() != "node_modules" && boundary.permits(entry.path())).build()
}

/// Returns the sorted relative paths of the permitted files below a directory.
pub fn files_below(directory: &Path, boundary: &Boundary) -> Result<Vec<PathBuf>, String> {
    let mut files = Vec::new();
    if !directory.is_dir() || !boundary.permits(directory) {
        return Ok(files);
    }
    for (count, entry) in walk(directory, boundary).enumerate() {
        let path = entry.map_err(|error| format!("listing files: {error}"))?.into_path();
        if count == MAX_ENTRIES {
            return Err(format!("{} has more than {MAX_ENTRIES} files", directory.display()));
        }
        files.extend(path.strip_prefix(directory).ok().filter(|_| path.is_file()).map(Path::to_owned));
    }
    Ok(files)
}

/// Returns the sorted names of the files directly in a directory.
pub fn files_in(directory: &Path) -> Result<Vec<PathBuf>, String> {
    let entries = directory.read_dir().map_err(|error| format!("listing files: {error}"))?.flatten();
    let mut files = Vec::from_iter(entries.filter(|it| it.path().is_file()).map(|it| PathBuf::from(it.file_name())));
    files.sort();
    Ok(files)
}

/// Returns whether an absolute path matches the files named `list` above it, which have the syntax of `.gitignore`.
pub fn is_ignored(path: &Path, list: &str, boundary: &Boundary) -> bool {
    let files = path.ancestors().skip(1).map(|directory| directory.join(list));
    let files = files.filter(|file| file.is_file() && boundary.permits(file));
    let mut verdicts =
        files.map(|file| Gitignore::new(file).0.matched_path_or_any_parents(path, path.is_dir()).map(drop));
    verdicts.find(|verdict| !verdict.is_none()).is_some_and(|verdict| verdict.is_ignore())
}
