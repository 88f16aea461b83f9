//! The bundle of a container (an OCI term): a file that describes the container's mounts to the runtime. The kubelet
//! writes the bundle, and the runtime reads it when the container's files are first used. A simulated container without
//! volumes has no bundle.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};

/// The mount path of the service account token.
pub const SERVICE_ACCOUNT_DIR: &str = "/run/secrets/kubernetes.io/serviceaccount";

/// The settings of a container that its start request lacks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Bundle {
    /// The volume mounts.
    pub mounts: Vec<Mount>,
    /// The working directory, or empty for the image's default.
    #[serde(rename = "workingFolder")]
    pub working_dir: String,
    /// Whether only the volumes are writable.
    pub is_read_only: bool,
    /// The settings that apply only to a real program or image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub real: Option<Box<RealSettings>>,
}

/// What the specs of a real container and its pod ask for. The image decides what they leave open.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RealSettings {
    /// `runAsUser`.
    pub user: Option<u32>,
    /// `runAsGroup`.
    pub group: Option<u32>,
    /// `runAsNonRoot`.
    pub forbids_root: bool,
    /// `supplementalGroups`.
    pub supplemental_groups: Vec<u32>,
    /// Whether `supplementalGroupsPolicy` is `Strict`.
    pub ignores_image_groups: bool,
    /// `fsGroup`.
    pub fs_group: Option<u32>,
    /// `capabilities.add`.
    pub added_capabilities: Vec<String>,
    /// `capabilities.drop`.
    pub dropped_capabilities: Vec<String>,
}

/// A host directory or file that is mounted into a container.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Mount {
    /// The mount path in the container, such as `/etc/config`.
    pub at: String,
    /// The directory of the volume.
    #[serde(rename = "folder")]
    pub dir: String,
    /// The path inside the volume to mount, or empty for the whole volume.
    #[serde(rename = "inside")]
    pub sub_path: String,
    /// Whether the mount is read-only.
    pub is_read_only: bool,
    /// Who writes the volume's files.
    #[serde(rename = "filled")]
    pub filled_by: FilledBy,
    /// Whether a real node would keep the volume in memory.
    pub is_in_memory: bool,
    /// The `sizeLimit` of an `emptyDir` volume.
    pub bytes: Option<u64>,
    /// Whether a missing path is created as a file instead of a directory.
    pub is_file: bool,
}

/// Who writes the files of a volume.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum FilledBy {
    /// The containers that mount the volume. It starts empty.
    #[default]
    Containers,
    /// Only the kubelet.
    Kubelet,
    /// The containers, and also writers outside the simulation, as for a `hostPath` or NFS volume. The volume may
    /// therefore have unknown files.
    Others,
    /// The runtime, which makes the volume's directory a link to the files of an image. Without the link, the files
    /// are unknown.
    Image,
}

impl Bundle {
    /// Reads the bundle of a container.
    pub fn read(path: &Path) -> io::Result<Self> {
        let bytes = squall_server::files::bytes(path)?;
        serde_json::from_slice(&bytes).map_err(io::Error::other)
    }

    /// Writes the bundle, unless it is empty.
    pub fn write(&self, path: &Path) -> io::Result<()> {
        if *self == Self::default() {
            return Ok(());
        }
        if let Some(dir) = path.parent() {
            std::fs::create_dir_all(dir)?;
        }
        std::fs::write(path, serde_json::to_vec(self)?)
    }
}

/// Normalizes a path: `/etc/../a//b/` becomes `/a/b`, and the root becomes the empty string.
pub fn normalize_path(path: &str) -> String {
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

/// Returns the canonical mount path in a container. In most images, `/var/run` is a link to `/run`.
pub fn canonical_mount_path(path: &str) -> String {
    let path = normalize_path(path);
    match path.strip_prefix("/var/run") {
        Some(rest) if rest.is_empty() || rest.starts_with('/') => format!("/run{rest}"),
        _ => path,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bundle_round_trips_and_empty_bundle_is_not_written() {
        let dir = std::env::temp_dir().join(format!("squall-{}", uuid::Uuid::new_v4()));
        let none = dir.join("a.json");
        let some = dir.join("b.json");
        Bundle::default().write(&none).unwrap();
        assert!(!none.exists());
        let mount = Mount { at: "/a".to_owned(), filled_by: FilledBy::Kubelet, ..Mount::default() };
        let bundle = Bundle { mounts: vec![mount], ..Bundle::default() };
        bundle.write(&some).unwrap();
        assert_eq!(Bundle::read(&some).unwrap(), bundle);
        std::fs::remove_dir_all(dir).unwrap();
    }

    #[test]
    fn paths_are_normalized() {
        for (path, expected) in [("/", ""), ("/a//b/./c/", "/a/b/c"), ("/../../a/x/..", "/a")] {
            assert_eq!(normalize_path(path), expected, "{path}");
        }
        let paths = ["/var/run/secrets/x", "/var/run", "/var/running", "/run/x"].map(canonical_mount_path);
        assert_eq!(paths, ["/run/secrets/x", "/run", "/var/running", "/run/x"]);
    }
}
