//! Tests the clients of a `load` step during a rollout, and the causes to which their failures are attributed.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use squall_tests::runs::{Workdir, reasons};

use crate::SERIAL;

/// Returns an arm that replaces one pod of `image` under `load`. The pod has a preStop hook of `hook_seconds`.
fn arm(name: &str, image: &str, hook_seconds: u32, mut load: Value) -> Value {
    let labels = json!({"app": "web"});
    let container = json!({
        "name": "app",
        "image": format!("{image}:v1"),
        "readinessProbe": {"httpGet": {"port": 8080}, "periodSeconds": 1},
        "lifecycle": {"preStop": {"sleep": {"seconds": hook_seconds}}},
    });
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [container]}});
    let deployment = json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web"},
        "spec": {"selector": {"matchLabels": labels}, "template": template},
    });
    let service = json!({
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "web"},
        "spec": {"selector": labels, "ports": [{"port": 80, "targetPort": 8080}]},
    });
    load["service"] = json!("web");
    load["port"] = json!(80);
    let steps = json!([
        {"apply": [deployment, service]},
        {"await": {"rolledOut": {"deployment": "web"}}},
        {"load": load},
        {"ctl": format!("set image deployment web app={image}:v2")},
        {"await": {"gone": {"image": format!("{image}:v1")}}},
        {"sleep": "2s"},
    ]);
    json!({"name": name, "clientsMayFail": true, "steps": steps})
}

fn image(shutdown: &str) -> Value {
    let answer = json!({"status": 200, "body": "This is it running in pod {pod}\n"});
    json!({"name": format!("{shutdown}:*"), "shutdown": shutdown, "answer": answer})
}

#[tokio::test]
async fn each_client_sees_the_failures_of_its_kind() {
    let _serial = SERIAL.lock().await;
    let long = json!({"connections": "kept", "clients": 1, "hold": "8s", "pause": "0s"});
    let grpc = json!({"protocol": "grpc", "connections": "kept", "clients": 1, "hold": "1s", "pause": "0s"});
    let edge = json!({"rate": 5, "edge": {"profile": "aws-alb", "removalDelay": "20s", "registrationDelay": "0s"}});
    let cases = [
        (arm("auto", "immediate", 5, json!({"protocol": "auto", "rate": 2})), "http1", None),
        (arm("long-cut", "immediate", 5, long.clone()), "http1", Some("cutShort")),
        (arm("long-finished", "finish", 5, long), "http1", None),
        (arm("grpc", "finish", 5, grpc), "grpc", None),
        (arm("stream", "immediate", 5, json!({"stream": true, "hold": "5m"})), "http1", Some("cutShort")),
        (
            arm("tcp", "finish", 5, json!({"protocol": "tcp", "connections": "kept", "pause": "500ms"})),
            "tcp",
            Some("idleClosed"),
        ),
        (arm("edge", "finish", 5, edge), "http1", Some("earlyEnd")),
    ];
    let scenario = json!({
        "name": "clients",
        "title": "Clients",
        "explain": "Each kind of client goes through a rollout.",
        "cluster": {"apiservers": 1, "controllerManagers": 1, "nodes": 1, "links": false},
        "images": [image("immediate"), image("finish")],
        "arms": cases.iter().map(|(arm, ..)| arm).collect::<Vec<_>>(),
    });
    let workdir = Workdir::new();
    std::fs::write(workdir.path().join("clients.yaml"), scenario.to_string()).unwrap();
    let run = workdir.simulate("chaos run clients.yaml --timing k8s").await;
    let record = &run.records[0];
    for (index, (planned, protocol, cause)) in cases.iter().enumerate() {
        let (name, arm) = (&planned["name"], &record["arms"][index]);
        assert!(arm["stopped"].is_null(), "{name}: {}", reasons(record));
        assert_eq!(arm["loaded"]["protocol"], *protocol, "{name}");
        let failures = arm["requests"]["failures"].as_array().unwrap();
        let causes: BTreeSet<&str> = failures.iter().map(|failure| failure["breaker"].as_str().unwrap()).collect();
        assert_eq!(causes, cause.iter().copied().collect::<BTreeSet<_>>(), "{name}: {failures:?}");
        assert!(cause.is_some() || arm["requests"]["answered"]["v1"].is_u64(), "{name} got no response");
    }
}
