//! Gives a copy of a process its own files. Without that, it would write to the files of the original.

use std::collections::HashMap;
use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::fd::{BorrowedFd, RawFd};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags, SeekFrom};
use rustix::io::FdFlags;

/// The directory that lists the open descriptors of this process.
const DESCRIPTORS: &str = if cfg!(target_os = "linux") { "/proc/self/fd" } else { "/dev/fd" };

/// The contents of a directory, and the descriptors through which this process uses them.
#[derive(Debug)]
pub struct Snapshot {
    /// Each directory comes before its contents.
    entries: Vec<Entry>,
    open_files: Vec<OpenFile>,
}

#[derive(Debug)]
struct Entry {
    /// Relative to the directory of the snapshot.
    path: PathBuf,
    mode: u32,
    content: Content,
}

#[derive(Debug)]
enum Content {
    Directory,
    File(Vec<u8>),
    Link(PathBuf),
}

#[derive(Debug)]
struct OpenFile {
    descriptor: RawFd,
    path: PathBuf,
    flags: OFlags,
    offset: u64,
}

/// The path of each entry, by its device and inode.
type Paths = HashMap<(u64, u64), PathBuf>;

impl Snapshot {
    /// Reads everything below `directory` into memory.
    ///
    /// # Errors
    /// If an entry cannot be read, or is neither a file, a directory nor a symbolic link.
    ///
    /// # Safety
    /// No other thread may open or close a file during the call.
    pub unsafe fn take(directory: &Path) -> io::Result<Self> {
        let (mut entries, mut paths) = (Vec::new(), Paths::new());
        let mut pending = vec![PathBuf::new()];
        while let Some(parent) = pending.pop() {
            for entry in fs::read_dir(directory.join(&parent))? {
                let entry = entry?;
                let (path, metadata) = (parent.join(entry.file_name()), entry.metadata()?);
                let content = match metadata.file_type() {
                    kind if kind.is_dir() => Content::Directory,
                    kind if kind.is_file() => Content::File(fs::read(entry.path())?),
                    kind if kind.is_symlink() => Content::Link(fs::read_link(entry.path())?),
                    _ => return Err(io::Error::other(format!("{} cannot be copied", entry.path().display()))),
                };
                pending.extend(metadata.is_dir().then(|| path.clone()));
                paths.insert((metadata.dev(), metadata.ino()), path.clone());
                entries.push(Entry { path, mode: metadata.mode(), content });
            }
        }
        // SAFETY: the caller guarantees the same condition.
        Ok(Self { entries, open_files: unsafe { open_files(&paths) }? })
    }

    /// Writes the entries into `directory`, and makes each descriptor refer to the new file at its former offset. An
    /// entry that `directory` already has is kept. File locks are not carried over.
    ///
    /// # Errors
    /// If an entry cannot be created or opened.
    ///
    /// # Safety
    /// Each file of the snapshot that was open during [`Self::take`] must still be open.
    pub unsafe fn restore(&self, directory: &Path) -> io::Result<()> {
        for Entry { path, mode, content } in &self.entries {
            let path = directory.join(path);
            let created = match content {
                Content::Directory => DirBuilder::new().mode(*mode).create(&path),
                Content::Link(target) => symlink(target, &path),
                Content::File(bytes) => {
                    let file = OpenOptions::new().write(true).create_new(true).mode(*mode).open(&path);
                    file.and_then(|mut file| file.write_all(bytes))
                }
            };
            created.or_else(|error| if error.kind() == ErrorKind::AlreadyExists { Ok(()) } else { Err(error) })?;
        }
        for OpenFile { descriptor, path, flags, offset } in &self.open_files {
            let file = rustix::fs::open(directory.join(path), *flags, Mode::empty())?;
            rustix::fs::seek(&file, SeekFrom::Start(*offset))?;
            // SAFETY: the descriptor still refers to the original of this file.
            unsafe { crate::redirect(file, *descriptor) }?;
            // SAFETY: as above. The replacement has cleared the flag that keeps the file from child processes.
            rustix::io::fcntl_setfd(unsafe { BorrowedFd::borrow_raw(*descriptor) }, FdFlags::CLOEXEC)?;
        }
        Ok(())
    }
}

/// Returns the descriptors of this process that refer to one of `paths`.
///
/// # Safety
/// See [`Snapshot::take`].
unsafe fn open_files(paths: &Paths) -> io::Result<Vec<OpenFile>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(DESCRIPTORS)? {
        let entry = entry?;
        let Some(descriptor) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else { continue };
        // SAFETY: the descriptor is open, and no thread closes a file during `Snapshot::take`.
        let file = unsafe { BorrowedFd::borrow_raw(descriptor) };
        // Ask the descriptor itself, because on macOS its entry in `/dev/fd` belongs to another device.
        let Ok(stat) = rustix::fs::fstat(file) else { continue };
        let Some(path) = paths.get(&(stat.st_dev as _, stat.st_ino)).cloned() else { continue };
        let flags = rustix::fs::fcntl_getfl(file)? & (OFlags::ACCMODE | OFlags::APPEND);
        files.push(OpenFile { descriptor, path, flags, offset: rustix::fs::tell(file)? });
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use std::io::Seek;

    use super::*;

    #[test]
    fn open_files_continue_in_the_new_directory() {
        let (old, new) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        fs::create_dir(old.path().join("logs")).unwrap();
        let mut appended = OpenOptions::new().append(true).create(true).open(old.path().join("logs/a")).unwrap();
        let mut overwritten = fs::File::create(old.path().join("b")).unwrap();
        appended.write_all(b"one ").unwrap();
        overwritten.write_all(b"abcd").unwrap();
        overwritten.seek(io::SeekFrom::Start(1)).unwrap();
        symlink("b", old.path().join("link")).unwrap();
        fs::write(old.path().join("kept"), "old").unwrap();
        fs::write(new.path().join("kept"), "new").unwrap();

        // SAFETY: no other test runs in this process, and both files stay open.
        unsafe { Snapshot::take(old.path()).unwrap().restore(new.path()).unwrap() };
        appended.write_all(b"two").unwrap();
        overwritten.write_all(b"X").unwrap();

        let texts = |root: &Path| ["logs/a", "link", "kept"].map(|name| fs::read_to_string(root.join(name)).unwrap());
        assert_eq!(texts(old.path()), ["one ", "abcd", "old"]);
        assert_eq!(texts(new.path()), ["one two", "aXcd", "new"]);
        assert_eq!(rustix::io::fcntl_getfd(&appended), Ok(FdFlags::CLOEXEC));
    }
}
