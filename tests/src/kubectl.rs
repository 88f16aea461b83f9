//! Finds the installed versions of kubectl.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::requirements::require_some;
use crate::transcript::Shell;

/// The minor versions to look for on the machine, named `kubectl.1.NN` as in Google's package.
const SYSTEM_MINOR_VERSIONS: std::ops::RangeInclusive<u32> = 27..=35;
/// The minor versions that `./check` installs into the target directory.
const CI_MINOR_VERSIONS: [u32; 2] = [36, 37];

/// An installed kubectl.
#[derive(Debug, Clone)]
pub struct Kubectl {
    /// The version, such as `1.32`; empty for an unversioned `kubectl`.
    pub version: String,
    binary: PathBuf,
}

impl Kubectl {
    /// Returns all installed versions, oldest first.
    #[must_use]
    pub fn installed() -> Vec<Self> {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let mut dirs: Vec<PathBuf> = std::env::split_paths(&path).collect();
        let unversioned = dirs.iter().map(|dir| dir.join("kubectl")).find(|binary| binary.is_file());
        // The versioned binaries are next to the target of the `kubectl` symlink.
        let resolved = unversioned.as_ref().and_then(|binary| binary.canonicalize().ok());
        dirs.extend(resolved.and_then(|binary| binary.parent().map(Path::to_owned)));
        let mut found = BTreeMap::new();
        for minor in CI_MINOR_VERSIONS {
            let binary = target_dir().join(format!("kubectl/1.{minor}/bin/kubectl"));
            if binary.is_file() {
                found.insert(minor, Self { version: format!("1.{minor}"), binary });
            }
        }
        for minor in SYSTEM_MINOR_VERSIONS {
            let name = format!("kubectl.1.{minor}");
            if let Some(binary) = dirs.iter().map(|dir| dir.join(&name)).find(|binary| binary.is_file()) {
                found.insert(minor, Self { version: format!("1.{minor}"), binary });
            }
        }
        match (found.is_empty(), unversioned) {
            (true, Some(binary)) => vec![Self { version: String::new(), binary }],
            _ => found.into_values().collect(),
        }
    }

    /// Returns the newest installed version. If there is none, the test is skipped or fails: see [`crate::require`].
    #[must_use]
    pub fn require_newest() -> Option<Self> {
        require_some("kubectl", Self::installed().pop())
    }

    /// Returns a specific version. If it is not installed, the test is skipped or fails: see [`crate::require`].
    #[must_use]
    pub fn require_version(version: &str) -> Option<Self> {
        let found = Self::installed().into_iter().find(|kubectl| kubectl.version == version);
        require_some(&format!("kubectl {version}"), found)
    }

    /// Returns the path of the binary.
    #[must_use]
    pub fn binary(&self) -> &Path {
        &self.binary
    }

    /// Returns a shell for running transcripts (recorded commands), in which the command `kubectl` runs this binary.
    #[must_use]
    pub fn shell(&self, dir: &Path, kubeconfig: &Path) -> Shell {
        Shell {
            name: "kubectl".to_owned(),
            binary: self.binary.clone(),
            dir: dir.to_owned(),
            kubeconfig: kubeconfig.to_owned(),
        }
    }
}

/// Returns the directory into which `tests/install-tools` installs, whatever `CARGO_TARGET_DIR` is.
fn target_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("target")
}
