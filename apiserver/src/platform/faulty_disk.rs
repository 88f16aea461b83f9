//! The local disk with fault injection: it can be made slow or full (`squall_server::faults`).
//!
//! This file also implements the `no-sync` mutant. A mutant is a deliberate bug that a test turns on to prove that its
//! checks detect the bug. With `no-sync`, a sync reports success before the data is on disk.

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use squall_platform::sim::{self, Exit, State};
use squall_platform::time::Instant;
use squall_server::faults::mutants::Mutant;
use squall_server::faults::{FaultMatch, What, process};

use super::disk::{Disk, InPlaceFile, Work, WritableFile};
use super::disk_delay::DiskDelay;
use super::local_disk::LocalDisk;

/// How long the `no-sync` mutant delays the actual write.
const NO_SYNC_DELAY: Duration = Duration::from_secs(1);

/// A [`LocalDisk`] that injects faults.
#[derive(Debug, Clone, Copy)]
pub struct FaultyDisk {
    /// Whether the data need not survive a power loss, so that files are not synced.
    pub is_temporary: bool,
}

struct FaultyFile {
    file: Box<dyn WritableFile>,
    /// Bytes that the mutant `no-sync` has not written yet.
    unwritten: Vec<u8>,
    last_sync: Instant,
    is_temporary: bool,
}

/// Returns the active disk-full fault, if any.
fn disk_full() -> Option<FaultMatch<()>> {
    process().worst(|what| matches!(what, What::Disk(disk) if disk.full).then_some(()))
}

/// Returns the active fault that delays each fsync, if any.
pub(super) fn sync_delay() -> Option<FaultMatch<Duration>> {
    process().worst(|what| match what {
        What::Disk(disk) if disk.sync_delay_ms > 0 => Some(Duration::from_millis(disk.sync_delay_ms)),
        _ => None,
    })
}

impl FaultyDisk {
    fn wrap(self, file: Box<dyn WritableFile>) -> Box<dyn WritableFile> {
        Box::new(FaultyFile { file, unwritten: Vec::new(), last_sync: Instant::now(), is_temporary: self.is_temporary })
    }
}

impl Write for FaultyFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Some(fault) = disk_full() {
            fault.count();
            return Err(io::ErrorKind::StorageFull.into());
        }
        if Mutant::NoSync.is_on() {
            self.unwritten.extend_from_slice(bytes);
            return Ok(bytes.len());
        }
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl WritableFile for FaultyFile {
    fn sync(&mut self) -> io::Result<()> {
        if let Some(slow) = sync_delay() {
            slow.count();
            DiskDelay::add(slow.value);
        }
        if Mutant::NoSync.is_on() {
            if self.last_sync.elapsed() < NO_SYNC_DELAY {
                return Ok(());
            }
            self.last_sync = Instant::now();
            let delayed = std::mem::take(&mut self.unwritten);
            self.file.write_all(&delayed)?;
        }
        if self.is_temporary { Ok(()) } else { self.file.sync() }
    }

    fn reserve(&mut self, len: usize) -> io::Result<()> {
        // Skip preallocation with the mutant. Its delayed bytes are not in the file yet, so the zeros would go to the
        // wrong offset.
        if Mutant::NoSync.is_on() { Ok(()) } else { self.file.reserve(len) }
    }
}

impl Drop for FaultyFile {
    fn drop(&mut self) {
        // A clean shutdown loses nothing, even with a mutant. Destructors also run when a simulated process is killed.
        if sim::current().is_none_or(|process| process.state() != State::Exited(Exit::Killed)) {
            drop(self.file.write_all(&self.unwritten));
        }
    }
}

/// An in-place file, such as the log's record of how much data is durable. The `no-sync` mutant never updates it, so
/// that it does not refer to data that is still delayed.
struct FaultyInPlaceFile(Box<dyn InPlaceFile>);

impl InPlaceFile for FaultyInPlaceFile {
    fn overwrite(&mut self, bytes: &[u8]) -> io::Result<()> {
        if Mutant::NoSync.is_on() { Ok(()) } else { self.0.overwrite(bytes) }
    }
}

impl Disk for FaultyDisk {
    fn create_dir(&self, path: &Path) -> io::Result<()> {
        LocalDisk.create_dir(path)
    }

    fn files(&self, dir: &Path) -> io::Result<Vec<PathBuf>> {
        LocalDisk.files(dir)
    }

    fn size(&self, path: &Path) -> io::Result<u64> {
        LocalDisk.size(path)
    }

    fn read(&self, path: &Path) -> io::Result<Box<dyn Read + Send>> {
        LocalDisk.read(path)
    }

    fn read_at(&self, path: &Path, offset: u64, len: usize) -> io::Result<Vec<u8>> {
        LocalDisk.read_at(path, offset, len)
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn WritableFile>> {
        LocalDisk.create(path).map(|file| self.wrap(file))
    }

    fn append(&self, path: &Path) -> io::Result<Box<dyn WritableFile>> {
        LocalDisk.append(path).map(|file| self.wrap(file))
    }

    fn open_in_place(&self, path: &Path) -> io::Result<Box<dyn InPlaceFile>> {
        Ok(Box::new(FaultyInPlaceFile(LocalDisk.open_in_place(path)?)))
    }

    fn truncate(&self, path: &Path, len: u64) -> io::Result<()> {
        LocalDisk.truncate(path, len)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        LocalDisk.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        LocalDisk.remove(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        LocalDisk.sync_dir(path)
    }

    fn lock(&self, dir: &Path) -> io::Result<Option<Box<dyn Send + Sync>>> {
        LocalDisk.lock(dir)
    }

    fn run(&self, work: Work) -> io::Result<()> {
        LocalDisk.run(work)
    }
}
