//! The scheduler's view of a node: its pods, their requests, and its remaining capacity.

use std::collections::{HashMap, HashSet};

use squall_api::core::v1::{Node, Pod};
use squall_api::quantity;

use super::pod_info::{HostPort, PodInfo, owner};

/// A node and the pods on it. Amounts are in milli-units.
pub struct NodeInfo<'a> {
    pub node: &'a Node,
    pub pods: Vec<&'a Pod>,
    /// The pods on the node that have pod anti-affinity.
    pub pods_with_anti_affinity: Vec<&'a Pod>,
    allocatable: HashMap<&'a str, i128>,
    /// The allocatable pods, CPU and memory, cached because every filter run needs them.
    common_allocatable: [i128; 3],
    requested: HashMap<&'a str, i128>,
    /// The requested CPU and memory used for scoring, including the default requests.
    scoring_requests: [i128; 2],
    /// Number of pods on the node, by the UID of their controller.
    owners: HashMap<&'a str, i64>,
    ports: HashSet<HostPort>,
}

impl<'a> NodeInfo<'a> {
    /// Creates the state of a node without pods.
    pub fn new(node: &'a Node) -> Self {
        let amounts = node.status.allocatable.iter();
        let allocatable: HashMap<&str, i128> =
            amounts.filter_map(|(name, amount)| Some((&**name, quantity::parse(amount)?.0))).collect();
        Self {
            common_allocatable: ["pods", "cpu", "memory"]
                .map(|resource| allocatable.get(resource).copied().unwrap_or(0)),
            allocatable,
            node,
            pods: Vec::new(),
            pods_with_anti_affinity: Vec::new(),
            requested: HashMap::new(),
            scoring_requests: [0; 2],
            owners: HashMap::new(),
            ports: HashSet::new(),
        }
    }

    pub fn name(&self) -> &str {
        &self.node.metadata.name
    }

    /// Returns the value of a label of the node.
    pub fn label(&self, key: &str) -> Option<&'a str> {
        self.node.metadata.labels.get(key).map(String::as_str)
    }

    /// Adds a pod to the node.
    pub fn add_pod(&mut self, pod_info: &PodInfo<'a>) {
        for (resource, amount) in &pod_info.requests {
            let requested = self.requested.entry(resource).or_default();
            *requested = requested.saturating_add(amount.0);
        }
        let [cpu, memory] = pod_info.scoring_requests;
        self.scoring_requests =
            [self.scoring_requests[0].saturating_add(cpu), self.scoring_requests[1].saturating_add(memory)];
        let siblings = self.owners.entry(pod_info.owner).or_default();
        *siblings = siblings.saturating_add(1);
        self.ports.extend(pod_info.ports.iter().cloned());
        if pod_info.pod.spec.affinity.as_ref().is_some_and(|affinity| affinity.pod_anti_affinity.is_some()) {
            self.pods_with_anti_affinity.push(pod_info.pod);
        }
        self.pods.push(pod_info.pod);
    }

    fn allocatable(&self, resource: &str) -> i128 {
        match (resource, self.common_allocatable) {
            ("pods", [amount, _, _]) | ("cpu", [_, amount, _]) | ("memory", [_, _, amount]) => amount,
            _ => self.allocatable.get(resource).copied().unwrap_or(0),
        }
    }

    /// Returns which of the pod's requests do not fit, in Kubernetes' wording.
    pub fn insufficient_resources(&self, pod_info: &PodInfo<'_>) -> Vec<String> {
        let mut reasons = Vec::new();
        let pods = i128::try_from(self.pods.len()).unwrap_or(i128::MAX).saturating_add(1);
        if pods.saturating_mul(1_000) > self.allocatable("pods") {
            reasons.push("Too many pods".to_owned());
        }
        for (resource, requested) in &pod_info.requests {
            let used = self.requested.get(resource).copied().unwrap_or(0);
            if requested.0 > 0 && used.saturating_add(requested.0) > self.allocatable(resource) {
                reasons.push(format!("Insufficient {resource}"));
            }
        }
        reasons
    }

    /// Returns whether a host port that the pod needs is in use. The address 0.0.0.0 conflicts with every address.
    pub fn has_port_conflict(&self, pod_info: &PodInfo<'_>) -> bool {
        let conflicts = |(address, protocol, number): &HostPort| {
            self.ports.iter().any(|(other, other_protocol, other_number)| {
                let same_address = address == other || address == "0.0.0.0" || other == "0.0.0.0";
                same_address && protocol == other_protocol && number == other_number
            })
        };
        pod_info.ports.iter().any(conflicts)
    }

    /// Returns the number of pods on the node with the same controller, or 0 for a pod without a controller.
    pub fn siblings(&self, pod: &Pod) -> i64 {
        Some(owner(pod))
            .filter(|owner| !owner.is_empty())
            .and_then(|owner| self.owners.get(owner))
            .copied()
            .unwrap_or(0)
    }

    /// Returns the CPU and memory utilization with this pod added, in thousandths. A resource that the node lacks
    /// counts as fully used.
    pub fn utilization_with(&self, pod_info: &PodInfo<'_>) -> Utilization {
        let [cpu, memory] = pod_info.scoring_requests;
        let part = |used: i128, resource: &str| {
            let share = used.saturating_mul(1_000).checked_div(self.allocatable(resource));
            share.unwrap_or(1_000).min(1_000)
        };
        Utilization {
            cpu: part(self.scoring_requests[0].saturating_add(cpu), "cpu"),
            memory: part(self.scoring_requests[1].saturating_add(memory), "memory"),
        }
    }
}

/// The requested share of a node's allocatable resources, in thousandths.
#[derive(Debug, Clone, Copy)]
pub struct Utilization {
    pub cpu: i128,
    pub memory: i128,
}
