//! Builds the root file system of a container and detaches the host's file system.
//!
//! An image may have links to anywhere. Paths in it are therefore used only after the host's file system is detached,
//! and before `/proc` is mounted, whose links lead back to the host.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use rustix::fs::Mode;
use rustix::mount::{self, MountFlags};
use rustix::thread::UnshareFlags;
use squall_collections::Order;

use super::cgroups::{Hierarchies, LIMITS_MOUNT};
use super::layers::Layers;
use super::mounts::{DetachedMount, bind_read_only, remount_read_only, remount_submounts_read_only};
use super::{files, volumes};
use crate::linux::id_map::IdMaps;
use crate::linux::namespaces;
use crate::linux::wire::{Base, Identity, Root, UserMapping, Volume};
use crate::system::{DEVICES, system_files};

/// The maximum number of processes and threads in a container.
pub const MAX_PROCESSES: u64 = 1_024;
/// The umask with which the programs of a container start.
pub const UMASK: Mode = Mode::from_raw_mode(0o022);
/// The first Linux version in which `pid_max` is per PID namespace. In older versions, it applies to the whole host.
const NAMESPACED_PID_MAX_VERSION: (u32, u32) = (6, 14);
/// The parts of `/proc` through which root could modify the host.
const READ_ONLY_PROC_PATHS: [&str; 6] =
    ["/proc/sys", "/proc/sysrq-trigger", "/proc/irq", "/proc/bus", "/proc/fs", "/proc/acpi"];
/// The files in `/proc` that reveal the host's kernel. They appear empty.
const MASKED_PROC_FILES: [&str; 5] =
    ["/proc/kcore", "/proc/keys", "/proc/latency_stats", "/proc/sched_debug", "/proc/timer_list"];
const TERMINAL_OPTIONS: [(&str, &str); 3] = [("ptmxmode", "0666"), ("mode", "0666"), ("max", "256")];

/// Moves this process from the pod's mount namespace into a new root that contains the working directory `dir`. Returns
/// warnings for the user.
pub fn build(root: &Root, identity: &Identity, dir: &Path) -> anyhow::Result<Vec<String>> {
    let maps = IdMaps::of(identity);
    // Every user may write to a new `subPath`.
    rustix::process::umask(Mode::empty());
    for volume in &root.volumes {
        prepare_volume(volume, &maps).with_context(|| format!("creating the volume at {}", volume.mount_path))?;
    }
    namespaces::unshare(UnshareFlags::NEWNS | UnshareFlags::NEWCGROUP).context("creating a mount namespace")?;
    let mut mounts = root.volumes.iter().map(detach_volume).collect::<anyhow::Result<Vec<_>>>()?;
    if identity.mapping == UserMapping::RangeAsOwner {
        let user = maps.users.outside(identity.user);
        mounts.iter().try_for_each(|mount| volumes::take_from_root(mount, user)).context("setting a volume's owner")?;
    }
    let image_volumes = root.image_volumes.iter().map(detach_volume).collect::<anyhow::Result<Vec<_>>>()?;
    rustix::process::umask(UMASK);
    let layers = Layers::open(&root.base).context("reading the image directory")?;
    let system_files = if root.base == Base::Host { system_files() } else { Vec::new() };
    let host_paths = detach_paths(system_files.into_iter().chain(root.host_paths.iter().cloned()))?;
    // The devices come first, so that a volume at the same path covers them.
    mounts.splice(..0, detach_paths(DEVICES.iter().map(PathBuf::from))?);
    mounts.push(DetachedMount::create("devpts", &TERMINAL_OPTIONS, "/dev/pts")?);
    let proc = DetachedMount::create("proc", &[], "/proc")?;
    // A kernel without cgroups has no such file.
    let cgroups = Hierarchies::parse(&fs::read_to_string("/proc/self/cgroup").unwrap_or_default());
    let limits = root.limits_dir.as_ref().map(|dir| DetachedMount::from_path(dir, LIMITS_MOUNT.into())).transpose()?;

    let targets: Vec<&Path> =
        host_paths.iter().chain(&mounts).map(|tree| tree.at.as_path()).chain([dir, Path::new("/etc/hosts")]).collect();
    let mut warnings = layers.pivot(&targets).context("creating the container's root file system")?;
    remount_submounts_read_only(&mount_points(&layers.mounts), &proc)?;
    files::set_owners(&root.owners, &maps)?;
    for volume in &image_volumes {
        volumes::copy_from_image(volume).with_context(|| format!("filling the volume at {}", volume.at.display()))?;
    }
    files::populate(root, identity).context("writing the files of the container")?;
    warnings.extend(cgroups.mount(root.resources).context("mounting /sys/fs/cgroup")?);
    limits.iter().try_for_each(|limits| cgroups.attach_limits(limits))?;
    attach_host_paths(&host_paths, &root.hidden, &proc)?;
    warnings.extend(keep_files(&mut mounts, &root.volumes));
    mounts.extend(image_volumes);
    mounts.order_by_key(|mount| mount.at.components().count());
    attach_volumes(&mounts, &root.volumes, &proc)?;
    fs::create_dir_all(dir).with_context(|| format!("creating {}", dir.display()))?;
    mounts.iter().try_for_each(|mount| mount.restrict(&proc))?;
    repeat_below_var_run(&mounts)?;
    attach_proc(&proc)?;
    cgroups.list_controllers()?;
    if root.is_read_only {
        mount_points(&layers.mounts).into_iter().chain([Path::new("/")]).try_for_each(remount_read_only)?;
    }
    Ok(warnings)
}

fn prepare_volume(volume: &Volume, maps: &IdMaps) -> std::io::Result<()> {
    volumes::mount_memory_volume(volume)?;
    if let Some(shared) = volume.group_access
        && let Some(group) = maps.groups.outside(shared.group)
    {
        volumes::share_with_group(&volume.dir, group, shared.mode)?;
    }
    Ok(())
}

fn detach_volume(volume: &Volume) -> anyhow::Result<DetachedMount> {
    volumes::open_volume(volume)
        .and_then(|part| DetachedMount::from_file(&part, (&volume.mount_path).into()))
        .map(|mount| DetachedMount { is_read_only: volume.is_read_only, ..mount })
        .with_context(|| format!("opening the volume at {}", volume.mount_path))
}

/// Copies host paths for read-only use. Devices remain writable, but their owners and modes cannot be changed.
fn detach_paths(paths: impl Iterator<Item = PathBuf>) -> anyhow::Result<Vec<DetachedMount>> {
    paths
        .map(|path| Ok(DetachedMount { is_read_only: true, ..DetachedMount::from_path(&path, path.clone())? }))
        .collect()
}

/// Removes the mounts of volumes that yield to a file at their mount path. Returns a warning for each.
fn keep_files(mounts: &mut Vec<DetachedMount>, volumes: &[Volume]) -> Vec<String> {
    let yields = |mount: &mut DetachedMount| {
        volumes.iter().any(|volume| volume.yields_to_file && mount.at == Path::new(&volume.mount_path))
            && mount.at.symlink_metadata().is_ok()
            && !mount.at.is_dir()
            && mount.is_dir().is_ok_and(|is_dir| is_dir)
    };
    let warning = |mount: DetachedMount| {
        format!("The container keeps its own {}, because the node has no such file to mount", mount.at.display())
    };
    mounts.extract_if(.., yields).map(warning).collect()
}

/// Attaches mounts in order. An image becomes read-only at once, so that no later mount point is created in it.
fn attach_volumes(mounts: &[DetachedMount], volumes: &[Volume], proc: &DetachedMount) -> anyhow::Result<()> {
    for mount in mounts {
        // Find the mount point first, because the volume may hide a link that leads to it.
        let point = mount.at.canonicalize();
        mount.attach()?;
        if volumes.iter().any(|volume| volume.is_image && mount.at == Path::new(&volume.mount_path)) {
            mount.restrict(proc)?;
            remount_submounts_read_only(&[&point.or_else(|_| mount.at.canonicalize())?], proc)?;
        }
    }
    Ok(())
}

fn mount_points(mounts: &[DetachedMount]) -> Vec<&Path> {
    mounts.iter().map(|mount| mount.at.as_path()).collect()
}

fn attach_host_paths(trees: &[DetachedMount], hidden: &[PathBuf], proc: &DetachedMount) -> anyhow::Result<()> {
    // A file may already exist, as part of the image or of a directory that was mounted earlier.
    for tree in trees.iter().filter(|tree| tree.at.is_dir() || !tree.at.exists()) {
        tree.attach().and_then(|()| tree.restrict(proc))?;
    }
    remount_submounts_read_only(&mount_points(trees), proc)?;
    for hidden in hidden.iter().filter(|hidden| hidden.is_dir() && hidden.is_absolute()) {
        mount::mount("tmpfs", hidden, "tmpfs", MountFlags::RDONLY, None).context("hiding the cluster directory")?;
    }
    Ok(())
}

/// Mount paths name `/run` instead of `/var/run`. If that is not a link, as in distroless images, mounts at both paths.
fn repeat_below_var_run(mounts: &[DetachedMount]) -> anyhow::Result<()> {
    let var_run = Path::new("/var/run");
    if var_run.is_symlink() || !var_run.is_dir() {
        return Ok(());
    }
    for mount in mounts {
        if let Ok(rest) = mount.at.strip_prefix("/run") {
            DetachedMount::from_path(&mount.at, var_run.join(rest))?.attach()?;
        }
    }
    Ok(())
}

fn attach_proc(proc: &DetachedMount) -> anyhow::Result<()> {
    // A volume at `/dev` could have a link in place of the device.
    let null = Path::new("/dev/null");
    ensure!(!null.is_symlink(), "/dev/null is a symbolic link");
    proc.attach()?;
    if namespaces::kernel_version() >= NAMESPACED_PID_MAX_VERSION {
        fs::write("/proc/sys/kernel/pid_max", MAX_PROCESSES.to_string()).context("limiting the processes")?;
    }
    let existing = |paths: &'static [&str]| paths.iter().map(Path::new).filter(|path| path.exists());
    existing(&READ_ONLY_PROC_PATHS).try_for_each(|path| bind_read_only(path, path))?;
    existing(&MASKED_PROC_FILES).try_for_each(|path| bind_read_only(null, path))
}
