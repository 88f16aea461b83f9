//! Tests `squall test` on Argo Rollouts.

use serde_json::Value;
use squall_tests::Ctl;

use crate::SERIAL;

fn rollout(name: &str, strategy: &str) -> String {
    format!(
        "---
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {{name: {name}}}
spec:
  replicas: 4
  strategy: {strategy}
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}, annotations: {{squall.dev/on-sigterm: drain}}}}
    spec:
      containers:
      - {{name: app, image: 'shop/app:1', readinessProbe: {{tcpSocket: {{port: 8080}}, periodSeconds: 1}}}}
---
apiVersion: v1
kind: Service
metadata: {{name: {name}}}
spec: {{selector: {{app: {name}}}, ports: [{{port: 8080}}]}}
"
    )
}

#[tokio::test]
async fn broken_version_reaches_only_the_share_of_its_canary() {
    let _serial = SERIAL.lock().await;
    let steps = "steps: [{setWeight: 25}, {pause: {}}, {setWeight: 50}, {pause: {duration: 1h}}]";
    let router = "trafficRouting: {istio: {destinationRule: {name: routed}}}";
    let manifests = [
        rollout("pods", &format!("{{canary: {{{steps}}}}}")),
        rollout("routed", &format!("{{canary: {{{steps}, {router}}}}}")),
        rollout("switched", "{blueGreen: {activeService: switched, autoPromotionEnabled: false}}"),
    ];
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("k8s.yaml"), manifests.concat()).unwrap();
    let output = Ctl::in_dir(dir.path()).unwrap().run("test k8s.yaml --only rollout,errors -o json").await.unwrap();
    assert_eq!(output.code, 0, "{output:?}");
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    let percent = |row: &Value| (100 * row["lost"].as_u64().unwrap()).div_ceil(row["requests"].as_u64().unwrap());
    for (index, share) in [5..=25, 5..=25, 0..=0].into_iter().enumerate() {
        let rows = &report["apps"][index]["rows"];
        assert!(percent(&rows[0]) == 0 && share.contains(&percent(&rows[1])), "{rows:#}");
    }
    assert!(output.stdout.contains("its pauses are shortened to 10 s") && !output.stdout.contains("use a canary"));
}
