//! The disk interface: files, durability, and where blocking disk work runs.

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use futures_util::future::BoxFuture;
use tokio::sync::oneshot;

use super::disk_delay::DiskDelay;

/// Storage for the Raft log and the snapshots. File data is durable once the file is synced. The creation, renaming or
/// removal of a file is durable once its directory is synced.
pub trait Disk: Send + Sync + 'static {
    /// Creates a directory and its parents durably. Does nothing if it exists.
    fn create_dir(&self, path: &Path) -> io::Result<()>;
    /// Lists the contents of a directory, sorted by name.
    fn files(&self, dir: &Path) -> io::Result<Vec<PathBuf>>;
    /// Returns the length of a file in bytes.
    fn size(&self, path: &Path) -> io::Result<u64>;
    /// Opens a file for reading.
    fn read(&self, path: &Path) -> io::Result<Box<dyn Read + Send>>;
    /// Reads exactly `len` bytes of a file from an offset.
    fn read_at(&self, path: &Path, offset: u64, len: usize) -> io::Result<Vec<u8>>;
    /// Creates a file. Fails if the file already exists.
    fn create(&self, path: &Path) -> io::Result<Box<dyn WritableFile>>;
    /// Opens a file for appending.
    fn append(&self, path: &Path) -> io::Result<Box<dyn WritableFile>>;
    /// Opens an [`InPlaceFile`], or creates an empty one.
    fn open_in_place(&self, path: &Path) -> io::Result<Box<dyn InPlaceFile>>;
    /// Truncates a file to this length, durably.
    fn truncate(&self, path: &Path, len: u64) -> io::Result<()>;
    /// Renames a file. Replaces the file at `to`, if there is one.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file.
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Syncs a directory, which makes the creation, renaming and removal of its files durable.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;
    /// Locks a directory until the returned value is dropped. Returns `None` if another process holds the lock.
    fn lock(&self, dir: &Path) -> io::Result<Option<Box<dyn Send + Sync>>>;
    /// Runs blocking disk work on another thread, so that it does not block the threads that serve requests.
    fn run(&self, work: Work) -> io::Result<()>;
}

/// A file that is open for writing.
pub trait WritableFile: Write + Send {
    /// Makes all written data durable.
    fn sync(&mut self) -> io::Result<()>;

    /// Preallocates `len` zero bytes after the written data. Later writes overwrite them.
    fn reserve(&mut self, len: usize) -> io::Result<()>;
}

/// A small file that is overwritten in place.
pub trait InPlaceFile: Send {
    /// Overwrites the contents without syncing. The new contents survive a process crash, but not necessarily a power
    /// loss.
    fn overwrite(&mut self, bytes: &[u8]) -> io::Result<()>;
}

/// Blocking disk work, by priority.
pub enum Work {
    /// The log writer, on which all writes wait. It runs until the log is closed.
    Log(BoxFuture<'static, ()>),
    /// Work whose result a caller waits for.
    Foreground(Box<dyn FnOnce() + Send>),
    /// Work that no caller waits for. It runs at the lowest priority.
    Background(Box<dyn FnOnce() + Send>),
}

/// Reads a whole file.
pub fn read_all(disk: &dyn Disk, path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(usize::try_from(disk.size(path)?).unwrap_or(0));
    disk.read(path)?.read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Runs work and waits for its result.
pub async fn run_blocking<T: Send + 'static>(
    disk: &dyn Disk,
    kind: impl FnOnce(Box<dyn FnOnce() + Send>) -> Work,
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let (done, result) = oneshot::channel();
    // The caller may have stopped waiting.
    disk.run(kind(Box::new(move || drop(done.send((work(), DiskDelay::take()))))))?;
    let (result, delay) = result.await.map_err(io::Error::other)?;
    delay.wait().await;
    result
}
