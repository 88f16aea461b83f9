//! Tests `squall test` with planted faults: mistakes that `fixtures/planted.yaml` edits into correct manifests. Each
//! mistake must be reported by the expected rule. The unedited manifests must have no errors or warnings.

use std::path::Path;

use anyhow::Context;
use serde_json::Value;
use squall_api::manifest;
use squall_tests::Ctl;

use crate::SERIAL;

/// Manifests that follow all recommendations.
const GOOD: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  minReadySeconds: 10
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
      - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
      containers:
      - name: web
        image: shop/web:1
        env: [{name: CACHE, value: 'redis://cache:6379'}]
        ports: [{containerPort: 8080}]
        lifecycle: {preStop: {sleep: {seconds: 5}}}
        readinessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 2}
        livenessProbe: {httpGet: {path: /, port: 8080}}
        startupProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 1, failureThreshold: 60}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80, targetPort: 8080}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}
";
/// The back end of `web`, for the faults that involve a back end.
const CACHE: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: cache}
spec:
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec: {containers: [{name: redis, image: 'redis:7', ports: [{containerPort: 6379}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: cache}
spec: {selector: {app: cache}, ports: [{port: 6379}]}
";
const PLANTED: &str = include_str!("../../fixtures/planted.yaml");

/// Runs `squall test` on the manifests, and returns the exit code and the JSON report.
async fn report(dir: &Path, text: &str, flags: &str) -> anyhow::Result<(i32, Value)> {
    std::fs::write(dir.join("k8s.yaml"), text)?;
    let output = Ctl::in_dir(dir)?.run(format!("test k8s.yaml -o json {flags}").trim_end()).await?;
    Ok((output.code, serde_json::from_str(&output.stdout).with_context(|| format!("{output:?}"))?))
}

#[tokio::test]
#[ignore = "takes minutes; ./check full runs it"]
async fn each_planted_fault_is_found_with_its_remedy() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let (code, good) = report(dir.path(), GOOD, "").await.unwrap();
    assert!(
        code == 0 && good["findings"].as_array().unwrap().iter().all(|finding| finding["severity"] == "note"),
        "{good:#}"
    );
    let mut mismatches = Vec::new();
    for planted in manifest::parse(PLANTED).unwrap().as_array().unwrap() {
        let [rule, only, severity, remedy] =
            ["rule", "only", "severity", "remedy"].map(|field| planted[field].as_str().unwrap());
        let mut text = GOOD.to_owned();
        for edit in planted["edits"].as_array().unwrap() {
            let [from, to] = [0, 1].map(|side| edit[side].as_str().unwrap());
            assert!(text.contains(from), "{rule}: {from}");
            text = text.replacen(from, to, 1);
        }
        if only == "back-end" {
            text = format!("{text}---\n{CACHE}");
        }
        let (code, result) = report(dir.path(), &text, &format!("--only {only}")).await.unwrap();
        let is_expected =
            |finding: &Value| finding["rule"] == rule && finding["severity"] == severity && finding[remedy].is_object();
        if code != i32::from(severity == "error") || !result["findings"].as_array().unwrap().iter().any(is_expected) {
            mismatches
                .push(format!("{rule}, {only}: exit code {code}, {}\n{}", result["sentence"], result["findings"]));
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}
