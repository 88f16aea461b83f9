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
#[derive(Debug, Clone, Copy, Default)]
pub struct FaultyDisk(LocalDisk);

struct FaultyFile {
    file: Box<dyn WritableFile>,
    /// Bytes that the mutant `no-sync` has not written yet.
    unwritten: Vec<u8>,
    last_sync: Instant,
}

/// Returns the active disk-full fault, if any.
fn disk_full() -> Option<FaultMatch<()>> {
    process().worst(|what| matches!(what, What::Disk(disk) if disk.full).then_some(()))
}

/// Returns the active fault that delays each fsync, if any.
fn sync_delay() -> Option<FaultMatch<Duration>> {
    process().worst(|what| match what {
        What::Disk(disk) if disk.sync_delay_ms > 0 => Some(Duration::from_millis(disk.sync_delay_ms)),
        _ => None,
    })
}

impl FaultyFile {
    fn wrap(file: Box<dyn WritableFile>) -> Box<dyn WritableFile> {
        Box::new(Self { file, unwritten: Vec::new(), last_sync: Instant::now() })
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
        self.file.sync()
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
        self.0.create_dir(path)
    }

    fn files(&self, dir: &Path) -> io::Result<Vec<PathBuf>> {
        self.0.files(dir)
    }

    fn size(&self, path: &Path) -> io::Result<u64> {
        self.0.size(path)
    }

    fn read(&self, path: &Path) -> io::Result<Box<dyn Read + Send>> {
        self.0.read(path)
    }

    fn read_at(&self, path: &Path, offset: u64, len: usize) -> io::Result<Vec<u8>> {
        self.0.read_at(path, offset, len)
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn WritableFile>> {
        self.0.create(path).map(FaultyFile::wrap)
    }

    fn append(&self, path: &Path) -> io::Result<Box<dyn WritableFile>> {
        self.0.append(path).map(FaultyFile::wrap)
    }

    fn open_in_place(&self, path: &Path) -> io::Result<Box<dyn InPlaceFile>> {
        Ok(Box::new(FaultyInPlaceFile(self.0.open_in_place(path)?)))
    }

    fn truncate(&self, path: &Path, len: u64) -> io::Result<()> {
        self.0.truncate(path, len)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.0.remove(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.0.sync_dir(path)
    }

    fn lock(&self, dir: &Path) -> io::Result<Option<Box<dyn Send + Sync>>> {
        self.0.lock(dir)
    }

    fn run(&self, work: Work) -> io::Result<()> {
        self.0.run(work)
    }
}
