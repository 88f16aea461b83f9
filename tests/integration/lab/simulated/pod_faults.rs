//! Tests faults on pods, and what a scenario can expect and report about them.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::{Value, json};
use squall_tests::runs::{Workdir, outcome, reasons};

const EXPERIMENT: &str = "{apiVersion: chaos-mesh.org/v1alpha1, kind: PodChaos, metadata: {name: mine}, \
    spec: {action: pod-failure, mode: fixed, value: '2', duration: 30s, selector: {labelSelectors: {app: web}}}}";

/// Runs steps on three pods of `web` on `node-0`, whose readiness probe needs the pod of `db` on `node-1`.
async fn simulate(steps: &str) -> Value {
    simulate_with("fast", steps).await
}

async fn simulate_with(timing: &str, steps: &str) -> Value {
    let app = |kind: &str, name: &str, replicas: u8, node: &str| {
        let labels = json!({"app": name});
        let probe = json!({"httpGet": {"port": 8080}, "periodSeconds": 1});
        let container = json!({"name": "main", "image": format!("{name}:v1"), "readinessProbe": probe});
        let template = json!({"metadata": {"labels": labels}, "spec": {"nodeName": node, "containers": [container]}});
        let spec = json!({"replicas": replicas, "selector": {"matchLabels": labels}, "template": template});
        let service = json!({"selector": labels, "ports": [{"port": 8080}]});
        json!({"apply": [
            {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec},
            {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": service},
        ]})
    };
    let (db, web) = (app("StatefulSet", "db", 1, "node-1"), app("Deployment", "web", 3, "node-0"));
    let scenario = format!(
        "{{name: a, title: b, explain: c, cluster: {{lean: true}}, images: [{{name: 'web:*', probesNeed: [db]}}], \
         arms: [{{name: d, steps: [{db}, {web}, {{await: settled}}, {steps}]}}]}}"
    );
    let workdir = Workdir::new();
    std::fs::write(workdir.path().join("a.yaml"), scenario).unwrap();
    std::fs::write(workdir.path().join("experiment.yaml"), EXPERIMENT).unwrap();
    workdir.simulate(&format!("chaos run a.yaml --timing {timing}")).await.records.remove(0)
}

async fn passes(steps: &str) -> Value {
    let record = simulate(steps).await;
    assert_eq!(outcome(&record), "pass", "{steps}: {}", reasons(&record));
    record
}

fn ready(count: u8) -> String {
    format!("{{sleep: 2s}}, {{await: {{pods: {{ready: {count}}}}}, within: 1ms}}")
}

#[tokio::test]
async fn probes_feel_each_fault_until_it_is_healed() {
    for (fault, ready_pods) in [
        ("unready: 1 of deployment/web", 3),
        ("unready: 50% of pods with app=web", 2),
        ("pause: 2 of pods on node-0", 2),
        ("pause: pod/db-0", 0),
        ("fail: statefulset/db revision 1", 0),
        ("cut: {from: 1 of deployment/web}", 3),
        ("cut: {from: deployment/web, to: statefulset/db}", 1),
        ("cut: {from: pod/db-0, to: 2 of deployment/web, oneWay: true}", 2),
        ("cut: {from: deployment/web, to: pod/db-0, reset: true}", 1),
        ("cut: {from: node-0, to: node-1}", 1),
        ("slow: {from: deployment/web, to: pod/db-0, delay: 2s}", 1),
        ("slow: {from: deployment/web, to: pod/db-0, delay: 100ms}", 4),
    ] {
        passes(&format!("{{fault: {{{fault}}}, name: f}}, {}, {{heal: f}}, {}", ready(ready_pods), ready(4))).await;
    }
    passes(&format!("{{chaosMesh: experiment.yaml}}, {}, {{heal: mine}}, {}", ready(2), ready(4))).await;
}

#[tokio::test]
async fn experiment_lasts_in_cluster_time() {
    for (timing, seconds) in [("fast", 3), ("k8s", 30)] {
        let record = simulate_with(timing, "{chaosMesh: experiment.yaml}").await;
        let [from, to] =
            ["from", "to"].map(|end| squall_api::duration::parse(record["faults"][0][end].as_str().unwrap()).unwrap());
        assert_eq!(to.saturating_sub(from).as_secs(), seconds, "{timing}");
    }
}

#[tokio::test]
async fn service_outlives_a_broken_node_without_its_pods() {
    let update =
        "{ctl: set image deployment/web main=web:v2}, {sleep: 10s}, {load: {service: web, rate: 50}}, {sleep: 3s}";
    for fault in ["kill: kubelet-2", "pause: kubelet-2", "pause: node-2", "cut: {from: node-2}"] {
        passes(&format!("{{fault: {{{fault}}}}}, {update}, {{await: {{failedRequests: 0}}, within: 1ms}}")).await;
    }
}

#[tokio::test]
async fn fault_follows_new_pods_and_the_report_names_the_stuck_rollout() {
    let update = "{ctl: set image deployment/web main=web:v2}, {sleep: 5s}";
    for (victims, new_pods) in
        [("deployment/web revision 2", 0), ("deployment/web revision old", 3), ("existing deployment/web", 3)]
    {
        let counted = format!("{{await: {{pods: {{image: 'web:v2', ready: {new_pods}}}}}, within: 1ms}}");
        let record = passes(&format!(
            "{{fault: {{unready: {victims}}}, name: f}}, {update}, {counted}, {{heal: f}}, {{await: settled}}"
        ))
        .await;
        assert_eq!(record["verdict"]["unfinished"], json!([]));
    }
    let record = simulate("{ctl: set image deployment/web main=NO_SUCH_IMAGE}, {sleep: 3s}").await;
    let stuck = &record["verdict"]["unfinished"][0];
    assert!(stuck["workload"] == "deployment/web" && stuck["obstacle"].is_string(), "{stuck}");
}

#[tokio::test]
async fn requests_are_judged_by_their_share_and_latency() {
    let slow = "slow: {from: deployment/web, delay: 50ms}";
    for (fault, limits, expected) in [
        (slow, "p50: 10ms", "fail"),
        (slow, "p99: 50ms, failed: 0%", "pass"),
        ("slow: {from: node-0, to: node-1, delay: 50ms}", "p99: 50ms, failed: 0%", "pass"),
        ("unready: pods", "failed: 0.1%", "fail"),
        ("unready: pods", "failed: 90%", "degraded"),
    ] {
        let steps = format!(
            "{{load: {{service: web, rate: 50}}}}, {{fault: {{{fault}}}, for: 2s}}, {{sleep: 3s}}, {{await: {{requests: {{{limits}}}}}}}"
        );
        let record = simulate(&steps).await;
        assert_eq!(outcome(&record), expected, "{steps}: {}", reasons(&record));
        for failure in record["arms"][0]["requests"]["failures"].as_array().unwrap() {
            assert!(failure["chargedTo"].as_str().unwrap().contains("the fault fault-1"), "{failure}");
        }
    }
}

#[tokio::test]
async fn fault_that_must_wait_for_its_victim_reports_its_real_span() {
    for fault in
        ["kill: busiest-node", "cut: {from: busiest-node}", "clock: {of: busiest-node, skew: 1s}", "unready: pods"]
    {
        let steps = format!("{{fault: {{kill: quorum}}, for: 4s}}, {{fault: {{{fault}}}, for: 2s}}, {{sleep: 3s}}");
        let record = passes(&steps).await;
        let [from, to] =
            ["from", "to"].map(|end| squall_api::duration::parse(record["faults"][1][end].as_str().unwrap()).unwrap());
        assert_eq!(to.saturating_sub(from).as_secs(), 2, "{fault}");
    }
}

#[tokio::test]
async fn overlapping_faults_on_a_member_end_separately() {
    // A pod is reported as unready only by a kubelet that runs.
    for signal in ["pause", "kill"] {
        for ended in ["a", "b"] {
            let faults =
                format!("{{fault: {{{signal}: kubelet-0}}, name: a}}, {{fault: {{{signal}: kubelets}}, name: b}}");
            let (unready, other) =
                ("{fault: {unready: deployment/web}, name: c}", if ended == "a" { "b" } else { "a" });
            let unnoticed = "{sleep: 500ms}, {await: {pods: {ready: 4}}, within: 1ms}";
            let noticed = "{await: {pods: {ready: 1}}}, {heal: c}, {await: {pods: {ready: 4}}}";
            passes(&format!("{faults}, {unready}, {{heal: {ended}}}, {unnoticed}, {{heal: {other}}}, {noticed}")).await;
        }
    }
}
