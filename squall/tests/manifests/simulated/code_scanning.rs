//! Tests the SARIF of a pull request as GitHub's code scanning reads it, with real git.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::Value;
use squall_tests::Output;

use super::old_versions::{COMMIT, shell};
use super::repositories::{WEB, repository};
use crate::SERIAL;

fn claim(name: &str) -> String {
    format!(
        "---\napiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {{name: {name}}}\n\
         spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Gi}}}}}}\n"
    )
}

/// Returns the rule and the file of each result.
fn alerts(output: &Output) -> Vec<String> {
    let sarif: Value = serde_json::from_str(&output.stdout).unwrap();
    let alerts = sarif["runs"][0]["results"].as_array().unwrap().iter().map(|result| {
        let file = result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"].as_str().unwrap();
        format!("{} {file}", result["ruleId"].as_str().unwrap())
    });
    alerts.collect()
}

#[tokio::test]
async fn findings_about_removed_objects_are_at_files_that_exist() {
    let _serial = SERIAL.lock().await;
    let (directory, ctl) = repository(&[
        ("k8s/chart/Chart.yaml", "{apiVersion: v2, name: shop, version: 1.0.0}"),
        ("k8s/chart/templates/deleted.yaml", &claim("a")),
        ("k8s/chart/templates/edited.yaml", &(claim("b") + &claim("c"))),
    ]);
    let change = "cd k8s/chart/templates; rm deleted.yaml; sed -i 1,5d edited.yaml";
    shell(directory.path(), &format!("rm -r .git; git init -qb main; {COMMIT}; {change}"));
    let output = ctl.in_subdir("k8s").run("test chart --base main -o sarif").await.unwrap();
    assert_eq!(alerts(&output), ["lost-data k8s/chart/Chart.yaml", "lost-data k8s/chart/templates/edited.yaml"]);
}

#[tokio::test]
async fn findings_in_the_baseline_are_not_alerts() {
    let _serial = SERIAL.lock().await;
    let (_directory, ctl) = repository(&[("web.yaml", WEB)]);
    assert_eq!(alerts(&ctl.run("test web.yaml --only rollout -o sarif").await.unwrap()), ["pre-stop web.yaml"]);
    ctl.succeed("test web.yaml --only rollout --write-baseline baseline.txt").await.unwrap();
    let accepted = ctl.succeed("test web.yaml --only rollout --baseline baseline.txt -o sarif").await.unwrap();
    assert_eq!(alerts(&accepted), [""; 0]);
}
