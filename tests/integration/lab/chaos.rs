//! Tests `squall chaos`, which runs scenarios: files with steps, faults and expectations.
//!
//! This module has the reports, the errors and the runs that need real processes. The suite `scenarios` runs every
//! built-in scenario in a simulation.

#![expect(clippy::unwrap_used, clippy::panic, reason = "tests panic on failure")]

use serde_json::Value;
use squall_tests::{Ctl, Output, Scratch, require_namespaces};

use crate::SERIAL;

fn outcome(output: &Output) -> (String, String) {
    let records: Value = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("no JSON: {output:?}"));
    let verdict = &records[0]["verdict"];
    let reasons = verdict["reasons"].as_array().unwrap();
    let reasons: Vec<&str> = reasons.iter().filter_map(|reason| reason["text"].as_str()).collect();
    (verdict["outcome"].as_str().unwrap().to_owned(), reasons.join("\n"))
}

/// A scenario that tests a user's own controller. It kills the controller and the controller's child processes,
/// restarts the controller, and then cuts its network connection.
const CUSTOM_CONTROLLER_SCENARIO: &str = "
name: own
title: The user's own controller is killed and cut off
explain: It must bring the Deployment back to three pods, whatever happens to it.
arms:
- name: work
  steps:
  - ctl: create deployment web --image=luksa/kubia:v1 --replicas=1
  - run: ./controller
    as: mine
  - await: {pods: {active: 3, ready: 3}}
  - fault: {kill: command mine}
    name: killed
  - ctl: scale deployment web --replicas=1
  - await: {pods: {active: 1}}
  - heal: killed
  - await: {pods: {active: 3, ready: 3}}
  - fault: {cut: {from: client}}
    for: 2s
  - sleep: 3s
  expect:
  - that: {pods: {active: 3, ready: 3}}
";

#[tokio::test]
async fn user_controller_can_be_the_target_of_faults() {
    if !require_namespaces() {
        return;
    }
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let scale = format!("{} scale deployment web -n work --replicas=3 --request-timeout=1s", ctl.binary().display());
    let script = dir.path().join("controller");
    std::fs::write(&script, format!("#!/bin/sh\nwhile true; do {scale}; done\n")).unwrap();
    std::fs::set_permissions(&script, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    std::fs::write(dir.path().join("own.yaml"), CUSTOM_CONTROLLER_SCENARIO).unwrap();
    let output = ctl.run("chaos run own.yaml -o json").await.unwrap();
    assert_eq!((output.code, outcome(&output)), (0, ("pass".to_owned(), String::new())), "{}", output.stderr);
}

#[tokio::test]
async fn invalid_scenario_or_fault_gets_clear_error() {
    let (scratch, ctl) = Scratch::new().unwrap();
    let text = "name: x\ntitle: x\nexplain: x\narms:\n- name: a\n  steps:\n  - fault: {kill: the-moon}\n";
    std::fs::write(scratch.path().join("bad.yaml"), text).unwrap();
    let bad = ctl.run("chaos run bad.yaml").await.unwrap();
    assert_eq!(bad.code, 2);
    assert!(bad.stderr.starts_with("error: bad.yaml:7:") && bad.stderr.contains("unknown victim"), "{bad:?}");
    let unknown = ctl.run("chaos run nosuch").await.unwrap();
    assert!(
        unknown.code == 2 && unknown.stderr.contains("no built-in scenario or file named \"nosuch\""),
        "{unknown:?}"
    );
    let unknown_victim = ctl.run("fault kill the-moon").await.unwrap();
    assert!(unknown_victim.code == 2 && unknown_victim.stderr.contains("unknown victim"), "{unknown_victim:?}");
    let no_cluster = ctl.run("fault list").await.unwrap();
    assert!(no_cluster.code == 1 && no_cluster.stderr.contains("there is no cluster"), "{no_cluster:?}");
    let explained = ctl.run("chaos explain client-interrupted").await.unwrap();
    assert!(
        explained.stdout.contains("kill command updater") && explained.stdout.contains("no-floor"),
        "{explained:?}"
    );
}

/// The runs may pass or fail; this test only checks that none is lost in the merge.
#[tokio::test]
async fn sharded_runs_merge_into_one_report() {
    let _serial = SERIAL.lock().await;
    let (scratch, _) = Scratch::new().unwrap();
    let ctl = Ctl::in_dir(scratch.path()).unwrap();
    let mut worst = 0;
    for shard in ["1/2", "2/2"] {
        let file = shard.replace('/', "-");
        let args = format!(
            "chaos random --seed 3 --runs 2 --duration 2s --backend simulation --shard {shard} --results {file}"
        );
        worst = worst.max(ctl.run(&args).await.unwrap().code);
    }
    let merged = ctl.run("chaos merge 1-2 2-2 --junit all.xml --report all.html").await.unwrap();
    assert_eq!(merged.code == 0, worst == 0, "{merged:?}");
    let read = |name: &str| std::fs::read_to_string(scratch.path().join(name)).unwrap();
    let junit = read("all.xml");
    let report = read("all.html");
    assert_eq!(junit.matches("<testcase ").count(), 2, "{junit}");
    for seed in ["random-3", "random-4"] {
        assert!(merged.stdout.contains(seed) && junit.contains(seed) && report.contains(seed), "{seed}: {merged:?}");
    }
    let missing = ctl.run("chaos merge 1-2 3-2").await.unwrap();
    assert_eq!(missing.code, 2, "{missing:?}");
}
