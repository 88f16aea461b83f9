//! openraft's types with our parameters.

use openraft::impls::BasicNode;
use serde::{Deserialize, Serialize};

pub use super::codec::Command;
use crate::store::Outcome;

openraft::declare_raft_types!(
    /// The type parameters of our Raft group.
    pub TypeConfig:
        D = Command,
        R = Outcomes,
        NodeId = u64,
        Node = BasicNode,
        AsyncRuntime = super::runtime::Runtime,
);

/// A watch channel with the current leader and membership.
pub type Leadership = openraft::alias::WatchReceiverOf<TypeConfig, openraft::metrics::RaftServerMetrics<TypeConfig>>;
pub type Entry = openraft::alias::EntryOf<TypeConfig>;
pub type Payload = openraft::EntryPayload<Command, openraft::Membership<u64, BasicNode>>;
pub type LogId = openraft::alias::LogIdOf<TypeConfig>;
pub type LeaderId = openraft::alias::LeaderIdOf<TypeConfig>;
pub type Vote = openraft::alias::VoteOf<TypeConfig>;
pub type StoredMembership = openraft::alias::StoredMembershipOf<TypeConfig>;
pub type SnapshotMeta = openraft::alias::SnapshotMetaOf<TypeConfig>;

/// The outcomes of a command's transactions, in order.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Outcomes(pub Vec<Outcome>);
