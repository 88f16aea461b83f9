//! File system operations that read files and directories.

use std::collections::BTreeSet;
use std::fs::Metadata;
use std::io::Read;
use std::os::unix::fs::MetadataExt;

use rustix::fs::OFlags;
use rustix::io::Errno;

use super::image::FOLDERS;
use super::problem::Problem;
use super::space::MOST_BYTES;
use super::tree::{Spot, View};
use super::walk::{Last, Step};
use crate::runtime::value::{Basis, Value};

/// The mode bit that marks a file's content as unknown. This is the sticky bit, which has no meaning on files.
pub const ASSUMED: u32 = 0o1000;

/// The type of a file system entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nature {
    /// A regular file.
    File,
    /// A directory.
    Folder,
    /// A symbolic link.
    Link,
}

/// The metadata of a file, directory or link.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Info {
    /// The type of the entry.
    pub nature: Nature,
    /// The permission bits.
    pub mode: u32,
    /// The size in bytes.
    pub bytes: u64,
    /// The modification time, in seconds since the Unix epoch.
    pub changed_at: i64,
    /// The target of a link.
    pub target: String,
    /// The canonical path of a directory.
    pub at: String,
    /// Whether the content is known.
    pub basis: Basis,
}

/// The entries of a directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listing {
    /// The names, sorted.
    pub names: BTreeSet<String>,
    /// Whether the list is known to be complete.
    pub basis: Basis,
}

impl View<'_> {
    /// Returns the metadata of a path.
    pub fn info(&self, path: &str, last: Last) -> Result<Info, Problem> {
        let found = self.find(path, last)?;
        let changed_at = match &found.step {
            Step::Folder(Spot { real: Some(real), .. }) => real.look("."),
            Step::Link(_) => found.folder.real.as_ref().map_or(Err(Errno::NOENT), |real| real.look(&found.name)),
            _ => Err(Errno::NOENT),
        };
        let info = |nature, mode| Info {
            nature,
            mode,
            bytes: 4_096,
            // Entries of the image have the modification time 0.
            changed_at: changed_at.as_ref().map_or(0, Metadata::mtime),
            target: String::new(),
            at: String::new(),
            basis: Basis::Simulated,
        };
        match &found.step {
            Step::Folder(spot) => {
                let at = if spot.at.is_empty() { "/".to_owned() } else { spot.at.clone() };
                // As in Kubernetes, an `emptyDir` volume is world-writable.
                Ok(Info { at, ..info(Nature::Folder, if self.is_volume(spot) { 0o777 } else { 0o755 }) })
            }
            Step::Link(target) => {
                let bytes = u64::try_from(target.len()).unwrap_or(0);
                Ok(Info { target: target.clone(), bytes, ..info(Nature::Link, 0o777) })
            }
            Step::File => {
                let (folder, name) = self.place(&found)?;
                let data = folder.look(&name)?;
                let basis = if data.mode() & ASSUMED == 0 { Basis::Simulated } else { Basis::Assumed };
                let (mode, bytes, changed_at) = (data.mode() & 0o777, data.len(), data.mtime());
                Ok(Info { bytes, changed_at, basis, ..info(Nature::File, mode) })
            }
            Step::Missing => Err(Errno::NOENT.into()),
            Step::Unknown(_) => Err(Problem::Unknown),
        }
    }

    /// Whether a real node would keep a file in memory.
    pub fn is_in_memory(&self, path: &str) -> bool {
        self.find(path, Last::Followed).is_ok_and(|found| self.is_mounted_from_memory(&found))
    }

    /// Reads a file.
    pub fn read(&self, path: &str) -> Result<Value, Problem> {
        let found = self.find(path, Last::Followed)?;
        match &found.step {
            Step::File => {}
            Step::Folder(_) => return Err(Errno::ISDIR.into()),
            Step::Link(_) => return Err(Errno::LOOP.into()),
            Step::Missing => return Err(Errno::NOENT.into()),
            Step::Unknown(_) => return Err(Problem::Unknown),
        }
        let (folder, name) = self.place(&found)?;
        let file = folder.file(&name, OFlags::RDONLY)?;
        let data = file.metadata()?;
        if !data.is_file() {
            return Err(Errno::INVAL.into());
        }
        let mut bytes = Vec::new();
        file.take(MOST_BYTES).read_to_end(&mut bytes)?;
        let basis = if data.mode() & ASSUMED == 0 { Basis::Simulated } else { Basis::Assumed };
        Ok(Value { basis, ..Value::of_bytes(&bytes) })
    }

    /// Lists a directory.
    pub fn names(&self, path: &str) -> Result<Listing, Problem> {
        match self.find(path, Last::Followed)?.step {
            Step::Folder(spot) => self.inside(&spot),
            Step::File => Err(Errno::NOTDIR.into()),
            Step::Link(_) => Err(Errno::LOOP.into()),
            Step::Missing => Err(Errno::NOENT.into()),
            Step::Unknown(_) => Err(Problem::Unknown),
        }
    }

    fn inside(&self, spot: &Spot) -> Result<Listing, Problem> {
        let mut names: BTreeSet<String> = match &spot.real {
            Some(real) => real.names()?.into_iter().collect(),
            None => BTreeSet::new(),
        };
        let first = |path: &str| {
            let rest = path.strip_prefix(&spot.at)?.strip_prefix('/')?;
            rest.split('/').next().map(str::to_owned)
        };
        names.extend(self.files.mounts_below(&spot.at).filter_map(|mount| first(&mount.at)));
        if spot.mount.is_none() {
            names.extend(FOLDERS.iter().filter_map(|folder| first(folder)));
        }
        let basis = if self.may_have_more(spot) { Basis::Assumed } else { Basis::Simulated };
        Ok(Listing { names, basis })
    }
}
