//! Chooses the nodes of the test cluster.
//!
//! The user can describe their cluster's nodes in `squall.yaml`. These are the *stated nodes*. A small cluster is
//! copied. A large one is scaled down: each workload gets a few suitable nodes in as many zones as possible.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use squall_api::core::v1::Node;
use squall_collections::Order;

use super::shape::{ClusterShape, HOSTNAME_LABEL, NodeGroup, NodeTaint, TestNode, ZONE_LABEL};

/// The zones of the default test nodes, which are used if there are no stated nodes. The first zone goes down in the
/// test of a zone outage (the check `zone`).
const DEFAULT_ZONES: [&str; 4] = ["zone-a", "zone-a", "zone-b", "zone-c"];
/// If a group specifies no zone, its nodes are distributed over these zones.
const ASSUMED_ZONES: [&str; 3] = ["zone-a", "zone-b", "zone-c"];
/// The maximum number of test nodes. Each node costs CPU time in every check.
const MAX_TEST_NODES: usize = 10;
/// The number of test nodes that each workload gets when a cluster is scaled down.
const NODES_PER_WORKLOAD: usize = 5;
/// The labels that every kubelet sets, each with its deprecated form and its assumed value.
const KUBELET_LABELS: [[&str; 3]; 2] = [
    ["kubernetes.io/os", "beta.kubernetes.io/os", "linux"],
    ["kubernetes.io/arch", "beta.kubernetes.io/arch", "amd64"],
];

/// A set of identical nodes in one zone.
pub(super) struct Pool {
    pub count: u32,
    pub template: TestNode,
}

/// Returns the name of a test node by its index.
#[must_use]
pub fn node_name(index: usize) -> String {
    format!("node-{index}")
}

impl TestNode {
    /// Returns the value of a label.
    pub(super) fn label(&self, key: &str) -> Option<&str> {
        self.node.metadata.labels.get(key).map(String::as_str)
    }

    fn zone(&self) -> &str {
        self.label(ZONE_LABEL).unwrap_or_default()
    }

    fn new(group: &NodeGroup, zone: &str) -> Self {
        let mut node = Node::default();
        let labels = &mut node.metadata.labels;
        labels.clone_from(&group.labels);
        for [key, deprecated, assumed] in KUBELET_LABELS {
            let value = labels.entry(key.to_owned()).or_insert_with(|| assumed.to_owned()).clone();
            labels.entry(deprecated.to_owned()).or_insert(value);
        }
        labels.insert(HOSTNAME_LABEL.to_owned(), String::new());
        labels.extend((!zone.is_empty()).then(|| (ZONE_LABEL.to_owned(), zone.to_owned())));
        node.spec.taints = group.taints.iter().map(NodeTaint::to_taint).collect();
        Self { node, allocatable: group.allocatable, free: group.free }
    }
}

impl ClusterShape {
    /// Returns the test nodes that stand in for the stated nodes.
    #[must_use]
    pub fn test_nodes(&self) -> &[TestNode] {
        &self.test_nodes
    }

    /// Returns the number of test nodes.
    #[must_use]
    pub fn node_count(&self) -> usize {
        if self.test_nodes.is_empty() { DEFAULT_ZONES.len() } else { self.test_nodes.len() }
    }

    /// Returns the zone of a test node; empty if it has none.
    #[must_use]
    pub fn zone_of(&self, index: usize) -> &str {
        match self.test_nodes.is_empty() {
            true => DEFAULT_ZONES.get(index).copied().unwrap_or_default(),
            false => self.test_nodes.get(index).map_or("", TestNode::zone),
        }
    }

    /// Returns the zone that the check `zone` takes down.
    #[must_use]
    pub fn failing_zone(&self) -> &str {
        if self.test_nodes.is_empty() { DEFAULT_ZONES[0] } else { &self.failing_zone }
    }

    /// Returns the indexes of the test nodes that the check `zone` takes down.
    pub fn failing_nodes(&self) -> impl Iterator<Item = usize> {
        (0..self.node_count()).filter(|index| self.zone_of(*index) == self.failing_zone())
    }

    /// Whether the check `zone` takes down the test node with this name.
    #[must_use]
    pub fn is_in_failing_zone(&self, node: &str) -> bool {
        self.failing_nodes().any(|index| node_name(index) == node)
    }

    /// Whether the test nodes are exactly the user's nodes.
    #[must_use]
    pub fn is_copied(&self) -> bool {
        self.is_stated() && !self.autoscaled && self.test_nodes.len() as u64 == self.stated_node_count()
    }

    /// Describes how the test nodes differ from the stated nodes.
    #[must_use]
    pub fn assumptions(&self) -> Vec<String> {
        let (stated, tested) = (self.stated_node_count(), self.test_nodes.len());
        let text = format!("the cluster's {stated} nodes are scaled down to {tested} test nodes");
        Vec::from_iter((stated > tested as u64).then_some(text))
    }

    /// Splits the groups of stated nodes by zone. With an autoscaler, each pool has one more node than stated.
    pub(super) fn pools(&self) -> Vec<Pool> {
        let mut assumed_zones = ASSUMED_ZONES.into_iter().cycle();
        let mut pools = Vec::new();
        for group in &self.nodes {
            let parts = if group.zone.is_some() { 1 } else { group.count.min(ASSUMED_ZONES.len() as u32) };
            for part in 0..parts {
                let zone = group.zone.as_deref().or_else(|| assumed_zones.next()).unwrap_or_default();
                let count = (group.count - part).div_ceil(parts).saturating_add(self.autoscaled.into());
                pools.push(Pool { count, template: TestNode::new(group, zone) });
            }
        }
        pools
    }

    /// Chooses the test nodes and the zone that fails. `needs` lists the usable pools of each workload, by index.
    /// Returns the pool of each test node.
    pub(super) fn choose_test_nodes(&mut self, pools: &[Pool], needs: &[BTreeSet<usize>]) -> Vec<usize> {
        let is_small = pools.iter().map(|pool| pool.count as usize).sum::<usize>() <= MAX_TEST_NODES;
        let all = pools.iter().enumerate().flat_map(|(index, pool)| (0..pool.count).map(move |_| index));
        let mut chosen = if is_small { all.collect() } else { scale_down(pools, needs) };
        // The test of a node failure takes down the first node, so start with the node that the most workloads can use.
        chosen.order_by_key(|pool| (Reverse(needs.iter().filter(|need| need.contains(pool)).count()), *pool));
        self.test_nodes = chosen.iter().map(|pool| pools[*pool].template.clone()).collect();
        // Some workloads can run in only one zone. Take down the zone with the most such workloads. In a tie, take the
        // zone with more test nodes.
        let harm = |zone: &&str| {
            let is_inside = |pool: &usize| pools[*pool].template.zone() == *zone;
            let confined = needs.iter().filter(|need| need.iter().all(is_inside)).count();
            Reverse((confined, chosen.iter().filter(|pool| is_inside(pool)).count()))
        };
        let zones = self.test_nodes.iter().map(TestNode::zone);
        self.failing_zone = zones.min_by_key(harm).unwrap_or_default().to_owned();
        chosen
    }
}

/// Returns the pool of each test node. The workloads take turns, so that each gets a first node before any gets a
/// second.
fn scale_down(pools: &[Pool], needs: &[BTreeSet<usize>]) -> Vec<usize> {
    // Keep one node that no workload can use. A topology spread constraint may count it as an empty domain.
    let unused = (0..pools.len()).find(|pool| needs.iter().all(|need| !need.contains(pool)));
    let mut chosen = Vec::from_iter(unused);
    for round in 1..=NODES_PER_WORKLOAD {
        for need in needs {
            let own: Vec<usize> = chosen.iter().copied().filter(|pool| need.contains(pool)).collect();
            if own.len() >= round || chosen.len() >= MAX_TEST_NODES {
                continue;
            }
            let taken = |pool: usize| own.iter().filter(|other| **other == pool).count();
            let in_zone = |pool: usize| {
                own.iter().filter(|other| pools[**other].template.zone() == pools[pool].template.zone()).count()
            };
            let available = need.iter().copied().filter(|pool| taken(*pool) < pools[*pool].count as usize);
            chosen.extend(available.min_by_key(|pool| (in_zone(*pool), taken(*pool), Reverse(pools[*pool].count))));
        }
    }
    chosen
}
