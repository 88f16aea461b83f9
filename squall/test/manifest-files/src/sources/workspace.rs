//! The temporary files of one test: old revisions, copies of charts, downloads and inline values.

use std::path::PathBuf;
use std::sync::OnceLock;

use anyhow::{Context, anyhow};
use tempfile::TempDir;

/// A temporary directory that is created on first use, and removed on drop.
#[derive(Debug, Default)]
pub struct Workspace {
    root: OnceLock<std::io::Result<TempDir>>,
}

impl Workspace {
    /// Creates an empty directory, and returns its canonical path.
    pub(super) fn directory(&self) -> anyhow::Result<PathBuf> {
        let root = self.root.get_or_init(private_directory).as_ref();
        let root =
            root.map_err(|error| anyhow!("creating a temporary directory: {error}; set TMPDIR to another one"))?;
        let directory = TempDir::with_prefix_in("files-", root).and_then(|directory| directory.keep().canonicalize());
        directory.context("creating a temporary directory")
    }
}

/// Creates a directory that only the user can read, because Helm values may contain passwords.
fn private_directory() -> std::io::Result<TempDir> {
    use std::os::unix::fs::PermissionsExt;
    tempfile::Builder::new().prefix("squall-input-").permissions(std::fs::Permissions::from_mode(0o700)).tempdir()
}
