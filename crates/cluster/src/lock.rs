//! The lock of a cluster directory. A process holds it while it starts or stops the cluster's processes.

#![expect(clippy::disallowed_methods, reason = "a simulation never waits for the lock")]

use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use rustix::fs::{FlockOperation, flock};

use crate::guard::open_lock;
use crate::process::poll_sleep;
use crate::programs::own_name;

/// The lock file in a cluster directory.
pub const LOCK: &str = "lock";
/// The maximum wait for the lock. This is enough for another holder to stop the whole cluster. It may not be enough if
/// the holder is adding an API server to a cluster with a lot of data.
const LOCK_TIMEOUT: Duration = Duration::from_secs(20);

/// The lock, which is held until this value is dropped.
#[derive(Debug)]
pub struct DirLock {
    /// `None` in a simulation, whose directory no other process uses.
    file: Option<File>,
}

impl DirLock {
    /// Waits until the lock is free, and takes it.
    pub fn acquire(dir: &Path) -> anyhow::Result<Self> {
        if squall_platform::is_simulated() {
            return Ok(Self { file: None });
        }
        let path = dir.join(LOCK);
        let start = Instant::now();
        while start.elapsed() < LOCK_TIMEOUT {
            let file = open(&path).with_context(|| format!("opening {}", path.display()))?;
            match flock(&file, FlockOperation::NonBlockingLockExclusive) {
                // The previous holder may have removed the cluster, including this file. A lock on a deleted file is
                // meaningless.
                Ok(()) if file.metadata().is_ok_and(|data| data.nlink() > 0) => return Ok(Self { file: Some(file) }),
                Ok(()) | Err(rustix::io::Errno::WOULDBLOCK) => poll_sleep(),
                Err(error) => return Err(error).with_context(|| format!("locking {}", path.display())),
            }
        }
        bail!(
            "another {} has been starting or stopping members in {} for {LOCK_TIMEOUT:?}; try again when it has \
             finished",
            own_name(),
            dir.display()
        )
    }

    /// Returns an input for a child process, which then holds the lock too.
    pub fn share(&self) -> std::io::Result<Stdio> {
        self.file.as_ref().map_or(Ok(Stdio::null()), |file| file.try_clone().map(Stdio::from))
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
    fn second_launcher_waits_for_lock() {
        let dir = tempfile::tempdir().unwrap();
        let first = DirLock::acquire(dir.path()).unwrap();
        let path = dir.path().to_owned();
        let second = std::thread::spawn(move || DirLock::acquire(&path).map(drop));
        poll_sleep();
        assert!(!second.is_finished());
        drop(first);
        second.join().unwrap().unwrap();
    }

    #[test]
    fn lock_file_is_recreated_after_removal() {
        let dir = tempfile::tempdir().unwrap();
        let first = DirLock::acquire(dir.path()).unwrap();
        let path = dir.path().to_owned();
        let second = std::thread::spawn(move || DirLock::acquire(&path));
        poll_sleep();
        std::fs::remove_file(dir.path().join(LOCK)).unwrap();
        drop(first);
        let second = second.join().unwrap().unwrap();
        assert!(dir.path().join(LOCK).exists(), "the lock file was recreated");
        drop(second);
    }
}
