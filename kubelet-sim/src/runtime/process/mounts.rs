//! Lists the mounts of a real container, and creates their directories on the host.

use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use squall_collections::Order;
use squall_sandbox::volume_path;
use squall_sandbox::wire::{GroupAccess, Volume};
use squall_sim_shell::volumes::bundle::{Bundle, FilledBy, SERVICE_ACCOUNT_DIR, canonical_mount_path};
use squall_sim_shell::volumes::paths::{create_volume_dir, is_host_path_dir, service_account_dir};

use super::ProcessSpec;
use crate::runtime::termination_message::MAX_MESSAGE_BYTES;

/// The name of the termination message file in the container's private directory.
const MESSAGE_FILE: &str = "termination-log";
/// The name of the directory with the container's limit files, in its private directory.
pub const LIMITS_DIR: &str = "limits";
/// The size of `/dev/shm`, as in containerd. The next two constants are the default and the maximum size of a
/// memory-backed volume.
const SHM_BYTES: u64 = 64 << 20;
const DEFAULT_TMPFS_BYTES: u64 = 256 << 20;
const MAX_TMPFS_BYTES: u64 = 1 << 30;
/// The maximum number of volumes that an image may declare.
const MAX_IMAGE_VOLUMES: usize = 64;

/// Creates the directory for the files that are removed with a container, and returns its path.
pub fn create_private_dir(spec: &ProcessSpec) -> io::Result<PathBuf> {
    let dir = std::path::absolute(spec.paths.private_dir(&spec.request.pod_uid, &spec.id))?;
    fs::create_dir_all(&dir)?;
    File::create(dir.join(MESSAGE_FILE))?.set_permissions(Permissions::from_mode(0o666))?;
    Ok(dir)
}

/// Returns the mounts of a container: the standard mounts, followed by the container's volumes. A volume may be mounted
/// over a standard mount.
pub fn volumes(spec: &ProcessSpec, bundle: &Bundle, private_dir: &Path) -> io::Result<Vec<Volume>> {
    let paths = &spec.paths;
    let uid = &spec.request.pod_uid;
    let volume_at = |dir: PathBuf, at: &str| Volume { dir, mount_path: canonical_mount_path(at), ..Volume::default() };
    let mut all = vec![Volume { memory: Some(SHM_BYTES), ..volume_at(paths.pod(uid).join("shm"), "/dev/shm") }];
    let message =
        Volume { sub_path: MESSAGE_FILE.to_owned(), ..volume_at(private_dir.to_owned(), &spec.request.message_path) };
    let account =
        Volume { is_read_only: true, ..volume_at(paths.path(&service_account_dir(uid)), SERVICE_ACCOUNT_DIR) };
    all.extend([message, account].into_iter().filter(|volume| !volume.mount_path.is_empty() && volume.dir.exists()));
    for mount in &bundle.mounts {
        // A volume with a small size limit is kept in memory even if it does not ask for that, because tmpfs can
        // enforce the limit.
        let memory = match (mount.is_in_memory && mount.filled_by == FilledBy::Containers, mount.bytes) {
            (true, bytes) => Some(bytes.map_or(DEFAULT_TMPFS_BYTES, |bytes| bytes.min(MAX_TMPFS_BYTES))),
            (false, bytes) => bytes.filter(|bytes| *bytes <= DEFAULT_TMPFS_BYTES),
        };
        let sub_path = mount.sub_path.clone();
        let is_file = mount.is_file;
        let is_read_only = mount.is_read_only;
        let group = bundle.real.as_ref().and_then(|settings| settings.fs_group);
        let group_access = match mount.filled_by {
            FilledBy::Kubelet => group.map(|group| GroupAccess { group, mode: 0o440 }),
            // As in Kubernetes, `fsGroup` is applied once per pod, and not to a `hostPath`.
            FilledBy::Containers if !is_host_path_dir(&mount.dir) && !spec.is_mounted_by_sibling(&mount.dir) => {
                group.map(|group| GroupAccess { group, mode: 0o660 })
            }
            FilledBy::Containers | FilledBy::Others | FilledBy::Image => None,
        };
        all.push(Volume {
            sub_path,
            is_file,
            is_read_only,
            memory,
            group_access,
            is_image: mount.filled_by == FilledBy::Image && paths.path(&mount.dir).is_symlink(),
            // A `hostPath` such as `/etc/localtime` is a file on a real node.
            yields_to_file: is_host_path_dir(&mount.dir),
            ..volume_at(paths.path(&mount.dir), &mount.at)
        });
    }
    for volume in &mut all {
        volume.dir = std::path::absolute(&volume.dir)?;
        create_volume_dir(&volume.dir)?;
    }
    Ok(all)
}

/// Returns a volume on disk for each `VOLUME` of an image at which the pod mounts nothing, as containerd does.
pub fn image_volumes(declared: &[String], mounted: &[Volume], private_dir: &Path) -> io::Result<Vec<Volume>> {
    if declared.len() > MAX_IMAGE_VOLUMES {
        return Err(io::Error::other(format!("the image declares more than {MAX_IMAGE_VOLUMES} volumes")));
    }
    let mut paths: BTreeSet<String> = declared.iter().map(|path| canonical_mount_path(path)).collect();
    paths.retain(|path| !path.is_empty() && mounted.iter().all(|volume| volume.mount_path != *path));
    let create = |(index, mount_path)| {
        let dir = private_dir.join(format!("volume-{index}"));
        create_volume_dir(&dir)?;
        Ok(Volume { dir, mount_path, ..Volume::default() })
    };
    paths.into_iter().enumerate().map(create).collect()
}

/// Returns a copy of `volume` whose `dir` is the real path of the mounted file or directory. A `subPath` that is a
/// symbolic link is resolved within the volume, so it cannot escape.
pub fn resolve_links(volume: &Volume) -> io::Result<Volume> {
    let path = volume_path(volume)
        .map_err(|error| io::Error::other(format!("opening the volume at {}: {error}", volume.mount_path)))?;
    Ok(Volume { dir: path, sub_path: String::new(), ..volume.clone() })
}

/// Creates a directory with symbolic links at the paths where a container would mount its volumes.
pub fn link_volumes(root: &Path, mut volumes: Vec<Volume>) -> io::Result<()> {
    fs::create_dir_all(root.join("run")).and_then(|()| fs::create_dir_all(root.join("var")))?;
    symlink("../run", root.join("var/run"))?;
    // Link the deepest volumes first. An outer volume is then skipped, because its path already exists.
    volumes.order_by_key(|volume| std::cmp::Reverse(volume.mount_path.len()));
    for volume in volumes {
        let at = root.join(volume.mount_path.trim_start_matches('/'));
        // Joining an empty path would add a trailing slash, which is invalid if the volume is a single file.
        let from = if volume.sub_path.is_empty() { volume.dir } else { volume.dir.join(&volume.sub_path) };
        if !at.exists() {
            [at.parent(), Some(from.as_path()).filter(|from| !from.exists())]
                .into_iter()
                .flatten()
                .try_for_each(fs::create_dir_all)?;
            symlink(from, at)?;
        }
    }
    Ok(())
}

/// Replaces the termination message in a container's private directory.
pub fn write_termination_message(private_dir: &Path, message: &str) -> io::Result<()> {
    fs::write(private_dir.join(MESSAGE_FILE), message)
}

/// Reads the termination message from a container's private directory. Only the end of a long message is returned.
pub fn read_termination_message(private_dir: &Path) -> io::Result<String> {
    let mut file = File::open(private_dir.join(MESSAGE_FILE))?;
    let mut bytes = Vec::new();
    let max_bytes = u64::try_from(MAX_MESSAGE_BYTES).unwrap_or(u64::MAX);
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(max_bytes)))?;
    file.take(max_bytes).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
