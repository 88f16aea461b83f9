//! The mount operations from which a container's file system is built.

use std::ffi::{CString, OsString};
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use rustix::fs::{AtFlags, CWD, FileType, Mode, OFlags, StatVfsMountFlags as Has, StatxAttributes, StatxFlags};
use rustix::mount::{self, FsMountFlags, FsOpenFlags, MountAttrFlags, MountFlags, MoveMountFlags, OpenTreeFlags};

/// The maximum number of inodes in each tmpfs.
const MAX_INODES: u64 = 100_000;

/// A mount that is not attached yet, and its path in the container.
pub struct DetachedMount {
    pub mount: OwnedFd,
    pub at: PathBuf,
    pub is_read_only: bool,
}

impl DetachedMount {
    /// Copies the mounts at and below `path`.
    pub fn from_path(path: &Path, at: PathBuf) -> anyhow::Result<Self> {
        let mount = Self::copy(CWD, path).with_context(|| format!("opening {}", path.display()))?;
        Ok(Self { mount, at, is_read_only: false })
    }

    /// Copies the mounts at and below an open file.
    pub fn from_file(file: &OwnedFd, at: PathBuf) -> io::Result<Self> {
        Ok(Self { mount: Self::copy(file, Path::new(""))?, at, is_read_only: false })
    }

    /// Creates a new instance of one of the kernel's file systems.
    pub fn create(file_system: &str, options: &[(&str, &str)], at: &str) -> anyhow::Result<Self> {
        let create = || {
            let context = mount::fsopen(file_system, FsOpenFlags::FSOPEN_CLOEXEC)?;
            mount::fsconfig_set_string(&context, "source", file_system)?;
            options.iter().try_for_each(|(name, value)| mount::fsconfig_set_string(&context, *name, *value))?;
            mount::fsconfig_create(&context)?;
            let attributes = MountAttrFlags::MOUNT_ATTR_NOSUID | MountAttrFlags::MOUNT_ATTR_NOEXEC;
            mount::fsmount(&context, FsMountFlags::FSMOUNT_CLOEXEC, attributes)
        };
        Ok(Self { mount: create().with_context(|| format!("mounting {at}"))?, at: at.into(), is_read_only: false })
    }

    fn copy(from: impl AsFd, path: &Path) -> rustix::io::Result<OwnedFd> {
        let flags = OpenTreeFlags::OPEN_TREE_CLONE | OpenTreeFlags::OPEN_TREE_CLOEXEC;
        mount::open_tree(from, path, flags | OpenTreeFlags::AT_RECURSIVE | OpenTreeFlags::AT_EMPTY_PATH)
    }

    pub fn is_dir(&self) -> io::Result<bool> {
        Ok(FileType::from_raw_mode(rustix::fs::fstat(&self.mount)?.st_mode) == FileType::Directory)
    }

    pub fn attach(&self) -> anyhow::Result<()> {
        self.attach_at(&self.at)
    }

    /// Makes an attached mount read-only if it should be. The mount is found by its descriptor, because later mounts and
    /// the image's links can make its path lead elsewhere.
    pub fn restrict(&self, proc: &Self) -> anyhow::Result<()> {
        if self.is_read_only {
            rustix::process::fchdir(&proc.mount)?;
            remount_read_only(Path::new(&format!("self/fd/{}", self.mount.as_raw_fd())))
                .with_context(|| format!("mounting {}", self.at.display()))?;
            std::env::set_current_dir("/")?;
        }
        Ok(())
    }

    pub fn attach_at(&self, path: &Path) -> anyhow::Result<()> {
        let attach = || -> io::Result<()> {
            if self.is_dir()? {
                fs::create_dir_all(path)?;
            } else if !path.exists() {
                path.parent().map_or(Ok(()), fs::create_dir_all)?;
                File::create(path)?;
            }
            let flags = MoveMountFlags::MOVE_MOUNT_F_EMPTY_PATH | MoveMountFlags::MOVE_MOUNT_T_SYMLINKS;
            Ok(mount::move_mount(&self.mount, "", CWD, path, flags)?)
        };
        attach().with_context(|| match path.read_link() {
            Ok(target) => format!("mounting {}, which links to {}", self.at.display(), target.display()),
            Err(_) => format!("mounting {}", self.at.display()),
        })
    }
}

pub fn mount_tmpfs(dir: &Path, bytes: u64, mode: &str) -> io::Result<()> {
    let options = CString::new(format!("size={},nr_inodes={MAX_INODES},mode={mode}", bytes.max(1)))?;
    Ok(mount::mount("tmpfs", dir, "tmpfs", MountFlags::NOSUID | MountFlags::NODEV, options.as_c_str())?)
}

/// Covers the file or directory `target` with a read-only view of `source`.
pub fn bind_read_only(source: &Path, target: &Path) -> anyhow::Result<()> {
    mount::mount_bind_recursive(source, target).with_context(|| format!("mounting {}", target.display()))?;
    remount_read_only(target)
}

/// Remounts a mount read-only. The kernel requires its other flags to be preserved.
pub fn remount_read_only(path: &Path) -> anyhow::Result<()> {
    let current = rustix::fs::statvfs(path)?.f_flag;
    let preserved =
        [(Has::NOSUID, MountFlags::NOSUID), (Has::NODEV, MountFlags::NODEV), (Has::NOEXEC, MountFlags::NOEXEC)];
    let preserved: MountFlags =
        preserved.into_iter().filter(|(flag, _)| current.contains(*flag)).map(|(_, flag)| flag).collect();
    mount::mount_remount(path, preserved | MountFlags::BIND | MountFlags::RDONLY, "")
        .with_context(|| format!("making {} read-only", path.display()))
}

/// Remounts the submounts below `dirs` read-only.
pub fn remount_submounts_read_only(dirs: &[&Path], proc: &DetachedMount) -> anyhow::Result<()> {
    let mut table = Vec::new();
    File::from(rustix::fs::openat(&proc.mount, "self/mountinfo", OFlags::CLOEXEC, Mode::empty())?)
        .read_to_end(&mut table)?;
    for path in
        table.split(|byte| *byte == b'\n').filter_map(|line| line.split(|byte| *byte == b' ').nth(4)).map(unescaped)
    {
        let is_below = dirs.iter().any(|dir| path.starts_with(dir)) && !dirs.contains(&path.as_path());
        // Skip mounts that are hidden by another mount.
        if is_below && is_mounted(&path).unwrap_or(false) {
            remount_read_only(&path)?;
        }
    }
    Ok(())
}

/// Decodes a path from `mountinfo`, where `\040` is a space.
fn unescaped(text: &[u8]) -> PathBuf {
    let mut parts = text.split(|byte| *byte == b'\\');
    let mut bytes = parts.next().unwrap_or_default().to_vec();
    for (digits, rest) in parts.filter_map(|part| part.split_at_checked(3)) {
        bytes.extend(u8::from_str_radix(&String::from_utf8_lossy(digits), 8).iter().chain(rest));
    }
    OsString::from_vec(bytes).into()
}

pub fn is_mounted(path: &Path) -> io::Result<bool> {
    let found = rustix::fs::statx(CWD, path, AtFlags::empty(), StatxFlags::empty())?;
    Ok(found.stx_attributes.contains(StatxAttributes::MOUNT_ROOT))
}
