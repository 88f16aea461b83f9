//! Tests the verdict on the rollouts that a scenario leaves behind.

use serde_json::{Value, json};
use squall_tests::runs::{Workdir, outcome, reasons};

/// Returns an arm that deploys a workload, and ends with `commands`.
fn arm(name: &str, kind: &str, commands: &[&str], may_be_stuck: bool) -> Value {
    let labels = json!({"app": "web"});
    let container = json!({"name": "main", "image": "example/web:v1"});
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [container]}});
    let workload = json!({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web"},
        "spec": {"selector": {"matchLabels": labels}, "template": template}});
    let commands = commands.iter().map(|command| json!({"ctl": command.replace("WEB", &format!("{kind}/web"))}));
    let steps = Vec::from_iter([json!({"apply": workload}), json!({"await": "settled"})].into_iter().chain(commands));
    json!({"name": name, "rolloutsMayBeStuck": may_be_stuck, "steps": steps})
}

#[expect(clippy::unwrap_used, reason = "tests panic on failure")]
async fn simulate(arms: &[Value]) -> Value {
    let cluster = json!({"apiservers": 1, "controllerManagers": 1, "nodes": 2, "lean": true});
    let scenario = json!({"name": "a", "title": "b", "cluster": cluster, "settle": "10s", "arms": arms});
    let workdir = Workdir::new();
    std::fs::write(workdir.path().join("a.yaml"), scenario.to_string()).unwrap();
    workdir.simulate("chaos run a.yaml").await.records.remove(0)
}

#[tokio::test]
async fn stuck_rollout_degrades_the_verdict_unless_its_arm_expects_it() {
    let (good, missing) = ("set image WEB main=example/web:v2", "set image WEB main=example/web:missing");
    let rejected = ["create quota none --hard=pods=0", good];
    for (kind, stuck) in [
        ("Deployment", &[missing][..]),
        ("Deployment", &rejected),
        ("StatefulSet", &[missing]),
        ("StatefulSet", &rejected),
        ("DaemonSet", &[missing]),
    ] {
        let [finishes, expected] = [arm("finishes", kind, &[good], false), arm("expected", kind, stuck, true)];
        let record = simulate(&[finishes, expected, arm("stuck", kind, stuck, false)]).await;
        let reasons = reasons(&record);
        assert_eq!(outcome(&record), "degraded", "{kind}, {stuck:?}: {reasons}");
        assert_eq!(record["verdict"]["reasons"].as_array().unwrap().len(), 1, "{reasons}");
        assert!(reasons.contains("stuck: the rollout"), "{reasons}");
    }
}
