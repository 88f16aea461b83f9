//! The filters that decide whether a node can run a pod. The scheduler applies them, and `squall why` repeats them to
//! name what is in the way.
//!
//! The crate does no I/O and keeps no index of the cluster: each caller supplies the pods in the way that is fastest
//! for it. Node affinity and resource requests are in [`squall_api::node_affinity`] and
//! [`squall_api::kinds::pod_spec`].

pub mod host_ports;
pub mod pod_affinity;
pub mod spread;
pub mod taints;

use squall_api::core::v1::Node;

/// Returns the value of a node's label. For a topology key, that is the node's *domain*, such as its zone.
#[must_use]
pub fn label<'a>(node: &'a Node, key: &str) -> Option<&'a str> {
    node.metadata.labels.get(key).map(String::as_str)
}
