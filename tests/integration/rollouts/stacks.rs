//! Tests application stacks modeled on published manifests: each becomes ready, rolls under load and survives a drain.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::net::SocketAddr;

use squall_api::core::v1::{Node, Pod, Service};
use squall_api::kinds::is_pod_ready;
use squall_checkers::traffic::{get, version_of};
use squall_client::Api;
use squall_tests::{Ctl, Lab, Traffic, holds, wait_for};

const STACKS: &str = include_str!("../../data/stacks.yaml");

/// The namespace, name and new image of each workload.
const WORKLOADS: [[&str; 3]; 7] = [
    ["blog", "statefulset/mysql", "mysql=mysql:8.4"],
    ["blog", "deployment/wordpress", "wordpress=wordpress:6.8-apache"],
    ["cache", "statefulset/redis-cache", "redis=redis:7.4"],
    ["queue", "statefulset/kafka", "broker=confluentinc/cp-kafka:7.9.0"],
    ["monitoring", "daemonset/node-exporter", "node-exporter=prom/node-exporter:v1.9.1"],
    ["archive", "deployment/documents", "nginx=nginx:1.28"],
    ["shop", "deployment/shop", "shop=example.com/shop:v2"],
];

/// The expected logs of containers that derive their role from their name or wait for a dependency. Each entry has a
/// namespace, the arguments of `logs`, and the expected text.
const EXPECTED_LOGS: [[&str; 3]; 6] = [
    ["blog", "mysql-1 -c number", "server-id=101\n"],
    ["cache", "redis-cache-0", "redis-cache-0 is the master\n"],
    ["cache", "redis-cache-2", "redis-cache-2 follows redis-cache-0\n"],
    ["queue", "kafka-1", "node 1 at PLAINTEXT://kafka-1.kafka-headless.queue.svc.cluster.local:9092\n"],
    ["queue", "kafka-2", "node 2 at PLAINTEXT://kafka-2.kafka-headless.queue.svc.cluster.local:9092\n"],
    ["shop", "deployment/shop -c wait-for-migration", "job.batch/migrate condition met\n"],
];

/// The Services that always have a ready pod: namespace, name, port, and old and new version.
const SERVICES: [(&str, &str, u16, [&str; 2]); 3] = [
    ("shop", "shop", 80, ["v1", "v2"]),
    ("queue", "kafka", 9092, ["7.8.0", "7.9.0"]),
    // Redis does not report its version.
    ("cache", "redis-read", 6379, ["unknown"; 2]),
];

/// Waits until every workload is fully rolled out.
async fn wait_for_rollouts(ctl: &Ctl) {
    for [namespace, workload, _] in WORKLOADS {
        ctl.succeed(&format!("rollout status {workload} -n {namespace} --timeout=240s")).await.unwrap();
    }
}

/// Runs the backup CronJob manually and returns its log.
async fn back_up(ctl: &Ctl, job: &str) -> String {
    ctl.succeed(&format!("create job {job} --from=cronjob/backup -n archive")).await.unwrap();
    ctl.succeed(&format!("wait --for=condition=complete job/{job} -n archive --timeout=120s")).await.unwrap();
    ctl.succeed(&format!("logs job/{job} -n archive")).await.unwrap().stdout
}

/// Starts traffic to the Services, and waits until each has responded.
async fn start_traffic(lab: &Lab) -> Vec<Traffic> {
    let mut all = Vec::new();
    for (namespace, name, port, _) in SERVICES {
        let services: Api<Service> = Api::new(lab.client.clone(), namespace);
        let address = services.get(name).await.unwrap().spec.cluster_ip.parse().unwrap();
        all.push(Traffic::start(SocketAddr::new(address, port), 1));
    }
    for ((_, name, _, [old, _]), traffic) in SERVICES.iter().zip(&all) {
        wait_for_version(name, traffic, old).await;
    }
    all
}

async fn wait_for_version(name: &str, traffic: &Traffic, version: &str) {
    wait_for(&format!("{version:?} of {name} to respond"), || async {
        holds(traffic.tally().by_version.contains_key(version), traffic.tally())
    })
    .await
    .unwrap();
}

/// Counts the ready pods on all nodes except `node`.
async fn ready_pods_outside(lab: &Lab, node: &str) -> usize {
    let pods: Vec<Pod> = Api::new(lab.client.clone(), "").list("", "").await.unwrap();
    let is_serving =
        |pod: &&Pod| pod.spec.node_name != node && pod.metadata.deletion_timestamp.is_none() && is_pod_ready(pod);
    pods.iter().filter(is_serving).count()
}

/// Drains the node of `kafka-0`, and waits until its pods are ready on other nodes.
async fn drain_kafka_node(lab: &Lab, ctl: &Ctl) {
    let node = ctl.succeed("get pod kafka-0 -n queue -o jsonpath={.spec.nodeName}").await.unwrap().stdout;
    // Subtract the DaemonSet's pod on this node, which is the only pod that is not replaced elsewhere.
    let all = ready_pods_outside(lab, "").await - 1;
    ctl.succeed(&format!("drain {node} --ignore-daemonsets --delete-emptydir-data --timeout=240s")).await.unwrap();
    wait_for("the pods of the drained node to serve elsewhere", || async {
        let count = ready_pods_outside(lab, &node).await;
        holds(count == all, format!("{count} of {all}"))
    })
    .await
    .unwrap();
}

#[tokio::test]
async fn published_stacks_become_ready_roll_under_load_and_survive_a_drain() {
    let lab = Lab::with_size(1, 1, 4).await.unwrap();
    let ctl = lab.ctl().unwrap();
    let applied = ctl.run_with_input("apply -f -", STACKS).await.unwrap();
    assert_eq!(applied.code, 0, "{applied:?}");
    wait_for_rollouts(&ctl).await;
    for [namespace, container, expected] in EXPECTED_LOGS {
        let log = ctl.succeed(&format!("logs {container} -n {namespace}")).await.unwrap().stdout;
        assert!(log.contains(expected), "{container}: {log}");
    }
    assert_eq!(back_up(&ctl, "first").await, "backups: 1\n");

    let load = start_traffic(&lab).await;
    for [namespace, workload, image] in WORKLOADS {
        ctl.succeed(&format!("set image {workload} {image} -n {namespace}")).await.unwrap();
    }
    wait_for_rollouts(&ctl).await;
    for ((_, name, _, [_, new]), traffic) in SERVICES.iter().zip(&load) {
        wait_for_version(name, traffic, new).await;
    }
    drain_kafka_node(&lab, &ctl).await;
    wait_for_rollouts(&ctl).await;
    for ((_, name, ..), traffic) in SERVICES.iter().zip(load) {
        let tally = traffic.stop().await;
        assert!(tally.failures.is_empty(), "{name}: {tally:?}");
    }

    assert_eq!(back_up(&ctl, "second").await, "backups: 2\n", "the volume should move with its pod");
    for node in Api::<Node>::new(lab.client.clone(), "").list("", "").await.unwrap() {
        let address = node.status.addresses.iter().find(|address| address.r#type == "InternalIP").unwrap();
        let response = get(SocketAddr::new(address.address.parse().unwrap(), 9100)).await.unwrap();
        assert_eq!(version_of(&response), "v1.9.1", "{response}");
    }
}
