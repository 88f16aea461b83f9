//! The temporary files of one test: old revisions, copies of charts, downloads and inline values.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context, anyhow};
use tempfile::TempDir;
use tokio::sync::{Mutex, OnceCell};
use tokio::time::{Instant, timeout_at};

/// The timeout for one download.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout for all downloads of a test, from the start of the first.
const TOTAL_DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(300);

/// A downloaded file, or the reason why there is none.
type Download = Result<PathBuf, String>;

/// A temporary directory that is created on first use, and removed on drop.
#[derive(Debug, Default)]
pub struct Workspace {
    root: OnceLock<std::io::Result<TempDir>>,
    downloads: Mutex<HashMap<String, Arc<OnceCell<Download>>>>,
    first_download: OnceLock<Instant>,
}

impl Workspace {
    /// Creates an empty directory, and returns its canonical path.
    pub(super) fn directory(&self) -> anyhow::Result<PathBuf> {
        let root = self.root.get_or_init(private_directory).as_ref();
        let root =
            root.map_err(|error| anyhow!("creating a temporary directory: {error}; set TMPDIR to another one"))?;
        let directory = TempDir::with_prefix_in("files-", root).and_then(|directory| directory.keep().canonicalize());
        directory.context("creating a temporary directory")
    }

    /// Runs `download` only for the first call with this key. All calls get its result.
    pub(super) async fn download_once(&self, key: String, download: impl Future<Output = Download>) -> Download {
        let cell = Arc::clone(self.downloads.lock().await.entry(key).or_default());
        cell.get_or_init(|| download).await.clone()
    }

    /// Runs a download within the timeouts.
    pub(super) async fn with_download_timeout<T>(&self, download: impl Future<Output = T>) -> anyhow::Result<T> {
        let end_of_all = *self.first_download.get_or_init(Instant::now) + TOTAL_DOWNLOAD_TIMEOUT;
        let deadline = end_of_all.min(Instant::now() + DOWNLOAD_TIMEOUT);
        timeout_at(deadline, download).await.map_err(|_| anyhow!("the download timed out"))
    }
}

/// Creates a directory that only the user can read, because Helm values may contain passwords.
fn private_directory() -> std::io::Result<TempDir> {
    use std::os::unix::fs::PermissionsExt;
    tempfile::Builder::new().prefix("squall-input-").permissions(std::fs::Permissions::from_mode(0o700)).tempdir()
}
