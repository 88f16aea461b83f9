//! Derives the `cluster` block of `squall.yaml` from a real cluster's nodes, pods and storage classes.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use squall_api::core::v1::{Node, Pod};
use squall_api::kinds::is_pod_terminal;
use squall_api::kinds::pod_spec::pod_requests;
use squall_api::quantity::{self, Milli};
use squall_workload::content::storage::StorageClass;
use squall_workload::knowledge::INFRASTRUCTURE;

use super::shape::{
    Amount, Amounts, ClusterShape, HOSTNAME_LABEL, NodeGroup, NodeTaint, StorageClassShape, VolumeKind, ZONE_LABEL,
};

/// The prefixes of the taints that describe a temporary state of a node.
const TRANSIENT_TAINTS: [&str; 6] = [
    "node.kubernetes.io/",
    "node.cloudprovider.kubernetes.io/",
    "ToBeDeletedByClusterAutoscaler",
    "DeletionCandidateOfClusterAutoscaler",
    "karpenter.sh/disrupt",
    "karpenter.sh/unregistered",
];
/// A label that differs on every node would prevent grouping. Such a label is ignored if it has more than this many
/// values.
const MAX_DISTINCT_VALUES: usize = 8;
/// The number of levels of free capacity: 0 to 25% free, 25 to 50% free, and so on. Nodes at different levels go into
/// different groups.
const FREE_LEVELS: i128 = 4;
/// One mebibyte, in thousandths of a byte. Memory is rounded up to whole mebibytes.
const MEBIBYTE: i128 = (1 << 20) * 1_000;

impl ClusterShape {
    /// Describes a real cluster. Without `pods`, the free capacity is unknown.
    #[must_use]
    pub fn survey(nodes: &[Node], pods: Option<&[Pod]>, classes: &[StorageClass]) -> Self {
        let requested = pods.map(requests_by_node);
        let identifying = identifying_labels(nodes);
        let mut groups: BTreeMap<_, NodeGroup> = BTreeMap::new();
        for node in nodes {
            let used = requested.as_ref().map(|all| all.get(node.metadata.name.as_str()).copied().unwrap_or_default());
            let one = group_of(node, used, &identifying);
            let key = (one.zone.clone(), one.labels.clone(), one.taints.clone(), one.allocatable, free_level(&one));
            // A surge pod needs only one node with room, so a group gets the free capacity of its emptiest node.
            let merge = |group: &mut NodeGroup| {
                group.count += 1;
                group.free =
                    Amounts { cpu: group.free.cpu.max(one.free.cpu), memory: group.free.memory.max(one.free.memory) };
            };
            groups.entry(key).and_modify(merge).or_insert_with(|| one.clone());
        }
        // If several classes are marked as the default, Kubernetes uses the newest.
        let default = classes.iter().filter(|class| class.is_default).max_by_key(|class| &class.created);
        let class = |class: &StorageClass| {
            let volumes = VolumeKind::suggested_by(&class.provisioner);
            let default = default.is_some_and(|default| default.name == class.name);
            (class.name.clone(), StorageClassShape { volumes, default })
        };
        Self {
            nodes: groups.into_values().collect(),
            autoscaled: has_autoscaler(nodes, pods.unwrap_or_default()),
            storage_classes: classes.iter().map(class).collect(),
            ..Self::default()
        }
    }
}

/// Returns the CPU and the memory that pods request on each node.
fn requests_by_node(pods: &[Pod]) -> HashMap<&str, [Milli; 2]> {
    let mut totals: HashMap<&str, [Milli; 2]> = HashMap::new();
    for pod in pods.iter().filter(|pod| !is_pod_terminal(pod) && pod.metadata.deletion_timestamp.is_none()) {
        let requests = pod_requests(&pod.spec, &[]);
        for (total, resource) in totals.entry(&pod.spec.node_name).or_default().iter_mut().zip(["cpu", "memory"]) {
            *total = total.plus(requests.get(resource).copied().unwrap_or_default());
        }
    }
    totals
}

fn identifying_labels(nodes: &[Node]) -> BTreeSet<&str> {
    let mut values: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (key, value) in nodes.iter().flat_map(|node| &node.metadata.labels) {
        values.entry(key).or_default().push(value);
    }
    values.retain(|_, all| all.len() > MAX_DISTINCT_VALUES && all.iter().collect::<BTreeSet<_>>().len() == all.len());
    values.into_keys().chain([HOSTNAME_LABEL]).collect()
}

/// Returns a group that contains only `node`.
fn group_of(node: &Node, used: Option<[Milli; 2]>, identifying: &BTreeSet<&str>) -> NodeGroup {
    let mut labels = node.metadata.labels.clone();
    let zone = labels.remove(ZONE_LABEL).unwrap_or_default();
    labels.retain(|key, _| !identifying.contains(key.as_str()));
    let lasting =
        node.spec.taints.iter().filter(|taint| !TRANSIENT_TAINTS.iter().any(|key| taint.key.starts_with(key)));
    let taints = lasting.map(|taint| NodeTaint {
        key: taint.key.clone(),
        value: taint.value.clone(),
        effect: taint.effect.clone(),
    });
    let [cpu, memory] =
        ["cpu", "memory"].map(|resource| node.status.allocatable.get(resource).and_then(quantity::parse));
    let amounts = |[used_cpu, used_memory]: [Milli; 2]| Amounts {
        cpu: cpu.map(|all| Amount(all.minus(used_cpu).max(Milli(0)))),
        memory: memory.map(|all| {
            let rest = all.minus(used_memory).0.max(0);
            Amount(Milli(rest.saturating_add(MEBIBYTE - 1) / MEBIBYTE * MEBIBYTE))
        }),
    };
    NodeGroup {
        count: 1,
        zone: Some(zone),
        labels,
        taints: taints.collect(),
        allocatable: amounts(Default::default()),
        free: used.map(amounts).unwrap_or_default(),
    }
}

/// Returns the free share of the scarcer resource, in units of 1/[`FREE_LEVELS`].
fn free_level(group: &NodeGroup) -> Option<i128> {
    let pairs = group.free.by_name().into_iter().zip(group.allocatable.by_name());
    let levels = pairs.filter_map(|((_, free), (_, all))| free?.0.saturating_mul(FREE_LEVELS).checked_div(all?.0));
    levels.min().map(|level| level.min(FREE_LEVELS - 1))
}

/// Whether the nodes or pods show signs of Karpenter or the Cluster Autoscaler. An autoscaler that runs in a managed
/// control plane usually goes undetected.
fn has_autoscaler(nodes: &[Node], pods: &[Pod]) -> bool {
    let mut keys = nodes.iter().flat_map(|node| {
        let taints = node.spec.taints.iter().map(|taint| &taint.key);
        node.metadata.labels.keys().chain(node.metadata.annotations.keys()).chain(taints)
    });
    let mut containers = pods.iter().flat_map(|pod| &pod.spec.containers);
    keys.any(|key| INFRASTRUCTURE.node_autoscalers.occurs_in(key))
        || containers.any(|container| container.image.contains("/cluster-autoscaler"))
}
