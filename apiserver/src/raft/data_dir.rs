//! The data directory of a Raft member. The directory is locked against other processes, and records its format version
//! and the member's ID.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::log::{LogDirectory, LogInitialized};
use super::standing::Standing;
use crate::platform::{Disk, read_all};

/// The current format version. Version 1 can still be read. It has no `log.mark` file, and its log segments have no
/// member ID.
const FORMAT_VERSION: u32 = 2;
const METADATA_FILE: &str = "member.json";
/// The end of the error for a member that has lost its data.
pub const LOST_DATA: &str = "a member must not come back empty under its old ID or address; restore the directory, or \
                             remove the member from its group and add one with a new ID. For a host of \"cluster \
                             plan\", give it a new name in the list of hosts, and make the plan again";

/// The contents of `member.json`. Written when the directory is created, and again when a field changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct MemberMetadata {
    format_version: u32,
    member_id: u64,
    /// Whether a log has been created. If so, the member must not start without it.
    #[serde(default)]
    #[serde(rename = "logBegun")]
    log_initialized: bool,
    #[serde(default, skip_serializing_if = "Standing::is_enrolled")]
    standing: Standing,
}

/// A member's data directory. It stays locked until this is dropped.
pub struct DataDirectory {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    metadata: Mutex<MemberMetadata>,
    _lock: Box<dyn Send + Sync>,
}

/// Whether the data directory may be empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// The member may be starting for the first time. Its peers still have to confirm that (see `standing`).
    New,
    /// The user says that the member is a founder that has never been part of a group.
    NewCluster,
    /// The member has run before, so an empty directory means that its data is lost.
    Existing,
    /// The same for a founder, whose user may also have forgotten to say that the cluster is new.
    ExistingFounder,
}

impl Origin {
    /// Fails unless a member may start from the standing of its directory at `path`.
    fn check(self, standing: Standing, path: &Path, member_id: u64) -> anyhow::Result<()> {
        let path = path.display();
        match (self, standing) {
            (Self::Existing, Standing::Unconfirmed) => {
                bail!("{path} holds no data, but member {member_id} has been part of its group: {LOST_DATA}")
            }
            (Self::ExistingFounder, Standing::Unconfirmed) => bail!(
                "{path} holds no data. To found a new cluster, add --new-cluster for this start only. If member \
                 {member_id} has run before, it has lost its data: {LOST_DATA}"
            ),
            (Self::NewCluster, Standing::Enrolled) => bail!(
                "{path} already belongs to a cluster; start without --new-cluster, which would found a second \
                 cluster if the directory were ever lost"
            ),
            (Self::New, _)
            | (Self::NewCluster, Standing::Unconfirmed | Standing::Confirmed)
            | (Self::Existing | Self::ExistingFounder, Standing::Confirmed | Standing::Enrolled) => Ok(()),
        }
    }
}

impl DataDirectory {
    /// Opens a member's data directory. A member that lost its data must not rejoin under its old ID, because it could
    /// vote twice in one term.
    pub fn open(disk: Arc<dyn Disk>, path: &Path, member_id: u64, origin: Origin) -> anyhow::Result<Self> {
        disk.create_dir(path).with_context(|| format!("creating {}", path.display()))?;
        let lock = disk.lock(path).with_context(|| format!("locking {}", path.display()))?;
        let lock = lock.with_context(|| format!("{} is in use by another process", path.display()))?;
        let metadata_path = path.join(METADATA_FILE);
        let metadata = match read_all(disk.as_ref(), &metadata_path) {
            Ok(bytes) => parse_metadata(&metadata_path, &bytes, member_id)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                origin.check(Standing::Unconfirmed, path, member_id)?;
                for dir in [Self::log_path(path), Self::snapshots_path(path)] {
                    disk.create_dir(&dir).with_context(|| format!("creating {}", dir.display()))?;
                    let found = disk.files(&dir).with_context(|| format!("reading {}", dir.display()))?;
                    ensure!(
                        found.is_empty(),
                        "{} holds data, but {} is missing, so its owner is unknown; restore that file, or start as \
                         a new member with an empty directory",
                        dir.display(),
                        metadata_path.display()
                    );
                }
                let metadata = MemberMetadata {
                    format_version: FORMAT_VERSION,
                    member_id,
                    log_initialized: false,
                    standing: Standing::Unconfirmed,
                };
                write_metadata(disk.as_ref(), path, &metadata)?;
                metadata
            }
            Err(error) => return Err(error).with_context(|| format!("reading {}", metadata_path.display())),
        };
        origin.check(metadata.standing, path, member_id)?;
        Ok(Self { disk, path: path.to_owned(), metadata: Mutex::new(metadata), _lock: lock })
    }

    /// Records that the log exists, so that a missing log is detected on later starts.
    pub fn mark_log_initialized(&self) -> anyhow::Result<()> {
        self.update(|metadata| metadata.log_initialized = true).map(drop)
    }

    /// Returns the member's standing.
    pub(super) fn standing(&self) -> Standing {
        self.metadata.lock().standing
    }

    /// Records a standing unless the current one is higher, and returns the higher one.
    pub(super) fn raise_standing(&self, standing: Standing) -> anyhow::Result<Standing> {
        Ok(self.update(|metadata| metadata.standing = metadata.standing.max(standing))?.standing)
    }

    /// Changes the metadata, first on disk and then in memory.
    fn update(&self, change: impl FnOnce(&mut MemberMetadata)) -> anyhow::Result<MemberMetadata> {
        let mut current = self.metadata.lock();
        let mut changed = *current;
        change(&mut changed);
        if changed != *current {
            write_metadata(self.disk.as_ref(), &self.path, &changed)?;
            *current = changed;
        }
        Ok(changed)
    }

    /// Returns the disk that holds the directory.
    #[must_use]
    pub fn disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    /// Returns the path of the directory.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the location of the Raft log.
    #[must_use]
    pub fn log(&self) -> LogDirectory {
        let metadata = *self.metadata.lock();
        LogDirectory {
            disk: self.disk.clone(),
            path: Self::log_path(&self.path),
            mark: self.path.join("log.mark"),
            member: metadata.member_id,
            initialized: if metadata.log_initialized { LogInitialized::Yes } else { LogInitialized::No },
        }
    }

    /// Returns the path of the Raft log in a data directory.
    #[must_use]
    pub fn log_path(path: &Path) -> PathBuf {
        path.join("log")
    }

    /// Returns the path of the snapshots.
    #[must_use]
    pub fn snapshots(&self) -> PathBuf {
        Self::snapshots_path(&self.path)
    }

    fn snapshots_path(path: &Path) -> PathBuf {
        path.join("snapshots")
    }
}

fn parse_metadata(path: &Path, bytes: &[u8], member_id: u64) -> anyhow::Result<MemberMetadata> {
    let metadata: MemberMetadata =
        serde_json::from_slice(bytes).with_context(|| format!("{} is damaged", path.display()))?;
    ensure!(
        (1..=FORMAT_VERSION).contains(&metadata.format_version),
        "{} has format version {}, but this apiserver reads versions up to {FORMAT_VERSION}; start the version that \
         wrote it",
        path.display(),
        metadata.format_version
    );
    ensure!(
        metadata.member_id == member_id,
        "{} belongs to member {}, not to {member_id}",
        path.display(),
        metadata.member_id
    );
    Ok(MemberMetadata { format_version: FORMAT_VERSION, ..metadata })
}

/// Writes the metadata to a temporary file and renames it, so that a crash never leaves a partial file.
fn write_metadata(disk: &dyn Disk, dir: &Path, metadata: &MemberMetadata) -> anyhow::Result<()> {
    let temporary = dir.join("member.json.tmp");
    if disk.size(&temporary).is_ok() {
        disk.remove(&temporary).with_context(|| format!("removing {}", temporary.display()))?;
    }
    let mut file = disk.create(&temporary).with_context(|| format!("creating {}", temporary.display()))?;
    file.write_all(&serde_json::to_vec(metadata)?).and_then(|()| file.sync()).context("writing member.json")?;
    disk.rename(&temporary, &dir.join(METADATA_FILE)).context("renaming member.json.tmp")?;
    disk.sync_dir(dir).context("syncing the data directory")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::platform::LocalDisk;

    fn open(path: &Path, id: u64, origin: Origin) -> anyhow::Result<DataDirectory> {
        DataDirectory::open(Arc::new(LocalDisk), path, id, origin)
    }

    fn open_error(path: &Path, id: u64, origin: Origin) -> String {
        open(path, id, origin).map(drop).unwrap_err().to_string()
    }

    #[test]
    fn data_dir_is_locked_and_bound_to_one_member() {
        let dir = tempfile::tempdir().unwrap();
        let first = open(dir.path(), 1, Origin::New).unwrap();
        first.raise_standing(Standing::Enrolled).unwrap();
        let error = open_error(dir.path(), 1, Origin::Existing);
        assert!(error.ends_with("is in use by another process"), "{error}");
        drop(first);
        open(dir.path(), 1, Origin::Existing).unwrap();
        let error = open_error(dir.path(), 2, Origin::Existing);
        assert!(error.ends_with("belongs to member 1, not to 2"), "{error}");
    }

    #[test]
    fn founder_needs_new_cluster_until_it_is_confirmed_and_must_drop_it_once_it_is_enrolled() {
        // The standing of the directory, and whether it opens with and without the flag.
        for (standing, with_flag, without_flag) in [
            (None, true, false),
            (Some(Standing::Unconfirmed), true, false),
            (Some(Standing::Confirmed), true, true),
            (Some(Standing::Enrolled), false, true),
        ] {
            for (origin, opens) in [(Origin::NewCluster, with_flag), (Origin::ExistingFounder, without_flag)] {
                let dir = tempfile::tempdir().unwrap();
                if let Some(standing) = standing {
                    open(dir.path(), 1, Origin::New).unwrap().raise_standing(standing).unwrap();
                }
                match open(dir.path(), 1, origin) {
                    Ok(_) => assert!(opens, "{standing:?}, {origin:?}"),
                    Err(error) => {
                        assert!(!opens && error.to_string().contains("--new-cluster"), "{standing:?}: {error}");
                    }
                }
            }
        }
    }

    #[test]
    fn lost_data_and_unknown_format_versions_are_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let error = open_error(dir.path(), 1, Origin::Existing);
        assert!(error.contains("must not come back empty"), "{error}");
        // A start that no peer has confirmed does not make the directory valid.
        drop(open(dir.path(), 1, Origin::New).unwrap());
        assert_eq!(open_error(dir.path(), 1, Origin::Existing), error);
        fs::write(dir.path().join(METADATA_FILE), r#"{"formatVersion": 9, "memberId": 1}"#).unwrap();
        let error = open_error(dir.path(), 1, Origin::Existing);
        assert!(error.contains("has format version 9"), "{error}");
        fs::write(dir.path().join(METADATA_FILE), "{").unwrap();
        assert!(open_error(dir.path(), 1, Origin::New).ends_with("is damaged"));
    }
}
