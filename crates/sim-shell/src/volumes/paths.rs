//! The layout of pod files below the cluster directory. The kubelet and the runtime of a node both use it.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The data directory, relative to the working directory of every cluster process.
const DATA_DIR: &str = "data";

/// The host directories of volumes and containers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataPaths {
    root: PathBuf,
}

impl DataPaths {
    /// Returns the layout of the cluster whose directory is the current working directory.
    pub fn for_cluster() -> Self {
        Self::within(DATA_DIR)
    }

    /// Returns the layout below `root`.
    pub fn within(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }

    /// Returns the path of a directory that a [`Mount`](super::bundle::Mount) refers to.
    pub fn path(&self, dir: &str) -> PathBuf {
        self.root.join(dir)
    }

    /// Returns the directory that contains all files of a pod.
    pub fn pod(&self, uid: &str) -> PathBuf {
        self.path(&format!("pods/{}", safe_component(uid)))
    }

    /// Returns the directory that records the volumes attached to a node.
    pub fn attached(&self, node: &str) -> PathBuf {
        self.path(&format!("attached/{}", safe_component(node)))
    }

    /// Returns the path of a container's bundle, the file that describes its mounts.
    pub fn bundle(&self, uid: &str, container: &str) -> PathBuf {
        self.pod(uid).join(format!("{}.json", safe_component(container)))
    }

    /// Returns the directory for the files that a container writes outside its volumes.
    pub fn private_dir(&self, uid: &str, id: &str) -> PathBuf {
        self.pod(uid).join("containers").join(safe_component(id))
    }
}

/// Returns the directory of a volume that is deleted with its pod.
pub fn pod_volume_dir(uid: &str, volume: &str) -> String {
    format!("pods/{}/volumes/{}", safe_component(uid), safe_component(volume))
}

/// Returns the directory for a container's `subPath` mount. It holds a copy of the files, made when the container
/// started.
pub fn sub_path_dir(uid: &str, container: &str, mount: usize) -> String {
    format!("pods/{}/parts/{}-{mount}", safe_component(uid), safe_component(container))
}

/// Returns the directory with a pod's service account token.
pub fn service_account_dir(uid: &str) -> String {
    format!("pods/{}/account", safe_component(uid))
}

/// Returns the directory of a persistent volume. All nodes on a host share it.
pub fn persistent_volume_dir(volume: &str) -> String {
    format!("volumes/{}", safe_component(volume))
}

/// Returns the directory that backs a node's `hostPath` volumes.
pub fn host_path_dir(node: &str) -> String {
    format!("hosts/{}", safe_component(node))
}

/// Returns whether a directory comes from [`host_path_dir`].
pub fn is_host_path_dir(dir: &str) -> bool {
    dir.starts_with("hosts/")
}

/// Creates the directory of a volume if it is missing. As in Kubernetes, every user of a container may write to it.
pub fn create_volume_dir(dir: &Path) -> io::Result<()> {
    if dir.exists() {
        return Ok(());
    }
    fs::create_dir_all(dir)?;
    fs::set_permissions(dir, Permissions::from_mode(0o777))
}

/// Returns the marker file that indicates that an unsimulated command may have written to a volume.
pub(crate) fn unknown_writes_marker(dir: &Path) -> PathBuf {
    let name = dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
    dir.with_file_name(format!(".{name}.open"))
}

/// Makes a name safe to use as one path component. API servers accept only names that are already safe, but this code
/// does not rely on that.
pub fn safe_component(name: &str) -> String {
    if matches!(name, "" | "." | "..") { "_".to_owned() } else { name.replace(['/', '\0'], "_") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_escape_data_dir() {
        let paths = DataPaths::within("/c");
        assert_eq!(paths.pod(".."), Path::new("/c/pods/_"));
        assert_eq!(paths.bundle("u", "../../x"), Path::new("/c/pods/u/.._.._x.json"));
        assert_eq!(pod_volume_dir("u", "a/b"), "pods/u/volumes/a_b");
        assert_eq!(unknown_writes_marker(Path::new("/c/volumes/pv")), Path::new("/c/volumes/.pv.open"));
    }
}
