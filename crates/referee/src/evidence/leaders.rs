//! The Raft leader and the controller leader over time.

use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;

/// A period in which one process was the leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LeaderTerm {
    /// The group that the process was the leader of.
    #[serde(rename = "what")]
    pub role: LeaderRole,
    /// The leader's name, or an empty string if there was no leader.
    pub leader: String,
    /// The Raft term or the Lease's transition count.
    pub epoch: u64,
    /// When the process was first observed as the leader.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub from: Duration,
    /// When the process was last observed as the leader.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub to: Duration,
}

/// A role that has one elected leader at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
pub enum LeaderRole {
    /// The apiserver that leads the Raft group.
    Raft,
    /// The controller-manager that holds the Lease.
    #[serde(rename = "controllers")]
    Controllers,
}

impl LeaderRole {
    /// Returns the role's name in reports.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Raft => "Raft",
            Self::Controllers => "controllers",
        }
    }
}
