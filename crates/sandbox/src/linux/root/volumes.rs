//! Opens the volumes of a container, and prepares their contents and owners.

use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, lchown, symlink};
use std::path::{Path, PathBuf};

use rustix::fs::{FileType, Mode, OFlags, ResolveFlags};
use rustix::io::Errno;

use super::mounts::{DetachedMount, is_mounted, mount_tmpfs};
use crate::linux::wire::Volume;

/// The maximum total size of a container's volumes on disk.
const MAX_DISK_BYTES: u64 = 1 << 30;
/// The maximum number of files in a container's volumes on disk.
const MAX_FILES: u64 = 100_000;
/// The mode bits that let a directory's group enter it, and make new files inherit that group.
const SHARED_DIRECTORY: u32 = 0o2110;

/// Opens the part of a volume that a container mounts, and creates that part if it is missing.
///
/// Containers may have left symbolic links in the volume. They are resolved within the volume, so they cannot lead out
/// of it.
pub fn open_volume(volume: &Volume) -> io::Result<OwnedFd> {
    let top = File::open(&volume.dir)?;
    let find = |path: &Path| {
        rustix::fs::openat2(&top, path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty(), ResolveFlags::IN_ROOT)
    };
    let mut path = PathBuf::from(".");
    if volume.is_image {
        return Ok(find(&path.join(&volume.sub_path))?);
    }
    let mut names = Path::new(&volume.sub_path).iter().peekable();
    while let Some(name) = names.next() {
        let created = if volume.is_file && names.peek().is_none() {
            rustix::fs::mknodat(find(&path)?, name, FileType::RegularFile, Mode::from_raw_mode(0o666), 0)
        } else {
            rustix::fs::mkdirat(find(&path)?, name, Mode::from_raw_mode(0o777))
        };
        match created {
            Ok(()) | Err(Errno::EXIST) => path.push(name),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(find(&path)?)
}

/// Mounts a tmpfs over the directory of a memory-backed volume, for all containers of the pod. Existing files are
/// copied into it.
pub fn mount_memory_volume(volume: &Volume) -> io::Result<()> {
    let Some(bytes) = volume.memory else { return Ok(()) };
    if is_mounted(&volume.dir)? {
        return Ok(());
    }
    std::env::set_current_dir(&volume.dir)?;
    mount_tmpfs(&volume.dir, bytes, "777")?;
    copy_contents(Path::new("."), &volume.dir)
}

/// Fills a volume with what the image has at its mount path. Must be called in the container's root.
pub fn copy_from_image(volume: &DetachedMount) -> io::Result<()> {
    // A detached mount has no path other than `.`.
    rustix::process::fchdir(&volume.mount)?;
    if volume.at.is_dir() {
        copy_contents(&volume.at, Path::new("."))?;
        copy_attributes(&volume.at.metadata()?, Path::new("."))?;
    }
    std::env::set_current_dir("/")
}

/// Copies the directories, links and regular files below `source`, with their owners and modes.
fn copy_contents(source: &Path, target: &Path) -> io::Result<()> {
    let mut dirs = vec![PathBuf::new()];
    while let Some(dir) = dirs.pop() {
        for entry in fs::read_dir(source.join(&dir))? {
            let entry = entry?;
            let metadata = entry.metadata()?;
            let path = dir.join(entry.file_name());
            let copy = target.join(&path);
            if metadata.is_dir() {
                fs::create_dir(&copy)?;
                dirs.push(path);
            } else if metadata.is_symlink() {
                symlink(fs::read_link(entry.path())?, &copy)?;
            } else if metadata.is_file() {
                fs::copy(entry.path(), &copy)?;
            } else {
                continue;
            }
            copy_attributes(&metadata, &copy)?;
        }
    }
    Ok(())
}

fn copy_attributes(original: &Metadata, copy: &Path) -> io::Result<()> {
    lchown(copy, Some(original.uid()), Some(original.gid()))?;
    if original.is_symlink() { Ok(()) } else { fs::set_permissions(copy, original.permissions()) }
}

/// Gives all files of a volume to `group`, and adds the mode bits `access`. Does nothing if the top directory already
/// belongs to the group.
pub fn share_with_group(dir: &Path, group: u32, access: u32) -> io::Result<()> {
    let top = File::open(dir)?;
    let metadata = top.metadata()?;
    if metadata.gid() == group && metadata.mode() & SHARED_DIRECTORY == SHARED_DIRECTORY {
        return Ok(());
    }
    let mut paths = vec![PathBuf::from(".")];
    while let Some(path) = paths.pop() {
        // Another container may remove a file, or replace it with a link, at any time.
        let resolve = ResolveFlags::BENEATH | ResolveFlags::NO_SYMLINKS;
        let file = match rustix::fs::openat2(&top, &path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty(), resolve) {
            Err(Errno::LOOP | Errno::NOENT) => continue,
            opened => opened?,
        };
        let opened = descriptor_path(&file);
        let metadata = opened.metadata()?;
        let mut mode = metadata.mode() | access;
        if metadata.is_dir() {
            mode |= SHARED_DIRECTORY;
            for entry in fs::read_dir(&opened)? {
                paths.push(path.join(entry?.file_name()));
            }
        }
        chown(&opened, None, Some(group))?;
        fs::set_permissions(&opened, Permissions::from_mode(mode))?;
    }
    Ok(())
}

/// Gives the top directory of a writable volume to `user` if root owns it. Databases check that owner.
pub fn take_from_root(volume: &DetachedMount, user: Option<u32>) -> io::Result<()> {
    let path = descriptor_path(&volume.mount);
    let metadata = path.metadata()?;
    if !volume.is_read_only && metadata.is_dir() && metadata.uid() == 0 { chown(path, user, None) } else { Ok(()) }
}

/// Returns the host path of the part of a volume that a container mounts. See [`open_volume`].
pub fn volume_path(volume: &Volume) -> io::Result<PathBuf> {
    fs::read_link(descriptor_path(&open_volume(volume)?))
}

/// Checks that the image in `dir` has `sub_path`.
pub fn check_image_path(dir: PathBuf, sub_path: &str) -> io::Result<()> {
    volume_path(&Volume { dir, sub_path: sub_path.to_owned(), is_image: true, ..Volume::default() }).map(drop)
}

fn descriptor_path(file: &OwnedFd) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

/// Returns whether the volumes together hold too much. Files that disappear meanwhile are not counted.
pub fn exceeds_disk_limit(volumes: &[Volume]) -> bool {
    let mut dirs: Vec<PathBuf> = volumes.iter().flat_map(volume_path).collect();
    dirs.sort();
    dirs.dedup_by(|inner, outer| inner.starts_with(outer));
    let mut files = 0_u64;
    let mut bytes = 0_u64;
    while let Some(dir) = dirs.pop() {
        for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
            let Ok(found) = entry.metadata() else { continue };
            (files, bytes) = (files.saturating_add(1), bytes.saturating_add(found.blocks().saturating_mul(512)));
            if files > MAX_FILES || bytes > MAX_DISK_BYTES {
                return true;
            }
            dirs.extend(found.is_dir().then(|| entry.path()));
        }
    }
    false
}
