//! Tests the behavior of nodes that `tests/compare/nodes` has measured, and what reports say about it.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::{Value, json};
use squall_tests::runs::{Workdir, outcome, reasons};

use crate::SERIAL;

async fn simulate(steps: &str) -> Value {
    let workdir = Workdir::new();
    let scenario = format!(
        "{{name: a, title: b, explain: c, limit: 10m, cluster: {{apiservers: 1, controllerManagers: 1, nodes: 1}}, \
         arms: [{{name: d, steps: [{{ctl: 'create deployment web --image=luksa/kubia:v1'}}, \
         {{await: {{rolledOut: {{deployment: web}}}}}}, {steps}]}}]}}"
    );
    std::fs::write(workdir.path().join("a.yaml"), scenario).unwrap();
    workdir.simulate("chaos run a.yaml --timing k8s").await.records.remove(0)
}

fn await_node(ready: &str, seconds: u64) -> String {
    let test = format!("object.status.conditions.exists(c, c.type == 'Ready' && c.status == '{ready}')");
    json!({"await": {"objects": {"kind": "Node", "where": test}}, "within": format!("{seconds}s")}).to_string()
}

#[tokio::test]
async fn node_is_not_ready_during_a_fault_and_the_report_names_no_difference() {
    let _serial = SERIAL.lock().await;
    for (fault, ready, seconds) in [
        ("hang: node-0", "False", 150),
        ("pause: runtime-0", "False", 150),
        ("kill: runtime-0", "False", 60),
        ("kill: kubelet-0", "Unknown", 150),
        ("cut: {from: kubelets, to: apiservers}", "Unknown", 150),
    ] {
        let [broken, healed] = [await_node(ready, seconds), await_node("True", 150)];
        let record = simulate(&format!("{{fault: {{{fault}}}, name: f}}, {broken}, {{heal: f}}, {healed}")).await;
        assert_eq!(outcome(&record), "pass", "{fault}: {}", reasons(&record));
        assert_eq!(record["differences"], json!([]), "{fault}");
    }
}

#[tokio::test]
async fn node_is_briefly_not_ready_after_a_long_hang() {
    let _serial = SERIAL.lock().await;
    for (seconds, ready) in [(15, "True"), (45, "False"), (100, "False")] {
        let hang = format!("{{fault: {{hang: node-0}}, name: f}}, {{sleep: {seconds}s}}");
        let [during, after, later] =
            [("True", 1), (ready, 1), ("True", 10)].map(|(ready, limit)| await_node(ready, limit));
        let record = simulate(&format!("{hang}, {during}, {{heal: f}}, {{sleep: 5s}}, {after}, {later}")).await;
        assert_eq!(outcome(&record), "pass", "{seconds} s: {}", reasons(&record));
    }
}

#[tokio::test]
async fn update_of_a_daemon_set_can_start_on_any_node() {
    let _serial = SERIAL.lock().await;
    let labels = json!({"app": "web"});
    let pod = json!({"containers": [{"name": "web", "image": "luksa/kubia:v1"}]});
    let set = json!({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "web"}, "spec": {
        "minReadySeconds": 30, "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": pod}}});
    for node in ["node-0", "node-1", "node-2"] {
        let test = format!("object.spec.nodeName == '{node}' && has(object.metadata.deletionTimestamp)");
        let scenario = json!({"name": "a", "title": "b", "explain": "c", "limit": "10m",
            "cluster": {"apiservers": 1, "controllerManagers": 1, "nodes": 3},
            "arms": [{"name": "d", "steps": [
                {"apply": set},
                {"ctl": "rollout status daemonset/web"},
                {"ctl": "set image daemonset/web web=luksa/kubia:v2"},
                {"await": {"objects": {"kind": "Pod", "where": test}}, "within": "10s"}]}]});
        let workdir = Workdir::new();
        std::fs::write(workdir.path().join("a.yaml"), scenario.to_string()).unwrap();
        let records = workdir.simulate("chaos run a.yaml --timing k8s --seeds 1..24").await.records;
        let first = records.iter().filter(|record| outcome(record) == "pass").count();
        assert!((1..24).contains(&first), "{node} is first in {first} of 24 runs");
    }
}

#[tokio::test]
async fn only_a_selected_container_is_killed() {
    let _serial = SERIAL.lock().await;
    for (selection, restarts, expected) in [
        ("pods on node-0 container kubia with app=web", 1, "pass"),
        ("pods with app=other", 0, "inconclusive"),
        ("pods container other", 0, "inconclusive"),
    ] {
        let kill = format!("{{fault: {{kill: {selection}}}}}");
        let record = simulate(&format!("{kill}, {{sleep: 5s}}, {{await: {{restarts: {{count: {restarts}}}}}}}")).await;
        assert_eq!(outcome(&record), expected, "{selection}: {}", reasons(&record));
    }
}

/// Returns the seconds of requests that a check loses, and the whole report.
async fn loss(check: &str, strategy: &str, probe: &Value, facts: &str) -> (u64, String) {
    let labels = json!({"app": "web"});
    let container =
        json!({"name": "web", "image": "acme/web:1", "ports": [{"containerPort": 80}], "readinessProbe": probe});
    let deployment = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": {
        "replicas": 1, "strategy": {"type": strategy}, "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}}}});
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"},
        "spec": {"selector": labels, "ports": [{"port": 80}]}});
    let workdir = Workdir::new();
    std::fs::write(workdir.path().join("web.yaml"), format!("---\n{deployment}\n---\n{service}")).unwrap();
    let project = format!("apps: {{web: {{onSigterm: finish, singleton: false, {facts}}}}}");
    std::fs::write(workdir.path().join("squall.yaml"), project).unwrap();
    let text = workdir.ctl.run(&format!("test web.yaml --only {check} -o json")).await.unwrap().stdout;
    let row = &serde_json::from_str::<Value>(&text).unwrap()["apps"][0]["rows"][0];
    (row["lost"].as_u64().unwrap() / row["rate"].as_u64().unwrap(), text)
}

#[tokio::test]
async fn loss_follows_the_pull_the_start_and_the_early_probes() {
    let _serial = SERIAL.lock().await;
    let slow_probe = json!({"tcpSocket": {"port": 80}, "periodSeconds": 30});
    for (strategy, probe, facts, expected) in [
        ("Recreate", &slow_probe, "startsIn: 1s, pullsIn: 0s", 1..=3),
        ("Recreate", &slow_probe, "startsIn: 1s", 4..=6),
        ("Recreate", &slow_probe, "startsIn: 1s, pullsIn: 2m", 121..=123),
        ("Recreate", &slow_probe, "startsIn: 3s, pullsIn: 0s", 31..=33),
        ("RollingUpdate", &Value::Null, "startsIn: 30s, pullsIn: 0s", 27..=31),
        ("RollingUpdate", &Value::Null, "startsIn: 2m, pullsIn: 0s", 117..=121),
    ] {
        let (lost, report) = loss("rollout", strategy, probe, facts).await;
        assert!(expected.contains(&lost), "{strategy} with {facts} loses {lost} s");
        assert_eq!(report.contains("if an image pull takes 3 s"), !facts.contains("pullsIn"), "{report}");
    }
    let (lost, _) = loss("drain", "RollingUpdate", &slow_probe, "pullsIn: 1m").await;
    assert!(lost >= 60, "a drain loses {lost} s");
}
