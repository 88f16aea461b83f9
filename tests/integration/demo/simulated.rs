//! The scenarios that break links and leaders. They run in a simulation, and so in every build.

use squall_tests::runs::{Workdir, outcome, reasons};

const LINK_AND_LEADER_SCENARIOS: [&str; 11] = [
    "controller-killed",
    "controller-paused",
    "deaf-node",
    "held-watch",
    "lagging-apiserver",
    "late-successor",
    "leader-isolated",
    "node-isolated",
    "nodes-apart",
    "quorum-lost",
    "raft-leader-paused",
];

#[tokio::test]
async fn link_and_leader_scenarios_pass() {
    let runs = Workdir::new().simulate(&format!("chaos run {}", LINK_AND_LEADER_SCENARIOS.join(" "))).await;
    assert_eq!(runs.records.len(), LINK_AND_LEADER_SCENARIOS.len());
    for record in &runs.records {
        assert_eq!(outcome(record), "pass", "{}: {}", record["scenario"], reasons(record));
    }
}
