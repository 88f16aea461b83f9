//! Resolves untrusted paths inside a root directory, as if that directory were `/`.
//!
//! The kernel is never given a path with a link or `..` among its parents, so no path leads out of the root. That
//! holds as long as nobody else changes the tree: it is private while it is unpacked, and never changes afterwards.

use std::ffi::OsString;
use std::fs::{self, Metadata};
use std::path::{Component, Path, PathBuf};

use crate::error::{Error, FileResult, Result};

/// The maximum number of components in a path.
const MAX_DEPTH: usize = 128;
/// The maximum length of a path. It leaves room for the cache's own path within the 4096 bytes that Linux allows.
const MAX_PATH_BYTES: usize = 3072;
/// The maximum number of components that one lookup visits. This also ends a loop of links.
const MAX_STEPS: usize = 256;

/// Makes a path relative to the root, and removes `.` and `..` without looking at any file.
pub fn normalize(path: &Path) -> Result<PathBuf> {
    let mut normalized = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => normalized.push(name),
            Component::ParentDir => drop(normalized.pop()),
            Component::RootDir | Component::CurDir | Component::Prefix(_) => {}
        }
    }
    check_length(&normalized)?;
    Ok(normalized)
}

pub fn check_length(path: &Path) -> Result<()> {
    if path.as_os_str().len() > MAX_PATH_BYTES || path.iter().count() > MAX_DEPTH {
        return Err(Error::invalid(format!("the path is longer than {MAX_PATH_BYTES} bytes or {MAX_DEPTH} levels")));
    }
    Ok(())
}

/// Follows all links in `path`, and returns a path that is relative to `root`. The result need not exist. Returns
/// `None` if there are too many links.
pub fn resolve(root: &Path, path: &Path) -> Result<Option<PathBuf>> {
    let mut pending: Vec<OsString> = path.iter().rev().map(OsString::from).collect();
    let mut resolved = PathBuf::new();
    for _ in 0..MAX_STEPS {
        if pending.len() > MAX_STEPS {
            break;
        }
        let Some(name) = pending.pop() else { return Ok(Some(resolved)) };
        match name.as_encoded_bytes() {
            b"/" => resolved.clear(),
            b"." => {}
            b".." => drop(resolved.pop()),
            _ => {
                resolved.push(name);
                let host_path = root.join(&resolved);
                if lstat(&host_path)?.is_some_and(|status| status.is_symlink()) {
                    let target = fs::read_link(&host_path).at("reading", &host_path)?;
                    pending.extend(target.iter().rev().map(OsString::from));
                    resolved.pop();
                }
            }
        }
    }
    Ok(None)
}

/// Returns the status of a file or of a link itself, or `None` if it does not exist.
pub fn lstat(host_path: &Path) -> Result<Option<Metadata>> {
    fs::symlink_metadata(host_path).optional_at("reading", host_path)
}

/// Returns the names in a directory, without holding them all in memory.
pub fn children(dir: &Path) -> Result<impl Iterator<Item = Result<OsString>>> {
    Ok(fs::read_dir(dir).at("listing", dir)?.map(move |entry| Ok(entry.at("listing", dir)?.file_name())))
}

/// Removes a file, a link, or a directory with its contents, if it exists. Never follows a link.
pub fn remove(host_path: &Path) -> Result<()> {
    match lstat(host_path)? {
        Some(status) if status.is_dir() => fs::remove_dir_all(host_path).at("removing", host_path),
        Some(_) => fs::remove_file(host_path).at("removing", host_path),
        None => Ok(()),
    }
}
