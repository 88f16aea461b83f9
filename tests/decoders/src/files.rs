//! Fuzz targets for files: log segments, snapshots and scenarios.

use std::path::Path;

use squall_apiserver::raft::decoders;
use squall_lab::scenario::Scenario;

use crate::split;

/// Reads the input as a log segment, and again as the bodies of frames with valid checksums.
pub fn log(bytes: &[u8]) {
    drop(decoders::log(bytes));
    drop(decoders::log(&decoders::segment(split(bytes))));
}

/// Reads the input as a snapshot file, and again as the items of blocks with valid checksums.
pub fn snapshot(bytes: &[u8]) {
    drop(decoders::snapshot(bytes));
    let file = decoders::snapshot_of(split(bytes));
    if let Ok(file) = file {
        drop(decoders::snapshot(&file));
    }
}

/// Reads a scenario.
pub fn scenario(bytes: &[u8]) {
    if let Ok(text) = std::str::from_utf8(bytes) {
        drop(Scenario::read(text, "scenario.yaml", Path::new(".")));
    }
}
