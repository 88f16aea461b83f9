//! The layout of pod files below the cluster directory. The kubelet and the runtime of a node both use it.

use std::path::{Path, PathBuf};

/// The data directory, relative to the working directory of every cluster process.
const DATA: &str = "data";

/// The host directories of volumes and containers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Places {
    root: PathBuf,
}

impl Places {
    /// Returns the layout of the cluster whose directory is the current working directory.
    pub fn of_cluster() -> Self {
        Self::within(DATA)
    }

    /// Returns the layout below `root`.
    pub fn within(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }

    /// Returns the path of a directory that a [`Mount`](super::bundle::Mount) refers to.
    pub fn path(&self, folder: &str) -> PathBuf {
        self.root.join(folder)
    }

    /// Returns the directory that contains all files of a pod.
    pub fn pod(&self, uid: &str) -> PathBuf {
        self.path(&format!("pods/{}", one(uid)))
    }

    /// Returns the directory that records the volumes attached to a node.
    pub fn attached(&self, node: &str) -> PathBuf {
        self.path(&format!("attached/{}", one(node)))
    }

    /// Returns the path of a container's bundle.
    pub fn bundle(&self, uid: &str, container: &str) -> PathBuf {
        self.pod(uid).join(format!("{}.json", one(container)))
    }

    /// Returns the directory for the files that a container writes outside its volumes.
    pub fn own(&self, uid: &str, id: &str) -> PathBuf {
        self.pod(uid).join("containers").join(one(id))
    }
}

/// Returns the directory of a volume that is deleted with its pod.
pub fn of_pod(uid: &str, volume: &str) -> String {
    format!("pods/{}/volumes/{}", one(uid), one(volume))
}

/// Returns the directory with the `subPath` copy that was made when the container started.
pub fn of_part(uid: &str, container: &str, mount: usize) -> String {
    format!("pods/{}/parts/{}-{mount}", one(uid), one(container))
}

/// Returns the directory with a pod's service account token.
pub fn of_account(uid: &str) -> String {
    format!("pods/{}/account", one(uid))
}

/// Returns the directory of a persistent volume. All nodes on a host share it.
pub fn of_claim(volume: &str) -> String {
    format!("volumes/{}", one(volume))
}

/// Returns the directory that backs a node's `hostPath` volumes.
pub fn of_node(node: &str) -> String {
    format!("hosts/{}", one(node))
}

/// Returns the marker file that indicates that an unsimulated command may have written to a volume.
pub fn mark(folder: &Path) -> PathBuf {
    let name = folder.file_name().unwrap_or_default().to_string_lossy().into_owned();
    folder.with_file_name(format!(".{name}.open"))
}

/// Makes a name safe to use as one path component. API servers only accept such names, but this code does not rely on
/// that.
pub fn one(name: &str) -> String {
    if matches!(name, "" | "." | "..") { "_".to_owned() } else { name.replace(['/', '\0'], "_") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_name_leads_out() {
        let places = Places::within("/c");
        assert_eq!(places.pod(".."), Path::new("/c/pods/_"));
        assert_eq!(places.bundle("u", "../../x"), Path::new("/c/pods/u/.._.._x.json"));
        assert_eq!(of_pod("u", "a/b"), "pods/u/volumes/a_b");
        assert_eq!(mark(Path::new("/c/volumes/pv")), Path::new("/c/volumes/.pv.open"));
    }
}
