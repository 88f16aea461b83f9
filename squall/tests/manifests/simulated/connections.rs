//! Tests `squall test` with kept connections, long requests, and apps that shut down in different ways.

use anyhow::Context;
use serde_json::Value;
use squall_tests::Ctl;

use crate::SERIAL;

const WORKLOAD: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME}
spec:
  replicas: 2
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}, annotations: {ANNOTATIONS}}
    spec:
      containers:
      - {name: app, image: 'shop/app:1', readinessProbe: {httpGet: {port: 8080}, periodSeconds: 2}, FIELDS}
---
{apiVersion: v1, kind: Service, metadata: {name: NAME}, spec: {selector: {app: NAME}, ports: [{port: 8080}]}}
---
";
const HOOK: &str = "lifecycle: {preStop: {sleep: {seconds: 5}}}";
const NO_HOOK: &str = "tty: false";

/// Tests the rollout of one workload per case. A case is a name, annotations and container fields.
async fn rollout(cases: &[[&str; 3]]) -> anyhow::Result<Value> {
    let dir = tempfile::tempdir()?;
    let workload = |[name, annotations, fields]: &[&str; 3]| {
        WORKLOAD.replace("NAME", name).replace("ANNOTATIONS", annotations).replace("FIELDS", fields)
    };
    std::fs::write(dir.path().join("k8s.yaml"), cases.iter().map(workload).collect::<String>())?;
    let output = Ctl::in_dir(dir.path())?.run("test k8s.yaml --only rollout -o json").await?;
    serde_json::from_str(&output.stdout).with_context(|| format!("{output:?}"))
}

fn findings(report: &Value) -> impl Iterator<Item = &Value> {
    report["findings"].as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[tokio::test]
async fn each_way_to_shut_down_gets_its_finding() {
    let _serial = SERIAL.lock().await;
    let report = rollout(&[
        ["abrupt", "squall.dev/on-sigterm: immediate", NO_HOOK],
        ["careful", "squall.dev/on-sigterm: finish", HOOK],
        ["deaf", "squall.dev/on-sigterm: ignore, squall.dev/traffic: '{protocol: grpc}'", HOOK],
        ["patient", "squall.dev/shutdown-delay: 8s", NO_HOOK],
        ["slow", "squall.dev/on-sigterm: finish, squall.dev/traffic: '{longestRequest: 45s}'", HOOK],
        ["unknown", "", NO_HOOK],
    ])
    .await
    .unwrap();
    let found = findings(&report).map(|finding| ["workload", "rule", "severity"].map(|key| text(&finding[key])));
    let expected = [
        ["abrupt", "pre-stop", "error"],
        ["abrupt", "kept-connections", "error"],
        ["deaf", "kept-connections", "error"],
        ["slow", "long-requests", "error"],
        ["unknown", "pre-stop", "error"],
        ["unknown", "kept-connections", "note"],
    ];
    assert_eq!(found.collect::<Vec<_>>(), expected, "{report:#}");
    let [abrupt, _, _, slow, unknown, _] = findings(&report).collect::<Vec<_>>().try_into().unwrap();
    assert!(text(&abrupt["fix"]["verified"]).contains("but kept connections still lose"), "{abrupt:#}");
    assert!(text(&slow["fix"]["yaml"]).contains("terminationGracePeriodSeconds: 55"), "{slow:#}");
    assert!(text(&unknown["basis"]).starts_with("if your app exits at once or stops accepting"), "{unknown:#}");
    let kept = &report["apps"][1]["rows"][0]["clients"][0];
    assert!(kept["client"] == "kept" && kept["requests"].as_u64() > Some(0) && kept["avoidable"] == 0, "{kept:#}");
}

#[tokio::test]
async fn slow_responses_and_a_sparse_load_cause_no_false_failures() {
    let _serial = SERIAL.lock().await;
    let report = rollout(&[
        ["draining", "squall.dev/on-sigterm: drain, squall.dev/traffic: '{rate: 2}'", NO_HOOK],
        ["slow", "squall.dev/on-sigterm: finish, squall.dev/answers-in: 10s", HOOK],
    ])
    .await
    .unwrap();
    assert_eq!(report["verdict"], "pass", "{report:#}");
    let lost: Vec<&Value> = report["apps"].as_array().unwrap().iter().map(|app| &app["rows"][0]["lost"]).collect();
    assert_eq!(lost, [0, 0], "{report:#}");
}

#[tokio::test]
async fn program_that_cannot_start_is_reported_with_its_log() {
    let _serial = SERIAL.lock().await;
    let program = r#"squall.dev/process: '{command: [/bin/sh, -c, "echo DATABASE_URL is not set; exit 1"]}'"#;
    let report = rollout(&[["web", program, HOOK]]).await.unwrap();
    let finding = findings(&report).next().unwrap();
    let details = finding["details"].to_string();
    assert!(finding["rule"] == "never-works" && details.contains("DATABASE_URL is not set"), "{report:#}");
    assert!(!details.contains("CrashLoopBackOff"), "{details}");
}
