//! File locks between threads and processes. The kernel releases the locks of a process that dies.

use std::fs::{File, TryLockError};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::error::{FileResult, Result};
use crate::paths::lstat;
use crate::progress::{Progress, ProgressCallback};

/// A lock that is held until it is dropped.
#[derive(Debug)]
pub struct Lock(File);

impl Lock {
    /// Waits for an exclusive lock. Creates the file if necessary.
    pub fn exclusive(path: &Path, progress: ProgressCallback) -> Result<Self> {
        if let Some(lock) = Self::try_exclusive(path)? {
            return Ok(lock);
        }
        progress(Progress::Waiting);
        let file = create(path)?;
        file.lock().at("locking", path)?;
        Ok(Self(file))
    }

    /// Returns `None` if the file is locked. Creates the file if necessary.
    pub fn try_exclusive(path: &Path) -> Result<Option<Self>> {
        let file = create(path)?;
        match file.try_lock() {
            Ok(()) => Ok(Some(Self(file))),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error).at("locking", path),
        }
    }

    /// Waits for a shared lock. Returns `None` if the file does not exist, or was removed during the wait.
    pub fn shared(path: &Path) -> Result<Option<Self>> {
        let Some(file) = File::open(path).optional_at("opening", path)? else { return Ok(None) };
        file.lock_shared().at("locking", path)?;
        let inode = file.metadata().at("reading", path)?.ino();
        Ok(lstat(path)?.is_some_and(|status| status.ino() == inode).then_some(Self(file)))
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        // A child process that is starting has a copy of the descriptor, which would hold the lock a little longer. That
        // delay is the only consequence of a failure here.
        drop(self.0.unlock());
    }
}

fn create(path: &Path) -> Result<File> {
    File::options().append(true).create(true).open(path).at("opening", path)
}
