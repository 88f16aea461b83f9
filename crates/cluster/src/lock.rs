//! The lock of a cluster directory. A launcher holds it while it starts or stops members.

use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use rustix::fs::{FlockOperation, flock};

use crate::guard::open_lock;
use crate::process::wait_a_moment;
use crate::programs::own_name;

/// The lock file in a cluster directory.
pub const LOCK: &str = "lock";
/// The maximum wait for the lock. It is longer than stopping all members takes, but adding an API server with much data
/// may take longer.
const PATIENCE: Duration = Duration::from_secs(20);

/// The lock, which is held until this value is dropped.
#[derive(Debug)]
pub struct FolderLock {
    _file: File,
}

impl FolderLock {
    /// Waits until the lock is free, and takes it.
    pub fn take(folder: &Path) -> anyhow::Result<Self> {
        let path = folder.join(LOCK);
        let start = Instant::now();
        while start.elapsed() < PATIENCE {
            let file = open(&path).with_context(|| format!("opening {}", path.display()))?;
            match flock(&file, FlockOperation::NonBlockingLockExclusive) {
                // The previous holder may have removed the cluster, including this file. A lock on a deleted file is
                // meaningless.
                Ok(()) if file.metadata().is_ok_and(|data| data.nlink() > 0) => return Ok(Self { _file: file }),
                Ok(()) | Err(rustix::io::Errno::WOULDBLOCK) => wait_a_moment(),
                Err(error) => return Err(error).with_context(|| format!("locking {}", path.display())),
            }
        }
        bail!(
            "another {} has been starting or stopping members in {} for {PATIENCE:?}; try again when it has finished",
            own_name(),
            folder.display()
        )
    }
}

/// Opens the lock file, even if the disk has become read-only, because it must still be possible to stop the cluster.
fn open(path: &Path) -> std::io::Result<File> {
    match open_lock(path) {
        Err(error) if error.kind() == ErrorKind::ReadOnlyFilesystem => File::open(path),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_second_waits_for_the_first() {
        let folder = tempfile::tempdir().unwrap();
        let first = FolderLock::take(folder.path()).unwrap();
        let path = folder.path().to_owned();
        let second = std::thread::spawn(move || FolderLock::take(&path).map(drop));
        wait_a_moment();
        assert!(!second.is_finished());
        drop(first);
        second.join().unwrap().unwrap();
    }

    #[test]
    fn the_lock_of_a_removed_folder_counts_for_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let first = FolderLock::take(folder.path()).unwrap();
        let path = folder.path().to_owned();
        let second = std::thread::spawn(move || FolderLock::take(&path));
        wait_a_moment();
        std::fs::remove_file(folder.path().join(LOCK)).unwrap();
        drop(first);
        let second = second.join().unwrap().unwrap();
        assert!(folder.path().join(LOCK).exists(), "the lock file was recreated");
        drop(second);
    }
}
