//! Builds the root file system of a container and detaches the host's file system. The root is a tmpfs. Each image
//! directory is the read-only lower layer of an overlay, so a program can write anywhere without changing the host.

use std::ffi::{CString, OsString};
use std::fs::{self, File};
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use anyhow::Context;
use rustix::fs::{
    AtFlags, CWD, FileType, Mode, OFlags, ResolveFlags, StatVfsMountFlags as Has, StatxAttributes, StatxFlags,
};
use rustix::io::Errno;
use rustix::mount::{self, MountFlags, MoveMountFlags, OpenTreeFlags, UnmountFlags};
use rustix::thread::UnshareFlags;

use super::namespaces;
use super::system::SYSTEM_DIRECTORIES;
use super::wire::{Root, Volume};

/// The maximum number of processes and threads in a container.
pub const MAX_PROCESSES: u64 = 1_024;
/// The first Linux version in which `pid_max` is per PID namespace. In older versions, it applies to the whole host.
const NAMESPACED_PID_MAX_VERSION: (u32, u32) = (6, 14);
/// The maximum number of bytes that a container may write outside its volumes. The next constant is the maximum number
/// of inodes in each tmpfs.
const ROOT_FS_BYTES: u64 = 256 << 20;
const MAX_INODES: u64 = 100_000;
/// Additional paths that system programs need. The next constant lists the devices of a container.
pub const SYSTEM_FILES: [&str; 6] =
    ["/etc/ld.so.cache", "/etc/alternatives", "/etc/ssl/certs", "/etc/services", "/etc/protocols", "/nix/store"];
pub const DEVICES: [&str; 6] = ["/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty"];
/// The directories and symbolic links that every container has.
const DIRS: [&str; 7] = ["/dev", "/etc", "/root", "/run", "/sys", "/tmp", "/var/tmp"];
const LINKS: [(&str, &str); 5] = [
    ("/var/run", "/run"),
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/dev/stderr", "/proc/self/fd/2"),
];
/// The parts of `/proc` through which root could modify the host.
const READ_ONLY_PROC_PATHS: [&str; 6] =
    ["/proc/sys", "/proc/sysrq-trigger", "/proc/irq", "/proc/bus", "/proc/fs", "/proc/acpi"];

/// A detached mount of a host file or directory, and its path in the container.
struct DetachedMount {
    mount: OwnedFd,
    at: PathBuf,
}

/// Moves this process from the pod's mount namespace into a new root that contains the working directory `dir`.
pub fn build(root: &Root, dir: &Path) -> anyhow::Result<()> {
    for volume in &root.volumes {
        mount_memory_volume(volume).with_context(|| format!("creating the volume at {}", volume.mount_path))?;
    }
    namespaces::unshare(UnshareFlags::NEWNS).context("creating a mount namespace")?;
    let (layers, links) = image(root.base.as_deref()).context("reading the image directory")?;
    let needed = SYSTEM_FILES.iter().map(PathBuf::from).filter(|path| root.base.is_none() && path.exists());
    let host_paths =
        needed.chain(root.host_paths.iter().cloned()).map(|path| DetachedMount::from_path(&path, path.clone()));
    let host_paths = host_paths.collect::<anyhow::Result<Vec<_>>>()?;
    let devices = DEVICES.iter().map(|path| DetachedMount::from_path(Path::new(path), path.into()));
    let mut volumes =
        devices.chain(root.volumes.iter().map(DetachedMount::from_volume)).collect::<anyhow::Result<Vec<_>>>()?;
    volumes.sort_by_key(|volume| volume.at.components().count());
    let targets: Vec<&Path> =
        host_paths.iter().chain(&volumes).map(|tree| tree.at.as_path()).chain([dir, Path::new("/etc/hosts")]).collect();
    pivot_to_new_root(&layers, &targets).context("creating the container's root file system")?;
    populate(root, &links).context("writing the files of the container")?;
    // A file may already exist, as part of the image or of a directory that was mounted earlier.
    for tree in host_paths.iter().filter(|tree| tree.at.is_dir() || !tree.at.exists()) {
        tree.attach().and_then(|()| remount_read_only(&tree.at))?;
    }
    remount_submounts_read_only(&layers.iter().chain(&host_paths).map(|tree| tree.at.as_path()).collect::<Vec<_>>())?;
    for hidden in root.hidden.iter().filter(|hidden| hidden.is_dir() && hidden.is_absolute()) {
        mount::mount("tmpfs", hidden, "tmpfs", MountFlags::RDONLY, None).context("hiding the cluster directory")?;
    }
    volumes.iter().try_for_each(DetachedMount::attach)?;
    fs::create_dir_all(dir).with_context(|| format!("creating {}", dir.display()))?;
    let read_only =
        root.volumes.iter().filter(|volume| volume.is_read_only).map(|volume| Path::new(&volume.mount_path));
    let root_mounts =
        layers.iter().map(|layer| layer.at.as_path()).chain([Path::new("/")]).filter(|_| root.is_read_only);
    // On a read-only mount, devices remain writable but their owners and modes cannot be changed.
    DEVICES.iter().map(Path::new).chain(read_only).chain(root_mounts).try_for_each(remount_read_only)
}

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
    let mut names = Path::new(&volume.sub_path).iter().peekable();
    while let Some(name) = names.next() {
        let created = if volume.is_file && names.peek().is_none() {
            rustix::fs::mknodat(find(&path)?, name, FileType::RegularFile, Mode::from_raw_mode(0o644), 0)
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
fn mount_memory_volume(volume: &Volume) -> io::Result<()> {
    let Some(bytes) = volume.memory else { return Ok(()) };
    if is_mounted(&volume.dir)? {
        return Ok(());
    }
    std::env::set_current_dir(&volume.dir)?;
    mount_tmpfs(&volume.dir, bytes, "777")?;
    let mut dirs = vec![PathBuf::from(".")];
    while let Some(dir) = dirs.pop() {
        for entry in fs::read_dir(dir)? {
            let (kind, from) = entry.and_then(|entry| Ok((entry.file_type()?, entry.path())))?;
            let to = volume.dir.join(&from);
            if kind.is_dir() {
                fs::create_dir(to)?;
                dirs.push(from);
            } else if kind.is_symlink() {
                symlink(fs::read_link(from)?, to)?;
            } else {
                fs::copy(from, to)?;
            }
        }
    }
    Ok(())
}

fn mount_tmpfs(dir: &Path, bytes: u64, mode: &str) -> io::Result<()> {
    let options = CString::new(format!("size={},nr_inodes={MAX_INODES},mode={mode}", bytes.max(1)))?;
    Ok(mount::mount("tmpfs", dir, "tmpfs", MountFlags::NOSUID | MountFlags::NODEV, options.as_c_str())?)
}

/// Symbolic links, as (link, target) pairs.
type Links = Vec<(PathBuf, PathBuf)>;

/// Returns the layers of an image, and the top-level symbolic links.
fn image(base: Option<&Path>) -> anyhow::Result<(Vec<DetachedMount>, Links)> {
    if let Some(base) = base {
        return Ok((vec![DetachedMount::from_path(base, "/".into())?], Links::new()));
    }
    let mut layers = Vec::new();
    let mut links = Vec::new();
    for path in SYSTEM_DIRECTORIES.iter().map(PathBuf::from).filter(|path| path.exists()) {
        match fs::read_link(&path) {
            Ok(target) => links.push((path, target)),
            Err(_) => layers.push(DetachedMount::from_path(&path, path.clone())?),
        }
    }
    Ok((layers, links))
}

/// Builds a root from `layers` in which the mount points `targets` can be created, and pivots into it.
fn pivot_to_new_root(layers: &[DetachedMount], targets: &[&Path]) -> anyhow::Result<()> {
    // Any directory works as the staging area, because everything needed from the host is already open.
    mount_tmpfs(Path::new("/dev"), ROOT_FS_BYTES, "755")?;
    std::env::set_current_dir("/dev")?;
    fs::create_dir("root")?;
    mount::mount_bind("root", "root")?;
    layers.iter().try_for_each(|layer| mount_layer(layer, targets))?;
    fs::create_dir_all("root/proc")?;
    let flags = MountFlags::NOSUID | MountFlags::NODEV | MountFlags::NOEXEC;
    mount::mount("proc", "root/proc", "proc", flags, None).context("mounting /proc")?;
    std::env::set_current_dir("root")?;
    rustix::process::pivot_root(".", ".")?;
    mount::unmount(".", UnmountFlags::DETACH)?;
    std::env::set_current_dir("/")?;
    if namespaces::kernel_version() >= NAMESPACED_PID_MAX_VERSION {
        fs::write("/proc/sys/kernel/pid_max", MAX_PROCESSES.to_string()).context("limiting the processes")?;
    }
    for path in READ_ONLY_PROC_PATHS.iter().map(Path::new).filter(|path| path.exists()) {
        mount::mount_bind_recursive(path, path)?;
        remount_read_only(path)?;
    }
    Ok(())
}

/// Mounts an image layer read-only, with a writable in-memory overlay.
fn mount_layer(layer: &DetachedMount, targets: &[&Path]) -> anyhow::Result<()> {
    let within = |dir: &str, path: &Path| Path::new(dir).join(path.strip_prefix("/").unwrap_or(path));
    let [lower, upper, work] = ["root", "upper", "work"].map(|dir| within(dir, &layer.at));
    layer.attach_at(&lower)?;
    remount_read_only(&lower)?;
    fs::create_dir_all(&upper).and_then(|()| fs::create_dir_all(&work))?;
    // Create the parents of each mount point in the upper layer. An unprivileged user could not create files in root's
    // directories if those existed only in the lower layer.
    for target in targets.iter().filter(|target| target.starts_with(&layer.at)) {
        let parents: Vec<&Path> = target.ancestors().skip(1).collect();
        let is_dir = |path: &&&Path| fs::symlink_metadata(within("root", path)).map_or(true, |found| found.is_dir());
        parents.iter().rev().take_while(is_dir).try_for_each(|path| fs::create_dir_all(within("upper", path)))?;
    }
    let [from, upper, work] = [&lower, &upper, &work].map(|path| path.display());
    let options = CString::new(format!("lowerdir={from},upperdir={upper},workdir={work},userxattr"))?;
    // Ignore the error: some file systems cannot be the lower layer of an overlay. Such a layer stays mounted
    // read-only.
    mount::mount("overlay", &lower, "overlay", MountFlags::empty(), options.as_c_str()).ok();
    Ok(())
}

/// Creates the directories, links and files that every container has.
fn populate(root: &Root, links: &Links) -> io::Result<()> {
    links.iter().try_for_each(|(link, target)| symlink(target, link))?;
    for dir in DIRS.iter().map(Path::new).filter(|dir| !dir.exists()) {
        fs::create_dir_all(dir)?;
        if dir.ends_with("tmp") {
            fs::set_permissions(dir, fs::Permissions::from_mode(0o1777))?;
        }
    }
    for (link, target) in LINKS.iter().filter(|(link, _)| fs::symlink_metadata(link).is_err()) {
        symlink(target, link)?;
    }
    let (user, group) = root.user;
    let users =
        format!("root:x:0:0:root:/root:/bin/sh\napp:x:{user}:{group}::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n");
    let accounts = [("/etc/passwd", users), ("/etc/group", format!("root:x:0:\napp:x:{group}:\nnogroup:x:65534:\n"))];
    accounts.iter().filter(|(path, _)| !Path::new(path).exists()).try_for_each(|(path, text)| fs::write(path, text))?;
    for (path, text) in &root.texts {
        // Remove the file first, because the image may have a symbolic link at this path.
        fs::remove_file(path).ok();
        fs::write(path, text)?;
    }
    Ok(())
}

/// Remounts a mount read-only. The kernel requires its other flags to be preserved.
fn remount_read_only(path: &Path) -> anyhow::Result<()> {
    let current = rustix::fs::statvfs(path)?.f_flag;
    let preserved =
        [(Has::NOSUID, MountFlags::NOSUID), (Has::NODEV, MountFlags::NODEV), (Has::NOEXEC, MountFlags::NOEXEC)];
    let preserved: MountFlags =
        preserved.into_iter().filter(|(flag, _)| current.contains(*flag)).map(|(_, flag)| flag).collect();
    mount::mount_remount(path, preserved | MountFlags::BIND | MountFlags::RDONLY, "")
        .with_context(|| format!("making {} read-only", path.display()))
}

/// Remounts the submounts below `dirs` read-only.
fn remount_submounts_read_only(dirs: &[&Path]) -> anyhow::Result<()> {
    let table = fs::read("/proc/self/mountinfo")?;
    for path in
        table.split(|byte| *byte == b'\n').filter_map(|line| line.split(|byte| *byte == b' ').nth(4)).map(unescaped)
    {
        let is_below = dirs.iter().any(|dir| path.starts_with(dir)) && !dirs.contains(&path.as_path());
        // Skip mounts that are hidden by another mount.
        if is_below && !path.starts_with("/proc") && is_mounted(&path).unwrap_or(false) {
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

fn is_mounted(path: &Path) -> io::Result<bool> {
    let found = rustix::fs::statx(CWD, path, AtFlags::empty(), StatxFlags::empty())?;
    Ok(found.stx_attributes.contains(StatxAttributes::MOUNT_ROOT))
}

impl DetachedMount {
    fn from_path(path: &Path, at: PathBuf) -> anyhow::Result<Self> {
        let mount = Self::copy(CWD, path).with_context(|| format!("opening {}", path.display()))?;
        Ok(Self { mount, at })
    }

    fn from_volume(volume: &Volume) -> anyhow::Result<Self> {
        let open = || -> io::Result<OwnedFd> { Ok(Self::copy(open_volume(volume)?, Path::new(""))?) };
        Ok(Self {
            mount: open().with_context(|| format!("opening the volume at {}", volume.mount_path))?,
            at: (&volume.mount_path).into(),
        })
    }

    fn copy(from: impl AsFd, path: &Path) -> rustix::io::Result<OwnedFd> {
        let flags = OpenTreeFlags::OPEN_TREE_CLONE | OpenTreeFlags::OPEN_TREE_CLOEXEC;
        mount::open_tree(from, path, flags | OpenTreeFlags::AT_RECURSIVE | OpenTreeFlags::AT_EMPTY_PATH)
    }

    fn attach(&self) -> anyhow::Result<()> {
        self.attach_at(&self.at)
    }

    fn attach_at(&self, path: &Path) -> anyhow::Result<()> {
        let attach = || -> io::Result<()> {
            if FileType::from_raw_mode(rustix::fs::fstat(&self.mount)?.st_mode) == FileType::Directory {
                fs::create_dir_all(path)?;
            } else if !path.exists() {
                path.parent().map_or(Ok(()), fs::create_dir_all)?;
                File::create(path)?;
            }
            let flags = MoveMountFlags::MOVE_MOUNT_F_EMPTY_PATH | MoveMountFlags::MOVE_MOUNT_T_SYMLINKS;
            Ok(mount::move_mount(&self.mount, "", CWD, path, flags)?)
        };
        attach().with_context(|| format!("mounting {}", self.at.display()))
    }
}
