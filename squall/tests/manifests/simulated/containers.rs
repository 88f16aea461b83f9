//! Tests `squall test` on pods whose requests pass several containers.

use serde_json::Value;
use squall_tests::Ctl;

use crate::SERIAL;

/// A container that owns the Service's port. Its image and its hook follow.
const FRONT: &str = "name: front, ports: [{name: http, containerPort: 8080}], \
                     readinessProbe: {tcpSocket: {port: http}, periodSeconds: 1}";
const HOOK: &str = "lifecycle: {preStop: {sleep: {seconds: 5}}}";
const APP: &str = "name: app, image: 'shop/app:1', ports: [{containerPort: 3000}]";
const APP_PROBE: &str = "readinessProbe: {tcpSocket: {port: 3000}, periodSeconds: 1}";

fn workload(name: &str, annotations: &str, containers: &[String]) -> String {
    let containers: Vec<String> = containers.iter().map(|fields| format!("{{{fields}}}")).collect();
    format!(
        "---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}}}
spec:
  replicas: 2
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}, annotations: {{squall.dev/on-sigterm: finish, {annotations}}}}}
    spec: {{containers: [{}]}}
---
apiVersion: v1
kind: Service
metadata: {{name: {name}}}
spec: {{selector: {{app: {name}}}, ports: [{{port: 80, targetPort: http}}]}}
",
        containers.join(", ")
    )
}

#[tokio::test]
async fn container_that_fails_requests_is_named_and_fixed() {
    let _serial = SERIAL.lock().await;
    let proxy = format!("{FRONT}, image: nginx, {HOOK}");
    let app = format!("{FRONT}, image: 'shop/app:1', {HOOK}");
    let sql = "name: sql, image: 'gcr.io/cloud-sql-connectors/cloud-sql-proxy:2'".to_owned();
    let shell =
        format!("{FRONT}, image: 'shop/app:distroless', lifecycle: {{preStop: {{exec: {{command: [sleep, '5']}}}}}}");
    let manifests = [
        workload("careful", "", &[proxy.clone(), format!("{APP}, {APP_PROBE}, {HOOK}")]),
        workload("early", "", &[proxy.clone(), format!("{APP}, {APP_PROBE}")]),
        workload("hidden", "", &[format!("{FRONT}, image: nginx"), format!("{APP}, {APP_PROBE}")]),
        workload("late", "", &[proxy, format!("{APP}, {HOOK}")]),
        workload("orders", "", &[sql, app.clone()]),
        workload(
            "meshed",
            "linkerd.io/inject: enabled, config.linkerd.io/proxy-enable-native-sidecar: 'false'",
            &[app],
        ),
        workload("bare", "", &[shell]),
    ];
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("k8s.yaml"), manifests.concat()).unwrap();
    let output = Ctl::in_dir(dir.path()).unwrap().run("test k8s.yaml --only rollout -o json").await.unwrap();
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    let findings = report["findings"].as_array().unwrap().iter().filter(|finding| finding["severity"] != "note");
    let describe = |finding: &Value| {
        assert!(finding["fix"].is_object(), "{finding:#}");
        format!("{}: {}", finding["rule"].as_str().unwrap(), finding["object"].as_str().unwrap())
    };
    let mut found: Vec<String> = findings.map(describe).collect();
    found.sort();
    let expected = [
        "container-exits-early: Deployment early, container app",
        "container-exits-early: Deployment hidden, container app",
        "container-exits-early: Deployment meshed",
        "container-exits-early: Deployment orders, container sql",
        "container-starts-late: Deployment late, container app",
        "hook-program: Deployment bare, container front",
        "pre-stop: Deployment hidden, container front",
    ];
    assert_eq!(found, expected, "{}", output.stdout);
}
