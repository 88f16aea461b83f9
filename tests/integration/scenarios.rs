//! Runs every built-in scenario, its mutant, and every incident in a simulation.
//!
//! Each built-in scenario tests one protection in Squall, such as leader fencing. The scenario must pass, and must fail
//! with its mutant: a Squall process in which that protection is disabled.

use squall_lab::scenario::built_in;
use squall_tests::mutants::{SCENARIOS, fails_with};
use squall_tests::runs::{Runs, Workdir, incidents, outcome, reasons};

/// The number of seeds within which a mutant must fail. Some missing protections show only with unlucky timing:
/// that of `raft-leader-paused` with about one seed in three.
const MUTANT_SEEDS: u64 = 24;

fn assert_all_pass(runs: &Runs, count: usize) {
    let others = runs.records.iter().filter(|record| outcome(record) != "pass");
    let others: Vec<String> =
        others.map(|record| format!("{}: {}: {}", record["scenario"], outcome(record), reasons(record))).collect();
    assert!(others.is_empty(), "{}", others.join("\n\n"));
    assert_eq!((runs.records.len(), runs.output.code), (count, 0), "{}", runs.output.stderr);
}

#[tokio::test]
async fn every_scenario_passes() {
    assert_all_pass(&Workdir::new().simulate("chaos run --all").await, SCENARIOS.len());
}

#[tokio::test]
async fn every_scenario_fails_without_its_protection() {
    let workdir = Workdir::new();
    let mut undetected = SCENARIOS.to_vec();
    let mut verdicts = Vec::new();
    for seed in 1..=MUTANT_SEEDS {
        let names: Vec<&str> = undetected.iter().map(|(name, _)| *name).collect();
        let runs = workdir.simulate(&format!("chaos run {} --mutant own --seed {seed}", names.join(" "))).await;
        assert_eq!(runs.records.len(), names.len());
        let missed: Vec<_> = undetected
            .into_iter()
            .zip(runs.records)
            .filter(|((_, finding), record)| !fails_with(record, finding))
            .collect();
        verdicts =
            missed.iter().map(|((name, _), run)| format!("{name}: {}: {}", outcome(run), reasons(run))).collect();
        undetected = missed.into_iter().map(|(scenario, _)| scenario).collect();
        if undetected.is_empty() {
            break;
        }
    }
    assert!(undetected.is_empty(), "no seed gives {undetected:?}; the last seed gives:\n{}", verdicts.join("\n\n"));
}

/// An incident scenario has two step lists (arms): one with the flaw and one with the fix. It passes if only the arm
/// with the flaw fails, and fails as the scenario describes.
#[tokio::test]
async fn every_incident_passes() {
    let incidents = incidents();
    assert_all_pass(&Workdir::new().simulate(&format!("chaos run {}", incidents.join(" "))).await, incidents.len());
}

#[test]
fn scenario_table_lists_every_built_in_scenario() {
    let mut listed: Vec<&str> = SCENARIOS.iter().map(|(name, _)| *name).collect();
    let mut built_in: Vec<&str> = built_in::names().collect();
    listed.sort_unstable();
    built_in.sort_unstable();
    assert_eq!(listed, built_in);
}
