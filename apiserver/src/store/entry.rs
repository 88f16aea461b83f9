//! The stored value of one key.

use bytes::Bytes;

use super::transaction::Revision;

/// A value and the revisions at which it was written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The value. It has its own buffer, so that it does not keep a larger buffer in memory.
    pub value: Bytes,
    /// Revision at which the key was created.
    pub create_revision: Revision,
    /// Revision of its last change.
    pub mod_revision: Revision,
}
