//! File system operations that modify files and directories.

use std::fs::{File, Permissions};
use std::io::Write;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::SystemTime;

use rustix::fs::OFlags;
use rustix::io::Errno;

use super::machine::Folder;
use super::problem::Problem;
use super::reading::ASSUMED;
use super::space::used;
use super::tree::{Files, Spot, View};
use super::walk::{DEEPEST, Found, Last, Step};
use crate::runtime::value::bytes_of;

/// How an existing file is opened for writing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum How {
    /// Truncate the file.
    Replace,
    /// Append to the file.
    Append,
}

/// A file that is being written.
pub struct Written {
    file: File,
    files: Files,
    mount: Option<usize>,
    has_failed: AtomicBool,
}

impl Written {
    /// Appends `text`. If there is no space, the text is dropped and [`Self::has_failed`] returns true.
    pub fn print(&self, text: &str) {
        let bytes = bytes_of(text);
        let count = u64::try_from(bytes.len()).unwrap_or(u64::MAX);
        let done = self.files.take(self.mount, count, 0).map_err(Problem::from);
        if done.and_then(|()| Ok((&self.file).write_all(&bytes)?)).is_err() {
            self.has_failed.store(true, Ordering::Relaxed);
        }
    }

    /// Marks the content of the file as unknown.
    pub fn assume(&self) {
        self.set_mode(|mode| mode | ASSUMED);
    }

    /// Returns whether a write failed, for example for lack of space.
    pub fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
    }

    fn set_mode(&self, change: impl Fn(u32) -> u32) {
        if let Ok(data) = self.file.metadata()
            && change(data.mode()) != data.mode()
        {
            // On failure, the content keeps its previous known or unknown state.
            drop(self.file.set_permissions(Permissions::from_mode(change(data.mode()) & 0o7777)));
        }
    }
}

impl View<'_> {
    /// Opens a file for writing, creating it if necessary.
    pub fn write(&self, path: &str, how: How) -> Result<Written, Problem> {
        let found = self.find(path, Last::Followed)?;
        if matches!(found.step, Step::Folder(_)) {
            return Err(Errno::ISDIR.into());
        }
        let mount = self.begin(&found, !matches!(found.step, Step::File))?;
        let (folder, name) = self.place(&found)?;
        let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::APPEND;
        let file = folder.file(&name, if how == How::Replace { flags | OFlags::TRUNC } else { flags })?;
        if !file.metadata()?.is_file() {
            return Err(Errno::INVAL.into());
        }
        let written = Written { file, files: self.files.clone(), mount, has_failed: AtomicBool::new(false) };
        match (how, &found.step) {
            (How::Replace, _) => written.set_mode(|mode| mode & !ASSUMED),
            // The file may already have had content.
            (How::Append, Step::Unknown(_)) => written.assume(),
            (How::Append, _) => {}
        }
        Ok(written)
    }

    /// Checks that a path is writable and reserves an inode if `is_new`. Returns the index of its mount.
    fn begin(&self, found: &Found<Spot>, is_new: bool) -> Result<Option<usize>, Problem> {
        let mount = self.mount(found);
        self.files.check_writable(mount)?;
        self.files.take(mount, 0, u64::from(is_new))?;
        Ok(mount)
    }

    /// Updates the modification time of a file, creating it if necessary.
    pub fn touch(&self, path: &str) -> Result<(), Problem> {
        if matches!(self.find(path, Last::Followed)?.step, Step::Folder(_)) {
            return Ok(());
        }
        Ok(self.write(path, How::Append)?.file.set_modified(SystemTime::now())?)
    }

    /// Creates a directory.
    pub fn make_folder(&self, path: &str) -> Result<(), Problem> {
        let found = self.find(path, Last::Kept)?;
        if !matches!(found.step, Step::Missing | Step::Unknown(_)) {
            return Err(Errno::EXIST.into());
        }
        self.begin(&found, true)?;
        let (folder, name) = self.place(&found)?;
        Ok(folder.make(&name)?)
    }

    /// Creates a symbolic link.
    pub fn make_link(&self, path: &str, target: &str) -> Result<(), Problem> {
        let found = self.find(path, Last::Kept)?;
        if !matches!(found.step, Step::Missing | Step::Unknown(_)) {
            return Err(Errno::EXIST.into());
        }
        self.begin(&found, true)?;
        let (folder, name) = self.place(&found)?;
        Ok(folder.make_link(&name, target)?)
    }

    /// Removes a file, a symbolic link or an empty directory.
    pub fn remove(&self, path: &str) -> Result<(), Problem> {
        let found = self.find(path, Last::Kept)?;
        match &found.step {
            Step::Missing => return Err(Errno::NOENT.into()),
            Step::Unknown(_) => return Err(Problem::Unknown),
            Step::File | Step::Folder(_) | Step::Link(_) => {}
        }
        self.begin(&found, false)?;
        let Some(folder) = self.own_place(&found) else { return Err(Errno::BUSY.into()) };
        let is_folder = matches!(found.step, Step::Folder(_));
        Ok(if is_folder { folder.remove_folder(&found.name) } else { folder.remove_file(&found.name) }?)
    }

    /// Returns the host directory that contains an entry, or `None` if the entry is a mount point or part of the image.
    fn own_place(&self, found: &Found<Spot>) -> Option<Folder> {
        let folder = found.folder.real.clone()?;
        (self.mount(found) == found.folder.mount && folder.look(&found.name).is_ok()).then_some(folder)
    }

    /// Renames `path` to `new`, which must not be a directory.
    pub fn rename(&self, path: &str, new: &str) -> Result<(), Problem> {
        let (from, to) = (self.find(path, Last::Kept)?, self.find(new, Last::Kept)?);
        match &from.step {
            Step::Missing => return Err(Errno::NOENT.into()),
            Step::Unknown(_) => return Err(Problem::Unknown),
            Step::File | Step::Folder(_) | Step::Link(_) => {}
        }
        let old = self.begin(&from, false)?;
        let Some(folder) = self.own_place(&from) else { return Err(Errno::BUSY.into()) };
        if self.begin(&to, false)? != old {
            return Err(Errno::XDEV.into());
        }
        if let Step::Folder(Spot { real: Some(real), .. }) = &from.step {
            let above = to.folder.at.matches('/').count();
            if used(real).depth.saturating_add(above) >= DEEPEST {
                return Err(Errno::NAMETOOLONG.into());
            }
        }
        let target = self.files.made(&to.folder)?;
        Ok(folder.rename(&from.name, &target, &to.name)?)
    }

    /// Sets the permissions of a file. The permissions of directories are left unchanged.
    pub fn set_mode(&self, path: &str, mode: u32) -> Result<(), Problem> {
        let found = self.find(path, Last::Followed)?;
        match &found.step {
            Step::Missing => return Err(Errno::NOENT.into()),
            Step::Unknown(_) => return Err(Problem::Unknown),
            Step::File | Step::Folder(_) | Step::Link(_) => {}
        }
        self.begin(&found, false)?;
        if matches!(found.step, Step::File) {
            let (folder, name) = self.place(&found)?;
            let file = folder.file(&name, OFlags::RDONLY)?;
            let kept = file.metadata()?.mode() & ASSUMED;
            // Keep the file readable: root can read everything in a container, but this process may not be root.
            file.set_permissions(Permissions::from_mode((mode & 0o777) | 0o400 | kept))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;
    use crate::runtime::files::Contents;
    use crate::runtime::value::{Basis, Value};
    use crate::volumes::bundle::{Bundle, Filled, Mount};
    use crate::volumes::places::Places;

    struct Home(PathBuf);

    impl Drop for Home {
        fn drop(&mut self) {
            std::fs::remove_dir_all(&self.0).unwrap();
        }
    }

    /// Creates a container with a writable and a read-only volume, in a temporary directory.
    fn container() -> (Home, Files) {
        let home = std::env::temp_dir().join(format!("squall-{}", uuid::Uuid::new_v4()));
        let places = Places::within(&home);
        let mount = |at: &str, folder: &str, inside: &str, is_read_only| Mount {
            bytes: None,
            is_file: false,
            at: at.to_owned(),
            folder: folder.to_owned(),
            inside: inside.to_owned(),
            is_read_only,
            filled: Filled::Containers,
            is_in_memory: false,
        };
        let mounts = vec![
            mount("/data", "data", "", false),
            mount("/etc/config", "config", "part", true),
            mount("/part", "data", "new/part", false),
        ];
        Bundle { mounts, ..Bundle::default() }.write(&places.bundle("u", "c")).unwrap();
        std::fs::create_dir_all(home.join("config/part")).unwrap();
        std::fs::write(home.join("config/part/key"), "value").unwrap();
        std::fs::write(home.join("secret"), "of the machine").unwrap();
        (Home(home), Files::new(places, "u", "c", "id", Contents::System))
    }

    fn refused(errno: Errno) -> Problem {
        Problem::Refused(errno)
    }

    fn print(view: View<'_>, path: &str, how: How, text: &str) -> Result<bool, Problem> {
        let file = view.write(path, how)?;
        file.print(text);
        Ok(!file.has_failed())
    }

    #[test]
    fn a_container_has_its_volumes_and_files_of_its_own() {
        let (home, files) = container();
        let view = files.seen_from("");
        assert_eq!(view.read("/etc/config/key").unwrap().text, "value");
        assert_eq!(print(view, "/data/a", How::Replace, "1"), Ok(true));
        assert_eq!(print(view, "/data/a", How::Append, "2"), Ok(true));
        assert_eq!(std::fs::read_to_string(home.0.join("data/a")).unwrap(), "12");
        assert_eq!(print(view, "/tmp/own", How::Replace, "x"), Ok(true));
        assert!(home.0.join("pods/u/containers/id/tmp/own").exists());
        for (path, problem) in [
            ("/data/none", refused(Errno::NOENT)),
            ("/srv/x", refused(Errno::NOENT)),
            ("/data", refused(Errno::ISDIR)),
            ("/data/a/b", refused(Errno::NOTDIR)),
            ("/etc/passwd", Problem::Unknown),
        ] {
            assert_eq!(view.read(path), Err(problem), "{path}");
        }
        assert_eq!(print(view, "/etc/config/key", How::Append, ""), Err(refused(Errno::ROFS)));
        assert_eq!(print(view, "/etc/config/new", How::Replace, ""), Err(refused(Errno::ROFS)));
        assert_eq!(print(view, "/none/x", How::Replace, ""), Err(refused(Errno::NOENT)));
        assert_eq!(view.remove("/data"), Err(refused(Errno::BUSY)));
        assert_eq!(view.rename("/tmp/own", "/data/b"), Err(refused(Errno::XDEV)));
        assert_eq!(view.rename("/tmp/own", "/tmp/other"), Ok(()));
        assert_eq!((view.remove("/tmp/other"), view.remove("/tmp/other")), (Ok(()), Err(refused(Errno::NOENT))));
        let all = view.names("/").unwrap();
        assert!(all.names.contains("data") && all.names.contains("tmp") && all.basis == Basis::Simulated);
        assert_eq!(view.names("/data").unwrap().names.into_iter().collect::<Vec<_>>(), ["a", "new"]);
        assert_eq!(print(view, "/data/new/part/b", How::Replace, "3"), Ok(true), "the subPath directory exists");
        assert_eq!(view.read("/part/b").unwrap().text, "3");
        drop(files);
        assert!(!home.0.join("pods/u/containers/id").exists() && home.0.join("data/a").exists());
    }

    #[test]
    fn no_link_and_no_path_leads_out_of_a_container() {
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
                print(view, &path, How::Append, "broken").ok();
                view.remove(&path).ok();
            }
        }
        assert_eq!(std::fs::read_to_string(home.0.join("secret")).unwrap(), "of the machine");
        // Even a link that another process creates on the host cannot escape.
        std::os::unix::fs::symlink(&home.0, home.0.join("data/later")).unwrap();
        assert!(view.read("later/secret").is_err());
    }

    #[test]
    fn there_is_not_space_for_everything() {
        let (_home, files) = container();
        let view = files.seen_from("");
        let large = "x".repeat(9 << 20);
        assert_eq!(print(view, "/data/a", How::Replace, &large), Ok(true));
        assert_eq!(print(view, "/data/b", How::Replace, &large), Ok(false));
        assert_eq!(print(view, "/tmp/b", How::Replace, &large), Ok(true), "each mount has its own quota");
        let names = (0..20_000).map(|number| view.make_folder(&format!("/tmp/{number}")));
        assert_eq!(names.filter_map(Result::err).next(), Some(refused(Errno::NOSPC)));
        let deep = (0..100).map(|depth| view.make_folder(&format!("/data{}", "/d".repeat(depth + 1))));
        assert_eq!(deep.filter_map(Result::err).next(), Some(refused(Errno::NAMETOOLONG)));
    }

    #[test]
    fn what_is_not_simulated_may_have_written_anything() {
        let (_home, files) = container();
        let view = files.seen_from("");
        assert_eq!(view.read("/data/x"), Err(refused(Errno::NOENT)));
        files.open_up();
        assert_eq!((view.read("/data/x"), view.read("/tmp/x")), (Err(Problem::Unknown), Err(Problem::Unknown)));
        assert_eq!(view.read("/etc/config/x"), Err(refused(Errno::NOENT)), "the mount is read-only");
        view.write("/tmp/x", How::Append).unwrap();
        assert_eq!(view.read("/tmp/x").unwrap().basis, Basis::Assumed);
        assert_eq!(print(view, "/tmp/x", How::Replace, "y"), Ok(true));
        assert_eq!(view.read("/tmp/x"), Ok(Value::of("y")));
    }
}
