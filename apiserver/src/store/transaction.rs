//! Transactions: comparisons that must hold, and writes that then happen together.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// The number of changes so far. Each put or delete increments the revision. The revision of a key is the revision of
/// the key's last change.
pub type Revision = u64;

/// A random ID that identifies retries of a transaction.
pub type RequestId = [u8; 16];

/// Writes that happen together, if all comparisons hold when the transaction is applied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transaction {
    /// Identifies retries.
    pub request_id: RequestId,
    /// Conditions for the writes.
    pub compares: Vec<Compare>,
    /// Changes to make if all conditions hold.
    pub writes: Vec<Write>,
    /// Who made the transaction, as an encoded `Author`. The store only copies this into each change, for the journal.
    pub author: Bytes,
}

/// A condition on a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Compare {
    /// The key to compare.
    pub key: String,
    /// Required revision or value.
    pub target: Target,
}

/// The required revision or value of a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// The revision of the key's last change. 0 requires that the key does not exist.
    ModRevision(Revision),
    /// Current value.
    Value(Bytes),
}

/// A change to one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Write {
    /// The key to change.
    pub key: String,
    /// The new value; `None` deletes the key.
    pub value: Option<Bytes>,
}

/// The result of a transaction.
// openraft requires serde. Squall's own encoding is in `raft::codec`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// All writes happened. The value is the revision of the last write.
    Applied(Revision),
    /// Nothing happened, because a comparison failed. The values are the index of that comparison and the store's
    /// revision at that time.
    #[serde(rename = "Refused")]
    CompareFailed(usize, Revision),
}

impl Outcome {
    /// Returns the revision after the transaction, if it was applied.
    #[must_use]
    pub const fn applied(self) -> Option<Revision> {
        match self {
            Self::Applied(revision) => Some(revision),
            Self::CompareFailed(..) => None,
        }
    }

    /// Returns the store's revision after the transaction, applied or not.
    #[must_use]
    pub const fn revision(self) -> Revision {
        match self {
            Self::Applied(revision) | Self::CompareFailed(_, revision) => revision,
        }
    }
}
