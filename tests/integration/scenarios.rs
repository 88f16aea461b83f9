//! Runs every built-in scenario and every incident in a simulation.

use squall_lab::scenario::built_in;
use squall_tests::mutants::SCENARIOS;
use squall_tests::runs::{Runs, Workdir, incidents, outcome, reasons};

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
