//! A pod's scheduling requirements. They are extracted from the pod's spec only once, because they are compared with
//! many nodes.

use squall_api::core::v1::Pod;
use squall_api::kinds::pod_spec::{Totals, pod_requests};
use squall_api::meta;
use squall_api::quantity::Milli;
use squall_scheduling::host_ports::{self, HostPort};

use super::storage::Claims;

/// The requests assumed for a container without requests when scoring nodes (Kubernetes: 100m, 200Mi).
const DEFAULT_REQUESTS: [(&str, Milli); 2] = [("cpu", Milli(100)), ("memory", Milli(200 * 1024 * 1024 * 1_000))];

/// A pod and its scheduling requirements.
pub struct PodInfo<'a> {
    pub pod: &'a Pod,
    /// The UID of the pod's controller, or an empty string.
    pub owner: &'a str,
    pub requests: Totals<'a>,
    /// The CPU and memory requests used for scoring, in milli-units. Includes the default requests.
    pub scoring_requests: [i128; 2],
    pub ports: Vec<HostPort<'a>>,
    /// The pod's claims. Only set for a pod that is being scheduled.
    pub claims: Claims,
    /// Whether to skip checking the anti-affinity terms of existing pods. Set when no scheduled pod has anti-affinity.
    pub skip_existing_anti_affinity: bool,
}

impl<'a> PodInfo<'a> {
    /// Extracts the scheduling requirements of a pod.
    pub fn new(pod: &'a Pod) -> Self {
        let with_defaults = pod_requests(&pod.spec, &DEFAULT_REQUESTS);
        let scoring_requests = ["cpu", "memory"].map(|name| with_defaults.get(name).map_or(0, |amount| amount.0));
        let requests = pod_requests(&pod.spec, &[]);
        Self {
            pod,
            owner: owner(pod),
            requests,
            scoring_requests,
            ports: host_ports::of(&pod.spec).collect(),
            claims: Claims::default(),
            skip_existing_anti_affinity: false,
        }
    }
}

/// Returns the UID of the pod's controller, or an empty string.
pub fn owner(pod: &Pod) -> &str {
    meta::controller_of(&pod.metadata).map_or("", |owner| owner.uid.as_str())
}
