//! Tests that a seed decides a simulated run, and that a failing seed can be repeated, shrunk and inspected.

#![expect(clippy::unwrap_used, clippy::panic, reason = "tests panic on failure")]

use std::collections::BTreeSet;

use rustix::process::Signal;
use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use serde_json::Value;
use squall_tests::processes::send_signal;
use squall_tests::runs::{Runs, Workdir, outcome, reasons};
use tokio::io::{AsyncBufReadExt, BufReader};

use crate::SERIAL;

/// A scenario that fails because of its second fault only.
const ONE_HARMFUL_FAULT: &str = "
name: mine
title: The only node dies
explain: The other faults are harmless.
cluster: {nodes: 1}
arms:
- name: arm
  steps:
  - ctl: create deployment web --image=luksa/kubia:v1
  - apply: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [
      {port: 80, targetPort: 8080}]}}
  - await: {rolledOut: {deployment: web}}
  - sleep: 3s
  - load: {service: web, pause: 50ms}
  - {fault: {kill: controller-manager-1}, name: harmless}
  - {fault: {kill: node-0}, name: harmful, for: 1s}
  - {fault: {kill: apiserver-2}, name: also-harmless, for: 1s}
  - sleep: 2s
  - heal: harmless
  expect:
  - that: {failedRequests: 0}
";

fn hash(record: &Value) -> &str {
    record["historyHash"].as_str().unwrap()
}

/// Returns the text after `prefix` in each line of standard error that starts with it.
fn printed<'a>(runs: &'a Runs, prefix: &str) -> Vec<&'a str> {
    let found: Vec<&str> = runs.output.stderr.lines().filter_map(|line| line.strip_prefix(prefix)).collect();
    if found.is_empty() {
        panic!("no {prefix:?} in:\n{}", runs.output.stderr);
    }
    found
}

/// The second command runs on one CPU, and so runs its simulations one at a time.
#[tokio::test]
async fn same_seed_gives_same_history_on_any_number_of_cpus() {
    let _serial = SERIAL.lock().await;
    for command in ["chaos random --seed 1 --runs 2 --duration 10s", "chaos run controller-killed --seeds 1..2"] {
        let first = Workdir::new().simulate(command).await;
        let all_cpus = sched_getaffinity(None).unwrap();
        let mut one_cpu = CpuSet::new();
        one_cpu.set(sched_getcpu());
        sched_setaffinity(None, &one_cpu).unwrap();
        let second = Workdir::new().simulate(command).await;
        sched_setaffinity(None, &all_cpus).unwrap();

        let [hashes, repeated] = [&first, &second].map(|runs| runs.records.iter().map(hash).collect::<Vec<_>>());
        assert_eq!(hashes, repeated, "{command}");
        assert_eq!(BTreeSet::from_iter(&hashes).len(), 2, "different seeds have the same history: {hashes:?}");
        let seeds: Vec<&Value> = first.records.iter().map(|record| &record["seed"]).collect();
        assert_eq!(seeds, [1, 2]);
    }
}

#[tokio::test]
async fn random_scenarios_find_no_bug() {
    let _serial = SERIAL.lock().await;
    let runs = Workdir::new().simulate("chaos random --seed 100 --runs 6 --duration 20s").await;
    assert_eq!(runs.records.len(), 6);
    for record in &runs.records {
        assert_ne!(outcome(record), "fail", "seed {}: {}", record["seed"], reasons(record));
    }
}

#[tokio::test]
async fn failing_seed_repeats_shrinks_and_opens_in_the_ui() {
    let _serial = SERIAL.lock().await;
    let workdir = Workdir::new();
    let failed = workdir.run("chaos random --seed 7 --duration 10s --mutant no-floor --backend simulation").await;
    let record = &failed.records[0];
    assert_eq!((failed.output.code, outcome(record)), (1, "fail"), "{}", failed.output.stderr);
    assert_eq!(printed(&failed, "random-7: FAIL, history hash "), [hash(record)]);

    let commands = printed(&failed, "reproduce with: ctl ");
    let repeated = workdir.run(&format!("{} --no-shrink", commands[0])).await.records.remove(0);
    assert_eq!((hash(&repeated), reasons(&repeated)), (hash(record), reasons(record)));

    let shrunk = workdir.run(&format!("{} --no-shrink", commands[1])).await.records.remove(0);
    assert!(reasons(&shrunk).contains("a rollout never removes pods it needs"), "{}", reasons(&shrunk));
    let fault_count = |record: &Value| record["faults"].as_array().unwrap().len();
    assert!(fault_count(&shrunk) < fault_count(record));
    assert!(printed(&failed, "shrunk to ")[0].ends_with(hash(&shrunk)), "{}", failed.output.stderr);

    let file = printed(&failed, "the shrunk scenario is in ")[0];
    let saved = workdir.simulate(&format!("chaos run {file} --seed 7 --mutant own")).await;
    assert_eq!(hash(&saved.records[0]), hash(&shrunk));

    let mut ui = workdir.ctl.start(printed(&failed, "inspect any revision with: ctl ")[1]).unwrap();
    let mut lines = BufReader::new(ui.stdout.take().unwrap()).lines();
    let Some(link) = lines.next_line().await.unwrap() else { panic!("{:?}", ui.wait_with_output().await) };
    assert!(link.contains("http://"), "{link}");
    send_signal(ui.id(), Signal::INT).unwrap();
    assert!(ui.wait().await.unwrap().success());
}

#[tokio::test]
async fn scenario_file_shrinks_to_the_harmful_fault() {
    let _serial = SERIAL.lock().await;
    let workdir = Workdir::new();
    std::fs::write(workdir.path().join("mine.yaml"), ONE_HARMFUL_FAULT).unwrap();
    let failed = workdir.run("chaos run mine.yaml --backend simulation --seed 5").await;
    let command = "chaos run mine.yaml --seed 5 --backend simulation";
    assert_eq!(printed(&failed, "reproduce with: ctl "), [command, &format!("{command} --faults 1")]);
    let saved = std::fs::read_to_string(printed(&failed, "the shrunk scenario is in ")[0]).unwrap();
    assert!(
        saved.contains("name: harmful") && !saved.contains("name: harmless") && !saved.contains("heal:"),
        "{saved}"
    );
    let without_faults = workdir.simulate("chaos run mine.yaml --seed 5 --faults none").await;
    assert_eq!(outcome(&without_faults.records[0]), "pass", "{}", without_faults.output.stderr);
}

#[tokio::test]
async fn api_fault_while_no_apiserver_runs_merely_has_no_effect() {
    let _serial = SERIAL.lock().await;
    let workdir = Workdir::new();
    for outage in ["kill", "pause"] {
        let scenario = format!(
            "{{name: a, title: a, explain: a, faultsMayMiss: true, arms: [{{name: a, steps: [
                {{fault: {{{outage}: apiservers}}, name: outage, for: 2s}},
                {{fault: {{api: {{of: controller-managers, answer: 500}}}}, name: errors, for: 1s}}]}}]}}"
        );
        std::fs::write(workdir.path().join("a.yaml"), scenario).unwrap();
        let record = &workdir.simulate("chaos run a.yaml").await.records[0];
        assert_eq!(outcome(record), "pass", "{outage}: {}", reasons(record));
    }
}

#[tokio::test]
async fn shards_divide_the_seeds_of_a_scenario() {
    let _serial = SERIAL.lock().await;
    let runs = Workdir::new().simulate("chaos run controller-killed --seeds 10..14 --shard 1/3").await;
    assert_eq!(runs.records.iter().map(|record| &record["seed"]).collect::<Vec<_>>(), [11, 14]);
}

#[tokio::test]
async fn invalid_seed_flags_and_real_programs_are_refused_before_the_run() {
    let workdir = Workdir::new();
    let scenario = "{name: a, title: a, explain: a, arms: [{name: a, steps: [{run: ./controller, as: mine}]}]}";
    std::fs::write(workdir.path().join("program.yaml"), scenario).unwrap();
    for (args, expected) in [
        ("program.yaml --backend simulation", "program.yaml cannot run in a simulation: "),
        ("controller-killed --seed 3", "add --backend simulation"),
        ("controller-killed --backend simulation --seeds 5..1", "expected FIRST..LAST"),
        ("controller-killed --backend simulation --faults 9", "controller-killed has no fault 9"),
        ("controller-killed --backend simulation --shard 1/2", "this shard is empty"),
    ] {
        let output = workdir.ctl.run(&format!("chaos run {args}")).await.unwrap();
        assert!(output.code == 2 && output.stderr.contains(expected), "{args}: {output:?}");
    }
}
