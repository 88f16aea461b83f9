//! Applies the modes and times of unpacked files, and records the attributes that the files on disk do not have.
//!
//! On disk, every file belongs to the current user, is readable by that user, and has no setuid or setgid bit. That user
//! can also write to every directory. The cache therefore needs no privileges, and grants none.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata, Permissions};
use std::io::{BufWriter, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, utimensat};

use crate::error::{FileResult, Result};
use crate::metadata::{Capabilities, FileMetadata};
use crate::paths;
use crate::tar_reader::Entry;

/// The attributes that a layer gives a file.
#[derive(Debug, Clone, Copy)]
pub struct Attributes {
    uid: u32,
    gid: u32,
    mode: u32,
    modified: Timespec,
    capabilities: Option<Capabilities>,
}

/// The attributes of all directories, and of the files that need a record. The key is the inode number, so that hard
/// links and removals need no bookkeeping.
#[derive(Default)]
pub struct AttributeTable(BTreeMap<u64, Attributes>);

impl Attributes {
    /// The attributes of a directory that has no entry in any layer.
    pub const IMPLICIT_DIRECTORY: Self =
        Self { uid: 0, gid: 0, mode: 0o755, modified: Timespec { tv_sec: 0, tv_nsec: 0 }, capabilities: None };

    pub fn of(entry: &Entry) -> Self {
        Self {
            uid: entry.uid,
            gid: entry.gid,
            mode: if entry.kind.is_symlink() { 0o777 } else { entry.mode },
            modified: entry.modified,
            capabilities: Capabilities::from_attribute(&entry.capability),
        }
    }

    fn mode_on_disk(&self, status: &Metadata) -> u32 {
        (self.mode & 0o1777) | if status.is_dir() { 0o700 } else { 0o400 }
    }

    fn needs_record(&self, status: &Metadata) -> bool {
        self.uid != 0 || self.gid != 0 || self.capabilities.is_some() || self.mode != self.mode_on_disk(status)
    }

    fn apply(&self, host_path: &Path, status: &Metadata) -> Result<()> {
        if !status.is_symlink() {
            let permissions = Permissions::from_mode(self.mode_on_disk(status));
            fs::set_permissions(host_path, permissions).at("setting the mode of", host_path)?;
        }
        let times = Timestamps { last_access: self.modified, last_modification: self.modified };
        utimensat(CWD, host_path, &times, AtFlags::SYMLINK_NOFOLLOW).at("setting the time of", host_path)
    }
}

impl AttributeTable {
    /// Sets the attributes of a file. Call this for every new inode, because inode numbers are reused.
    pub fn set(&mut self, host_path: &Path, attributes: Attributes) -> Result<()> {
        let status = fs::symlink_metadata(host_path).at("reading", host_path)?;
        if status.is_dir() || attributes.needs_record(&status) {
            self.0.insert(status.ino(), attributes);
        } else {
            self.0.remove(&status.ino());
        }
        // Later entries would change the time of a directory, so directories wait until the end.
        if status.is_dir() { Ok(()) } else { attributes.apply(host_path, &status) }
    }

    /// Applies the attributes of directories, writes the records, and returns the total size of the files.
    pub fn finish(&self, root: &Path, metadata_file: &Path) -> Result<u64> {
        let mut records = BufWriter::new(File::create(metadata_file).at("creating", metadata_file)?);
        let mut write = |record: FileMetadata| records.write_all(&record.encode()).at("writing", metadata_file);
        let bytes = self.visit(root, Path::new("/"), &mut write)?;
        records.flush().at("writing", metadata_file)?;
        Ok(bytes)
    }

    fn visit(&self, host_path: &Path, path: &Path, write: &mut impl FnMut(FileMetadata) -> Result<()>) -> Result<u64> {
        let status = fs::symlink_metadata(host_path).at("reading", host_path)?;
        if let Some(attributes) = self.0.get(&status.ino()) {
            if attributes.needs_record(&status) {
                let Attributes { uid, gid, mode, capabilities, .. } = *attributes;
                write(FileMetadata { path: path.to_owned(), uid, gid, mode, capabilities })?;
            }
            if status.is_dir() {
                attributes.apply(host_path, &status)?;
            }
        }
        if !status.is_dir() {
            // Each hard link counts for its share of the file.
            return Ok(status.len().checked_div(status.nlink()).unwrap_or(0));
        }
        paths::children(host_path)?.try_fold(0_u64, |bytes, name| {
            let name = name?;
            Ok(bytes.saturating_add(self.visit(&host_path.join(&name), &path.join(&name), write)?))
        })
    }
}
