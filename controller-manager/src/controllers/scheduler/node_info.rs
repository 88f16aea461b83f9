//! The scheduler's view of a node: its pods, their requests, and its remaining capacity.

use std::collections::{HashMap, HashSet};

use squall_api::core::v1::{Node, Pod};
use squall_api::quantity::{self, Quantity};
use squall_scheduling::host_ports::HostPort;

use super::load::Load;
use super::pod_info::{PodInfo, owner};

/// A Node annotation that overrides allocatable resources, for example `cpu=4,memory=16Gi`. With it, `squall test`
/// gives simulated nodes the size of the user's nodes.
const ALLOCATABLE_ANNOTATION: &str = "squall.dev/allocatable";
/// A Node annotation with the requests of imaginary pods, in the same form. They lower the node's score, but never keep
/// a pod from fitting.
const BACKGROUND_ANNOTATION: &str = "squall.dev/background-requests";
const SCORED_RESOURCES: [&str; 2] = ["cpu", "memory"];

/// A node and the pods on it. Amounts are in milli-units.
pub struct NodeInfo<'a> {
    pub node: &'a Node,
    pub pods: Vec<&'a Pod>,
    /// The pods on the node that have pod anti-affinity.
    pub pods_with_anti_affinity: Vec<&'a Pod>,
    /// The pods on the node that have pod affinity or anti-affinity.
    pub pods_with_preferences: Vec<&'a Pod>,
    allocatable: HashMap<&'a str, i128>,
    /// The CPU and memory of [`BACKGROUND_ANNOTATION`].
    background: [i128; 2],
    /// The allocatable pods, CPU and memory, cached because every filter run needs them.
    common_allocatable: [i128; 3],
    /// The pods that the node started the round with. `requested` includes them, and `owners` does not.
    load: Option<&'a Load>,
    requested: HashMap<&'a str, i128>,
    /// The requested CPU and memory used for scoring, including the default requests.
    scoring_requests: [i128; 2],
    /// Number of pods on the node that are not terminating, by the UID of their controller.
    owners: HashMap<&'a str, i64>,
    ports: HashSet<HostPort<'a>>,
}

impl<'a> NodeInfo<'a> {
    /// Creates the state of a node without pods.
    pub fn new(node: &'a Node) -> Self {
        let amounts = node.status.allocatable.iter();
        let amounts = amounts.filter_map(|(name, amount)| Some((&**name, quantity::parse(amount)?.0)));
        let allocatable: HashMap<&str, i128> = amounts.chain(annotated(node, ALLOCATABLE_ANNOTATION)).collect();
        let background = SCORED_RESOURCES.map(|resource| {
            annotated(node, BACKGROUND_ANNOTATION).find(|(name, _)| *name == resource).map_or(0, |(_, amount)| amount)
        });
        Self {
            common_allocatable: ["pods", "cpu", "memory"]
                .map(|resource| allocatable.get(resource).copied().unwrap_or(0)),
            allocatable,
            background,
            node,
            pods: Vec::new(),
            pods_with_preferences: Vec::new(),
            pods_with_anti_affinity: Vec::new(),
            load: None,
            requested: HashMap::new(),
            scoring_requests: [0; 2],
            owners: HashMap::new(),
            ports: HashSet::new(),
        }
    }

    /// Creates the state of a node with the pods of a load.
    pub fn with_load(node: &'a Node, load: Option<&'a Load>) -> Self {
        let mut node_info = Self { load, ..Self::new(node) };
        if let Some(load) = load {
            node_info.pods.extend(load.pods.iter().map(AsRef::as_ref));
            node_info.requested.extend(load.requested.iter().map(|(resource, amount)| (resource.as_str(), *amount)));
            node_info.scoring_requests = load.scoring_requests;
        }
        node_info
    }

    pub fn name(&self) -> &str {
        &self.node.metadata.name
    }

    /// Returns the value of a label of the node.
    pub fn label(&self, key: &str) -> Option<&'a str> {
        squall_scheduling::label(self.node, key)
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
        *siblings = siblings.saturating_add(pod_info.pod.metadata.deletion_timestamp.is_none().into());
        self.ports.extend(pod_info.ports.iter().copied());
        if let Some(affinity) = &pod_info.pod.spec.affinity {
            if affinity.pod_anti_affinity.is_some() {
                self.pods_with_anti_affinity.push(pod_info.pod);
            }
            if affinity.pod_anti_affinity.is_some() || affinity.pod_affinity.is_some() {
                self.pods_with_preferences.push(pod_info.pod);
            }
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

    /// Returns whether a host port that the pod needs is in use.
    pub fn has_port_conflict(&self, pod_info: &PodInfo<'_>) -> bool {
        pod_info.ports.iter().any(|port| self.ports.iter().any(|taken| port.conflicts_with(taken)))
    }

    /// Returns the number of pods on the node with the same controller, or 0 for a pod without a controller.
    pub fn siblings(&self, pod: &Pod) -> i64 {
        let Some(owner) = Some(owner(pod)).filter(|owner| !owner.is_empty()) else { return 0 };
        let of_load = self.load.and_then(|load| load.owners.get(owner)).copied().unwrap_or(0);
        of_load.saturating_add(self.owners.get(owner).copied().unwrap_or(0))
    }

    /// Returns the requested share of the node's CPU and memory with this pod added, in thousandths. Containers without
    /// requests count with the default requests.
    pub fn scoring_utilization_with(&self, pod_info: &PodInfo<'_>) -> [i64; 2] {
        self.utilization(self.scoring_requests, pod_info.scoring_requests)
    }

    /// Like [`Self::scoring_utilization_with`], but without default requests. Returns `None` for a pod that requests
    /// neither resource.
    pub fn utilization_with(&self, pod_info: &PodInfo<'_>) -> Option<[i64; 2]> {
        let added = SCORED_RESOURCES.map(|resource| pod_info.requests.get(resource).map_or(0, |amount| amount.0));
        let existing = || SCORED_RESOURCES.map(|resource| self.requested.get(resource).copied().unwrap_or(0));
        (added != [0; 2]).then(|| self.utilization(existing(), added))
    }

    /// A resource that the node lacks counts as fully used.
    fn utilization(&self, existing: [i128; 2], added: [i128; 2]) -> [i64; 2] {
        [0, 1].map(|index| {
            let used = self.background[index].saturating_add(existing[index]).saturating_add(added[index]);
            let share = used.saturating_mul(1_000).checked_div(self.allocatable(SCORED_RESOURCES[index]));
            share.and_then(|share| i64::try_from(share).ok()).unwrap_or(1_000).clamp(0, 1_000)
        })
    }
}

/// Returns the amounts in an annotation of a node. Skips malformed entries.
fn annotated<'a>(node: &'a Node, annotation: &str) -> impl Iterator<Item = (&'a str, i128)> + use<'a> {
    let entries = node.metadata.annotations.get(annotation).into_iter().flat_map(|text| text.split(','));
    entries.filter_map(|entry| {
        let (resource, amount) = entry.split_once('=')?;
        Some((resource, quantity::parse(&Quantity { string: amount.to_owned() })?.0))
    })
}
