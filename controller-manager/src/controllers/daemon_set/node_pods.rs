//! The planner's input and output: a node with its daemon pods, and the changes to make.

use std::time::Duration;

use super::fit::Fit;

/// The health of a pod, ordered from worst to best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Health {
    /// The pod failed. Holds the remaining backoff before the pod is deleted. The backoff exists because a replacement
    /// may fail too.
    Failed(Duration),
    /// The pod succeeded, although a daemon pod should run forever.
    Succeeded,
    /// The pod is not ready, or its readiness is unknown.
    Unready,
    /// The pod is ready and becomes available after this duration.
    Ready(Duration),
    /// The pod has been ready for `minReadySeconds`.
    Available,
}

/// A pod of the DaemonSet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DaemonPod {
    /// The pod's index in the observed pods.
    pub index: usize,
    /// Whether the pod uses the latest template.
    pub is_new: bool,
    /// Whether the pod is being deleted.
    pub is_terminating: bool,
    /// Whether the pod is bound to its node.
    pub is_bound: bool,
    pub health: Health,
}

/// A node with the DaemonSet's pods.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodePods {
    /// The node's index in the observed nodes.
    pub index: usize,
    pub fit: Fit,
    /// The pods, sorted with bound pods first and then oldest first. Excludes terminal pods that are being deleted,
    /// because they no longer use node resources.
    pub pods: Vec<DaemonPod>,
}

impl NodePods {
    /// Returns the pods that are not being deleted.
    pub fn active_pods(&self) -> impl Iterator<Item = DaemonPod> {
        self.pods.iter().copied().filter(|pod| !pod.is_terminating)
    }
}

/// The changes to make, as node and pod indexes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Changes {
    /// The nodes on which to create a pod from the latest template.
    pub create: Vec<usize>,
    /// The pods to delete.
    pub delete: Vec<usize>,
}

impl Changes {
    /// Returns whether there is nothing to do.
    pub fn is_empty(&self) -> bool {
        self.create.is_empty() && self.delete.is_empty()
    }
}
