//! Applies tar entries and whiteouts to a directory.
//!
//! Two rules keep every change inside that directory. The parent of each entry is resolved with [`paths::resolve`]. The
//! entry itself is always created anew, so nothing is ever written through an existing link.

use std::collections::HashSet;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::BufRead;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, symlink};
use std::path::{Path, PathBuf};

#[cfg(target_os = "linux")]
use rustix::fs::{CWD, FileType, Mode, mknodat};
use tar::EntryType;

use super::attributes::{AttributeTable, Attributes};
use crate::error::{Error, FileResult, Result};
use crate::paths::{self, lstat};
use crate::tar_reader::Entry;

/// `.wh.NAME` deletes `NAME` of the lower layers.
const WHITEOUT_PREFIX: &[u8] = b".wh.";
/// After [`WHITEOUT_PREFIX`], this name deletes everything that the lower layers put into its directory.
const OPAQUE: &[u8] = b".wh..opq";

/// A directory that is being unpacked. Paths are relative to its root, unless they are called host paths.
pub struct Tree {
    root: PathBuf,
    attributes: AttributeTable,
    entries: u64,
    max_entries: u64,
    /// The resolved parent of the previous entry. It is still a directory, because that entry changed only a child.
    last_parent: PathBuf,
    /// `None` in the first layer, which has no lower layers.
    whiteouts: Option<WhiteoutState>,
}

/// What the whiteouts of the current layer must skip.
#[derive(Default)]
struct WhiteoutState {
    /// The entries of this layer, and their parents.
    added: PathSet,
    /// The directories that have nothing left of lower layers. Skipping them keeps repeated whiteouts linear.
    cleared: PathSet,
}

/// A set that stores only a hash of each path. The hash is keyed at random, so an image cannot provoke a collision.
#[derive(Default)]
struct PathSet {
    key: RandomState,
    hashes: HashSet<u64>,
}

impl Tree {
    pub fn create(root: &Path, max_entries: u64) -> Result<Self> {
        fs::create_dir(root).at("creating", root)?;
        let mut attributes = AttributeTable::default();
        attributes.set(root, Attributes::IMPLICIT_DIRECTORY)?;
        let root = root.to_owned();
        Ok(Self { root, attributes, entries: 0, max_entries, last_parent: PathBuf::new(), whiteouts: None })
    }

    pub fn apply(&mut self, entry: &Entry, content: &mut impl BufRead) -> Result<()> {
        self.count_entry()?;
        let path = paths::normalize(&entry.path)?;
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else {
            return match entry.kind {
                EntryType::Directory => self.attributes.set(&self.root, Attributes::of(entry)),
                _ => Err(Error::invalid("the root must be a directory")),
            };
        };
        if let Some(name) = name.as_bytes().strip_prefix(WHITEOUT_PREFIX) {
            return self.apply_whiteout(parent, name);
        }
        if parent != self.last_parent {
            let resolved = self.resolve(parent)?;
            self.create_parents(&resolved)?;
            self.last_parent = resolved;
        }
        let path = self.last_parent.join(name);
        paths::check_length(&path)?;
        if let Some(state) = &mut self.whiteouts {
            for ancestor in path.ancestors() {
                if !state.added.insert(ancestor) {
                    break;
                }
            }
        }
        self.create_entry(&self.root.join(path), entry, content)
    }

    pub fn end_layer(&mut self) {
        self.whiteouts = Some(WhiteoutState::default());
    }

    pub fn finish(self, metadata_file: &Path) -> Result<u64> {
        self.attributes.finish(&self.root, metadata_file)
    }

    fn create_entry(&mut self, host_path: &Path, entry: &Entry, content: &mut impl BufRead) -> Result<()> {
        if let Some(existing) = lstat(host_path)? {
            if existing.is_dir() && entry.kind.is_dir() {
                return self.attributes.set(host_path, Attributes::of(entry));
            }
            paths::remove(host_path)?;
        }
        match entry.kind {
            EntryType::Directory => fs::create_dir(host_path).at("creating", host_path)?,
            // A device becomes an empty file.
            EntryType::Regular | EntryType::Continuous | EntryType::Char | EntryType::Block => {
                write_file(host_path, content)?;
            }
            EntryType::Symlink if entry.target.as_os_str().is_empty() => {
                return Err(Error::invalid("the symbolic link has no target"));
            }
            EntryType::Symlink => symlink(&entry.target, host_path).at("creating", host_path)?,
            // Only Linux runs images, so elsewhere it is enough that the path exists.
            #[cfg(not(target_os = "linux"))]
            EntryType::Fifo => write_file(host_path, content)?,
            #[cfg(target_os = "linux")]
            EntryType::Fifo => mknodat(CWD, host_path, FileType::Fifo, Mode::RUSR, 0).at("creating", host_path)?,
            // A hard link shares the attributes of its target.
            EntryType::Link => return self.create_hard_link(host_path, &entry.target),
            EntryType::GNUSparse => {
                return Err(Error::invalid("sparse files are not supported").hint("run tar without --sparse"));
            }
            other => return Err(Error::invalid(format!("unknown tar entry type {:?}", char::from(other.as_byte())))),
        }
        self.attributes.set(host_path, Attributes::of(entry))
    }

    fn create_hard_link(&self, host_path: &Path, target: &Path) -> Result<()> {
        let missing = || Error::invalid("the target of the hard link is not a file in the image");
        let target = paths::normalize(target)?;
        let (parent, name) = target.parent().zip(target.file_name()).ok_or_else(missing)?;
        let host_target = self.root.join(self.resolve(parent)?).join(name);
        if lstat(&host_target)?.is_none_or(|status| status.is_dir()) {
            return Err(missing());
        }
        // If the target is a symbolic link, this does not follow it.
        fs::hard_link(host_target, host_path).at("creating", host_path)
    }

    /// Creates the missing directories of a resolved path. A layer need not have entries for them.
    fn create_parents(&mut self, dir: &Path) -> Result<()> {
        let host_path = self.root.join(dir);
        match (lstat(&host_path)?, dir.parent()) {
            (Some(status), _) if status.is_dir() => Ok(()),
            (None, Some(parent)) => {
                self.count_entry()?;
                self.create_parents(parent)?;
                fs::create_dir(&host_path).at("creating", &host_path)?;
                self.attributes.set(&host_path, Attributes::IMPLICIT_DIRECTORY)
            }
            _ => Err(Error::invalid("a parent is not a directory")),
        }
    }

    fn apply_whiteout(&mut self, parent: &Path, name: &[u8]) -> Result<()> {
        if matches!(name, b"" | b"." | b"..") {
            return Err(Error::invalid("the whiteout does not name a file"));
        }
        // The whiteout may remove that directory.
        self.last_parent.clear();
        let parent = self.resolve(parent)?;
        match &mut self.whiteouts {
            Some(state) if name == OPAQUE => state.remove_lower_children(&self.root, &parent),
            Some(state) => state.remove_lower(&self.root, &parent.join(OsStr::from_bytes(name))),
            None => Ok(()),
        }
    }

    fn resolve(&self, path: &Path) -> Result<PathBuf> {
        let too_many_links = || Error::invalid("too many levels of symbolic links");
        let resolved = paths::resolve(&self.root, path)?.ok_or_else(too_many_links)?;
        paths::check_length(&resolved)?;
        Ok(resolved)
    }

    fn count_entry(&mut self) -> Result<()> {
        self.entries = self.entries.saturating_add(1);
        if self.entries > self.max_entries {
            return Err(Error::invalid(format!("the image has more than {} entries", self.max_entries)));
        }
        Ok(())
    }
}

impl WhiteoutState {
    /// Removes what lower layers put at or below `path`.
    fn remove_lower(&mut self, root: &Path, path: &Path) -> Result<()> {
        if self.added.contains(path) { self.remove_lower_children(root, path) } else { paths::remove(&root.join(path)) }
    }

    fn remove_lower_children(&mut self, root: &Path, dir: &Path) -> Result<()> {
        let host_path = root.join(dir);
        if lstat(&host_path)?.is_some_and(|status| status.is_dir()) && self.cleared.insert(dir) {
            for name in paths::children(&host_path)? {
                self.remove_lower(root, &dir.join(name?))?;
            }
        }
        Ok(())
    }
}

impl PathSet {
    /// Returns whether the path is new.
    fn insert(&mut self, path: &Path) -> bool {
        self.hashes.insert(self.key.hash_one(path.as_os_str()))
    }

    fn contains(&self, path: &Path) -> bool {
        self.hashes.contains(&self.key.hash_one(path.as_os_str()))
    }
}

/// Writes a new file. Runs of zeros become holes, because a tiny layer can decompress to gigabytes of them.
fn write_file(host_path: &Path, content: &mut impl BufRead) -> Result<()> {
    static ZEROS: [u8; 4096] = [0; 4096];
    let file = File::create_new(host_path).at("creating", host_path)?;
    let mut offset = 0_u64;
    loop {
        let chunk = content.fill_buf().map_err(Error::decoding)?;
        let count = chunk.len();
        if count == 0 {
            return Ok(());
        }
        let end = offset.saturating_add(count as u64);
        let is_hole = chunk.chunks(ZEROS.len()).all(|page| ZEROS.starts_with(page));
        let written = if is_hole { file.set_len(end) } else { file.write_all_at(chunk, offset) };
        written.at("writing", host_path)?;
        content.consume(count);
        offset = end;
    }
}
