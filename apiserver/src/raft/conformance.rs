//! openraft's own storage test suite, run on our log and our state machine.

use std::fs;
use std::sync::Arc;

use openraft::StorageError;
use openraft::testing::log::{StoreBuilder, Suite};
use tempfile::TempDir;

use super::log::LogLimits;
use super::log::{LogDirectory, LogInitialized, LogStorage};
use super::machine::StateMachine;
use super::snapshot::SnapshotDirectory;
use super::types::TypeConfig;
use crate::metrics::Metrics;
use crate::platform::LocalDisk;

struct Builder(LogLimits);

impl StoreBuilder<TypeConfig, LogStorage, StateMachine, TempDir> for Builder {
    async fn build(&self) -> Result<(TempDir, LogStorage, StateMachine), StorageError<TypeConfig>> {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        fs::create_dir(&log).unwrap();
        let log_dir = LogDirectory {
            disk: Arc::new(LocalDisk),
            path: log,
            mark: dir.path().join("log.mark"),
            member: 1,
            initialized: LogInitialized::No,
        };
        let metrics = Metrics::new();
        let snapshots = SnapshotDirectory::open(Arc::new(LocalDisk), &dir.path().join("snapshots")).unwrap();
        let log = LogStorage::open(log_dir, self.0, metrics.fsync.clone()).unwrap();
        Ok((dir, log.clone(), StateMachine::open(1, log, snapshots, self.0, metrics.apply.clone()).unwrap()))
    }
}

#[tokio::test]
async fn log_and_state_machine_pass_openraft_suite() {
    Suite::test_all(Builder(LogLimits::default())).await.unwrap();
}

#[tokio::test]
async fn uncached_log_passes_openraft_suite() {
    Suite::test_all(Builder(LogLimits { cache_bytes: 0, ..LogLimits::default() })).await.unwrap();
}
