//! Describes the nodes of a test cluster: their labels, their taints and their capacity.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use squall_api::quantity::Milli;
use squall_lab::scenario::WorkloadKind;
use squall_manifest_model::{
    Amount, Amounts, HOSTNAME_LABEL, Model, TestNode, Workload, ZONE_LABEL, is_zone_label, node_name,
};

use super::batch::Batch;
use super::placement::room_resource;
use super::setup::{Setup, Variant};
use super::size::tested_replicas;
use crate::check::Check;

/// The Node annotation from which Squall's scheduler takes the node's allocatable resources.
const ALLOCATABLE_ANNOTATION: &str = "squall.dev/allocatable";
/// The Node annotation for the resource requests of pods that run only in the user's cluster. The scheduler includes
/// these requests when it scores the node.
const BACKGROUND_ANNOTATION: &str = "squall.dev/background-requests";
/// The capacity of a node if the user does not state one: 448 CPUs and 24 TiB, like the largest cloud machines.
const UNLIMITED: [Amount; 2] = [Amount(Milli(448_000)), Amount(Milli((24 << 40) * 1_000))];

/// Returns the number of nodes.
pub fn count(model: &Model, setup: Setup) -> usize {
    model.cluster.node_count() + usize::from(setup.variant == Variant::TaintedNode)
}

/// Returns the Node objects to apply to the running nodes.
pub fn objects(model: &Model, batch: &Batch, check: Check, setup: Setup) -> Vec<Value> {
    let cluster = &model.cluster;
    let node = |index: usize| {
        let is_additional = index == cluster.node_count();
        let original = if is_additional { 0 } else { index };
        let mut node = match cluster.test_nodes().get(original) {
            _ if check == Check::NoRoom => with_exact_room(model, batch, index),
            Some(stated) => stated_node(stated),
            None => default_node(model, batch, index, cluster.zone_of(original)),
        };
        if is_additional {
            node["spec"]["taints"] = json!([{"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"}]);
        }
        node["apiVersion"] = "v1".into();
        node["kind"] = "Node".into();
        node["metadata"]["name"] = node_name(index).into();
        node
    };
    (0..count(model, setup)).map(node).collect()
}

/// Returns a node with a zone label. The node also has a label for every other topology key that the pods use.
fn default_node(model: &Model, batch: &Batch, index: usize, zone: &str) -> Value {
    let mut keys: BTreeSet<&str> = batch.workloads(model).flat_map(topology_keys).collect();
    keys.insert(ZONE_LABEL);
    keys.remove(HOSTNAME_LABEL);
    let name = node_name(index);
    let labels: BTreeMap<&str, &str> =
        keys.into_iter().map(|key| (key, if is_zone_label(key) { zone } else { &name })).collect();
    json!({"metadata": {"labels": labels}})
}

fn stated_node(stated: &TestNode) -> Value {
    let mut labels = stated.node.metadata.labels.clone();
    labels.remove(HOSTNAME_LABEL);
    let TestNode { allocatable, free, .. } = stated;
    let [cpu, memory] = UNLIMITED.map(Some);
    let offered = Amounts { cpu: allocatable.cpu.or(cpu), memory: allocatable.memory.or(memory) };
    let used = |all: Option<Amount>, free: Option<Amount>| Some(Amount(all?.0.minus(free?.0)));
    let background = Amounts { cpu: used(allocatable.cpu, free.cpu), memory: used(allocatable.memory, free.memory) };
    let annotations =
        json!({ALLOCATABLE_ANNOTATION: list(offered.formatted()), BACKGROUND_ANNOTATION: list(background.formatted())});
    let mut node = json!({"metadata": {"labels": labels, "annotations": annotations}});
    if !stated.node.spec.taints.is_empty() {
        node["spec"]["taints"] = json!(stated.node.spec.taints);
    }
    node
}

/// Returns a node for the check `no-room`. Each workload gets its own extended resource, and each pod requests one
/// unit. The nodes together offer one unit per pod, so no surge pod fits.
fn with_exact_room(model: &Model, batch: &Batch, index: usize) -> Value {
    let nodes = model.cluster.node_count();
    let units = |workload: &Workload| match workload.kind {
        WorkloadKind::DaemonSet => 1,
        WorkloadKind::Deployment | WorkloadKind::StatefulSet => {
            (0..tested_replicas(workload).unsigned_abs() as usize).filter(|pod| pod % nodes == index).count()
        }
    };
    let room = batch.workloads(model).map(|workload| (room_resource(workload), units(workload).to_string()));
    let [cpu, memory] = UNLIMITED.map(Some);
    let standard = Amounts { cpu, memory }.formatted().map(|(resource, amount)| (resource.to_owned(), amount));
    json!({"metadata": {"annotations": {ALLOCATABLE_ANNOTATION: list(standard.chain(room))}}})
}

/// Formats amounts for an annotation, for example `cpu=4,memory=16Gi`.
fn list(amounts: impl Iterator<Item = (impl AsRef<str>, String)>) -> String {
    amounts.map(|(resource, amount)| format!("{}={amount}", resource.as_ref())).collect::<Vec<_>>().join(",")
}

fn topology_keys(workload: &Workload) -> Vec<&str> {
    let pod = workload.pod();
    let anti_affinity = pod.affinity.iter().filter_map(|affinity| affinity.pod_anti_affinity.as_ref());
    let required = anti_affinity.flat_map(|anti| &anti.required_during_scheduling_ignored_during_execution);
    let spread = pod.topology_spread_constraints.iter().map(|constraint| constraint.topology_key.as_str());
    spread.chain(required.map(|term| term.topology_key.as_str())).collect()
}
