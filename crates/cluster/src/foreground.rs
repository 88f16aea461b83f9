//! Tells a command that runs a cluster in the foreground that another command has stopped the cluster.
//!
//! The states of the members cannot tell: a user may kill them all on purpose, or start the cluster again at once. Each
//! foreground command therefore has a marker file, which [`Cluster::down`] removes.

use std::path::PathBuf;
use std::time::Duration;

use crate::cluster::Cluster;
use crate::cluster_dir::FOREGROUND;
use crate::files::{make_dir, write_private};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// These functions are not part of the stable API.
#[doc(hidden)]
impl Cluster {
    /// Records that this process runs the cluster in the foreground.
    pub fn enter_foreground(&self) -> anyhow::Result<()> {
        make_dir(&self.dir().join(FOREGROUND))?;
        write_private(&self.foreground_marker(), b"")
    }

    /// Waits until another command has stopped or deleted the cluster.
    pub async fn stopped_elsewhere(&self) {
        while self.foreground_marker().exists() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Stops the cluster, unless another command already has. Members that were started since then keep running.
    pub fn leave_foreground(mut self) -> anyhow::Result<()> {
        if self.foreground_marker().exists() {
            return self.down();
        }
        self.backend.abandon();
        Ok(())
    }

    fn foreground_marker(&self) -> PathBuf {
        self.dir().join(FOREGROUND).join(std::process::id().to_string())
    }
}
