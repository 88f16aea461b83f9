//! The output of `apiserver summary` and `apiserver restore`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A summary of a snapshot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SnapshotSummary {
    /// The store's revision when the snapshot was taken.
    pub revision: u64,
    /// The checksum of the state. Running apiservers report the same kind of checksum.
    pub state_hash: u64,
    /// The number of objects, including internal objects such as Service IP allocations.
    pub objects: u64,
    /// The apiserver URLs of the source cluster, by Raft ID.
    pub members: BTreeMap<u64, String>,
}
