//! Tests that `rolling-update` meets an outage as kubectl 1.17 did. The cases run in a simulation, because some take
//! minutes.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use squall_tests::runs::{Workdir, outcome, reasons};

const RESET: &str = "cut: {from: client, reset: true}";
const HANG: &str = "cut: {from: client}";
const REFUSE: &str = "kill: apiservers";
const NO_QUORUM: &str = "kill: quorum";
const LOST_RESPONSE: &str = "loseResponse: 'POST replicationcontrollers #1'";
const FINISHED: &str = "noController: old";
const HALF_DONE: &str = "controller: {name: old, replicas: '>=1'}";
/// The steps after which the next request is a read, and a write.
const BEFORE_READ: &str = "scale-up:2";
const BEFORE_WRITE: &str = "pod:1";

async fn check(fault: &str, duration: &str, step: &str, flags: &str, expected: &str) {
    // Through the link proxy, a dead apiserver would reset connections instead of refusing them.
    let links = fault.starts_with("cut");
    let scenario = format!(
        "
name: outage
title: An outage during an update
explain: See the test.
limit: 5m
cluster: {{links: {links}, nodes: 1}}
arms:
- name: main
  rolloutsMayBeStuck: true
  steps:
  - apply:
      apiVersion: v1
      kind: ReplicationController
      metadata: {{name: old}}
      spec:
        replicas: 3
        template: {{metadata: {{labels: {{app: web}}}}, spec: {{containers: [{{name: web, image: 'web:v1'}}]}}}}
  - await: {{controller: {{name: old, available: 3}}}}
  - ctl: rolling-update old new --image=web:v2 --update-period=200ms --poll-interval=200ms --stop-after={step} {flags}
    as: updater
  - await: {{command: {{name: updater, is: stopped}}}}
  - fault: {{{fault}}}
    for: {duration}
  - resume: updater
  - await: {{command: {{name: updater, is: ended}}}}
    within: 2m
  expect:
  - that: {{{expected}}}
"
    );
    let workdir = Workdir::new();
    std::fs::write(workdir.path().join("outage.yaml"), scenario).unwrap();
    let runs = workdir.simulate("chaos run outage.yaml").await;
    let record = &runs.records[0];
    assert_eq!(outcome(record), "pass", "{fault} for {duration} after {step} {flags}: {}", reasons(record));
}

#[tokio::test]
#[cfg_attr(debug_assertions, ignore = "run ./check suites slow_simulations")]
async fn simulated_result_depends_on_the_outage_and_on_the_request() {
    for (fault, duration, step, flags, expected) in [
        (REFUSE, "2s", BEFORE_READ, "", HALF_DONE),
        (REFUSE, "2s", BEFORE_WRITE, "", HALF_DONE),
        (RESET, "5s", BEFORE_READ, "", FINISHED),
        (RESET, "12s", BEFORE_READ, "", HALF_DONE),
        (RESET, "2s", BEFORE_WRITE, "", HALF_DONE),
        (RESET, "12s", BEFORE_WRITE, "--retry", FINISHED),
        (HANG, "35s", BEFORE_WRITE, "", FINISHED),
        (HANG, "5s", BEFORE_READ, "--request-timeout=2s", HALF_DONE),
        (NO_QUORUM, "30s", BEFORE_READ, "", FINISHED),
        (NO_QUORUM, "70s", BEFORE_READ, "", HALF_DONE),
        (NO_QUORUM, "30s", BEFORE_WRITE, "", HALF_DONE),
        (LOST_RESPONSE, "5s", BEFORE_WRITE, "", HALF_DONE),
        (LOST_RESPONSE, "5s", BEFORE_WRITE, "--retry", FINISHED),
        ("api: {user: admin, verb: update, write: 1, answer: 504}", "5s", BEFORE_WRITE, "", HALF_DONE),
        ("kill: raft-leader", "5s", BEFORE_WRITE, "", FINISHED),
    ] {
        check(fault, duration, step, flags, expected).await;
    }
}
