//! The snapshot directory. Only the newest complete snapshot is used.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use super::file::{Contents, read};
use crate::platform::Disk;

/// The snapshot directory of one member.
#[derive(Clone)]
pub struct SnapshotDirectory {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    /// Numbers the temporary files.
    next: Arc<AtomicU64>,
    /// Held while a snapshot is committed and older ones are removed, because one snapshot may be built while another
    /// is installed.
    commit_lock: Arc<Mutex<()>>,
}

/// A complete snapshot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommittedSnapshot {
    /// The snapshot's file. It is removed when a newer snapshot is committed.
    pub path: PathBuf,
    /// The file's length in bytes.
    pub bytes: u64,
}

impl SnapshotDirectory {
    /// Opens the directory and removes incomplete files that a crash left.
    pub fn open(disk: Arc<dyn Disk>, path: &Path) -> io::Result<Self> {
        disk.create_dir(path)?;
        for file in disk.files(path)? {
            if file.extension().is_some_and(|extension| extension == "tmp") {
                disk.remove(&file)?;
            }
        }
        // A killed predecessor process may have renamed a snapshot without syncing the directory. This process relies
        // on that snapshot, so sync the directory now.
        disk.sync_dir(path)?;
        Ok(Self { disk, path: path.to_owned(), next: Arc::default(), commit_lock: Arc::default() })
    }

    /// Returns the disk that holds the directory.
    #[must_use]
    pub fn disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    /// Reads the newest snapshot, if there is one.
    pub fn newest(&self) -> io::Result<Option<(PathBuf, Contents)>> {
        match self.files()?.pop() {
            None => Ok(None),
            Some(path) => read(self.disk.as_ref(), &path).map(|contents| Some((path, contents))),
        }
    }

    /// Returns an unused path for a new file.
    #[must_use]
    pub fn temporary(&self) -> PathBuf {
        self.path.join(format!("{}.tmp", self.next.fetch_add(1, Ordering::Relaxed)))
    }

    /// Commits a temporary file as the snapshot of the entries up to `index`, and removes older snapshots.
    pub fn commit(&self, temporary: &Path, index: u64) -> io::Result<CommittedSnapshot> {
        let _guard = self.commit_lock.lock();
        let path = self.path.join(format!("{index:020}.snapshot"));
        let bytes = self.disk.size(temporary)?;
        self.disk.rename(temporary, &path)?;
        self.disk.sync_dir(&self.path)?;
        for older in self.files()?.into_iter().filter(|file| *file < path) {
            self.disk.remove(&older)?;
        }
        Ok(CommittedSnapshot { path, bytes })
    }

    fn files(&self) -> io::Result<Vec<PathBuf>> {
        let mut files = self.disk.files(&self.path)?;
        files.retain(|file| file.extension().is_some_and(|extension| extension == "snapshot"));
        Ok(files)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::LocalDisk;

    /// Models a lagging member that installs a snapshot while it is building its own.
    #[test]
    fn concurrent_commits_do_not_remove_each_other() {
        let dir = tempfile::tempdir().unwrap();
        let snapshots = SnapshotDirectory::open(Arc::new(LocalDisk), dir.path()).unwrap();
        std::thread::scope(|scope| {
            for worker in 0..4u64 {
                let snapshots = snapshots.clone();
                scope.spawn(move || {
                    for round in 0..50u64 {
                        let temporary = snapshots.temporary();
                        std::fs::write(&temporary, b"snapshot").unwrap();
                        assert_eq!(snapshots.commit(&temporary, round * 4 + worker).unwrap().bytes, 8);
                    }
                });
            }
        });
        assert!(snapshots.files().unwrap().last().unwrap().ends_with("00000000000000000199.snapshot"));
    }
}
