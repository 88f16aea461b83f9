//! Tests `squall chaos`, which runs scenarios: files with steps, faults and expectations.
//!
//! Each built-in scenario tests one protection in Squall, such as leader fencing. The scenario must pass, and must fail
//! with its mutant: a Squall process in which that protection is disabled.

#![expect(clippy::unwrap_used, clippy::panic, reason = "tests panic on failure")]

use serde_json::Value;
use squall_lab::scenario::built_in;
use squall_tests::{Ctl, Output, Scratch, require};

use crate::SERIAL;

/// The common prefix of the two findings about stale reads. One comes from a client that rereads a key, and the other
/// from a client that reads a counter.
const STALE_READ: &str = "a read of";

/// Every built-in scenario, with the finding that is expected when the scenario's protection is disabled. `|` separates
/// alternative findings.
const SCENARIOS: [(&str, &str); 23] = [
    ("controller-killed", "with the same template"),
    ("controller-paused", "no leader writes after another has been elected"),
    ("held-watch", "a ReplicaSet never creates more pods than desired"),
    ("raft-leader-paused", STALE_READ),
    ("late-endpoints", "expected that 0 requests have failed"),
    ("clock-skew", "a pod is available only after it has been ready for minReadySeconds"),
    ("client-interrupted", "a rollout never removes pods it needs"),
    ("client-interrupted-every-step", "a rollout never removes pods it needs"),
    ("lagging-apiserver", "a ReplicaSet never creates more pods than desired"),
    ("late-successor", "a ReplicaSet never creates more pods than desired"),
    ("leader-isolated", STALE_READ),
    ("quorum-lost", "acknowledged|a read of"),
    ("node-isolated", "still accepts connections"),
    ("nodes-apart", "requests have failed"),
    ("deaf-node", "a rollout never removes pods it needs"),
    ("bad-version", "luksa/kubia:v3"),
    ("user-storm", "acknowledged counter steps are left"),
    // Either reads go back in time or acknowledged writes are lost.
    ("disk-trouble", "a read of|acknowledged"),
    ("stateful-set-isolated", "a StatefulSet never has two pods of one ordinal"),
    ("daemon-set-node-killed", "a DaemonSet never leaves more nodes without a ready pod than its update allows"),
    ("job-interrupted", "a Job counts each success once"),
    ("clock-jumps", "a CronJob has one Job for each time"),
    ("volume-moves", "no two nodes hold a volume with ReadWriteOnce"),
];

/// The number of scenarios at the start of [`SCENARIOS`] that are fast enough for every test run.
const FAST_SCENARIO_COUNT: usize = 6;

/// The directory of the scenarios that reproduce production incidents.
const INCIDENTS_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/incidents");
/// The incidents that are fast enough for every test run.
const FAST_INCIDENTS: [&str; 2] = ["recreate-downtime", "reddit-node-labels"];

/// The maximum number of runs. A scenario is repeated while its result is inconclusive, and a mutant is repeated until
/// it fails.
const MAX_ATTEMPTS: usize = 3;
/// The exit code of an inconclusive run.
const INCONCLUSIVE: i32 = 4;

fn outcome(output: &Output) -> (String, String) {
    let records: Value = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("no JSON: {output:?}"));
    let verdict = &records[0]["verdict"];
    let reasons = verdict["reasons"].as_array().unwrap();
    let reasons: Vec<&str> = reasons.iter().filter_map(|reason| reason["text"].as_str()).collect();
    (verdict["outcome"].as_str().unwrap().to_owned(), reasons.join("\n"))
}

#[tokio::test]
async fn client_interrupted_scenario_passes_and_writes_reports() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let output = ctl.run("chaos run client-interrupted --report out.html --junit out.xml -o json").await.unwrap();
    assert_eq!((output.code, outcome(&output)), (0, ("pass".to_owned(), String::new())), "{}", output.stderr);
    let record: Value = serde_json::from_str(&output.stdout).unwrap();
    let arms = record[0]["arms"].as_array().unwrap();
    assert_eq!(arms.len(), 4);
    assert!(arms.iter().all(|arm| arm["requests"]["answered"]["v2"].as_u64() > Some(100)), "{arms:?}");
    let html = std::fs::read_to_string(dir.path().join("out.html")).unwrap();
    assert_eq!(html.matches("<svg").count(), 4);
    for external in ["<script", "<link", "src=", "url(", "href=\"http"] {
        assert!(!html.contains(external), "the report loads an external resource: {external}");
    }
    let xml = std::fs::read_to_string(dir.path().join("out.xml")).unwrap();
    assert!(xml.contains("tests=\"1\"") && xml.contains("failures=\"0\"") && xml.contains("errors=\"0\""), "{xml}");
    check_report_in_browser(&ctl, dir.path()).await;
}

/// Opens a report in a browser, in both color schemes.
async fn check_report_in_browser(ctl: &Ctl, dir: &std::path::Path) {
    let shell = ctl.shell(&dir.join("none"));
    if !require("Chromium", shell.run("command -v chromium").await.unwrap().code == 0) {
        return;
    }
    let browser = "chromium --headless --no-sandbox --disable-gpu --user-data-dir=browser --window-size=1300,1400";
    let page = format!("file://{}/out.html", dir.display());
    for (name, flag) in [("light", ""), ("dark", "--blink-settings=preferredColorScheme=0")] {
        let screenshot = shell.run(&format!("{browser} {flag} --screenshot={name}.png {page}")).await.unwrap();
        assert_eq!(screenshot.code, 0, "{screenshot:?}");
        // A screenshot of an empty page is only a few kilobytes.
        let bytes = std::fs::metadata(dir.join(format!("{name}.png"))).unwrap().len();
        assert!(bytes > 40_000, "the screenshot has only {bytes} bytes");
    }
    let dom = shell.run(&format!("{browser} --dump-dom {page}")).await.unwrap();
    for part in ["<title>client-interrupted: PASS</title>", "Faults and their receipts", "declarative-cut-off"] {
        assert!(dom.stdout.contains(part), "{part} is not in the page");
    }
}

/// Runs a scenario that must pass.
async fn expect_pass(ctl: &Ctl, scenario: &str) -> Result<(), String> {
    let mut result = ctl.run(&format!("chaos run {scenario} -o json")).await.unwrap();
    for _ in 1..MAX_ATTEMPTS {
        // Retry: a run in which a fault had no effect proves nothing.
        if result.code == INCONCLUSIVE {
            result = ctl.run(&format!("chaos run {scenario} -o json")).await.unwrap();
        }
    }
    let (verdict, reasons) = outcome(&result);
    if (result.code, verdict.as_str()) == (0, "pass") { Ok(()) } else { Err(format!("{verdict}: {reasons}")) }
}

/// Runs a scenario, which must pass. Then reruns it with its mutant until it fails with `finding`. Returns the number
/// of runs with the mutant, and the first reason of the failure.
async fn check_with_mutant(ctl: &Ctl, scenario: &str, finding: &str) -> Result<(usize, String), String> {
    expect_pass(ctl, scenario).await?;
    // Repeat the run, because a missing protection shows only with unlucky timing.
    for attempts in 1..=MAX_ATTEMPTS {
        let mutant = ctl.run(&format!("chaos run {scenario} --mutant own -o json")).await.unwrap();
        let (verdict, reasons) = outcome(&mutant);
        match (mutant.code, verdict.as_str()) {
            (0, "pass") | (INCONCLUSIVE, _) => {}
            (1, "fail") if finding.split('|').any(|finding| reasons.contains(finding)) => {
                return Ok((attempts, reasons.lines().next().unwrap_or_default().to_owned()));
            }
            _ => return Err(format!("without its protection, expected {finding:?} but got {verdict}: {reasons}")),
        }
    }
    Err(format!("did not fail in {MAX_ATTEMPTS} runs without its protection"))
}

#[tokio::test]
async fn fast_scenarios_pass_and_fail_without_their_protection() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    for (scenario, finding) in &SCENARIOS[..FAST_SCENARIO_COUNT] {
        if let Err(reason) = check_with_mutant(&ctl, scenario, finding).await {
            panic!("{scenario}: {reason}");
        }
    }
}

/// Prints the results as a Markdown table.
#[tokio::test]
#[ignore = "takes minutes; ./check full runs it"]
async fn every_scenario_passes_and_fails_without_its_protection() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let mut failed = Vec::new();
    eprintln!(
        "| scenario | with its protection | runs until it failed without | the first reason | time |\n\
         | --- | --- | --- | --- | --- |"
    );
    for (scenario, finding) in SCENARIOS {
        let started = std::time::Instant::now();
        let result = check_with_mutant(&ctl, scenario, finding).await;
        let summary = match &result {
            Ok((attempts, reason)) => format!("passed | {attempts} | {reason}"),
            Err(reason) => format!("**failed** | | {}", reason.replace('\n', "; ")),
        };
        eprintln!("| `{scenario}` | {summary} | {:.0} s |", started.elapsed().as_secs_f64());
        failed.extend(result.err().map(|_| scenario));
    }
    assert!(failed.is_empty(), "{failed:?}");
}

/// Returns the path of an incident's scenario file.
fn incident(name: &str) -> String {
    format!("{INCIDENTS_DIR}/{name}.yaml")
}

/// An incident scenario has two step lists (arms): one with the flaw and one with the fix. It passes if only the arm
/// with the flaw fails, and fails as the scenario describes.
#[tokio::test]
async fn fast_incidents_pass() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    for name in FAST_INCIDENTS {
        if let Err(reason) = expect_pass(&ctl, &incident(name)).await {
            panic!("{name}: {reason}");
        }
    }
}

#[tokio::test]
#[ignore = "takes minutes; ./check full runs it"]
async fn every_incident_passes() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let files = std::fs::read_dir(INCIDENTS_DIR).unwrap().map(|file| file.unwrap().path());
    let mut names: Vec<String> = files
        .filter(|path| path.extension().is_some_and(|extension| extension == "yaml"))
        .map(|path| path.file_stem().unwrap().to_string_lossy().into_owned())
        .collect();
    names.sort_unstable();
    let mut failed = Vec::new();
    for name in names {
        let started = std::time::Instant::now();
        let result = expect_pass(&ctl, &incident(&name)).await;
        let summary = result.as_ref().err().map_or("passed", String::as_str);
        eprintln!("{name}: {summary} ({:.0} s)", started.elapsed().as_secs_f64());
        failed.extend(result.err().map(|_| name));
    }
    assert!(failed.is_empty(), "{failed:?}");
}

#[test]
fn scenario_table_lists_every_built_in_scenario() {
    let mut listed: Vec<&str> = SCENARIOS.iter().map(|(name, _)| *name).collect();
    let mut built_in: Vec<&str> = built_in::names().collect();
    listed.sort_unstable();
    built_in.sort_unstable();
    assert_eq!(listed, built_in);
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
  - rest: 3s
  expect:
  - that: {pods: {active: 3, ready: 3}}
";

#[tokio::test]
async fn user_controller_can_be_the_target_of_faults() {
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
async fn same_seed_generates_same_faults() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let mut faults = Vec::new();
    for _ in 0..2 {
        let output = ctl.run("chaos random --seed 11 --duration 6s -o json").await.unwrap();
        let (verdict, reasons) = outcome(&output);
        assert_ne!(verdict, "fail", "{reasons}");
        let record: Value = serde_json::from_str(&output.stdout).unwrap();
        let mut names: Vec<String> =
            record[0]["faults"].as_array().unwrap().iter().map(|fault| fault["text"].to_string()).collect();
        names.sort();
        faults.push(names);
    }
    assert!(faults[0].len() >= 2, "{faults:?}");
    assert_eq!(faults[0], faults[1]);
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
        let args = format!("chaos random --seed 3 --runs 2 --duration 2s --no-shrink --shard {shard} --results {file}");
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
