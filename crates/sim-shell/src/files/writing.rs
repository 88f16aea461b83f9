//! The operations that modify files and directories in a simulated container.
//!
//! The content of a file is unknown if a command that is not simulated would have written it. A mode bit on the file
//! records this.

use std::fs::{File, Permissions};
use std::io::Write;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::fs::OFlags;
use rustix::io::Errno;
use squall_platform::time;

use super::error::FileError;
use super::host::HostDir;
use super::reading::UNKNOWN_CONTENT_BIT;
use super::space::used;
use super::tree::{Files, Location, View};
use super::walk::{LastLink, LookupResult, MAX_DEPTH, Resolved};
use crate::value::bytes_of;

/// How an existing file is opened for writing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteMode {
    /// Truncate the file.
    Replace,
    /// Append to the file.
    Append,
}

/// A file that is being written.
pub struct FileWriter {
    file: File,
    files: Files,
    mount: Option<usize>,
    has_failed: AtomicBool,
}

impl FileWriter {
    /// Appends `text`. If there is no space, the text is dropped and `has_failed` returns true.
    pub fn print(&self, text: &str) {
        let bytes = bytes_of(text);
        let count = u64::try_from(bytes.len()).unwrap_or(u64::MAX);
        let done = self.files.reserve(self.mount, count, 0).map_err(FileError::from);
        if done.and_then(|()| Ok((&self.file).write_all(&bytes)?)).is_err() {
            self.has_failed.store(true, Ordering::Relaxed);
        }
    }

    /// Records that the real content of the file is unknown, because an unsimulated command would have written to it.
    pub(crate) fn mark_unknown(&self) {
        self.set_mode(|mode| mode | UNKNOWN_CONTENT_BIT);
    }

    /// Returns whether a write failed, for example for lack of space.
    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
    }

    fn set_mode(&self, change: impl Fn(u32) -> u32) {
        if let Ok(data) = self.file.metadata()
            && change(data.mode()) != data.mode()
        {
            // Ignore errors. The file then stays marked as known or unknown, as it was before.
            drop(self.file.set_permissions(Permissions::from_mode(change(data.mode()) & 0o7777)));
        }
    }
}

impl View<'_> {
    /// Opens a file for writing, creating it if necessary.
    pub fn write(&self, path: &str, write_mode: WriteMode) -> Result<FileWriter, FileError> {
        let found = self.find(path, LastLink::Follow)?;
        if matches!(found.entry, LookupResult::Directory(_)) {
            return Err(Errno::ISDIR.into());
        }
        let mount = self.prepare_write(&found, !matches!(found.entry, LookupResult::File))?;
        let (dir, name) = self.host_entry(&found)?;
        let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::APPEND;
        let file = dir.file(&name, if write_mode == WriteMode::Replace { flags | OFlags::TRUNC } else { flags })?;
        if !file.metadata()?.is_file() {
            return Err(Errno::INVAL.into());
        }
        let written = FileWriter { file, files: self.files.clone(), mount, has_failed: AtomicBool::new(false) };
        match (write_mode, &found.entry) {
            (WriteMode::Replace, _) => written.set_mode(|mode| mode & !UNKNOWN_CONTENT_BIT),
            // In a real container the file may already exist, so its full content is unknown.
            (WriteMode::Append, LookupResult::Unknown(_)) => written.mark_unknown(),
            (WriteMode::Append, _) => {}
        }
        Ok(written)
    }

    /// Checks that a path is writable and reserves an inode if `is_new`. Returns the index of its mount.
    fn prepare_write(&self, found: &Resolved<Location>, is_new: bool) -> Result<Option<usize>, FileError> {
        let mount = self.mount(found);
        self.files.check_writable(mount)?;
        self.files.reserve(mount, 0, u64::from(is_new))?;
        Ok(mount)
    }

    /// Updates the modification time of a file, creating it if necessary.
    pub(crate) fn touch(&self, path: &str) -> Result<(), FileError> {
        if matches!(self.find(path, LastLink::Follow)?.entry, LookupResult::Directory(_)) {
            return Ok(());
        }
        Ok(self.write(path, WriteMode::Append)?.file.set_modified(time::system_time())?)
    }

    /// Creates a directory.
    pub(crate) fn make_dir(&self, path: &str) -> Result<(), FileError> {
        let found = self.find(path, LastLink::NoFollow)?;
        if !matches!(found.entry, LookupResult::Missing | LookupResult::Unknown(_)) {
            return Err(Errno::EXIST.into());
        }
        self.prepare_write(&found, true)?;
        let (dir, name) = self.host_entry(&found)?;
        Ok(dir.create_dir(&name)?)
    }

    /// Creates a symbolic link.
    pub(crate) fn make_link(&self, path: &str, target: &str) -> Result<(), FileError> {
        let found = self.find(path, LastLink::NoFollow)?;
        if !matches!(found.entry, LookupResult::Missing | LookupResult::Unknown(_)) {
            return Err(Errno::EXIST.into());
        }
        self.prepare_write(&found, true)?;
        let (dir, name) = self.host_entry(&found)?;
        Ok(dir.make_link(&name, target)?)
    }

    /// Removes a file, a symbolic link or an empty directory.
    pub fn remove(&self, path: &str) -> Result<(), FileError> {
        let found = self.find(path, LastLink::NoFollow)?;
        match &found.entry {
            LookupResult::Missing => return Err(Errno::NOENT.into()),
            LookupResult::Unknown(_) => return Err(FileError::Unknown),
            LookupResult::File | LookupResult::Directory(_) | LookupResult::Link(_) => {}
        }
        self.prepare_write(&found, false)?;
        let Some(dir) = self.host_parent(&found) else { return Err(Errno::BUSY.into()) };
        let is_dir = matches!(found.entry, LookupResult::Directory(_));
        Ok(if is_dir { dir.remove_dir(&found.name) } else { dir.remove_file(&found.name) }?)
    }

    /// Returns the host directory that contains an entry, or `None` if the entry is a mount point or part of the image.
    fn host_parent(&self, found: &Resolved<Location>) -> Option<HostDir> {
        let dir = found.dir.host_dir.clone()?;
        (self.mount(found) == found.dir.mount && dir.stat(&found.name).is_ok()).then_some(dir)
    }

    /// Renames `path` to `new`, which must not be a directory.
    pub fn rename(&self, path: &str, new: &str) -> Result<(), FileError> {
        let from = self.find(path, LastLink::NoFollow)?;
        let to = self.find(new, LastLink::NoFollow)?;
        match &from.entry {
            LookupResult::Missing => return Err(Errno::NOENT.into()),
            LookupResult::Unknown(_) => return Err(FileError::Unknown),
            LookupResult::File | LookupResult::Directory(_) | LookupResult::Link(_) => {}
        }
        let old = self.prepare_write(&from, false)?;
        let Some(dir) = self.host_parent(&from) else { return Err(Errno::BUSY.into()) };
        if self.prepare_write(&to, false)? != old {
            return Err(Errno::XDEV.into());
        }
        if let LookupResult::Directory(Location { host_dir: Some(real), .. }) = &from.entry {
            let above = to.dir.path.matches('/').count();
            if used(real).depth.saturating_add(above) >= MAX_DEPTH {
                return Err(Errno::NAMETOOLONG.into());
            }
        }
        let target = self.files.ensure_host_dir(&to.dir)?;
        Ok(dir.rename(&from.name, &target, &to.name)?)
    }

    /// Sets the permissions of a file. The permissions of directories are left unchanged.
    pub(crate) fn set_mode(&self, path: &str, mode: u32) -> Result<(), FileError> {
        let found = self.find(path, LastLink::Follow)?;
        match &found.entry {
            LookupResult::Missing => return Err(Errno::NOENT.into()),
            LookupResult::Unknown(_) => return Err(FileError::Unknown),
            LookupResult::File | LookupResult::Directory(_) | LookupResult::Link(_) => {}
        }
        self.prepare_write(&found, false)?;
        if matches!(found.entry, LookupResult::File) {
            let (dir, name) = self.host_entry(&found)?;
            let file = dir.file(&name, OFlags::RDONLY)?;
            let unknown_content_bit = file.metadata()?.mode() & UNKNOWN_CONTENT_BIT;
            // Keep the file readable: root can read everything in a container, but this process may not be root.
            file.set_permissions(Permissions::from_mode((mode & 0o777) | 0o400 | unknown_content_bit))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;
    use crate::files::ImageContents;
    use crate::value::{Provenance, Value};
    use crate::volumes::bundle::{Bundle, FilledBy, Mount};
    use crate::volumes::paths::DataPaths;

    struct TempHome(PathBuf);

    impl Drop for TempHome {
        fn drop(&mut self) {
            std::fs::remove_dir_all(&self.0).unwrap();
        }
    }

    /// Creates a container with a writable and a read-only volume, in a temporary directory.
    fn container() -> (TempHome, Files) {
        let home = std::env::temp_dir().join(format!("squall-{}", uuid::Uuid::new_v4()));
        let paths = DataPaths::within(&home);
        let mount = |at: &str, dir: &str, inside: &str, is_read_only| Mount {
            bytes: None,
            is_file: false,
            at: at.to_owned(),
            dir: dir.to_owned(),
            sub_path: inside.to_owned(),
            is_read_only,
            filled_by: FilledBy::Containers,
            is_in_memory: false,
        };
        let mounts = vec![
            mount("/data", "data", "", false),
            mount("/etc/config", "config", "part", true),
            mount("/part", "data", "new/part", false),
        ];
        Bundle { mounts, ..Bundle::default() }.write(&paths.bundle("u", "c")).unwrap();
        std::fs::create_dir_all(home.join("config/part")).unwrap();
        std::fs::write(home.join("config/part/key"), "value").unwrap();
        std::fs::write(home.join("secret"), "of the machine").unwrap();
        (TempHome(home), Files::new(paths, "u", "c", "id", ImageContents::SystemFiles))
    }

    fn os_error(errno: Errno) -> FileError {
        FileError::Os(errno)
    }

    fn print(view: View<'_>, path: &str, write_mode: WriteMode, text: &str) -> Result<bool, FileError> {
        let file = view.write(path, write_mode)?;
        file.print(text);
        Ok(!file.has_failed())
    }

    #[test]
    fn container_sees_volumes_and_private_files() {
        let (home, files) = container();
        let view = files.seen_from("");
        assert_eq!(view.read("/etc/config/key").unwrap().text, "value");
        assert_eq!(print(view, "/data/a", WriteMode::Replace, "1"), Ok(true));
        assert_eq!(print(view, "/data/a", WriteMode::Append, "2"), Ok(true));
        assert_eq!(std::fs::read_to_string(home.0.join("data/a")).unwrap(), "12");
        assert_eq!(print(view, "/tmp/own", WriteMode::Replace, "x"), Ok(true));
        assert!(home.0.join("pods/u/containers/id/tmp/own").exists());
        for (path, problem) in [
            ("/data/none", os_error(Errno::NOENT)),
            ("/srv/x", os_error(Errno::NOENT)),
            ("/data", os_error(Errno::ISDIR)),
            ("/data/a/b", os_error(Errno::NOTDIR)),
            ("/etc/passwd", FileError::Unknown),
        ] {
            assert_eq!(view.read(path), Err(problem), "{path}");
        }
        assert_eq!(print(view, "/etc/config/key", WriteMode::Append, ""), Err(os_error(Errno::ROFS)));
        assert_eq!(print(view, "/etc/config/new", WriteMode::Replace, ""), Err(os_error(Errno::ROFS)));
        assert_eq!(print(view, "/none/x", WriteMode::Replace, ""), Err(os_error(Errno::NOENT)));
        assert_eq!(view.remove("/data"), Err(os_error(Errno::BUSY)));
        assert_eq!(view.rename("/tmp/own", "/data/b"), Err(os_error(Errno::XDEV)));
        assert_eq!(view.rename("/tmp/own", "/tmp/other"), Ok(()));
        assert_eq!((view.remove("/tmp/other"), view.remove("/tmp/other")), (Ok(()), Err(os_error(Errno::NOENT))));
        let all = view.names("/").unwrap();
        assert!(all.names.contains("data") && all.names.contains("tmp") && all.provenance == Provenance::Simulated);
        assert_eq!(view.names("/data").unwrap().names.into_iter().collect::<Vec<_>>(), ["a", "new"]);
        assert_eq!(print(view, "/data/new/part/b", WriteMode::Replace, "3"), Ok(true), "the subPath directory exists");
        assert_eq!(view.read("/part/b").unwrap().text, "3");
        drop(files);
        assert!(!home.0.join("pods/u/containers/id").exists() && home.0.join("data/a").exists());
    }

    #[test]
    fn links_and_paths_cannot_escape_container() {
        let (home, files) = container();
        let view = files.seen_from("/data");
        let outside = format!("{}/secret", home.0.display());
        for (index, target) in
            ["../secret", "../../secret", outside.as_str(), "/proc/self/root", "/../../"].iter().enumerate()
        {
            let link = format!("/data/link{index}");
            assert_eq!(view.make_link(&link, target), Ok(()));
            for path in [link.clone(), format!("{link}/secret"), format!("{link}/../secret"), format!("../..{outside}")]
            {
                let text = view.read(&path).map(|value| value.text);
                assert_ne!(text, Ok("of the machine".to_owned()), "{path} to {target}");
                print(view, &path, WriteMode::Append, "broken").ok();
                view.remove(&path).ok();
            }
        }
        assert_eq!(std::fs::read_to_string(home.0.join("secret")).unwrap(), "of the machine");
        // Even a link that another process creates on the host cannot escape.
        std::os::unix::fs::symlink(&home.0, home.0.join("data/later")).unwrap();
        assert!(view.read("later/secret").is_err());
    }

    #[test]
    fn writes_are_limited_by_quota() {
        let (_home, files) = container();
        let view = files.seen_from("");
        let large = "x".repeat(9 << 20);
        assert_eq!(print(view, "/data/a", WriteMode::Replace, &large), Ok(true));
        assert_eq!(print(view, "/data/b", WriteMode::Replace, &large), Ok(false));
        assert_eq!(print(view, "/tmp/b", WriteMode::Replace, &large), Ok(true), "each mount has its own quota");
        let names = (0..20_000).map(|number| view.make_dir(&format!("/tmp/{number}")));
        assert_eq!(names.filter_map(Result::err).next(), Some(os_error(Errno::NOSPC)));
        let deep = (0..100).map(|depth| view.make_dir(&format!("/data{}", "/d".repeat(depth + 1))));
        assert_eq!(deep.filter_map(Result::err).next(), Some(os_error(Errno::NAMETOOLONG)));
    }

    #[test]
    fn unsimulated_command_makes_missing_files_unknown() {
        let (_home, files) = container();
        let view = files.seen_from("");
        assert_eq!(view.read("/data/x"), Err(os_error(Errno::NOENT)));
        files.mark_unknown_writes();
        assert_eq!((view.read("/data/x"), view.read("/tmp/x")), (Err(FileError::Unknown), Err(FileError::Unknown)));
        assert_eq!(view.read("/etc/config/x"), Err(os_error(Errno::NOENT)), "the mount is read-only");
        view.write("/tmp/x", WriteMode::Append).unwrap();
        assert_eq!(view.read("/tmp/x").unwrap().provenance, Provenance::Assumed);
        assert_eq!(print(view, "/tmp/x", WriteMode::Replace, "y"), Ok(true));
        assert_eq!(view.read("/tmp/x"), Ok(Value::known("y")));
    }
}
