//! Makes paths relative to the root of the repository. Such paths do not depend on the working directory.

use std::path::{Path, PathBuf};

use crate::boundary::clean;

/// The repository that contains a working directory.
#[derive(Debug, Clone, Default)]
pub struct Repository {
    root: PathBuf,
    working_directory: PathBuf,
}

impl Repository {
    /// Finds the repository root: the closest directory, at or above `working_directory`, that contains `.git`. If
    /// there is none, the working directory is the root.
    #[must_use]
    pub fn containing(working_directory: &Path) -> Self {
        let root = working_directory.ancestors().find(|directory| directory.join(".git").exists());
        Self { root: root.unwrap_or(working_directory).to_owned(), working_directory: working_directory.to_owned() }
    }

    /// Returns the root directory.
    #[must_use]
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Makes `path` relative to the root. A path outside the repository is made absolute instead.
    #[must_use]
    pub fn relative(&self, path: &str) -> String {
        let absolute = clean(&self.working_directory.join(path));
        let relative = absolute.strip_prefix(&self.root).unwrap_or(&absolute).to_string_lossy();
        if relative.is_empty() { ".".to_owned() } else { relative.into_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_path_is_the_same_from_any_directory() {
        let repository = Repository { root: "/repo".into(), working_directory: "/repo/k8s".into() };
        for (path, expected) in [
            ("./web.yaml", "k8s/web.yaml"),
            ("overlays/prod/../../base/a.yaml", "k8s/base/a.yaml"),
            ("/repo/chart", "chart"),
            ("..", "."),
            ("../../other.yaml", "/other.yaml"),
        ] {
            assert_eq!(repository.relative(path), expected);
        }
    }
}
