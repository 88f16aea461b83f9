//! Runs every built-in scenario with its mutant.
//!
//! Each built-in scenario tests one protection in Squall, such as leader fencing. The scenario must fail with its
//! mutant: a Squall process in which that protection is disabled.

use squall_tests::mutants::{SCENARIOS, fails_with};
use squall_tests::runs::{Workdir, outcome, reasons};

/// The number of seeds within which a mutant must fail. Some missing protections show only with unlucky timing:
/// that of `raft-leader-paused` with about one seed in three.
const MUTANT_SEEDS: u64 = 24;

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
