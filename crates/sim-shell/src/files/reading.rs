//! File system operations that read files and directories.

use std::collections::BTreeSet;
use std::io::Read;
use std::os::unix::fs::MetadataExt;

use rustix::fs::OFlags;
use rustix::io::Errno;
use squall_platform::sim;

use super::error::FileError;
use super::host::Metadata;
use super::image::DIRS;
use super::space::MAX_BYTES;
use super::tree::{Location, View};
use super::walk::{LastLink, LookupResult};
use crate::value::{Provenance, Value};

/// The mode bit that marks a file whose real content the simulation does not know, for example because an unsimulated
/// command wrote it. This is the sticky bit, which has no meaning on files.
pub(crate) const UNKNOWN_CONTENT_BIT: u32 = 0o1000;

/// The type of a file system entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileKind {
    /// A regular file.
    File,
    /// A directory.
    Directory,
    /// A symbolic link.
    Link,
}

/// The metadata of a file, directory or link.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Info {
    /// The type of the entry.
    pub kind: FileKind,
    /// The permission bits.
    pub mode: u32,
    /// The size in bytes.
    pub bytes: u64,
    /// The modification time, in seconds since the Unix epoch.
    pub changed_at: i64,
    /// The target of a link.
    pub target: String,
    /// The canonical path of a directory.
    pub path: String,
    /// Whether the content is known (simulated) or only assumed.
    pub provenance: Provenance,
}

/// The entries of a directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listing {
    /// The names, sorted.
    pub names: BTreeSet<String>,
    /// Whether the list is known to be complete. If it is only assumed, a real container may have more entries.
    pub provenance: Provenance,
}

/// Returns the modification time of a host file. The host's clock must not affect a simulation, so there every file
/// dates from its start.
fn modified_at(metadata: &Metadata) -> i64 {
    if sim::is_simulated() { sim::START.as_second() } else { metadata.modified_at }
}

impl View<'_> {
    /// Returns the metadata of a path.
    pub fn info(&self, path: &str, last: LastLink) -> Result<Info, FileError> {
        let found = self.find(path, last)?;
        let changed_at = match &found.entry {
            LookupResult::Directory(Location { host_dir: Some(real), .. }) => real.stat("."),
            LookupResult::Link(_) => {
                found.dir.host_dir.as_ref().map_or(Err(Errno::NOENT), |real| real.stat(&found.name))
            }
            _ => Err(Errno::NOENT),
        };
        let info = |kind, mode| Info {
            kind,
            mode,
            bytes: 4_096,
            // Entries of the image have the modification time 0.
            changed_at: changed_at.as_ref().map_or(0, modified_at),
            target: String::new(),
            path: String::new(),
            provenance: Provenance::Simulated,
        };
        match &found.entry {
            LookupResult::Directory(location) => {
                let canonical = if location.path.is_empty() { "/".to_owned() } else { location.path.clone() };
                // As in Kubernetes, an `emptyDir` volume is world-writable.
                Ok(Info {
                    path: canonical,
                    ..info(FileKind::Directory, if self.is_volume(location) { 0o777 } else { 0o755 })
                })
            }
            LookupResult::Link(target) => {
                let bytes = u64::try_from(target.len()).unwrap_or(0);
                Ok(Info { target: target.clone(), bytes, ..info(FileKind::Link, 0o777) })
            }
            LookupResult::File => {
                let (dir, name) = self.host_entry(&found)?;
                let data = dir.stat(&name)?;
                let provenance =
                    if data.mode & UNKNOWN_CONTENT_BIT == 0 { Provenance::Simulated } else { Provenance::Assumed };
                let mode = data.mode & 0o777;
                let bytes = data.bytes;
                let changed_at = modified_at(&data);
                Ok(Info { bytes, changed_at, provenance, ..info(FileKind::File, mode) })
            }
            LookupResult::Missing => Err(Errno::NOENT.into()),
            LookupResult::Unknown(_) => Err(FileError::Unknown),
        }
    }

    /// Whether a real node would keep a file in memory.
    pub fn is_in_memory(&self, path: &str) -> bool {
        self.find(path, LastLink::Follow).is_ok_and(|found| self.is_mounted_from_memory(&found))
    }

    /// Reads a file.
    pub fn read(&self, path: &str) -> Result<Value, FileError> {
        let found = self.find(path, LastLink::Follow)?;
        match &found.entry {
            LookupResult::File => {}
            LookupResult::Directory(_) => return Err(Errno::ISDIR.into()),
            LookupResult::Link(_) => return Err(Errno::LOOP.into()),
            LookupResult::Missing => return Err(Errno::NOENT.into()),
            LookupResult::Unknown(_) => return Err(FileError::Unknown),
        }
        let (dir, name) = self.host_entry(&found)?;
        let file = dir.file(&name, OFlags::RDONLY)?;
        let data = file.metadata()?;
        if !data.is_file() {
            return Err(Errno::INVAL.into());
        }
        let mut bytes = Vec::new();
        file.take(MAX_BYTES).read_to_end(&mut bytes)?;
        let provenance =
            if data.mode() & UNKNOWN_CONTENT_BIT == 0 { Provenance::Simulated } else { Provenance::Assumed };
        Ok(Value { provenance, ..Value::of_bytes(&bytes) })
    }

    /// Lists a directory.
    pub fn names(&self, path: &str) -> Result<Listing, FileError> {
        match self.find(path, LastLink::Follow)?.entry {
            LookupResult::Directory(location) => self.list(&location),
            LookupResult::File => Err(Errno::NOTDIR.into()),
            LookupResult::Link(_) => Err(Errno::LOOP.into()),
            LookupResult::Missing => Err(Errno::NOENT.into()),
            LookupResult::Unknown(_) => Err(FileError::Unknown),
        }
    }

    fn list(&self, location: &Location) -> Result<Listing, FileError> {
        let mut names: BTreeSet<String> = match &location.host_dir {
            Some(real) => real.names()?.into_iter().collect(),
            None => BTreeSet::new(),
        };
        let first = |path: &str| {
            let rest = path.strip_prefix(&location.path)?.strip_prefix('/')?;
            rest.split('/').next().map(str::to_owned)
        };
        names.extend(self.files.mounts_below(&location.path).filter_map(|mount| first(&mount.at)));
        if location.mount.is_none() {
            names.extend(DIRS.iter().filter_map(|dir| first(dir)));
        }
        let provenance = if self.may_have_more(location) { Provenance::Assumed } else { Provenance::Simulated };
        Ok(Listing { names, provenance })
    }
}
