//! The ways in which a cluster can recover from faults.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

/// How the members of a cluster recover from faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Recovery {
    /// Let a deposed leader write and then restart, repeat no write, hold requests, and back off watches
    #[default]
    Kubernetes,
    /// Fence a deposed leader, repeat writes, answer at once without a quorum, and reconnect at once
    Squall,
}

impl Recovery {
    /// Returns the name on the command line.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Squall => "squall",
            Self::Kubernetes => "kubernetes",
        }
    }

    /// Returns whether this is the default.
    #[must_use]
    pub const fn is_default(&self) -> bool {
        matches!(self, Self::Kubernetes)
    }

    /// Returns the mode of a stored cluster that names none.
    #[must_use]
    pub const fn of_unmarked_cluster() -> Self {
        Self::Squall
    }
}
