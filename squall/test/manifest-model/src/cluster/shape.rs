//! The `cluster` block of the project file (`squall.yaml`): groups of nodes, and storage classes.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;
use squall_api::core::v1::Node;
use squall_api::core::v1::Taint;
use squall_api::names;
use squall_api::quantity::{self, Milli, Quantity};

/// The node label that holds the node's name.
pub const HOSTNAME_LABEL: &str = "kubernetes.io/hostname";
/// The node label that holds the node's zone.
pub const ZONE_LABEL: &str = "topology.kubernetes.io/zone";
/// The maximum number of nodes, which is also Kubernetes' limit.
const MAX_NODES: u64 = 5_000;
/// The maximum number of labels, and of taints, in a group.
const MAX_ENTRIES: usize = 200;
const MAX_STORAGE_CLASSES: usize = 1_000;
const TAINT_EFFECTS: [&str; 3] = ["NoSchedule", "PreferNoSchedule", "NoExecute"];

/// The nodes and the storage of the cluster that the manifests are deployed to.
#[derive(Debug, Clone, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ClusterShape {
    /// The groups of identical nodes. By default, the cluster has four nodes that provide whatever the pods require.
    pub nodes: Vec<NodeGroup>,
    /// Whether an autoscaler adds a node when a pod finds no room.
    pub autoscaled: bool,
    /// The storage classes, by name.
    pub storage_classes: BTreeMap<String, StorageClassShape>,
    /// The nodes that represent `nodes` in the test cluster. Empty until a [`Model`](crate::Model) is built.
    #[serde(skip)]
    pub(super) test_nodes: Vec<TestNode>,
    /// The zone that goes down in the test of a zone outage. Unused if `nodes` is empty.
    #[serde(skip)]
    pub(super) failing_zone: String,
}

/// Nodes that the scheduler treats as identical.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct NodeGroup {
    /// The number of nodes.
    #[schemars(range(min = 1, max = 5_000))]
    pub count: u32,
    /// The zone, or an empty string for nodes without a zone. By default, the nodes are spread over three zones.
    #[schemars(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The labels, other than the zone and the hostname.
    #[schemars(extend("additionalProperties" = {"type": ["string", "number", "boolean"]}))]
    pub labels: BTreeMap<String, String>,
    /// The taints, such as `dedicated=db:NoSchedule`.
    pub taints: Vec<NodeTaint>,
    /// What each node offers to pods. By default, there is no limit.
    pub allocatable: Amounts,
    /// The unrequested CPU and memory of each node while your workloads run. By default, there is no limit.
    pub free: Amounts,
}

/// Amounts of CPU and memory.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Amounts {
    /// CPUs, such as `4` or `500m`.
    pub cpu: Option<Amount>,
    /// Memory, such as `16Gi`.
    pub memory: Option<Amount>,
}

/// A quantity that is not negative.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
#[schemars(with = "String", extend("type" = ["string", "number"]))]
pub struct Amount(pub Milli);

/// A taint, in the form `key=value:effect` or `key:effect`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
#[schemars(with = "String")]
pub struct NodeTaint {
    pub(super) key: String,
    pub(super) value: String,
    pub(super) effect: String,
}

/// A storage class.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StorageClassShape {
    /// Where its ReadWriteOnce volumes can be used.
    pub volumes: VolumeKind,
    /// Whether this class is used for claims that name no class.
    #[serde(default)]
    pub default: bool,
}

/// Where a volume can be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum VolumeKind {
    /// On any node, but on one node at a time.
    Attached,
    /// On one node at a time, and only in the zone in which it was created.
    Zonal,
    /// Only on the node on which it was created.
    Local,
    /// On all nodes at once.
    Shared,
}

/// A node in the test cluster. It represents one of the nodes in the project file.
#[derive(Debug, Clone, PartialEq)]
pub struct TestNode {
    /// The labels and the taints. The node has no name yet, and its hostname label is empty.
    pub node: Node,
    /// What the node offers to pods.
    pub allocatable: Amounts,
    /// The unrequested CPU and memory of the user's node.
    pub free: Amounts,
}

impl Default for NodeGroup {
    fn default() -> Self {
        Self {
            count: 1,
            zone: None,
            labels: BTreeMap::new(),
            taints: Vec::new(),
            allocatable: Amounts::default(),
            free: Amounts::default(),
        }
    }
}

impl ClusterShape {
    /// Whether the user has described the nodes.
    #[must_use]
    pub fn is_stated(&self) -> bool {
        !self.nodes.is_empty()
    }

    /// Returns the number of nodes that the user has stated.
    #[must_use]
    pub fn stated_node_count(&self) -> u64 {
        self.nodes.iter().map(|group| u64::from(group.count)).sum()
    }

    /// Checks the limits and the relations between fields.
    ///
    /// # Errors
    /// The message starts with the path of the invalid field.
    pub fn validate(&self) -> Result<(), String> {
        let total = self.stated_node_count();
        if total > MAX_NODES {
            return Err(format!("cluster.nodes: the groups have {total} nodes, and the limit is {MAX_NODES}"));
        }
        for (index, group) in self.nodes.iter().enumerate() {
            group.validate().map_err(|problem| format!("cluster.nodes[{index}].{problem}"))?;
        }
        if self.storage_classes.len() > MAX_STORAGE_CLASSES {
            return Err(format!("cluster.storageClasses: the limit is {MAX_STORAGE_CLASSES} classes"));
        }
        let mut defaults = self.storage_classes.iter().filter(|(_, class)| class.default).map(|(name, _)| name);
        match (defaults.next(), defaults.next()) {
            (Some(first), Some(second)) => {
                Err(format!("cluster.storageClasses: {first:?} and {second:?} cannot both be the default"))
            }
            _ => Ok(()),
        }
    }
}

impl NodeGroup {
    fn validate(&self) -> Result<(), String> {
        if self.count == 0 {
            return Err("count: must be at least 1; remove a group without nodes".to_owned());
        }
        for (field, length) in [("labels", self.labels.len()), ("taints", self.taints.len())] {
            if length > MAX_ENTRIES {
                return Err(format!("{field}: the limit is {MAX_ENTRIES} entries"));
            }
        }
        let zone = self.zone.as_deref().unwrap_or_default();
        if let Some(problem) = names::label_value(zone).first() {
            return Err(format!("zone: {zone:?} is invalid: {problem}"));
        }
        for (key, value) in &self.labels {
            match key.as_str() {
                ZONE_LABEL => return Err(format!("labels: use the field `zone` instead of {key}")),
                HOSTNAME_LABEL => return Err(format!("labels: remove {key}, because Squall names the nodes itself")),
                _ => check_label(key, value).map_err(|problem| format!("labels: {problem}"))?,
            }
        }
        for (index, taint) in self.taints.iter().enumerate() {
            if self.taints[..index].iter().any(|other| other.key == taint.key && other.effect == taint.effect) {
                return Err(format!("taints: {} appears twice with the effect {}", taint.key, taint.effect));
            }
        }
        for ((resource, free), (_, allocatable)) in self.free.by_name().into_iter().zip(self.allocatable.by_name()) {
            if free.zip(allocatable).is_some_and(|(free, allocatable)| free > allocatable) {
                return Err(format!("free.{resource}: must not be more than allocatable.{resource}"));
            }
        }
        Ok(())
    }
}

fn check_label(key: &str, value: &str) -> Result<(), String> {
    if let Some(problem) = names::qualified_name(key).first() {
        return Err(format!("the key {key:?} is invalid: {problem}"));
    }
    names::label_value(value)
        .first()
        .map_or(Ok(()), |problem| Err(format!("the value {value:?} is invalid: {problem}")))
}

impl Amounts {
    /// Returns the amounts with the names of their resources.
    #[must_use]
    pub fn by_name(self) -> [(&'static str, Option<Milli>); 2] {
        [("cpu", self.cpu.map(|amount| amount.0)), ("memory", self.memory.map(|amount| amount.0))]
    }

    /// Returns each resource's name with its amount in Kubernetes notation. Unset amounts are left out.
    pub fn formatted(self) -> impl Iterator<Item = (&'static str, String)> {
        let cpu = self.cpu.map(|amount| ("cpu", quantity::decimal(amount.0)));
        cpu.into_iter().chain(self.memory.map(|amount| ("memory", quantity::binary(amount.0))))
    }
}

impl TryFrom<String> for Amount {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let quantity = Quantity { string: text };
        let amount = quantity::parse(&quantity).filter(|amount| amount.0 >= 0 && !quantity.string.is_empty());
        amount.map(Self).ok_or_else(|| format!("{:?} is not an amount like 500m, 4 or 16Gi", quantity.string))
    }
}

impl NodeTaint {
    /// Converts the taint to the Kubernetes API type.
    #[must_use]
    pub fn to_taint(&self) -> Taint {
        Taint { key: self.key.clone(), value: self.value.clone(), effect: self.effect.clone(), ..Taint::default() }
    }
}

impl TryFrom<String> for NodeTaint {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let Some((label, effect)) = text.rsplit_once(':').filter(|(_, effect)| TAINT_EFFECTS.contains(effect)) else {
            return Err(format!(
                "{text:?} is not a taint like dedicated=db:NoSchedule; the effects are {}",
                TAINT_EFFECTS.join(", ")
            ));
        };
        let (key, value) = label.split_once('=').unwrap_or((label, ""));
        check_label(key, value)?;
        Ok(Self { key: key.to_owned(), value: value.to_owned(), effect: effect.to_owned() })
    }
}
