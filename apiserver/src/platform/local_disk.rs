//! The [`Disk`] implementation for the local file system.
//!
//! A simulation has no power loss and only one thread. It syncs and preallocates nothing, and runs work in tasks.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::thread;

use rustix::fs::{FlockOperation, OFlags, flock};
use squall_platform::{is_simulated, task};
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use super::disk::{Disk, InPlaceFile, Work, WritableFile};

/// The lowest `nice` priority, so that the thread only uses idle CPU time.
const LOWEST_PRIORITY: i32 = 19;

/// Only the owner may read and write.
const OWNER_ONLY: u32 = 0o600;

/// The local file system.
#[derive(Debug, Clone, Copy, Default)]
pub struct LocalDisk;

struct LocalFile(File);

impl Write for LocalFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

impl WritableFile for LocalFile {
    fn sync(&mut self) -> io::Result<()> {
        if is_simulated() { Ok(()) } else { self.0.sync_data() }
    }

    fn reserve(&mut self, len: usize) -> io::Result<()> {
        if is_simulated() {
            return Ok(());
        }
        let end = self.0.stream_position()?;
        self.0.write_all_at(&vec![0; len], end)
    }
}

impl InPlaceFile for LocalFile {
    fn overwrite(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.write_all_at(bytes, 0)
    }
}

impl Disk for LocalDisk {
    fn create_dir(&self, path: &Path) -> io::Result<()> {
        if let Some(parent) = path.parent().filter(|_| !path.exists()) {
            self.create_dir(parent)?;
            match fs::create_dir(path) {
                // Another process created the directory first. The directory lock decides which process may use it.
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                result => result?,
            }
            self.sync_dir(if parent.as_os_str().is_empty() { Path::new(".") } else { parent })?;
        }
        Ok(())
    }

    fn files(&self, dir: &Path) -> io::Result<Vec<PathBuf>> {
        let mut files: Vec<PathBuf> =
            fs::read_dir(dir)?.map(|entry| entry.map(|entry| entry.path())).collect::<Result<_, _>>()?;
        files.sort();
        Ok(files)
    }

    fn size(&self, path: &Path) -> io::Result<u64> {
        Ok(fs::metadata(path)?.len())
    }

    fn read(&self, path: &Path) -> io::Result<Box<dyn Read + Send>> {
        Ok(Box::new(File::open(path)?))
    }

    fn read_at(&self, path: &Path, offset: u64, len: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; len];
        File::open(path)?.read_exact_at(&mut bytes, offset)?;
        Ok(bytes)
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn WritableFile>> {
        // Only the owner may read the file, because logs and snapshots contain Secrets.
        let file = OpenOptions::new().write(true).create_new(true).mode(OWNER_ONLY).open(path)?;
        Ok(Box::new(LocalFile(file)))
    }

    fn append(&self, path: &Path) -> io::Result<Box<dyn WritableFile>> {
        let mut file = OpenOptions::new().write(true).open(path)?;
        file.seek(SeekFrom::End(0))?;
        Ok(Box::new(LocalFile(file)))
    }

    fn open_in_place(&self, path: &Path) -> io::Result<Box<dyn InPlaceFile>> {
        let file = OpenOptions::new().write(true).create(true).truncate(false).mode(OWNER_ONLY).open(path)?;
        Ok(Box::new(LocalFile(file)))
    }

    fn truncate(&self, path: &Path, len: u64) -> io::Result<()> {
        let file = OpenOptions::new().write(true).open(path)?;
        file.set_len(len)?;
        if is_simulated() { Ok(()) } else { file.sync_all() }
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        if is_simulated() { Ok(()) } else { File::open(path)?.sync_all() }
    }

    fn lock(&self, dir: &Path) -> io::Result<Option<Box<dyn Send + Sync>>> {
        // Do not follow a symlink, and do not block on a FIFO.
        let flags = i32::try_from((OFlags::NOFOLLOW | OFlags::NONBLOCK).bits()).map_err(io::Error::other)?;
        let lock = dir.join("lock");
        let file = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .mode(OWNER_ONLY)
            .custom_flags(flags)
            .open(lock)?;
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) if is_simulated() => Ok(Some(Box::new(hold_in_task(file)))),
            Ok(()) => Ok(Some(Box::new(file))),
            Err(rustix::io::Errno::WOULDBLOCK) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    #[expect(clippy::disallowed_methods, reason = "only a real process starts threads")]
    fn run(&self, work: Work) -> io::Result<()> {
        match work {
            Work::Log(writer) if is_simulated() => drop(task::spawn(writer)),
            Work::Background(work) if is_simulated() => drop(task::spawn_blocking(work)),
            Work::Log(writer) => {
                let runtime = Handle::current();
                thread::Builder::new().name("raft-log".to_owned()).spawn(move || runtime.block_on(writer))?;
            }
            Work::Foreground(work) => drop(task::spawn_blocking(work)),
            Work::Background(work) => {
                thread::Builder::new().name("background".to_owned()).spawn(move || {
                    if let Err(error) = rustix::process::setpriority_process(None, LOWEST_PRIORITY) {
                        tracing::debug!(%error, "background work runs at normal priority");
                    }
                    work();
                })?;
            }
        }
        Ok(())
    }
}

/// Keeps a file open until the returned value is dropped or the simulated process exits. Like the kernel, this closes
/// the file even if the process has leaked the value.
fn hold_in_task(file: File) -> oneshot::Sender<()> {
    let (guard, dropped) = oneshot::channel();
    task::spawn(async move {
        dropped.await.ok();
        drop(file);
    });
    guard
}
