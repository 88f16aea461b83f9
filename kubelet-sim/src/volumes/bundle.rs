//! The facts about a container's files that a runtime needs (OCI calls them the bundle). The kubelet writes it, and the
//! runtime reads it when something first looks at the container's files. A container without volumes has none.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};

/// The folder in which a container finds the token of its service account.
pub const ACCOUNT: &str = "/run/secrets/kubernetes.io/serviceaccount";

/// The files of a container.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Bundle {
    /// The folders that it mounts.
    pub mounts: Vec<Mount>,
    /// The folder that its commands begin in; empty for that of its image.
    pub working_folder: String,
    /// Whether it may write only to its volumes.
    pub is_read_only: bool,
}

/// A folder or a file of the machine, as a container sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Mount {
    /// The path in the container: `/etc/config`.
    pub at: String,
    /// The folder of the volume.
    pub folder: String,
    /// The folder or the file in it that is mounted; empty for the whole volume.
    pub inside: String,
    /// Whether the container may not write to it.
    pub is_read_only: bool,
    /// The writer of its files.
    pub filled: Filled,
    /// Whether a real one would be kept in memory.
    pub is_in_memory: bool,
    /// The size of an empty volume that names one.
    pub bytes: Option<u64>,
    /// Whether it is a file if it has to be made.
    pub is_file: bool,
}

/// The writer of a volume's files.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Filled {
    /// The containers that mount it. It begins empty.
    #[default]
    Containers,
    /// The kubelet alone.
    Kubelet,
    /// Also others, which nobody knows: the folders of a node, or of a server.
    Others,
}

impl Bundle {
    /// Reads the bundle of a container.
    pub fn read(path: &Path) -> io::Result<Self> {
        let bytes = std::fs::read(path)?;
        serde_json::from_slice(&bytes).map_err(io::Error::other)
    }

    /// Writes the bundle, unless there is nothing to say.
    pub fn write(&self, path: &Path) -> io::Result<()> {
        if *self == Self::default() {
            return Ok(());
        }
        if let Some(folder) = path.parent() {
            std::fs::create_dir_all(folder)?;
        }
        std::fs::write(path, serde_json::to_vec(self)?)
    }
}

/// Returns a path without its detours: `/etc/../a//b/` is `/a/b`, and the root is empty.
pub fn plain(path: &str) -> String {
    let mut names: Vec<&str> = Vec::new();
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." => drop(names.pop()),
            name => names.push(name),
        }
    }
    names.iter().map(|name| format!("/{name}")).collect()
}

/// Returns the place of a mount in a container. In most images, `/var/run` is a link to `/run`.
pub fn place(path: &str) -> String {
    let path = plain(path);
    match path.strip_prefix("/var/run") {
        Some(rest) if rest.is_empty() || rest.starts_with('/') => format!("/run{rest}"),
        _ => path,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bundle_is_read_as_it_was_written_and_an_empty_one_is_none() {
        let folder = std::env::temp_dir().join(format!("squall-{}", uuid::Uuid::new_v4()));
        let (none, some) = (folder.join("a.json"), folder.join("b.json"));
        Bundle::default().write(&none).unwrap();
        assert!(!none.exists());
        let mount = Mount { at: "/a".to_owned(), filled: Filled::Kubelet, ..Mount::default() };
        let bundle = Bundle { mounts: vec![mount], ..Bundle::default() };
        bundle.write(&some).unwrap();
        assert_eq!(Bundle::read(&some).unwrap(), bundle);
        std::fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn paths_lose_their_detours() {
        for (path, expected) in [("/", ""), ("/a//b/./c/", "/a/b/c"), ("/../../a/x/..", "/a")] {
            assert_eq!(plain(path), expected, "{path}");
        }
        let places = ["/var/run/secrets/x", "/var/run", "/var/running", "/run/x"].map(place);
        assert_eq!(places, ["/run/secrets/x", "/run", "/var/running", "/run/x"]);
    }
}
