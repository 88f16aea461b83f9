//! What a portable build has instead of the sandbox. All of its containers are simulated.

use std::path::{Path, PathBuf};
use std::{fs, io};

pub use {refuse as deny_network, refuse as enter, refuse as run_supervisor};

/// Whether this build has the sandbox.
pub const IS_AVAILABLE: bool = false;

/// Fails, in place of an operation that needs the sandbox.
pub fn refuse() -> anyhow::Result<()> {
    anyhow::bail!("the sandbox needs Linux")
}

/// Removes a directory. A missing directory is not an error.
pub fn remove_dir_all(path: &Path) -> io::Result<()> {
    fs::remove_dir_all(path).or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

/// Checks that the image in `dir` has `sub_path`. A simulated image has no links that could lead out of `dir`.
pub fn check_image_path(dir: PathBuf, sub_path: &str) -> io::Result<()> {
    dir.join(sub_path).metadata().map(drop)
}
