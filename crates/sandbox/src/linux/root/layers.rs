//! Creates the writable root of a container. The root is a tmpfs. Each image directory is the read-only lower layer of
//! an overlay, so a program can write anywhere without changing the host.

use std::ffi::CString;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use anyhow::Context;
use rustix::mount::{self, MountFlags, UnmountFlags};

use super::mounts::{DetachedMount, mount_tmpfs, remount_read_only};
use crate::linux::wire::Base;
use crate::system::SYSTEM_DIRECTORIES;

/// The maximum number of bytes that a container may write outside its volumes.
const ROOT_FS_BYTES: u64 = 256 << 20;
/// The mount points of the kernel's file systems. An image cannot replace them with links.
pub const KERNEL_DIRS: [&str; 3] = ["/dev", "/proc", "/sys"];

/// The read-only directories that a root consists of.
#[derive(Default)]
pub struct Layers {
    pub mounts: Vec<DetachedMount>,
    /// The top-level symbolic links, as (link, target) pairs.
    links: Vec<(PathBuf, PathBuf)>,
}

impl Layers {
    pub fn open(base: &Base) -> anyhow::Result<Self> {
        let mut layers = Self::default();
        match base {
            Base::Directory(dir) | Base::Image(dir) => layers.mounts.push(DetachedMount::from_path(dir, "/".into())?),
            Base::Host => {
                for path in SYSTEM_DIRECTORIES.iter().map(PathBuf::from).filter(|path| path.exists()) {
                    match fs::read_link(&path) {
                        Ok(target) => layers.links.push((path, target)),
                        Err(_) => layers.mounts.push(DetachedMount::from_path(&path, path.clone())?),
                    }
                }
            }
        }
        Ok(layers)
    }

    /// Builds a root in which the mount points `targets` can be created, and pivots into it. Returns warnings.
    pub fn pivot(&self, targets: &[&Path]) -> anyhow::Result<Vec<String>> {
        // Any directory works as the staging area, because everything needed from the host is already open.
        mount_tmpfs(Path::new("/dev"), ROOT_FS_BYTES, "755")?;
        std::env::set_current_dir("/dev")?;
        for dir in KERNEL_DIRS.map(Path::new) {
            ["root", "upper"].iter().try_for_each(|top| fs::create_dir_all(within(top, dir)))?;
        }
        mount::mount_bind("root", "root")?;
        let mut warnings = Vec::new();
        for layer in &self.mounts {
            let options = prepare_overlay(layer, targets)?;
            match mount::mount("overlay", within("root", &layer.at), "overlay", MountFlags::NODEV, options.as_c_str()) {
                // A system directory with mounts below it cannot be a lower layer. The rest of the root is writable.
                Err(error) if layer.at != Path::new("/") => warnings.push(format!(
                    "{} is read-only in the container, because no overlay can be mounted on it: {error}",
                    layer.at.display()
                )),
                result => result.context(
                    "mounting the writable layer (the image must be on a file system that overlayfs supports)",
                )?,
            }
        }
        std::env::set_current_dir("root")?;
        rustix::process::pivot_root(".", ".")?;
        mount::unmount(".", UnmountFlags::DETACH)?;
        std::env::set_current_dir("/")?;
        self.links.iter().try_for_each(|(link, target)| symlink(target, link))?;
        Ok(warnings)
    }
}

/// Mounts a layer read-only, creates the directories of its overlay, and returns the overlay's mount options.
fn prepare_overlay(layer: &DetachedMount, targets: &[&Path]) -> anyhow::Result<CString> {
    let [lower, upper, work] = ["root", "upper", "work"].map(|dir| within(dir, &layer.at));
    layer.attach_at(&lower)?;
    remount_read_only(&lower)?;
    fs::create_dir_all(&upper).and_then(|()| fs::create_dir_all(&work))?;
    // Create the parents of each mount point in the upper layer. An unprivileged user could not create files in root's
    // directories if those existed only in the lower layer.
    for below in targets.iter().filter_map(|target| target.parent()?.strip_prefix(&layer.at).ok()) {
        let mut path = PathBuf::new();
        for name in below.iter().take_while(|name| *name != "..") {
            path.push(name);
            let Some(original) = fs::symlink_metadata(lower.join(&path)).ok().filter(fs::Metadata::is_dir) else {
                break;
            };
            fs::create_dir_all(upper.join(&path))?;
            fs::set_permissions(upper.join(&path), original.permissions())?;
        }
    }
    let [lower, upper, work] = [&lower, &upper, &work].map(|path| path.display());
    Ok(CString::new(format!("lowerdir={lower},upperdir={upper},workdir={work},userxattr"))?)
}

fn within(dir: &str, path: &Path) -> PathBuf {
    Path::new(dir).join(path.strip_prefix("/").unwrap_or(path))
}
