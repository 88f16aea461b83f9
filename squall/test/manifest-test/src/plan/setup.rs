//! The kinds of cluster on which a check runs.

use squall_lab::runner::Backend;
use squall_manifest_model::Shutdown;

use crate::check::Check;

/// How the cluster of a run differs from the usual one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize)]
pub enum Variant {
    /// The default cluster.
    #[default]
    Usual,
    /// A refused connection is retried at another pod, as some ingress controllers would do.
    Retries,
    /// The cluster has an additional tainted node, like a control-plane node.
    TaintedNode,
    /// If an app's shutdown behavior is unknown, this behavior replaces [`Shutdown::ASSUMED`].
    Shutdown(Shutdown),
}

/// The kind of cluster that runs a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
pub struct Setup {
    /// How the cluster differs from the usual one.
    pub variant: Variant,
    /// Whether the cluster is simulated.
    pub backend: Backend,
}

impl Default for Setup {
    fn default() -> Self {
        Self { variant: Variant::Usual, backend: Backend::Simulation }
    }
}

impl Setup {
    /// Returns whether a check needs a kind of cluster that no other check runs on.
    #[must_use]
    pub fn has_own_cluster(self, check: Check) -> bool {
        check == Check::Failover || self.variant == Variant::Retries
    }
}
