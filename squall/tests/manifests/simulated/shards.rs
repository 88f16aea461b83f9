//! Tests `squall test` on a repository with many targets: its progress, and its split into shards.

use std::fs;

use anyhow::{Context, ensure};
use squall_tests::{Ctl, Output};
use tempfile::TempDir;

use super::repositories::repository;
use crate::SERIAL;

const TEST: &str = "test . --only rollout";
const APP: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: APP}
spec:
  selector: {matchLabels: {app: APP}}
  template:
    metadata: {labels: {app: APP}}
    spec:
      containers:
      - {name: web, image: nginx, readinessProbe: {tcpSocket: {port: 80}}}
---
apiVersion: v1
kind: Service
metadata: {name: APP}
spec: {selector: {app: APP}, ports: [{port: 80}]}
";

/// Creates a project with three charts of 8, 1 and 1 workloads. Only the last has a shape of its own.
fn project() -> (TempDir, Ctl) {
    let mut files = Vec::new();
    let slower = APP.replace("{port: 80}}", "{port: 80}, periodSeconds: 12}");
    for (name, workloads, app) in [("large", 8, APP), ("medium", 1, APP), ("small", 1, &slower)] {
        let objects: Vec<String> =
            (0..workloads).map(|number| app.replace("APP", &format!("{name}-{number}"))).collect();
        files.push((format!("{name}/templates/all.yaml"), objects.join("---")));
        files.push((format!("{name}/Chart.yaml"), format!("apiVersion: v2\nname: {name}\nversion: 1.0.0\n")));
    }
    repository(&files.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect::<Vec<_>>())
}

/// Returns the JSON report without the lines that have the duration, and the standard error.
async fn verdict(ctl: &Ctl, flags: &str) -> anyhow::Result<(String, String)> {
    let Output { code, stdout, stderr } = ctl.run(&format!("{TEST} -o json {flags}")).await?;
    ensure!(code == 1, "{stderr}");
    let has_duration = |line: &&str| ["  \"seconds\":", "  \"sentence\":"].iter().any(|key| line.starts_with(key));
    Ok((stdout.lines().filter(|line| !has_duration(line)).collect::<Vec<_>>().join("\n"), stderr))
}

#[tokio::test]
async fn merged_shards_give_the_report_of_a_single_test() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let ((_project, ctl), outside) = (project(), tempfile::tempdir()?);
    let results = outside.path().display();
    let (single, progress) = verdict(&ctl, "--no-cache").await?;
    let advance = progress.lines().find(|line| line.contains(" targets done")).context("no progress")?;
    assert!(advance.starts_with("1 of 3 targets done, about ") && advance.ends_with(" left"), "{advance}");
    for (shard, targets) in [(0, 1), (1, 2)] {
        let output = ctl.succeed(&format!("{TEST} --shard {shard}/2 --results {results}/{shard}")).await?;
        assert!(output.stdout.contains(&format!(" {targets} of 3 targets")), "{output:?}");
    }
    let (merged, stderr) = verdict(&ctl, &format!("--merge {results} --report tmp/report.html")).await?;
    assert_eq!(merged, single);
    assert!(!stderr.contains("the shards have no result"), "{stderr}");

    fs::remove_dir_all(outside.path().join("1"))?;
    let (incomplete, stderr) = verdict(&ctl, &format!("--merge {results}")).await?;
    assert_eq!(incomplete, single);
    assert!(stderr.contains("the shards have no result"), "{stderr}");
    Ok(())
}

#[tokio::test]
async fn results_in_the_project_and_shards_with_a_verdict_are_refused() -> anyhow::Result<()> {
    let ((_project, ctl), outside) = (project(), tempfile::tempdir()?);
    for (flags, expected) in [
        ("--merge large", "inside the project"),
        ("--merge OUTSIDE/missing", "No such file"),
        ("--shard 1/2 --results results", "inside the project"),
        ("--shard 1/2", "--results"),
        ("--shard 3/2 --results OUTSIDE", "expected INDEX/TOTAL"),
        ("--shard 1/2 --results OUTSIDE --junit junit.xml", "cannot be used with"),
        ("--shard 1/2 --results OUTSIDE --backend processes", "only simulations"),
    ] {
        let output =
            ctl.run(&format!("{TEST} {}", flags.replace("OUTSIDE", &outside.path().to_string_lossy()))).await?;
        assert!(output.code == 2 && output.stderr.contains(expected), "{flags}: {output:?}");
    }
    Ok(())
}
