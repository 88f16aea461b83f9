//! Creates the files that every container has, and gives the files of an image to their owners. All paths are in the
//! container's root.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, lchown, symlink};
use std::path::Path;

use anyhow::Context;

use super::layers::KERNEL_DIRS;
use super::mounts::mount_tmpfs;
use crate::linux::id_map::IdMaps;
use crate::linux::wire::{Base, FileOwner, Identity, Root};

/// The size of `/dev`, as in containerd.
const DEV_BYTES: u64 = 64 << 20;
const DEVICE_LINKS: [(&str, &str); 5] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/dev/stderr", "/proc/self/fd/2"),
    ("/dev/ptmx", "pts/ptmx"),
];
/// The directories that a base image would provide, with their modes.
const BASE_DIRS: [(&str, u32); 4] = [("/root", 0o755), ("/run", 0o755), ("/tmp", 0o1777), ("/var/tmp", 0o1777)];

/// Creates the directories, links and files that a container runtime provides.
pub fn populate(root: &Root, identity: &Identity) -> io::Result<()> {
    mount_tmpfs(Path::new("/dev"), DEV_BYTES, "755")?;
    DEVICE_LINKS.iter().try_for_each(|(link, target)| symlink(target, link))?;
    ["/etc", "/var", "/run"].iter().filter(|dir| is_missing(dir)).try_for_each(fs::create_dir)?;
    if is_missing("/var/run") {
        symlink("/run", "/var/run")?;
    }
    if !matches!(root.base, Base::Image(_)) {
        add_base_files(identity)?;
    }
    for (path, text) in &root.texts {
        // Remove the file first, because the image may have a symbolic link at this path.
        if !is_missing(path) {
            fs::remove_file(path)?;
        }
        fs::write(path, text)?;
    }
    Ok(())
}

/// Adds what a program without an image expects from a base image.
fn add_base_files(Identity { user, group, .. }: &Identity) -> io::Result<()> {
    for (dir, mode) in BASE_DIRS.into_iter().filter(|(dir, _)| is_missing(dir)) {
        fs::create_dir(dir)?;
        fs::set_permissions(dir, Permissions::from_mode(mode))?;
    }
    let users = format!(
        "root:x:0:0:root:/root:/bin/sh\napp:x:{user}:{group}::/:/bin/sh\nwww-data:x:33:33::/:/bin/sh\n\
         nobody:x:65534:65534::/:/bin/sh\n"
    );
    let groups = format!("root:x:0:\napp:x:{group}:\nwww-data:x:33:\nnogroup:x:65534:\nnobody:x:65534:\n");
    let accounts = [("/etc/passwd", users), ("/etc/group", groups)];
    accounts.iter().filter(|(path, _)| is_missing(path)).try_for_each(|(path, text)| fs::write(path, text))
}

fn is_missing(path: &str) -> bool {
    fs::symlink_metadata(path).is_err()
}

/// Sets the owners and modes of files. The overlay copies each of these files into memory.
pub fn set_owners(files: &[FileOwner], maps: &IdMaps) -> anyhow::Result<()> {
    for file in files.iter().filter(|file| !KERNEL_DIRS.iter().any(|dir| file.path.starts_with(dir))) {
        lchown(&file.path, maps.users.outside(file.user), maps.groups.outside(file.group))
            .and_then(|()| fs::set_permissions(&file.path, Permissions::from_mode(file.mode)))
            .with_context(|| format!("setting the owner of {}", file.path.display()))?;
    }
    Ok(())
}
