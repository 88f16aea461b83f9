//! Directories on the host. Entries are opened relative to their directory, and symbolic links are never followed. A
//! container therefore cannot escape, even by changing its files concurrently.

use std::fs::File;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::sync::Arc;

use rustix::fs::{
    AtFlags, CWD, Dir, FileType, Mode, OFlags, mkdirat, openat, readlinkat, renameat, statat, symlinkat, unlinkat,
};
use rustix::io::Errno;

/// The flags that make `open` neither follow a symbolic link nor block.
const SAFE_FLAGS: OFlags = OFlags::NOFOLLOW.union(OFlags::NONBLOCK).union(OFlags::CLOEXEC);
/// The mode of new directories.
const DIR_MODE: Mode = Mode::RWXU.union(Mode::RGRP).union(Mode::XGRP).union(Mode::ROTH).union(Mode::XOTH);

/// An open directory. Clones share the descriptor.
#[derive(Debug, Clone)]
pub struct HostDir(Arc<OwnedFd>);

/// The metadata of an entry.
pub struct Metadata {
    pub kind: FileType,
    pub mode: u32,
    pub bytes: u64,
    /// In seconds since the Unix epoch.
    pub modified_at: i64,
}

impl HostDir {
    /// Opens a directory by a trusted path, which must not come from a container.
    pub fn open(path: &Path) -> Result<Self, Errno> {
        let flags = OFlags::DIRECTORY | OFlags::CLOEXEC;
        openat(CWD, path, flags, Mode::empty()).map(|dir| Self(Arc::new(dir)))
    }

    /// Opens a subdirectory.
    pub fn enter(&self, name: &str) -> Result<Self, Errno> {
        openat(&*self.0, name, OFlags::DIRECTORY | SAFE_FLAGS, Mode::empty()).map(|dir| Self(Arc::new(dir)))
    }

    /// Creates a subdirectory.
    pub fn create_dir(&self, name: &str) -> Result<(), Errno> {
        mkdirat(&*self.0, name, DIR_MODE)
    }

    /// Opens a subdirectory, creating it if necessary.
    pub fn enter_or_create(&self, name: &str) -> Result<Self, Errno> {
        match self.create_dir(name) {
            Ok(()) | Err(Errno::EXIST) => self.enter(name),
            Err(error) => Err(error),
        }
    }

    /// Returns the metadata of an entry, without following links.
    pub fn stat(&self, name: &str) -> Result<Metadata, Errno> {
        let stat = statat(&*self.0, name, AtFlags::SYMLINK_NOFOLLOW)?;
        Ok(Metadata {
            kind: FileType::from_raw_mode(stat.st_mode),
            // The mode has only 16 bits on macOS.
            mode: stat.st_mode as _,
            bytes: stat.st_size.cast_unsigned(),
            modified_at: stat.st_mtime,
        })
    }

    /// Returns the target of a symbolic link.
    pub fn read_link(&self, name: &str) -> Result<String, Errno> {
        let target = readlinkat(&*self.0, name, Vec::new())?;
        Ok(target.to_string_lossy().into_owned())
    }

    /// Creates a symbolic link.
    pub fn make_link(&self, name: &str, target: &str) -> Result<(), Errno> {
        symlinkat(target, &*self.0, name)
    }

    /// Opens a file.
    pub fn file(&self, name: &str, flags: OFlags) -> Result<File, Errno> {
        let mode = Mode::RUSR | Mode::WUSR | Mode::RGRP | Mode::ROTH;
        openat(&*self.0, name, flags | SAFE_FLAGS, mode).map(File::from)
    }

    /// Returns the names of the entries, sorted.
    pub fn names(&self) -> Result<Vec<String>, Errno> {
        let mut names = Vec::new();
        for entry in Dir::read_from(&*self.0)? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            if !matches!(name.as_str(), "." | "..") {
                names.push(name);
            }
        }
        names.sort_unstable();
        Ok(names)
    }

    /// Removes a file or a link.
    pub fn remove_file(&self, name: &str) -> Result<(), Errno> {
        unlinkat(&*self.0, name, AtFlags::empty())
    }

    /// Removes an empty directory.
    pub fn remove_dir(&self, name: &str) -> Result<(), Errno> {
        unlinkat(&*self.0, name, AtFlags::REMOVEDIR)
    }

    /// Moves an entry to the name `new` in `dir`.
    pub fn rename(&self, name: &str, dir: &Self, new: &str) -> Result<(), Errno> {
        renameat(&*self.0, name, &*dir.0, new)
    }
}
