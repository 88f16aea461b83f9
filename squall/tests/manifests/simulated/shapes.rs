//! Tests that workloads of one shape share their runs, and that this changes no finding.

use anyhow::{Context, ensure};
use serde_json::Value;
use squall_tests::Ctl;

use super::repositories::repository;
use crate::SERIAL;

const APP: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME, namespace: NAME-team}
spec:
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec:
      containers:
      - {name: main, image: example/NAME, envFrom: [{secretRef: {name: NAME}}], ports: [{containerPort: PORT}]PROBE}
---
apiVersion: v1
kind: Service
metadata: {name: NAME, namespace: NAME-team}
spec: {selector: {app: NAME}, ports: [{port: 80, targetPort: PORT}]}
";

fn app(name: &str, port: &str, probe: &str) -> String {
    APP.replace("PROBE", probe).replace("NAME", name).replace("PORT", port)
}

async fn report(ctl: &Ctl, flags: &str) -> anyhow::Result<Value> {
    let output = ctl.run(&format!("test . --only rollout,never-ready,drain --no-cache -o json{flags}")).await?;
    ensure!(output.code == 1, "{output:?}");
    Ok(serde_json::from_str(&output.stdout)?)
}

fn list<'a>(value: &'a Value, key: &str) -> impl Iterator<Item = &'a Value> {
    value[key].as_array().into_iter().flatten()
}

/// Returns each finding's rule, severity and message, and whether it has a fix.
fn findings(report: &Value) -> Vec<String> {
    let summary =
        |one: &Value| format!("{} {} {} {}", one["rule"], one["severity"], one["message"], one["fix"].is_null());
    list(report, "findings").map(summary).collect()
}

#[tokio::test]
async fn workloads_of_one_shape_share_their_runs_and_keep_their_findings() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let probe = ", readinessProbe: {httpGet: {port: PORT}}";
    let shop = [app("alpha", "8080", ""), app("beta", "3000", ""), app("gamma", "8080", probe)].join("---");
    let (_project, ctl) = repository(&[
        ("a/Chart.yaml", "apiVersion: v2\nname: a\nversion: 1.0.0\n"),
        ("a/templates/all.yaml", &shop),
        ("b/Chart.yaml", "apiVersion: v2\nname: b\nversion: 1.0.0\n"),
        ("b/templates/all.yaml", &app("delta", "5000", "")),
    ]);
    let (shared, exhaustive) = (report(&ctl, "").await?, report(&ctl, " --exhaustive").await?);
    assert!(findings(&shared).len() >= 8, "{shared:#}");
    assert_eq!(findings(&shared), findings(&exhaustive));
    assert!(!exhaustive.to_string().contains("sameAs"));

    for (name, original) in [("alpha", None), ("beta", Some("alpha")), ("gamma", None), ("delta", Some("alpha"))] {
        let workload = list(&shared, "apps").find(|one| one["title"] == name).context(name)?;
        assert_eq!(list(workload, "rows").count(), 3, "{name}");
        for row in list(workload, "rows") {
            assert_eq!(row["evidence"]["sameAs"].as_str(), original, "{row}");
            for cause in list(row, "causes").filter(|_| original.is_some()).map(|cause| cause["first"].to_string()) {
                assert!(!cause.contains("alpha") || cause.contains("simulated as alpha"), "{cause}");
            }
        }
    }
    Ok(())
}
