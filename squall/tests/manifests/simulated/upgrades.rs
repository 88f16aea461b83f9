//! Tests `squall test` on the step from an old version to a new one.

use serde_json::Value;
use squall_tests::Ctl;

use crate::SERIAL;

const OLD: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web, tier: front}, annotations: {squall.dev/on-sigterm: finish}}
    spec:
      containers:
      - name: web
        image: shop/web:1
        readinessProbe: {tcpSocket: {port: 8080}, initialDelaySeconds: 8, periodSeconds: 1}
        lifecycle: {preStop: {sleep: {seconds: 3}}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: web, tier: front}, ports: [{port: 80, targetPort: 8080}]}
";

/// Returns the exit code, the open and existing findings as `rule status`, and the report.
async fn test_change(old: &str, new: &str, flags: &str) -> anyhow::Result<(i32, Vec<String>, Value)> {
    let dir = tempfile::tempdir()?;
    std::fs::write(dir.path().join("old.yaml"), old)?;
    std::fs::write(dir.path().join("new.yaml"), new)?;
    let output = Ctl::in_dir(dir.path())?.run(&format!("test new.yaml --from old.yaml -o json {flags}")).await?;
    let report: Value = serde_json::from_str(&output.stdout)?;
    let findings = report["findings"].as_array().into_iter().flatten().filter(|one| one["severity"] != "note");
    let findings = findings.map(|one| format!("{} {}", one["rule"], one["status"]).replace('"', "")).collect();
    Ok((output.code, findings, report))
}

#[tokio::test]
async fn outage_depends_on_the_change_and_on_the_deploy_tool() {
    let _serial = SERIAL.lock().await;
    let prunes_last = "{name: web, annotations: {argocd.argoproj.io/sync-options: PruneLast=true}}";
    let old = OLD.replace("{name: web}", prunes_last);
    // Each case has the edit, the tool, the finding, and whether the upgrade and the rollback have an outage.
    for (edit, tool, expected, outages) in [
        (["web:1", "web:2"], "kubectl", "", [false, false]),
        (["tier: front", "tier: edge"], "kubectl", "service-change new", [true, true]),
        (["8080", "9090"], "kubectl", "service-change new", [true, true]),
        ([", tier: front", ""], "kubectl", "no-rollback new", [false, true]),
        (["{name: web,", "{name: site,"], "helm", "renamed-workload new", [true, true]),
        (["{name: web,", "{name: site,"], "argocd", "", [false, false]),
    ] {
        let flags = format!("--only upgrade,rollback --deploy-tool {tool}");
        let (code, findings, report) = test_change(&old, &old.replace(edit[0], edit[1]), &flags).await.unwrap();
        let seen = [0, 1].map(|row| report["apps"][0]["rows"][row]["outageSeconds"].as_f64().unwrap() > 0.0);
        assert_eq!((code, findings.join(", "), seen), (outages[0].into(), expected.to_owned(), outages), "{report:#}");
    }
}

#[tokio::test]
async fn only_findings_that_the_change_introduces_fail_the_test() {
    let _serial = SERIAL.lock().await;
    let without_hook = OLD.replace("lifecycle:", "#");
    for (old, code, finding) in [(OLD, 1, "pre-stop new"), (&without_hook, 0, "pre-stop existing")] {
        let new = without_hook.replace("web:1", "web:2");
        let result = test_change(old, &new, "--only rollout --skip rollback").await.unwrap();
        assert_eq!((result.0, result.1), (code, vec![finding.to_owned()]), "{:#}", result.2);
    }
}

#[tokio::test]
async fn change_to_a_skipped_workload_is_not_a_pass() {
    let paused = OLD.replace("replicas: 2", "paused: true");
    let unrelated = format!("{paused}---\n{{apiVersion: v1, kind: ConfigMap, metadata: {{name: unused}}}}");
    for (new, expected) in [(paused.replace("web:1", "web:2"), 4), (unrelated, 0)] {
        let (code, _, report) = test_change(&paused, &new, "--only rollout").await.unwrap();
        assert_eq!(code, expected, "{report:#}");
    }
}

#[tokio::test]
async fn harm_of_every_upgrade_fails_the_test_although_the_old_version_has_its_cause() {
    let _serial = SERIAL.lock().await;
    let hook = OLD.replace("{name: web}", "{name: web, annotations: {helm.sh/hook: 'post-install,post-upgrade'}}");
    let autoscaled = OLD.replace("replicas: 2", "replicas: 1\n  strategy: {rollingUpdate: {maxUnavailable: 1}}")
        + "---\n{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: {scaleTargetRef: \
           {apiVersion: apps/v1, kind: Deployment, name: web}, minReplicas: 4, maxReplicas: 6}}";
    for (old, finding) in [(hook, "renamed-workload new"), (autoscaled, "autoscaled new")] {
        let new = old.replace("web:1", "web:2");
        let (code, findings, report) = test_change(&old, &new, "--only upgrade --deploy-tool helm3").await.unwrap();
        let has_outage = report["apps"][0]["rows"][0]["outageSeconds"].as_f64() > Some(0.0);
        assert_eq!((code, findings, has_outage), (1, vec![finding.to_owned()], true), "{report:#}");
    }
}
