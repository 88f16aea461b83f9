//! Tests `squall test` with planted faults: mistakes that `fixtures/planted.yaml` edits into correct manifests. Each
//! mistake must be reported by the expected rule. The unedited manifests must have no errors or warnings.

use std::path::Path;

use anyhow::Context;
use futures_util::future::try_join_all;
use serde_json::{Value, json};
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

/// A mistake in [`GOOD`], and what must be reported about it.
struct Planted {
    rule: String,
    only: String,
    severity: String,
    remedy: String,
    edits: Vec<[String; 2]>,
}

impl Planted {
    fn all() -> anyhow::Result<Vec<Self>> {
        let read = |entry: &Value| {
            let [rule, only, severity, remedy] = ["rule", "only", "severity", "remedy"]
                .map(|field| entry[field].as_str().unwrap_or_default().to_owned());
            Ok(Self { rule, only, severity, remedy, edits: serde_json::from_value(entry["edits"].clone())? })
        };
        manifest::parse(PLANTED)
            .map_err(anyhow::Error::msg)?
            .as_array()
            .context("expected a list")?
            .iter()
            .map(read)
            .collect()
    }

    fn manifests(&self) -> String {
        let text = self.edits.iter().fold(GOOD.to_owned(), |text, [from, to]| {
            assert!(text.contains(from), "{}: {from}", self.rule);
            text.replacen(from, to, 1)
        });
        if self.only == "back-end" { format!("{text}---\n{CACHE}") } else { text }
    }
}

#[tokio::test]
async fn each_planted_fault_is_found_with_its_remedy() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let (code, good) = report(dir.path(), GOOD, "").await.unwrap();
    assert!(
        code == 0 && good["findings"].as_array().unwrap().iter().all(|finding| finding["severity"] == "note"),
        "{good:#}"
    );
    let mut mismatches = Vec::new();
    for planted in Planted::all().unwrap() {
        let Planted { rule, only, severity, remedy, .. } = &planted;
        let (code, result) = report(dir.path(), &planted.manifests(), &format!("--only {only}")).await.unwrap();
        let is_expected = |finding: &Value| {
            finding["rule"] == *rule && finding["severity"] == *severity && finding[remedy].is_object()
        };
        if code != i32::from(severity == "error") || !result["findings"].as_array().unwrap().iter().any(is_expected) {
            mismatches
                .push(format!("{rule}, {only}: exit code {code}, {}\n{}", result["sentence"], result["findings"]));
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

/// Returns the verdict, and the rule, cause and remedy of each error.
async fn errors(text: &str, only: &str, backend: &str) -> anyhow::Result<Value> {
    let dir = tempfile::tempdir()?;
    let (_, result) = report(dir.path(), text, &format!("--only {only} --backend {backend}")).await?;
    anyhow::ensure!(result["targets"][0]["backend"] == backend, "{result:#}");
    let findings = result["findings"].as_array().into_iter().flatten();
    let errors = findings.filter(|finding| finding["severity"] == "error");
    let errors: Vec<Value> = errors.map(|error| json!([error["id"], error["fix"].is_object()])).collect();
    Ok(json!({"verdict": result["verdict"], "errors": errors}))
}

/// Fails unless both backends report the same errors for each pair of manifests and check.
async fn compare_backends(cases: &[(String, &str)]) -> anyhow::Result<()> {
    // The process backend mostly waits, so the cases run side by side.
    let real = try_join_all(cases.iter().map(|(text, only)| errors(text, only, "processes"))).await?;
    for ((text, only), real) in cases.iter().zip(real) {
        let simulated = errors(text, only, "simulation").await?;
        anyhow::ensure!(simulated == real, "{only}: simulation: {simulated}, processes: {real}\n{text}");
    }
    Ok(())
}

#[tokio::test]
async fn both_backends_agree_on_a_sample_of_planted_faults() {
    let _serial = SERIAL.lock().await;
    let all = Planted::all().unwrap();
    let quick = |rule: &str| {
        let text = all.iter().find(|planted| planted.rule == rule).unwrap().manifests();
        (text.replace("minReadySeconds: 10", "minReadySeconds: 0").replace("replicas: 3", "replicas: 1"), "rollout")
    };
    compare_backends(&["pre-stop", "selector"].map(quick)).await.unwrap();
}

#[tokio::test]
#[ignore = "runs in real time for many minutes; ./check full runs it"]
async fn both_backends_agree_on_all_planted_faults() {
    let _serial = SERIAL.lock().await;
    let all = Planted::all().unwrap();
    let cases: Vec<(String, &str)> = all.iter().map(|planted| (planted.manifests(), planted.only.as_str())).collect();
    for group in cases.chunks(5) {
        compare_backends(group).await.unwrap();
    }
}
