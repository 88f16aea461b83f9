//! Shows a container its memory and CPU limits under `/sys/fs/cgroup`, so that language runtimes size themselves.
//!
//! No cgroup is created, because most users cannot create one. The limits are plain files, and enforce nothing.
//!
//! The JVM and Go look up the cgroup version in `/proc/self/cgroup`, and the mount point in `/proc/self/mountinfo`.
//! Neither file can be replaced. So the container gets a real, read-only mount of each of the host's hierarchies, in a
//! cgroup namespace that makes its own cgroup the top. The files with the limits are mounted over that.
//! Those that a resize changes are mounted from a host directory, where [`crate::write_limits`] updates them.

use std::ffi::CString;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use rustix::mount::{self, MountFlags, UnmountFlags};

use super::mounts::{DetachedMount, bind_read_only, mount_tmpfs, remount_read_only};
use crate::limits::{CONTROLLERS, LimitFile, RESIZABLE, Resources, controller_files, unified_files};

const TOP: &str = "/sys/fs/cgroup";
/// Where the host directory with the limits is attached while its files are mounted.
pub const LIMITS_MOUNT: &str = "/sys/limits";
/// The size of each tmpfs with limit files.
const FILES_BYTES: u64 = 1 << 20;
const TMPFS_WARNING: &str = "The limits in /sys/fs/cgroup are on a tmpfs, because Squall's own cgroup lacks the memory \
                             or CPU controller. A runtime that checks the file system type, such as a recent JVM, may \
                             size its heap by the whole machine. If it is OOM-killed, set its heap size";

/// The cgroup hierarchies of the host.
#[derive(Debug, PartialEq, Eq)]
pub enum Hierarchies {
    /// Version 1. Each entry lists the controllers of one hierarchy, such as `cpu,cpuacct`.
    Separate(Vec<String>),
    /// Version 2.
    Unified,
}

impl Hierarchies {
    /// Parses `/proc/self/cgroup`.
    pub fn parse(text: &str) -> Self {
        let lists = text.lines().filter_map(|line| line.split(':').nth(1));
        let mut lists: Vec<String> =
            lists.filter(|list| list.split(',').any(|name| CONTROLLERS.contains(&name))).map(str::to_owned).collect();
        // Scripts take the first mount that mentions `cpu`, which must not be `cpuacct` or `cpuset`.
        lists.sort();
        if lists.is_empty() { Self::Unified } else { Self::Separate(lists) }
    }

    /// Mounts `/sys/fs/cgroup` in the current root. Returns a warning if a program may miss its memory limit.
    pub fn mount(&self, resources: Resources) -> anyhow::Result<Option<String>> {
        let top = Path::new(TOP);
        // Hide what the image has here, which may be links.
        mount_tmpfs(Path::new("/sys"), FILES_BYTES, "755")?;
        fs::create_dir_all(top)?;
        let Self::Separate(lists) = self else {
            let mut files = unified_files(resources);
            files.push(LimitFile::controllers());
            mount_hierarchy(top, "cgroup2", "", &files)?;
            let is_tmpfs = !top.join("cgroup.procs").exists();
            return Ok((is_tmpfs && resources.memory_bytes.is_some()).then(|| TMPFS_WARNING.to_owned()));
        };
        mount_tmpfs(top, FILES_BYTES, "755")?;
        // Scripts often know only the names of version 2.
        write_files(top, &unified_files(resources))?;
        for list in lists {
            let dir = top.join(list);
            fs::create_dir(&dir)?;
            let files: Vec<_> = list.split(',').flat_map(|name| controller_files(name, resources)).collect();
            mount_hierarchy(&dir, "cgroup", list, &files)?;
            list.split(',').filter(|name| name != list).try_for_each(|name| symlink(list, top.join(name)))?;
        }
        remount_read_only(top).map(|()| None)
    }

    /// Covers the files that a resize changes with those in `limits`.
    pub fn attach_limits(&self, limits: &DetachedMount) -> anyhow::Result<()> {
        let lists = match self {
            Self::Separate(lists) => lists.as_slice(),
            Self::Unified => &[],
        };
        limits.attach()?;
        for dir in lists.iter().map(|list| Path::new(TOP).join(list)).chain([TOP.into()]) {
            for name in RESIZABLE.iter().filter(|name| dir.join(name).exists()) {
                bind_read_only(&limits.at.join(name), &dir.join(name))?;
            }
        }
        mount::unmount(&limits.at, UnmountFlags::DETACH)?;
        Ok(fs::remove_dir(&limits.at)?)
    }

    /// Makes `/proc/cgroups` list the controllers of version 2. Since Linux 6.12 it may omit them.
    pub fn list_controllers(&self) -> anyhow::Result<()> {
        let path = Path::new("/proc/cgroups");
        if *self != Self::Unified || !path.exists() {
            return Ok(());
        }
        let rows = CONTROLLERS.map(|name| format!("{name}\t0\t1\t1\n")).concat();
        cover_file(path, &format!("#subsys_name\thierarchy\tnum_cgroups\tenabled\n{rows}"))
    }
}

fn mount_hierarchy(dir: &Path, file_system: &str, options: &str, files: &[LimitFile]) -> anyhow::Result<()> {
    let flags = MountFlags::RDONLY | MountFlags::NOSUID | MountFlags::NODEV | MountFlags::NOEXEC;
    // If the host forbids this mount, programs that read the usual paths still find their limits.
    let is_mounted = mount::mount("cgroup", dir, file_system, flags, CString::new(options)?.as_c_str()).is_ok();
    let exists = |file: &&LimitFile| dir.join(file.name).exists();
    // Cover single files if possible, because some runtimes check the file system type of the directory.
    if is_mounted && files.iter().all(|file| !file.is_required || exists(&file)) {
        let fixed = files.iter().filter(|file| !RESIZABLE.contains(&file.name));
        return fixed.filter(exists).try_for_each(|file| cover_file(&dir.join(file.name), &file.text));
    }
    mount_tmpfs(dir, FILES_BYTES, "755")?;
    write_files(dir, files)?;
    remount_read_only(dir)
}

fn write_files(dir: &Path, files: &[LimitFile]) -> std::io::Result<()> {
    files.iter().try_for_each(|file| fs::write(dir.join(file.name), &file.text))
}

/// Mounts a file with the given text over an existing file.
fn cover_file(path: &Path, text: &str) -> anyhow::Result<()> {
    let source = Path::new("/.squall-cgroup");
    std::io::Write::write_all(&mut fs::File::create_new(source)?, text.as_bytes())?;
    bind_read_only(source, path)?;
    Ok(fs::remove_file(source)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_follows_the_memory_and_cpu_controllers() {
        for text in ["0::/user.slice\n", "1:net_cls:/\n0::/\n", ""] {
            assert_eq!(Hierarchies::parse(text), Hierarchies::Unified, "{text}");
        }
        assert_eq!(
            Hierarchies::parse("9:name=systemd:/\n4:memory:/a:b\n2:cpu,cpuacct:/\n0::/\n"),
            Hierarchies::Separate(vec!["cpu,cpuacct".to_owned(), "memory".to_owned()])
        );
    }
}
