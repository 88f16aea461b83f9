//! Tests of how the `cluster` block of `squall.yaml` is read, written and scaled down.

use serde_json::{Value, json};
use squall_api::core::v1::{Node, Pod};
use squall_api::manifest;

use crate::fixtures::{GOOD, edited, target};
use crate::*;

fn model(cluster: &str, text: &str) -> Model {
    Model::new(target(text), &Context { cluster: manifest::typed(cluster).unwrap(), ..Context::default() })
}

#[test]
fn large_cluster_keeps_the_zones_and_pools_that_matter() {
    let cluster = "nodes: [{count: 900}, {count: 3, zone: z, labels: {pool: db}, taints: ['db:NoSchedule']}, \
                   {count: 3, zone: z, taints: ['control-plane:NoSchedule']}]";
    let needs = "      nodeSelector: {pool: db}\n      tolerations: [{key: db, operator: Exists}]\n      containers:";
    let database = edited(&[["      containers:", needs]]).replace("web", "db");
    let model = model(cluster, &format!("{GOOD}---\n{database}"));
    let zones = |index: usize| {
        let nodes = model.workloads[index].placement.nodes.iter().flatten();
        nodes.map(|node| model.cluster.zone_of(*node)).collect::<Vec<_>>()
    };
    assert_eq!(zones(0), ["zone-a", "zone-a", "zone-b", "zone-b", "zone-c"]);
    assert_eq!(zones(1), ["z", "z", "z"]);
    assert_eq!(model.cluster.assumptions(), ["the cluster's 906 nodes are scaled down to 9 test nodes"]);
    assert_eq!(model.cluster.failing_zone(), "z");
    assert!(!model.workloads[0].placement.is_conclusive);
}

#[test]
fn pod_that_no_stated_node_takes_is_the_users_problem_at_any_size() {
    let cluster = "nodes: [{count: 500, allocatable: {cpu: 2}}]";
    for edit in [
        ["      containers:", "      nodeSelector: {pool: gpu}\n      containers:"],
        ["image: shop/web:1", "image: a\n        resources: {requests: {cpu: 2100m}}"],
    ] {
        let model = model(cluster, &edited(&[edit]));
        let placement = &model.workloads[0].placement;
        assert_eq!((placement.nodes.as_deref(), placement.is_conclusive), (Some(&[][..]), true));
        assert_eq!(model.cluster.test_nodes().len(), 1);
    }
}

fn surveyed() -> ClusterShape {
    let node = |name: &str, taints: Value| -> Node {
        let labels = json!({"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": "a", "spot": "true"});
        let status = json!({"allocatable": {"cpu": "4", "memory": "8388000Ki"}});
        let json = json!({"metadata": {"name": name, "labels": labels}, "spec": {"taints": taints}, "status": status});
        serde_json::from_value(json).unwrap()
    };
    let pod = |node: &str, cpu: &str, phase: &str| -> Pod {
        let containers = json!([{"name": "a", "resources": {"requests": {"cpu": cpu}}}]);
        serde_json::from_value(
            json!({"spec": {"nodeName": node, "containers": containers}, "status": {"phase": phase}}),
        )
        .unwrap()
    };
    let nodes = [
        node("a", json!([])),
        node("b", json!([{"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}])),
        node("c", json!([{"key": "dedicated", "value": "db", "effect": "NoExecute"}])),
    ];
    let pods = [pod("a", "3900m", "Running"), pod("b", "3500m", "Running"), pod("c", "4", "Succeeded")];
    let annotations = json!({"storageclass.kubernetes.io/is-default-class": "true"});
    let class = json!({"metadata": {"name": "gp3", "annotations": annotations}, "provisioner": "ebs.csi.aws.com"});
    ClusterShape::survey(&nodes, Some(&pods), &[StorageClass::read(&class)])
}

#[test]
fn survey_groups_equal_nodes_and_round_trips() {
    let text = replace_cluster_block("", &surveyed());
    let expected = r#"cluster:
  autoscaled: false
  nodes:
  - count: 2
    zone: a
    allocatable: {cpu: 4, memory: 8Gi}
    free: {cpu: 500m, memory: 8Gi}
    labels:
      spot: "true"
  - count: 1
    zone: a
    allocatable: {cpu: 4, memory: 8Gi}
    free: {cpu: 4, memory: 8Gi}
    taints: ["dedicated=db:NoExecute"]
    labels:
      spot: "true"
  storageClasses:
    gp3: {volumes: zonal, default: true}
"#;
    assert_eq!(text, expected);
    assert_eq!(manifest::typed::<ClusterShape>(text.trim_start_matches("cluster:\n")).unwrap(), surveyed());
}

#[test]
fn only_the_cluster_block_is_replaced() {
    for (text, expected) in [
        ("a: 1 # one", "a: 1 # one\n\ncluster:\n  autoscaled: false\n"),
        ("#cluster:\na:\n  cluster: 1\n", "#cluster:\na:\n  cluster: 1\n\ncluster:\n  autoscaled: false\n"),
        ("\u{feff}cluster: {nodes: []}\na: 1", "\u{feff}cluster:\n  autoscaled: false\na: 1"),
        (
            "# Ours.\r\ncluster:\r\n  nodes:\r\n\r\n# old\r\n  - count: 1\r\n\r\n# Next.\r\na: 1\r\n",
            "# Ours.\r\ncluster:\r\n  autoscaled: false\r\n\r\n# Next.\r\na: 1\r\n",
        ),
    ] {
        assert_eq!(replace_cluster_block(text, &ClusterShape::default()), expected);
    }
}
