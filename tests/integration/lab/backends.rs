//! Tests that a simulation gives the same verdicts and causes as real processes.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use squall_lab::scenario::built_in;
use squall_tests::mutants::{SCENARIOS, fails_with};
use squall_tests::runs::{Workdir, incident, incidents, outcome, reasons};

use crate::SERIAL;

/// The number of conclusive runs on processes within which a mutant must fail.
const MUTANT_ATTEMPTS: usize = 3;

/// The parts of a record that both backends must agree on.
#[derive(Debug)]
struct Findings {
    outcome: String,
    violated_invariants: BTreeSet<String>,
    unmet_expectations: BTreeSet<String>,
    /// The most frequent cause of failed requests in each arm that has any.
    request_causes: BTreeMap<String, String>,
}

impl Findings {
    /// Whether a request is in flight during an injected fault depends on timing. An arm may therefore lose requests
    /// to a fault on one backend, and none on the other. In `nodes-apart`, for example, the cut follows the start of
    /// the load at once, and a simulated request takes milliseconds. Any other cause must appear on both backends.
    fn agree_with(&self, other: &Self) -> bool {
        let has_same_cause = |arm: &String| match [self, other].map(|findings| findings.request_causes.get(arm)) {
            [Some(cause), None] | [None, Some(cause)] => cause == "fault",
            [own, other] => own == other,
        };
        // Those requests degrade a run. One that is degraded without any is a difference.
        let only_lost_requests = |one: &Self, other: &Self| {
            one.outcome == "degraded" && !one.request_causes.is_empty() && other.outcome == "pass"
        };
        (self.outcome == other.outcome || only_lost_requests(self, other) || only_lost_requests(other, self))
            && self.violated_invariants == other.violated_invariants
            && self.unmet_expectations == other.unmet_expectations
            && self.request_causes.keys().chain(other.request_causes.keys()).all(has_same_cause)
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn findings(record: &Value) -> Findings {
    let violations = items(&record["verdict"]["referee"]["violations"]);
    let mut found = Findings {
        outcome: outcome(record).to_owned(),
        violated_invariants: violations.map(|violation| violation["invariant"].to_string()).collect(),
        unmet_expectations: BTreeSet::new(),
        request_causes: BTreeMap::new(),
    };
    for arm in items(&record["arms"]) {
        let unmet = items(&arm["expected"]).filter(|expected| !expected["instead"].is_null());
        found.unmet_expectations.extend(unmet.map(|expected| format!("{}: {}", arm["name"], expected["text"])));
        let mut counts = BTreeMap::<&str, usize>::new();
        for failure in items(&arm["requests"]["failures"]) {
            *counts.entry(failure["breaker"].as_str().unwrap()).or_default() += 1;
        }
        if let Some((cause, _)) = counts.into_iter().max_by_key(|(_, count)| *count) {
            found.request_causes.insert(arm["name"].to_string(), cause.to_owned());
        }
    }
    found
}

async fn assert_backends_agree(scenarios: impl IntoIterator<Item = String>) {
    let _serial = SERIAL.lock().await;
    let workdir = Workdir::new();
    let mut differences = Vec::new();
    for scenario in scenarios {
        let command = format!("chaos run {scenario}");
        let real = workdir.run_on_processes(&command).await.records.remove(0);
        let simulated = workdir.simulate(&command).await.records.remove(0);
        assert_eq!([&real["backend"], &simulated["backend"]], ["processes", "simulation"]);
        if !findings(&real).agree_with(&findings(&simulated)) {
            let [real, simulated] =
                [real, simulated].map(|record| format!("{:?}\n{}", findings(&record), reasons(&record)));
            differences.push(format!("{scenario}\nprocesses: {real}\nsimulation: {simulated}"));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
}

#[tokio::test]
async fn backends_agree_on_a_sample_of_scenarios() {
    let built_in = ["controller-killed", "raft-leader-paused"].map(str::to_owned);
    assert_backends_agree(built_in.into_iter().chain([incident("recreate-downtime")])).await;
}

#[tokio::test]
#[ignore = "takes minutes; ./check full runs it"]
async fn backends_agree_on_every_scenario_and_incident() {
    assert_backends_agree(built_in::names().map(str::to_owned).chain(incidents())).await;
}

#[tokio::test]
async fn seed_generates_the_same_faults_on_both_backends() {
    let _serial = SERIAL.lock().await;
    let workdir = Workdir::new();
    let command = "chaos random --seed 11 --duration 6s";
    let [real, simulated] = [workdir.run(command).await, workdir.simulate(command).await].map(|runs| {
        let record = &runs.records[0];
        assert_ne!(outcome(record), "fail", "{}", reasons(record));
        let mut faults: Vec<String> = items(&record["faults"]).map(|fault| fault["text"].to_string()).collect();
        faults.sort_unstable();
        faults
    });
    assert!(real.len() >= 2, "{real:?}");
    assert_eq!(real, simulated);
}

#[tokio::test]
#[ignore = "takes minutes; ./check full runs it"]
async fn every_scenario_fails_without_its_protection_on_processes() {
    let _serial = SERIAL.lock().await;
    let workdir = Workdir::new();
    let mut undetected = Vec::new();
    'scenarios: for (name, finding) in SCENARIOS {
        let mut verdicts = Vec::new();
        for _ in 0..MUTANT_ATTEMPTS {
            let record = workdir.run_on_processes(&format!("chaos run {name} --mutant own")).await.records.remove(0);
            if fails_with(&record, finding) {
                continue 'scenarios;
            }
            verdicts.push(format!("{name}: {}: {}", outcome(&record), reasons(&record)));
        }
        undetected.extend(verdicts);
    }
    assert!(undetected.is_empty(), "{}", undetected.join("\n\n"));
}
