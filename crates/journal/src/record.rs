//! The stored records of a journal.

use bytes::Bytes;
use prost::{Message, Oneof};

use crate::packing::Packed;

/// A record of any kind.
#[derive(Clone, PartialEq, Message)]
pub struct Record {
    #[prost(oneof = "RecordKind", tags = "1, 2, 3")]
    pub kind: Option<RecordKind>,
}

#[derive(Clone, PartialEq, Oneof)]
pub enum RecordKind {
    #[prost(message, tag = "1")]
    State(State),
    #[prost(message, tag = "2")]
    Entry(Entry),
    #[prost(message, tag = "3")]
    Change(Change),
}

/// The header of a full state. Its entries follow.
#[derive(Clone, PartialEq, Message)]
pub struct State {
    #[prost(uint64, tag = "1")]
    pub revision: u64,
    /// Number of entries.
    #[prost(uint64, tag = "2")]
    pub entries: u64,
}

/// An entry of a state.
#[derive(Clone, PartialEq, Message)]
pub struct Entry {
    #[prost(string, tag = "1")]
    pub key: String,
    #[prost(message, required, tag = "2")]
    pub value: Packed,
    #[prost(uint64, tag = "3")]
    pub create_revision: u64,
    #[prost(uint64, tag = "4")]
    pub mod_revision: u64,
}

#[derive(Clone, PartialEq, Message)]
pub struct Change {
    #[prost(uint64, tag = "1")]
    pub revision: u64,
    #[prost(string, tag = "2")]
    pub key: String,
    /// `None` if the key was deleted.
    #[prost(message, optional, tag = "3")]
    pub value: Option<Packed>,
    /// An encoded `Author`.
    #[prost(bytes = "bytes", tag = "4")]
    pub author: Bytes,
}

impl Record {
    /// Wraps a record of a specific kind.
    pub fn of(kind: RecordKind) -> Self {
        Self { kind: Some(kind) }
    }
}
