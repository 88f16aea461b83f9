//! Writes a file that the command line names, atomically, and never through a link that leaves the project.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use squall_manifest_files::boundary::Boundary;

/// Who may read a new file. An existing file keeps its mode.
#[derive(Debug, Clone, Copy)]
pub enum Readers {
    /// The permissions follow the umask.
    Usual,
    /// Only the owner, because the file may have the values of Secrets.
    Owner,
}

/// Checks that a file can be written, without modifying it or leaving a new file behind.
pub fn check(path: &Path, boundary: &Boundary) -> io::Result<()> {
    let Some(real) = regular_file(path, boundary)? else { return Ok(()) };
    match real.exists() {
        true => OpenOptions::new().append(true).open(real).map(drop),
        false => File::create_new(&real).and_then(|_| fs::remove_file(real)),
    }
}

/// Writes a file. A reader sees either the old or the new contents.
pub fn write(path: &Path, contents: &str, readers: Readers, boundary: &Boundary) -> io::Result<()> {
    let Some(real) = regular_file(path, boundary)? else { return fs::write(path, contents) };
    match replace(&real, contents, readers) {
        // A file that is mounted into a container, or whose directory is read-only, cannot be replaced.
        Err(error) if is_fixed_in_place(&error) && real.is_file() => fs::write(real, contents),
        result => result,
    }
}

/// Returns the path without links; `None` for a pipe, a device or a file descriptor such as `/dev/stdout`. Those must
/// not be replaced, nor opened early: opening a pipe blocks until it has a reader, and closing it ends the reader's input.
fn regular_file(path: &Path, boundary: &Boundary) -> io::Result<Option<PathBuf>> {
    let real = boundary.check_named(path).map_err(io::Error::other)?;
    let is_descriptor = ["/dev/fd", "/dev/stderr", "/dev/stdout", "/proc"].iter().any(|it| path.starts_with(it));
    let is_special = fs::metadata(path).is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir());
    Ok((!is_descriptor && !is_special).then_some(real))
}

fn replace(real: &Path, contents: &str, readers: Readers) -> io::Result<()> {
    let mode = match readers {
        Readers::Usual => 0o666,
        Readers::Owner => 0o600,
    };
    let existing = fs::metadata(real).ok().map(|metadata| metadata.permissions());
    let mut builder = tempfile::Builder::new();
    builder.prefix(".squall-").permissions(existing.clone().unwrap_or_else(|| Permissions::from_mode(mode)));
    let mut file = builder.tempfile_in(real.parent().unwrap_or(real))?;
    if let Some(permissions) = existing {
        file.as_file().set_permissions(permissions)?;
    }
    file.write_all(contents.as_bytes())?;
    file.as_file().sync_all()?;
    file.persist(real).map(drop).map_err(|failure| failure.error)
}

fn is_fixed_in_place(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem | ErrorKind::ResourceBusy)
}
