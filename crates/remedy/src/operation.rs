//! The operation that the user is waiting for, such as a rollout. A fix is verified only if the whole operation
//! finishes.

use serde::{Deserialize, Serialize};
use squall_api::{Kind, Object};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    /// Ends when the workload has been rolled out.
    #[default]
    Rollout,
    /// Ends when all workloads of a Helm release have been rolled out, and its volume claims are bound.
    Release,
    /// Ends when the node's pods are evicted, and their replacements are ready.
    Drain,
    /// Ends when the object is gone.
    Deletion,
}

impl Operation {
    pub fn of(object: &Object) -> Self {
        match object.kind() {
            _ if squall_why::is_release(object) => Self::Release,
            Kind::Pod => Self::Rollout,
            _ if object.meta().deletion_timestamp.is_some() => Self::Deletion,
            Kind::Node => Self::Drain,
            _ => Self::Rollout,
        }
    }

    /// Describes the end of the operation.
    pub const fn success(self) -> &'static str {
        match self {
            Self::Rollout => "the rollout completed",
            Self::Release => "all workloads of the release became ready",
            Self::Drain => "the drain finished",
            Self::Deletion => "the deletion finished",
        }
    }

    /// Returns the simulation's assumption about the client, such as Helm or `kubectl drain`.
    pub const fn assumption(self) -> Option<&'static str> {
        match self {
            Self::Rollout | Self::Deletion => None,
            Self::Release => Some("Helm still waits or runs again with this change, and its later hooks succeed"),
            Self::Drain => Some("the drain ignores DaemonSets, and may delete emptyDir volumes"),
        }
    }
}
